/** Polls the nodes of a source Redis Cluster for the slot layout. */
import { isIP } from 'node:net';
import type { NodeAddress } from '../../client/connection-options.js';
import { NodeClient } from '../../client/node-client.js';
import { type Layout, layoutOf, type NodeLine, nodeLines } from './masters.js';

/** Nodes that respond more slowly are left out of the current poll. */
const POLL_TIMEOUT_MS = 3000;
const DISCOVERY_TIMEOUT_MS = 30_000;
const NO_HANDSHAKE = /wrong version number|packet length too long|before secure TLS connection/;
const TLS_HINT =
  '(the connection uses TLS: is that a TLS port? Plain text needs redis://, or replicaof-tls no for REPLICAOF)';

export class SourceNodes {
  /** The layout from the last successful poll. */
  layout: Layout;
  readonly #source: NodeAddress;
  readonly #usesNames: boolean;

  private constructor(source: NodeAddress, usesNames: boolean, text: string) {
    this.#source = source;
    this.#usesNames = usesNames;
    this.layout = layoutOf(nodeLines(text, source.host, usesNames));
  }

  /**
   * Discovers the source's cluster, or returns undefined for a standalone server. Rejects on connection errors and
   * error replies. `onSilence` warns of a slow source well before the timeout.
   */
  static async of(source: NodeAddress, onSilence?: (problem: string) => void): Promise<SourceNodes | undefined> {
    // A Redis without TLS often takes the handshake for an unfinished command, and stays silent.
    const hint = source.tls === undefined ? '' : ` ${TLS_HINT}`;
    const silence = `${source.host}:${source.port} does not answer${hint}`;
    const timeout = AbortSignal.timeout(DISCOVERY_TIMEOUT_MS);
    const slow = setTimeout(() => onSilence?.(silence), POLL_TIMEOUT_MS);
    try {
      return await SourceNodes.#discover(source, timeout);
    } catch (error) {
      if (timeout.aborted) throw new Error(silence);
      throw error instanceof Error && NO_HANDSHAKE.test(error.message) ? new Error(error.message.trim() + hint) : error;
    } finally {
      clearTimeout(slow);
    }
  }

  static async #discover(source: NodeAddress, signal: AbortSignal): Promise<SourceNodes | undefined> {
    const client = await NodeClient.open(source, signal);
    const call = async (...words: readonly string[]) => {
      const reply = await client.call(...words);
      if (reply instanceof Error) throw reply;
      return reply;
    };
    try {
      if (!/cluster_enabled:1/.test(String(await call('INFO', 'cluster')))) return undefined;
      // The reply starts with a slot range, followed by the endpoint that clients should use.
      const [, , host = ''] = String(await call('CLUSTER', 'SLOTS')).split(',');
      const usesNames = host !== '' && isIP(host) === 0;
      const nodes = new SourceNodes(source, usesNames, String(await call('CLUSTER', 'NODES')));
      await nodes.poll();
      return nodes;
    } finally {
      client.close();
    }
  }

  /** Returns a node's address, with the source's credentials and TLS settings. */
  addressOf(id: string): NodeAddress {
    const { host, port } = this.layout.nodes.get(id) ?? this.#source;
    return { ...this.#source, host, port };
  }

  /** Refreshes `layout`. Returns false if no node responded. */
  async poll(): Promise<boolean> {
    const requests = [...this.layout.nodes.keys()].map((id) => this.#linesAt(this.addressOf(id)).catch(() => []));
    const lines = (await Promise.all(requests)).flat();
    if (lines.length > 0) this.layout = layoutOf(lines);
    return lines.length > 0;
  }

  async #linesAt(address: NodeAddress): Promise<NodeLine[]> {
    const client = await NodeClient.open(address, AbortSignal.timeout(POLL_TIMEOUT_MS));
    const reply = await client.call('CLUSTER', 'NODES').finally(() => client.close());
    return Buffer.isBuffer(reply) ? nodeLines(String(reply), address.host, this.#usesNames) : [];
  }
}
