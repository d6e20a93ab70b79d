/** Increments, and the markers that let a removal take exactly the increments that it has seen. Pure. */
import type { Arithmetic } from '../../types/arithmetic.js';
import { COUNTERS_PER_MS } from '../hybrid-clock.js';
import { type Dot, newerDotFirst } from '../object.js';
import { type Entry, isMarker, type Marker, type Subtotal } from './entries.js';
import type { Revision } from './revision.js';

/** A subtotal is closed after a day without an increment. Its actor then starts a new one. */
export const SUBTOTAL_IDLE = 24 * 3_600_000 * COUNTERS_PER_MS;
/** Beyond this, an increment is written as an assignment. */
export const SUBTOTALS_MAX = 255;
/** Per row. The oldest are dropped first. */
export const MARKERS_MAX = 512;

export function isSubtotal(entry: Entry): entry is Subtotal {
  return entry.kind === 'subtotal';
}

/** What a subtotal contributes to the value. */
export function amountOf(entries: readonly Entry[], { dot, start, total }: Subtotal, numbers: Arithmetic): string {
  const marker = markerOf(entries, dot.actor, start);
  return marker === undefined ? total : numbers.add(total, numbers.negate(marker.total));
}

/** Rule 1. Markers always stay, and each removed subtotal leaves one. */
export function keepOnly(entries: readonly Entry[], isKept: (entry: Entry) => boolean, dot: Dot): Entry[] {
  const kept: Entry[] = [];
  for (const entry of entries) {
    if (isMarker(entry) || isKept(entry)) kept.push(entry);
    else if (isSubtotal(entry)) kept.push(markerFor(entry, entry.total, dot));
  }
  return kept;
}

/** Returns undefined if there are too many subtotals. */
export function withIncrement(
  entries: readonly Entry[],
  by: string,
  dot: Dot,
  settled: number,
  numbers: Arithmetic,
): Entry[] | undefined {
  const subtotals = entries.filter(isSubtotal);
  const own = subtotals.find((each) => each.dot.actor === dot.actor && each.dot.counter + SUBTOTAL_IDLE >= dot.counter);
  const closed = subtotals.filter((each) => each.dot.counter + SUBTOTAL_IDLE < Math.min(settled, dot.counter));
  const next = (closed.length < 2 ? entries : combined(entries, closed, dot, numbers)).filter((entry) => entry !== own);
  if (own === undefined && next.filter(isSubtotal).length >= SUBTOTALS_MAX) return undefined;
  next.push({ kind: 'subtotal', dot, start: own?.start ?? dot.counter, total: numbers.add(own?.total ?? '0', by) });
  return next;
}

/** Keeps the markers whose subtotal is present, or may still arrive with further increments. */
export function withoutSpentMarkers(entries: readonly Entry[], { dot, settled }: Revision): readonly Entry[] {
  if (!entries.some(isMarker)) return entries;
  const isOfOwner = (entry: Entry, { owner }: Marker): entry is Subtotal | Marker =>
    isMarker(entry) ? entry.owner === owner : isSubtotal(entry) && entry.dot.actor === owner;
  const isAwaited = (marker: Marker): boolean =>
    marker.owner !== dot.actor &&
    marker.dot.counter >= settled &&
    !entries.some((entry) => isOfOwner(entry, marker) && entry.start > marker.start);
  const hasSubtotal = (marker: Marker): boolean =>
    entries.some((entry) => isSubtotal(entry) && isOfOwner(entry, marker) && entry.start === marker.start);
  const markers = entries.filter(isMarker).filter((each) => markerOf(entries, each.owner, each.start) === each);
  const awaited = markers.filter((marker) => !hasSubtotal(marker) && isAwaited(marker));
  awaited.sort((a, b) => newerDotFirst(a.dot, b.dot)).splice(MARKERS_MAX);
  return [...entries.filter((entry) => !isMarker(entry)), ...markers.filter(hasSubtotal), ...awaited];
}

/**
 * The marker that reaches furthest. The dot breaks ties, or two writers could each drop the one that the other keeps.
 */
function markerOf(entries: readonly Entry[], owner: string, start: number): Marker | undefined {
  let best: Marker | undefined;
  for (const entry of entries) {
    if (!isMarker(entry) || entry.owner !== owner || entry.start !== start) continue;
    if (best === undefined || (best.upTo - entry.upTo || newerDotFirst(entry.dot, best.dot)) < 0) best = entry;
  }
  return best;
}

function markerFor({ dot: { actor, counter }, start }: Subtotal, total: string, dot: Dot): Marker {
  return { kind: 'marker', dot, owner: actor, start, upTo: counter, total };
}

/** The newest closed subtotal takes over the others through a marker. It keeps its dot, so removals still find it. */
function combined(entries: readonly Entry[], closed: Subtotal[], dot: Dot, numbers: Arithmetic): Entry[] {
  const [last, ...older] = closed.sort((a, b) => newerDotFirst(a.dot, b.dot));
  const sum = closed.reduce((total, each) => numbers.add(total, amountOf(entries, each, numbers)), '0');
  const left = entries.filter((entry) => !isSubtotal(entry) || !older.includes(entry));
  return [...left, markerFor(last, numbers.add(last.total, numbers.negate(sum)), dot)];
}
