/** Stream trimming, including the handling of entries that consumer groups have not acknowledged. */

import type { Work } from '../../cluster/collections/key-command.js';
import type { Stream } from './stream.js';
import { LOWEST_ID } from './stream-id.js';
import { entryId } from './stream-parts.js';
import { eachOf, ITEMS_PER_STEP } from './work.js';

/** Approximate (`~`) trimming removes multiples of this many entries, as Redis does when entries are small. */
const APPROXIMATE_TRIM_UNIT = 100;

/**
 * How to delete an unacknowledged entry: `pending` keeps its references in the groups (`KEEPREF`), `forgotten` removes
 * them too (`DELREF`), and `kept` skips the entry (`ACKED`).
 */
export type Unacknowledged = 'pending' | 'forgotten' | 'kept';

export interface Trim {
  /** The `MAXLEN` or `MINID` threshold. */
  readonly to: { readonly length: number } | { readonly id: string };
  readonly isApproximate: boolean;
  /** Maximum entries removed by approximate trimming. 0 means no limit. */
  readonly limit: number;
  readonly unacknowledged: Unacknowledged;
}

/** Returns the number of entries removed. */
export function* trimStream(stream: Stream, trim: Trim): Work<number> {
  const count = countToTrim(stream, trim);
  if (trim.unacknowledged === 'kept') return yield* trimAcknowledged(stream, trim, count);
  if (trim.unacknowledged === 'forgotten') {
    let left = count;
    for (const entry of stream.from(0)) {
      if (left === 0) break;
      stream.acknowledgeAll(entryId(entry));
      if (--left > 0 && left % ITEMS_PER_STEP === 0) yield;
    }
  }
  for (let left = count; left > 0; left -= ITEMS_PER_STEP) {
    if (left < count) yield;
    stream.trim(Math.min(left, ITEMS_PER_STEP));
  }
  return count;
}

/** Removes up to `count` of the oldest entries that all groups have acknowledged. */
function* trimAcknowledged(stream: Stream, { to }: Trim, count: number): Work<number> {
  const ranks: number[] = [];
  let rank = 0;
  for (const entry of count === 0 ? [] : stream.range(LOWEST_ID, stream.readByAll)) {
    if (!stream.isAwaited(entryId(entry), entry)) ranks.push(rank);
    if (ranks.length === count || (++rank === count && 'id' in to)) break;
    if (rank % ITEMS_PER_STEP === 0) yield;
  }
  yield* eachOf(ranks.toReversed(), (index) => stream.trim(1, index));
  return ranks.length;
}

export function countToTrim(stream: Stream, { to, isApproximate, limit, unacknowledged }: Trim): number {
  const { length } = stream;
  const enough = isApproximate && limit > 0 ? limit + APPROXIMATE_TRIM_UNIT : Number.POSITIVE_INFINITY;
  const excess = 'id' in to ? stream.countBefore(to.id, enough) : Math.max(0, length - to.length);
  if (!isApproximate) return excess;
  // With `DELREF` and `ACKED`, Redis examines each entry, and so trims exactly, unless a node would exceed the limit.
  if (unacknowledged !== 'pending')
    return limit === 0 || length <= limit ? excess : Math.min(excess, wholeHundreds(limit));
  const count = excess === length ? excess : wholeHundreds(excess);
  return limit === 0 || count <= limit ? count : wholeHundreds(limit);
}

function wholeHundreds(count: number): number {
  return count - (count % APPROXIMATE_TRIM_UNIT);
}
