/** The siblings that merge into one value are its *parts*. Their TTLs merge in the same way for all types. Pure. */

import { keyExpiryMs } from '../key-expiry.js';
import { type Dot, isLive, type Sibling } from '../object.js';
import { type EntrySet, isTtl, mergeEntries, RANK, type Ttl } from './entries.js';
import { decodeExpired, type History, historyOf, NO_HISTORY } from './history.js';
import { joinMarks, type MarkedEntries, NO_MARKED_ENTRIES } from './idle-actors.js';
import { type Lifetime, lifetimeOf, ttlOf } from './lifetime.js';

const EMPTY = Buffer.alloc(0);

export interface Part {
  /** If the value has expired, the sibling as it was before. */
  readonly sibling: Sibling;
  readonly history: History;
  /** `kept`: the replica has replaced the expired value by a tombstone that still holds it. `stripped`: it is gone. */
  readonly form: 'stored' | 'kept' | 'stripped';
  /**
   * Whether the replica had found the value expired. False if it is kept, and a sibling's earlier deadline ended it.
   */
  readonly hasEnded: boolean;
  /** The rank of the TTL that the sibling has inherited. */
  readonly rank: number;
}

export function asPart(stored: Sibling): Part {
  const expired = stored.tombstone ? decodeExpired(stored) : undefined;
  const sibling = expired?.sibling ?? stored;
  const form = expired === undefined ? 'stored' : expired.isWhole ? 'kept' : 'stripped';
  const hasEnded = form === 'stripped' || (expired !== undefined && !isLive(sibling, expired.endedMs));
  return { sibling, history: historyOf(sibling) ?? NO_HISTORY, form, hasEnded, rank: RANK.inherited };
}

export function hasData({ form }: Part): boolean {
  return form !== 'stripped';
}

export function mergeOwnEntries(
  parts: readonly Part[],
  merge: (a: EntrySet, b: EntrySet) => EntrySet = mergeEntries,
): MarkedEntries {
  if (parts.length <= 1) return parts[0]?.history.own ?? NO_MARKED_ENTRIES;
  const sets = parts.map(({ history }) => history.own);
  return { ...sets.reduce<EntrySet>(merge, NO_MARKED_ENTRIES), idleSince: joinMarks(sets) };
}

/** `own` is the result of `mergeOwnEntries`. See `lifetimeOf` for `resets`. */
export function keyLifetime(parts: readonly Part[], own: EntrySet, nowMs: number, resets = false): Lifetime {
  const ttls: Ttl[] = own.entries.filter(isTtl);
  for (const { sibling, history, rank } of parts) {
    if (sibling.tombstone || history.isVacant) continue;
    ttls.push(ttlOf(sibling.dot, rank, keyExpiryMs(sibling), history.aheadMs, history.born));
  }
  return lifetimeOf(ttls, nowMs, resets);
}

/**
 * Whether the replica has found the value expired. It then stays so until another version arrives, whatever the time.
 */
export function wasFoundExpired(parts: readonly Part[]): boolean {
  return parts.length === 1 && parts[0].hasEnded;
}

/** The merged value of a key that was deleted, or has expired at `endedMs`. */
export function absentValue(dot: Dot, endedMs: number): Sibling {
  return { dot, tombstone: true, expiryMs: endedMs, value: EMPTY };
}
