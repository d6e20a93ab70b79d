/**
 * Scatter-gather queries over the cluster links. A `QUERY_KIND.insight` request is the JSON `[name, request, true]`,
 * and the response is the JSON `[result]`, or `[]` after a failure. A node that does not know the kind or the name
 * sends an empty response. Releases before 1.1.0 omit the `true`, and expect an empty response after a failure too.
 */

import type { ClusterNode } from '../../../cluster/node.js';
import type { Log } from '../../../cluster/ports/log.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import type { Peer } from '../../../cluster/wire/peer.js';
import { queryPeer } from '../../../cluster/wire/peer-calls.js';
import { QUERY_KIND } from '../../../cluster/wire/queries.js';

const RESPONSE_TIMEOUT_MS = 1500;
/** Well below the smallest frame size limit. */
const RESPONSE_BYTES_MAX = 8 * 2 ** 20;
const EMPTY_RESPONSE = Buffer.alloc(0);
const FAILURE_RESPONSE = Buffer.from('[]');

export interface GatherResult<Result> {
  /** Keyed by node id, with the local node first. */
  readonly responses: ReadonlyMap<NodeId, Result>;
  /** The nodes that returned no result. */
  readonly silent: readonly NodeId[];
  /** The subset of `silent` that sent an empty response, as older nodes do for a query they don't support. */
  readonly unsupported: readonly NodeId[];
}

/** Sends the same query to all nodes. Nodes trust each other, so requests and responses are not validated. */
export class ScatterGather {
  readonly #handlers = new Map<string, (request: never) => unknown>();

  constructor(
    private readonly node: Pick<ClusterNode, 'queries' | 'peers' | 'membership'>,
    private readonly timers: Timers,
    private readonly log: Log,
  ) {
    node.queries.on(QUERY_KIND.insight, (_from, body, reply) => void this.#respondToPeer(body.toString()).then(reply));
  }

  /** Registers the local handler for the query `name`. Requests and results must be JSON-serializable. */
  handle<Request>(name: string, handler: (request: Request) => unknown): void {
    this.#handlers.set(name, handler);
  }

  /** Queries this node and all peers. Rejects only if the local handler fails. */
  async query<Result>(name: string, request: unknown = null): Promise<GatherResult<Result>> {
    const body = Buffer.from(JSON.stringify([name, request, true]));
    const peers = [...this.node.peers.values()];
    const pending = Promise.all(peers.map((peer) => this.#queryPeer(peer, body)));
    const responses = new Map([[this.node.membership.self.id, (await this.#handleLocally(name, request)) as Result]]);
    const replies = await pending;
    const unsupported: NodeId[] = [];
    for (const [at, { id }] of peers.entries()) {
      const reply = replies[at];
      if (reply?.length === 0) unsupported.push(id);
      else if (reply?.equals(FAILURE_RESPONSE) === false)
        responses.set(id, ...(JSON.parse(reply.toString()) as [Result]));
    }
    return { responses, silent: peers.map(({ id }) => id).filter((id) => !responses.has(id)), unsupported };
  }

  /** Returns the results of the peers that respond. */
  async queryPeers<Result>(name: string, request: unknown): Promise<Result[]> {
    const body = Buffer.from(JSON.stringify([name, request, true]));
    const peers = [...this.node.peers.values()];
    const replies = await Promise.all(peers.map((peer) => this.#queryPeer(peer, body)));
    return replies.flatMap((reply) => (reply?.length ? (JSON.parse(reply.toString()) as Result[]) : []));
  }

  #handleLocally(name: string, request: unknown): unknown {
    return this.#handlers.get(name)?.(request as never);
  }

  #queryPeer(peer: Peer, body: Buffer): Promise<Buffer | undefined> {
    return new Promise((resolve) => {
      const timeout = this.timers.after(RESPONSE_TIMEOUT_MS, () => resolve(undefined));
      void queryPeer(peer, QUERY_KIND.insight, body).then((reply) => {
        timeout.stop();
        resolve(typeof reply === 'string' ? undefined : reply);
      });
    });
  }

  async #respondToPeer(query: string): Promise<Buffer> {
    let failure = EMPTY_RESPONSE;
    try {
      const [name, request, knowsFailures] = JSON.parse(query) as [string, unknown, true?];
      if (knowsFailures) failure = FAILURE_RESPONSE;
      if (!this.#handlers.has(name)) return EMPTY_RESPONSE;
      const reply = Buffer.from(JSON.stringify([await this.#handleLocally(name, request)]));
      return reply.length > RESPONSE_BYTES_MAX ? failure : reply;
    } catch (error) {
      this.log.debug({ reason: String(error) }, 'could not handle a query from another node');
      return failure;
    }
  }
}
