/**
 * Stops a batch from committing, so that a leader can take its locks back (`QUERY_KIND.fence`).
 *
 * ```
 *   request    origin node 20 | batch id u64
 *   response   u8 0      the node will not accept the batch's record. If it had the record, it has written the rows
 * ```
 */
import { tryDecode } from '../bytes/byte-fields.js';
import { decode, encode, fieldsOf, U64 } from '../bytes/codecs.js';
import type { Peers } from '../membership/peers.js';
import type { BatchReplica } from '../quorum/batches/batch-replica.js';
import type { BatchSender } from '../quorum/batches/batch-sender.js';
import { queryOrRelay } from '../quorum/eligibility/relay.js';
import { NODE_ID } from '../ring/node-id-codec.js';
import type { NodeId } from '../ring/ring.js';
import type { Peer } from '../wire/peer.js';
import { QUERY_KIND, type QueryResponder } from '../wire/queries.js';

const FENCE = fieldsOf({ origin: NODE_ID, id: U64 });
const FENCED = Buffer.of(0);

export class Fences {
  constructor(
    private readonly sender: BatchSender,
    private readonly witness: Pick<BatchReplica, 'fence' | 'isFenced'>,
    private readonly peers: Pick<Peers, 'get' | 'values'>,
  ) {}

  /** Resolves once every reachable node has written or fenced the batch's record. Never rejects. */
  async fenceEverywhere(origin: NodeId, id: number): Promise<void> {
    // A working origin finishes its commit first. Witnesses that refused it meanwhile could leave it to one that fails.
    const first = this.peers.get(origin);
    if (first !== undefined) await this.#fenceAt(first, origin, id);
    const others = [...this.peers.values()].filter((peer) => peer !== first);
    await Promise.all([this.#fenceHere(origin, id), ...others.map((peer) => this.#fenceAt(peer, origin, id))]);
  }

  /** Whether a leader has revoked the locks of this node's batch. */
  isFenced(id: number): boolean {
    return this.witness.isFenced(this.sender.self, id);
  }

  /** Serves `QUERY_KIND.fence`. */
  readonly answer: QueryResponder = (_from, body, respond) => {
    const query = tryDecode(() => decode(FENCE, body));
    if (query === undefined) respond(Buffer.alloc(0));
    else void this.#fenceHere(query.origin, query.id).then(() => respond(FENCED));
  };

  #fenceHere(origin: NodeId, id: number): Promise<unknown> {
    const own = origin === this.sender.self ? this.sender.unfinished.get(id) : undefined;
    return Promise.all([this.witness.fence(origin, id), own?.outcome]);
  }

  /** A node that times out may have the record, so it is asked until it responds or counts as down. */
  async #fenceAt(peer: Peer, origin: NodeId, id: number): Promise<void> {
    const { leaders } = this.sender.node;
    while (!leaders.isStopped) {
      const response = await queryOrRelay(leaders, peer, QUERY_KIND.fence, encode(FENCE, { origin, id }));
      if (response !== 'timeout') return;
    }
  }
}
