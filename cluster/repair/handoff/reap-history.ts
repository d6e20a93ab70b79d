/**
 * Asks primaries how far back they still know of every deletion, which tells whether an old orphan is safe to deliver.
 */
import type { Partition } from '../../ring/slots.js';
import { COUNTERS_PER_MS } from '../../versioning/hybrid-clock.js';
import type { Peer } from '../../wire/peer.js';
import { type CallError, queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { reapTimeResolutionMs } from '../tombstones/limits.js';
import { readNodeState } from '../tombstones/node-state.js';
import type { HandoffNode } from './handoff-node.js';

export class ReapHistory {
  /** The queries that leave at the end of this tick. A batch of orphans shares them, because a response is large. */
  readonly #unsent = new Map<Peer, Promise<Buffer | CallError>>();

  constructor(
    private readonly node: Pick<HandoffNode, 'routes' | 'world'>,
    private readonly graceMs: number,
  ) {}

  /** The counter above which none of these primaries has reaped a tombstone. Undefined unless all of them respond. */
  async reapedUpTo(partition: Partition, primaries: readonly Peer[]): Promise<number | undefined> {
    if (primaries.length === 0) return undefined;
    let lastMs = 0;
    for (const response of await Promise.all(primaries.map((peer) => this.#stateOf(peer)))) {
      if (typeof response === 'string') return undefined;
      const state = readNodeState(response, partition, this.node.routes.partitionCount);
      if (state === undefined) return Number.POSITIVE_INFINITY;
      lastMs = Math.max(lastMs, state.bornMs, state.reapedMs);
    }
    return (lastMs + reapTimeResolutionMs(this.graceMs) - this.graceMs) * COUNTERS_PER_MS;
  }

  #stateOf(peer: Peer): Promise<Buffer | CallError> {
    const state = this.#unsent.get(peer) ?? this.#querySoon(peer);
    this.#unsent.set(peer, state);
    return state;
  }

  async #querySoon(peer: Peer): Promise<Buffer | CallError> {
    await new Promise<void>((resolve) => this.node.world.timers.endOfTick(resolve));
    this.#unsent.delete(peer);
    return queryPeer(peer, QUERY_KIND.nodeState, Buffer.alloc(0));
  }
}
