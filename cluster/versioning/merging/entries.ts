/** Entries record the writes to one element, string or TTL. They never change, and merge by one rule. Pure. */
import type { ActorId } from '../actor.js';
import { type Dot, hasSeen, isSameDot, joinClocks, newerDotFirst, observeDot, type VersionVector } from '../object.js';

export interface Assignment {
  readonly kind: 'assignment';
  readonly dot: Dot;
  readonly value: Buffer;
  /** Set for a number of format 10 (`format-10-totals.ts`). */
  readonly totals?: Buffer | undefined;
}

/** The sum of one actor's increments since `start`. Each increment replaces it under a new dot. */
export interface Subtotal {
  readonly kind: 'subtotal';
  readonly dot: Dot;
  readonly start: number;
  readonly total: string;
}

/** Records that a subtotal was removed when it had reached `total`, in case its owner has extended it meanwhile. */
export interface Marker {
  readonly kind: 'marker';
  readonly dot: Dot;
  readonly owner: ActorId;
  readonly start: number;
  /** The counter of the removed subtotal's dot. */
  readonly upTo: number;
  readonly total: string;
}

/** A TTL of a higher rank wins. A guessed one comes from a writer that could not see the value it was modifying. */
export const RANK = { guessed: 0, inherited: 1, set: 2 } as const;

export interface Ttl {
  readonly kind: 'ttl';
  readonly dot: Dot;
  readonly rank: number;
  /** Unix time in ms, or Infinity. */
  readonly deadlineMs: number;
  /** How far the writer's hybrid clock was ahead of its wall clock. Needed to compare the deadline with dots. */
  readonly aheadMs: number;
  /** The counter of the write that created the key or field. */
  readonly born: number;
}

export type Entry = Assignment | Subtotal | Marker | Ttl;

/** `clock` covers the entries, and those that were removed. */
export interface EntrySet {
  readonly clock: VersionVector;
  readonly entries: readonly Entry[];
}

export const NO_ENTRIES: EntrySet = { clock: new Map(), entries: [] };

/**
 * Keeps an entry if both sides have it, or if the other side's clock does not cover its dot. Commutative, associative
 * and idempotent.
 */
export function mergeEntries(a: EntrySet, b: EntrySet): EntrySet {
  return { clock: joinClocks(a.clock, b.clock), entries: survivingEntries(a, b) };
}

/** The entries of `mergeEntries`, newest first. */
export function survivingEntries(a: EntrySet, b: EntrySet): Entry[] {
  const entries = a.entries.filter((entry) => !hasSeen(b.clock, entry.dot) || includesEntry(b.entries, entry));
  for (const entry of b.entries)
    if (!hasSeen(a.clock, entry.dot) && !includesEntry(entries, entry)) entries.push(entry);
  return entries.sort((x, y) => newerDotFirst(x.dot, y.dot) || compareWithinWrite(x, y));
}

export function includesEntry(entries: readonly Entry[], entry: Entry): boolean {
  return entries.some((other) => isSameDot(entry.dot, other.dot) && compareWithinWrite(entry, other) === 0);
}

export function areSameEntries(a: readonly Entry[], b: readonly Entry[]): boolean {
  return a.length === b.length && a.every((entry) => includesEntry(b, entry) && hasSameTotals(b, entry));
}

/** Returns `clock` extended by the dots of `entries`. */
export function clockWith(clock: VersionVector, entries: readonly Entry[]): Map<ActorId, number> {
  const extended = new Map(clock);
  for (const { dot } of entries) observeDot(extended, dot);
  return extended;
}

export function isData(entry: Entry): entry is Assignment | Subtotal {
  return entry.kind === 'assignment' || entry.kind === 'subtotal';
}

export function isTtl(entry: Entry): entry is Ttl {
  return entry.kind === 'ttl';
}

export function isMarker(entry: Entry): entry is Marker {
  return entry.kind === 'marker';
}

/** Orders the entries that one write has made. */
function compareWithinWrite(a: Entry, b: Entry): number {
  if (a.kind !== b.kind) return a.kind < b.kind ? -1 : 1;
  if (a.kind === 'ttl' && b.kind === 'ttl') return a.rank - b.rank;
  if (a.kind !== 'marker' || b.kind !== 'marker') return 0;
  return a.start - b.start || (a.owner < b.owner ? -1 : Number(a.owner > b.owner));
}

/** An assignment of format 10 keeps its dot when it is combined with an older one. */
function hasSameTotals(entries: readonly Entry[], entry: Entry): boolean {
  const totals = entry.kind === 'assignment' ? entry.totals : undefined;
  return totals === undefined || entries.some((other) => other.kind === 'assignment' && other.totals?.equals(totals));
}
