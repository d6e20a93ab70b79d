/** Asks the nodes of a Redis Cluster who has which slots. */
import { isIP } from 'node:net';
import { NodeClient } from '../dump-files/node-client.js';
import type { NodeAddress } from '../status/connection-options.js';
import { type Layout, layoutOf, type NodeLine, nodeLines } from './masters.js';

/** Who takes longer is not heard this time. */
const ANSWER_MS = 3000;
const FIRST_ANSWER_MS = 30_000;

export class SourceNodes {
  /** As it was seen last. */
  layout: Layout;
  readonly #source: NodeAddress;
  readonly #usesNames: boolean;

  private constructor(source: NodeAddress, usesNames: boolean, text: string) {
    this.#source = source;
    this.#usesNames = usesNames;
    this.layout = layoutOf(nodeLines(text, source.host, usesNames));
  }

  /** Undefined: the server is in no cluster. Rejects if it can't be reached, or refuses. */
  static async of(source: NodeAddress): Promise<SourceNodes | undefined> {
    const late = AbortSignal.timeout(FIRST_ANSWER_MS);
    return SourceNodes.#discover(source, late).catch((error: unknown) => {
      throw late.aborted ? new Error(`${source.host}:${source.port} does not answer`) : error;
    });
  }

  static async #discover(source: NodeAddress, signal: AbortSignal): Promise<SourceNodes | undefined> {
    const client = await NodeClient.open(source, signal);
    const ask = async (...words: readonly string[]) => {
      const reply = await client.ask(...words);
      if (reply instanceof Error) throw reply;
      return reply;
    };
    try {
      if (!/cluster_enabled:1/.test(String(await ask('INFO', 'cluster')))) return undefined;
      // The first and last slot of a range, and then the host as clients are to name it.
      const [, , host = ''] = String(await ask('CLUSTER', 'SLOTS')).split(',');
      const usesNames = host !== '' && isIP(host) === 0;
      const nodes = new SourceNodes(source, usesNames, String(await ask('CLUSTER', 'NODES')));
      await nodes.look();
      return nodes;
    } finally {
      client.close();
    }
  }

  /** With the user and the certificates of the source. */
  addressOf(id: string): NodeAddress {
    const { host, port } = this.layout.nodes.get(id) ?? this.#source;
    return { ...this.#source, host, port };
  }

  /** Renews `layout`. False: nobody has answered. */
  async look(): Promise<boolean> {
    const asked = [...this.layout.nodes.keys()].map((id) => this.#linesAt(this.addressOf(id)).catch(() => []));
    const lines = (await Promise.all(asked)).flat();
    if (lines.length > 0) this.layout = layoutOf(lines);
    return lines.length > 0;
  }

  async #linesAt(address: NodeAddress): Promise<NodeLine[]> {
    const client = await NodeClient.open(address, AbortSignal.timeout(ANSWER_MS));
    const reply = await client.ask('CLUSTER', 'NODES').finally(() => client.close());
    return Buffer.isBuffer(reply) ? nodeLines(String(reply), address.host, this.#usesNames) : [];
  }
}
