/**
 * Client ids that increase on each node and are unique in the cluster. They fit a JavaScript number:
 *
 * ```
 *   sequence, 43 bits | tag of the node, 10 bits
 * ```
 *
 * The sequence never lags the clock, which counts quarters of a millisecond since 2020. A restart or a change of tags
 * can therefore repeat an id only if a clock is wrong, or after a burst of over 4,000 connections per second.
 */
import type { Membership } from '../../../cluster/membership/membership.js';
import type { Clock } from '../../../cluster/ports/clock.js';
import type { NodeId } from '../../../cluster/ring/ring.js';

const TAGS = 2 ** 10;
const EPOCH_MS = Date.UTC(2020, 0);
const TICKS_PER_MS = 4;
/** Keeps ids above those of release 1.1.0, which counts from 1. */
const TICKS_MIN = 2 ** 22;
/** Reached in 2087. The rest is left for counting. */
const TICKS_MAX = 2 ** 43 - 2 ** 38;

export class ClientIds {
  #sequence = 0;
  #tag: number | undefined;

  constructor(
    private readonly clock: Pick<Clock, 'nowMs'>,
    private readonly membership: Pick<Membership, 'nodes' | 'onChange' | 'self'>,
  ) {
    membership.onChange(() => {
      this.#tag = undefined;
    });
  }

  next(): number {
    const { clock, membership } = this;
    const ticks = Math.floor((clock.nowMs() - EPOCH_MS) * TICKS_PER_MS);
    this.#sequence = Math.max(this.#sequence + 1, TICKS_MIN, Math.min(ticks, TICKS_MAX));
    this.#tag ??= tagOf(membership.self.id, membership.nodes());
    return this.#sequence * TAGS + this.#tag;
  }
}

/** Whether `ClientIds` can have issued this id. */
export function isClusterWideId(id: number): boolean {
  return id >= TICKS_MIN * TAGS && Number.isSafeInteger(id);
}

/**
 * In the order of their ids, nodes take the first free tag from their hash on. A membership change rarely moves one.
 */
function tagOf(self: NodeId, nodes: readonly { readonly id: NodeId }[]): number {
  const earlier = nodes.map(({ id }) => id).filter((id) => id < self);
  const taken = new Set<number>();
  let tag = 0;
  for (const id of [...earlier.sort(), self]) {
    tag = Number.parseInt(id.slice(-3), 16) % TAGS;
    while (taken.has(tag) && taken.size < TAGS) tag = (tag + 1) % TAGS;
    taken.add(tag);
  }
  return tag;
}
