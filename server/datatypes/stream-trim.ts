/** How many entries trimming removes, and what becomes of those for which groups still wait. */

import type { Work } from '../../cluster/collections/key-command.js';
import type { Stream } from './stream.js';
import { entryId } from './stream-parts.js';
import { eachOf, ITEMS_A_STEP } from './work.js';

/** A rough trimming removes whole hundreds, counted from the first entry: as Redis does if entries are small. */
const ENTRIES_AT_ONCE = 100;

/**
 * What becomes of an entry that groups have not acknowledged, when it is to be deleted: it goes, and stays pending (`KEEPREF`); it goes, and
 * nobody waits for it any more (`DELREF`); or it stays (`ACKED`).
 */
export type Unacknowledged = 'pending' | 'forgotten' | 'kept';

export interface Trim {
  /** How many entries may stay, or the lowest id that does. */
  readonly to: { readonly length: number } | { readonly id: string };
  readonly isRough: boolean;
  /** How many entries a rough trimming removes at most; 0: any number. */
  readonly limit: number;
  readonly unacknowledged: Unacknowledged;
}

/** Returns how many entries it has removed. */
export function* trimStream(stream: Stream, trim: Trim): Work<number> {
  const count = countToTrim(stream, trim);
  if (trim.unacknowledged === 'kept') return yield* trimAcknowledged(stream, trim, count);
  if (trim.unacknowledged === 'forgotten') {
    let left = count;
    for (const entry of stream.from(0)) {
      if (left === 0) break;
      stream.acknowledgeAll(entryId(entry));
      if (--left > 0 && left % ITEMS_A_STEP === 0) yield;
    }
  }
  for (let left = count; left > 0; left -= ITEMS_A_STEP) {
    if (left < count) yield;
    stream.trim(Math.min(left, ITEMS_A_STEP));
  }
  return count;
}

/** Removes the first entries that all groups have acknowledged, at most so many. */
function* trimAcknowledged(stream: Stream, { to }: Trim, count: number): Work<number> {
  const last = 'id' in to ? count : stream.countUpTo(stream.readByAll);
  const ranks: number[] = [];
  let rank = 0;
  for (const entry of stream.from(0)) {
    if (ranks.length === count || rank === last) break;
    if (!stream.isAwaited(entryId(entry), entry)) ranks.push(rank);
    if (++rank % ITEMS_A_STEP === 0) yield;
  }
  yield* eachOf(ranks.toReversed(), (place) => stream.trim(1, place));
  return ranks.length;
}

export function countToTrim(stream: Stream, { to, isRough, limit }: Trim): number {
  const { length } = stream;
  const most = 'id' in to ? stream.countBefore(to.id) : Math.max(0, length - to.length);
  if (!isRough) return most;
  const count = most === length ? most : wholeHundreds(most);
  return limit === 0 || count <= limit ? count : wholeHundreds(limit);
}

function wholeHundreds(count: number): number {
  return count - (count % ENTRIES_AT_ONCE);
}
