/**
 * HOT PATH. Replaces expired values with tombstones that have the same dot and expiry. Each replica does this
 * independently, by its own clock, since dots, version vector and fingerprint do not change. A merge prefers the value
 * over its tombstone, so a node with a fast clock cannot remove data from other nodes.
 *
 * A value that merges with its siblings is stripped only when the whole object has expired. Its tombstone keeps the
 * origin, TTLs and clocks. While another site may have renewed the key, it keeps the data too.
 */

import {
  decodeObject,
  encodeObject,
  type ObjectBytes,
  siblingExpiryMs,
  siblingHistory,
  siblingIsTombstone,
  siblingsIn,
} from './codec.js';
import { decodeCollection, encodeCollection } from './collection.js';
import {
  dotAt,
  hasHistory,
  highestCounter,
  newestLiveSibling,
  siblingCount,
  siblingEnd,
  siblingsOffset,
  someHistory,
} from './encoded.js';
import { foldSiblings } from './folded.js';
import { COUNTERS_PER_MS } from './hybrid-clock.js';
import { COLLECTION } from './kinds.js';
import { isTtl } from './merging/entries.js';
import {
  decodeExpired,
  encodeExpired,
  encodeHistory,
  historyOf,
  isRowHistory,
  keepsField,
  keptSinceMs,
  NO_HISTORY,
  rowHistoryOf,
} from './merging/history.js';
import { NEVER } from './merging/lifetime.js';
import { isLive, type Sibling } from './object.js';

/** How long after its expiry a replica first checks whether kept data can be freed. */
const KEPT_MS_MIN = 30_000;
const EMPTY = Buffer.alloc(0);

/** Returns when `withoutExpired` may first have something to do, as Unix time in ms, or 0 for never. */
export function firstExpiryMs(object: ObjectBytes): number {
  let firstMs = 0;
  let at = siblingsOffset(object);
  for (let left = siblingCount(object); left > 0; left--) {
    const expiryMs = siblingIsTombstone(object, at) ? freeableAtMs(object, at) : siblingExpiryMs(object, at);
    if (expiryMs !== 0 && (firstMs === 0 || expiryMs < firstMs)) firstMs = expiryMs;
    at = siblingEnd(object, at);
  }
  if (siblingCount(object) === 1) return firstMs;
  const detachedMs = detachedDeadlineMs(object);
  return detachedMs < (firstMs || NEVER) ? detachedMs : firstMs;
}

/** The TTL of a field moves into a tombstone when its value is swept, and still applies to a concurrent value. */
function detachedDeadlineMs(row: ObjectBytes): number {
  if (!someHistory(row, isRowHistory) || newestLiveSibling(row, 0) < 0) return NEVER;
  const entries = siblingsIn(row).flatMap((sibling) => (sibling.tombstone && rowHistoryOf(sibling)?.entries) || []);
  const deadlines = entries.flatMap((entry) => (isTtl(entry) && entry.deadlineMs > 0 ? [entry.deadlineMs] : []));
  return Math.min(NEVER, ...deadlines);
}

function freeableAtMs(object: ObjectBytes, at: number): number {
  const history = siblingHistory(object, at);
  if (history === undefined) return 0;
  const sinceMs = keepsField(history) ? Math.floor(dotAt(object, at).counter / COUNTERS_PER_MS) : keptSinceMs(history);
  return sinceMs === undefined ? 0 : sinceMs + KEPT_MS_MIN;
}

/**
 * Strips the values that have expired by `nowMs`. Returns the same buffer if nothing changes, and otherwise a copy
 * without trailing bytes. See `Settling` for `renewable`.
 */
export function withoutExpired(object: ObjectBytes, nowMs: number, renewable = Number.POSITIVE_INFINITY): ObjectBytes {
  const firstMs = firstExpiryMs(object);
  if (firstMs === 0 || firstMs > nowMs) return object;
  const { clock, siblings } = decodeObject(object);
  const values = siblings.length > 1 && hasHistory(object) ? foldSiblings(siblings, nowMs) : siblings;
  const isDead = !values.some((value) => isLive(value, nowMs));
  const isKept = highestCounter(object) >= renewable;
  const left = siblings.map((sibling): Sibling => {
    const { dot, tombstone, kind, expiryMs, history } = sibling;
    if (history !== undefined) return isDead ? expiredForm(sibling, isKept, firstMs) : restored(sibling, nowMs);
    const isDue = !tombstone && !isLive(sibling, nowMs) && (isDead || kind === undefined);
    return isDue ? { dot, tombstone: true, expiryMs, value: EMPTY } : sibling;
  });
  return left.every((sibling, at) => sibling === siblings[at]) ? object : encodeObject({ clock, siblings: left });
}

/** Restores a kept value that has no passed deadline of its own, so that the key counts as live again. */
function restored(stored: Sibling, nowMs: number): Sibling {
  const kept = stored.tombstone ? decodeExpired(stored) : undefined;
  return kept?.isWhole && isLive(kept.sibling, nowMs) ? kept.sibling : stored;
}

function expiredForm(stored: Sibling, isWhole: boolean, endedMs: number): Sibling {
  const before = decodeExpired(stored);
  if (stored.tombstone && (isWhole || before?.isWhole !== true)) return stored;
  const sibling = before?.sibling ?? stored;
  const expired = isWhole ? { sibling, isWhole, endedMs } : { sibling: withoutData(sibling), isWhole, endedMs: 0 };
  return { dot: stored.dot, tombstone: true, expiryMs: stored.expiryMs, value: EMPTY, history: encodeExpired(expired) };
}

/** A string keeps its subtotals, for which the next write leaves markers. */
function withoutData(sibling: Sibling): Sibling {
  const { dot, kind, value } = sibling;
  const { own, ...rest } = historyOf(sibling) ?? NO_HISTORY;
  const entries = own.entries.filter((entry) => entry.kind !== 'assignment');
  const history = encodeHistory({ ...rest, own: { ...own, entries }, elements: undefined, base: undefined }, dot);
  if (kind !== COLLECTION) return { ...sibling, value: kind === undefined ? EMPTY : value, history };
  return { ...sibling, value: encodeCollection({ ...decodeCollection(value), elements: [] }), history };
}
