/** Asks the nodes of a Redis Cluster who has which slots. */
import { isIP } from 'node:net';
import type { NodeAddress } from '../../client/connection-options.js';
import { NodeClient } from '../../client/node-client.js';
import { type Layout, layoutOf, type NodeLine, nodeLines } from './masters.js';

/** Who takes longer is not heard this time. */
const ANSWER_MS = 3000;
const FIRST_ANSWER_MS = 30_000;
const NO_HANDSHAKE = /wrong version number|packet length too long|before secure TLS connection/;
const TLS_HINT =
  '(the connection uses TLS: is that a TLS port? Plain text needs redis://, or replicaof-tls no for REPLICAOF)';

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

  /** Undefined: the server is in no cluster. Rejects if it can't be reached, or refuses. `onSilence` is called long before it gives up. */
  static async of(source: NodeAddress, onSilence?: (problem: string) => void): Promise<SourceNodes | undefined> {
    // A Redis without TLS often takes the handshake for an unfinished command, and stays silent.
    const hint = source.tls === undefined ? '' : ` ${TLS_HINT}`;
    const silence = `${source.host}:${source.port} does not answer${hint}`;
    const late = AbortSignal.timeout(FIRST_ANSWER_MS);
    const slow = setTimeout(() => onSilence?.(silence), ANSWER_MS);
    try {
      return await SourceNodes.#discover(source, late);
    } catch (error) {
      if (late.aborted) throw new Error(silence);
      throw error instanceof Error && NO_HANDSHAKE.test(error.message) ? new Error(error.message.trim() + hint) : error;
    } finally {
      clearTimeout(slow);
    }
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
