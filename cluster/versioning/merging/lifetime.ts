/** Rules 3 and 4: which TTL of a key or field wins, and what its passed deadlines hide. Pure. */
import { COUNTERS_PER_MS } from '../hybrid-clock.js';
import type { Dot } from '../object.js';
import { RANK, type Ttl } from './entries.js';

export const NEVER = Number.POSITIVE_INFINITY;

export interface Lifetime {
  /** Entries with a lower counter have expired. Infinity if all have. */
  readonly cutoff: number;
  /** The latest deadline that has passed without a renewal, or 0. */
  readonly endedMs: number;
  /** The TTLs that have not ended. */
  readonly kept: readonly Ttl[];
  readonly winner: Ttl | undefined;
}

/** With `resets`, an expiry also ends the longer TTLs that were written without recreating the key (rule 6). */
export function lifetimeOf(ttls: readonly Ttl[], nowMs: number, resets = false): Lifetime {
  const ranked = ttls.length <= 1 ? ttls : ttls.toSorted(strongerFirst);
  let [endedMs, cutoff] = [0, 0];
  for (const ttl of ranked) {
    if (ttl.deadlineMs > nowMs || ranked.some((other) => renews(other, ttl))) continue;
    endedMs = Math.max(endedMs, ttl.deadlineMs);
    cutoff = Math.max(cutoff, endOf(ttl), 1);
  }
  const kept =
    endedMs === 0
      ? ranked
      : ranked.filter(({ deadlineMs, born }) => deadlineMs > endedMs && (!resets || born >= cutoff));
  const winner = kept.find(({ deadlineMs }) => deadlineMs > nowMs);
  // If all deadlines have passed, everything has expired. A lone version thus never compares dots with wall time.
  return { cutoff: endedMs > 0 && winner === undefined ? NEVER : cutoff, endedMs, kept, winner };
}

/** The winning deadline as a sibling or element stores it: 0 for none. */
export function expiryMsOf({ winner }: Lifetime): number {
  return winner === undefined ? 0 : storedExpiryMs(winner);
}

export function storedExpiryMs({ deadlineMs }: Ttl): number {
  return deadlineMs === NEVER ? 0 : deadlineMs;
}

export function ttlOf(dot: Dot, rank: number, expiryMs: number, aheadMs: number, born: number): Ttl {
  return { kind: 'ttl', dot, rank, deadlineMs: expiryMs || NEVER, aheadMs, born };
}

/** The deadline as a counter. */
export function endOf({ deadlineMs, aheadMs }: Ttl): number {
  return (deadlineMs + aheadMs) * COUNTERS_PER_MS;
}

export interface TtlsAfterWrite {
  readonly inherited: Ttl;
  readonly set: readonly Ttl[];
}

/** `lifetime` is undefined if the write creates the key or field. `newExpiryMs` is given if it sets the TTL. */
export function ttlsAfterWrite(
  lifetime: Lifetime | undefined,
  dot: Dot,
  aheadMs: number,
  newExpiryMs?: number,
): TtlsAfterWrite {
  let born = dot.counter;
  for (const ttl of lifetime?.kept ?? []) born = Math.min(born, ttl.born);
  if (newExpiryMs !== undefined) {
    const set = ttlOf(dot, RANK.set, newExpiryMs, aheadMs, born);
    return { inherited: { ...set, rank: RANK.inherited }, set: [set] };
  }
  if (lifetime === undefined) return { inherited: ttlOf(dot, RANK.inherited, 0, aheadMs, born), set: [] };
  return {
    inherited: ttlOf(dot, RANK.inherited, expiryMsOf(lifetime), lifetime.winner?.aheadMs || aheadMs, born),
    set: lifetime.kept.filter(({ rank }) => rank === RANK.set),
  };
}

function strongerFirst(a: Ttl, b: Ttl): number {
  return b.rank - a.rank || (a.deadlineMs === b.deadlineMs ? 0 : b.deadlineMs - a.deadlineMs);
}

function renews(ttl: Ttl, other: Ttl): boolean {
  return ttl.rank >= other.rank && ttl.deadlineMs > other.deadlineMs && ttl.born < endOf(other);
}
