/** Stream trimming, including the handling of entries that consumer groups have not acknowledged. */

import type { Work } from '../../../cluster/collections/key-command.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { eachOf, ITEMS_PER_STEP } from '../../datatypes/work.js';
import { decodeFields } from './fields.js';
import { LOWEST_ID } from './id.js';
import { entryFields, entryId } from './parts.js';
import { NODE_BYTES_MAX, NODE_ENTRIES_MAX } from './rdb-nodes.js';
import type { Stream } from './stream.js';

/** The approximate listpack bytes of a node's header, and of an entry and a word apart from their text. */
const OVERHEAD_BYTES = { node: 15, entry: 8, word: 2 } as const;

/** The size of each stream's first node, once that is full. Most calls of `XADD` need nothing else. */
const FIRST_NODES = new WeakMap<Stream, { readonly firstId: string; readonly entries: number }>();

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
  const enough = isApproximate && limit > 0 ? limit + NODE_ENTRIES_MAX : Number.POSITIVE_INFINITY;
  const excess = 'id' in to ? stream.countBefore(to.id, enough) : Math.max(0, length - to.length);
  if (!isApproximate || excess === 0) return excess;
  const countMax = limit === 0 ? length : limit;
  if (excess === length && length <= countMax) return excess;
  if (unacknowledged === 'pending') return inWholeNodes(stream, Math.min(excess, countMax));
  // With `DELREF` and `ACKED`, Redis examines each entry, and so trims exactly, unless a node would exceed the limit.
  if (Math.min(length, excess + NODE_ENTRIES_MAX) <= countMax) return excess;
  return Math.min(excess, inWholeNodes(stream, countMax));
}

/**
 * Rounds a number of oldest entries down to whole nodes, the units that Redis trims. A node ends at 100 entries or
 * about 4 KB. The stream's last node never counts.
 */
function inWholeNodes(stream: Stream, countMax: number): number {
  const { firstId } = stream;
  const known = FIRST_NODES.get(stream);
  if (known?.firstId === firstId && countMax < known.entries) return 0;
  let [whole, entries, bytes, savedBytes] = [0, 0, 0, 0];
  for (const entry of stream.from(0)) {
    const entryBytes = entry.value.length;
    if (entries === NODE_ENTRIES_MAX || (entries > 0 && bytes + entryBytes - savedBytes >= NODE_BYTES_MAX)) {
      if (whole === 0) FIRST_NODES.set(stream, { firstId, entries });
      if (whole + entries > countMax) break;
      whole += entries;
      entries = 0;
    }
    if (entries++ === 0) [bytes, savedBytes] = nodeStart(entry);
    bytes += Math.max(OVERHEAD_BYTES.entry, entryBytes - savedBytes);
  }
  return whole;
}

/**
 * Returns the size of the node header that `first` needs, and how much smaller the entry is in a node than here. Later
 * entries are assumed to have the same field names, so that they need not be decoded.
 */
function nodeStart(first: Element): [headerBytes: number, savedBytes: number] {
  const bytes = [OVERHEAD_BYTES.node, OVERHEAD_BYTES.entry] as [names: number, values: number];
  for (const [at, { length }] of decodeFields(entryFields(first)).entries())
    bytes[at % 2] += OVERHEAD_BYTES.word + length;
  return [bytes[0], first.value.length - bytes[1]];
}
