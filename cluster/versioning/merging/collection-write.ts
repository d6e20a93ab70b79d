/** HOT PATH. Encodes a small collection after a write, together with its history. Pure. */

import { rowOf } from '../../types/table.js';
import type { ActorId } from '../actor.js';
import type { Written } from '../codec.js';
import {
  CLOCK_ENTRY_BYTES,
  type CollectionType,
  clockBytes,
  collectionClock,
  collectionTypeOf,
  type Element,
  encodeSeen,
} from '../collection.js';
import { encodeWithExpiry, keyExpiryOf } from '../collection-expiry.js';
import { FLOOR } from '../deletion-floor.js';
import { ElementList, type Elements } from '../element-list.js';
import { COLLECTION } from '../kinds.js';
import type { Dot } from '../object.js';
import { isSameDot, joinClocks, type Sibling, type VersionVector } from '../object.js';
import { isStagingActor } from '../staged-rows.js';
import { MergedCollection } from './collection-parts.js';
import { continued, emptied } from './collection-start.js';
import { ANY_TYPE, applyWrites, type ElementWrite } from './element-entries.js';
import { entriesOf, historyFor, NO_HISTORIES } from './element-sets.js';
import { type Entry, isMarker, isTtl } from './entries.js';
import { type ElementHistories, encodeHistory, type History, originOf, ttlsOnly } from './history.js';
import { type MarkedClock, NO_MARKS, pruneClock, withEntries } from './idle-actors.js';
import { endOf, storedExpiryMs, ttlsAfterWrite } from './lifetime.js';
import { asPart } from './parts.js';
import type { Revision } from './revision.js';
import { keepOnly, MARKERS_MAX, withoutSpentMarkers } from './subtotals.js';

/** A clock of up to this many actors is not worth pruning. */
const UNPRUNED_ACTORS_MAX = 4;
/** For more writes, decoding all histories is cheaper than searching them. */
const SEARCHED_WRITES_MAX = 16;

export interface CollectionWrite {
  readonly type: CollectionType;
  /** Whether the write starts from an empty key, which removes everything that the siblings hold. */
  readonly isNew: boolean;
  readonly writes: readonly ElementWrite[];
  /** The stored elements that commands did not see, because they have expired or were flushed. */
  readonly lapsed: readonly Element[];
  /** Further writes that a new collection has seen. */
  readonly seen?: VersionVector | undefined;
  /** Given if the write sets the key's TTL. */
  readonly expiryMs?: number | undefined;
}

export interface RevisedCollection {
  readonly clock: VersionVector;
  /** The key's own expiry. */
  readonly expiryMs: number;
  readonly history: History;
}

/** `elements` are those that remain after the write. */
export function writeCollection(
  siblings: readonly Sibling[],
  write: CollectionWrite,
  elements: Elements,
  revision: Revision,
): Written {
  if (elements.length === 0) return deleteCollections(siblings, revision);
  const { type } = write;
  const [first] = siblings;
  const origin = rowOf(type).rootOf?.(elements)?.dot;
  if (origin !== undefined && !isSameDot(origin, revision.dot))
    return encodeRevised(siblings, write, elements, revision, origin);
  const kept = siblings.length === 1 && isPlain(write) && first.history ? ttlsOnly(first.history) : undefined;
  if (kept !== undefined) {
    const clock = collectionClock(first.value).set(revision.dot.actor, revision.dot.counter);
    if (clock.size <= UNPRUNED_ACTORS_MAX) return written({ type, clock, elements }, keyExpiryOf(first), kept);
  }
  return encodeRevised(siblings, write, elements, revision, undefined);
}

/** Sets the TTL of `merged`, the key's live small collection. The result keeps its place among other values. */
export function expireCollection(
  siblings: readonly Sibling[],
  merged: Sibling,
  expiryMs: number,
  revision: Revision,
): Written {
  const type = collectionTypeOf(merged.value);
  const origin =
    siblings.length === 1
      ? originOf(siblings[0])
      : new MergedCollection(type, siblings.map(asPart), revision.nowMs).dot;
  const write = { type, isNew: false, writes: [], lapsed: [], seen: undefined, expiryMs };
  return encodeRevised(siblings, write, ElementList.open(merged.value), revision, origin);
}

/** Returns the tombstone that removes all collections among the siblings. */
export function deleteCollections(siblings: readonly Sibling[], revision: Revision): Written {
  const { dot } = revision;
  const start = emptied(siblings, revision);
  const elements = withoutSettledAbsent(ANY_TYPE, start.histories, revision);
  const { clock, idleSince } = pruned(
    ANY_TYPE,
    { idleSince: start.idleSince, clock: new Map(start.clock).set(dot.actor, dot.counter) },
    [],
    elements,
    revision,
  );
  const own = withEntries(start.own, [], revision);
  const history = encodeHistory({ born: 0, aheadMs: 0, own, idleSince, elements, replaced: start.replaced }, dot);
  return { tombstone: true, expiryMs: 0, value: encodeSeen(clock), history };
}

/** Computes everything but the visible elements. See `historyOf` for `touched`. */
export function reviseCollection(
  siblings: readonly Sibling[],
  write: CollectionWrite,
  revision: Revision,
  touched?: readonly ElementWrite[],
): RevisedCollection {
  const { type, isNew, seen = NO_MARKS } = write;
  const { dot } = revision;
  const start = isNew ? emptied(siblings, revision) : continued(type, siblings, revision, touched);
  const { inherited, set } = ttlsAfterWrite(start.lifetime, dot, revision.aheadMs, write.expiryMs);
  const { replaced } = start;
  return {
    clock: joinClocks(start.clock, seen).set(dot.actor, dot.counter),
    expiryMs: storedExpiryMs(inherited),
    history: {
      // The first element of a new key may be older than the write's last dot.
      born: Math.min(inherited.born, write.writes[0]?.dot.counter ?? dot.counter),
      aheadMs: inherited.aheadMs,
      own: withEntries(start.own, set, revision),
      idleSince: start.idleSince,
      elements: withoutSettledAbsent(type, historiesAfter(start.histories, write, revision), revision),
      untouched: start.untouched,
      replaced: replaced && { ...replaced, isAwaiting: replaced.isAwaiting && replaced.header.type === type },
    },
  };
}

/** The writes whose histories are enough to revise the key, or undefined if all must be decoded. */
function soleWrites(
  siblings: readonly Sibling[],
  { writes, lapsed }: CollectionWrite,
): readonly ElementWrite[] | undefined {
  if (siblings.length !== 1 || lapsed.length > 0 || writes.length > SEARCHED_WRITES_MAX) return undefined;
  // Pruning reads every history, and the write may add an actor.
  return clockBytes(siblings[0].value) < UNPRUNED_ACTORS_MAX * CLOCK_ENTRY_BYTES ? writes : undefined;
}

function isPlain({ isNew, writes, lapsed, expiryMs }: CollectionWrite): boolean {
  return !isNew && expiryMs === undefined && lapsed.length === 0 && writes.every(({ intent }) => intent === undefined);
}

function written(collection: Parameters<typeof encodeWithExpiry>[0], keyExpiryMs: number, history: Buffer): Written {
  const { expiryMs, value } = encodeWithExpiry(collection, keyExpiryMs);
  return { tombstone: false, kind: COLLECTION, expiryMs, value, history };
}

function encodeRevised(
  siblings: readonly Sibling[],
  write: CollectionWrite,
  elements: Elements,
  revision: Revision,
  origin: Dot | undefined,
): Written {
  const { type } = write;
  const revised = reviseCollection(siblings, write, revision, write.isNew ? undefined : soleWrites(siblings, write));
  const { born, aheadMs, own, elements: histories = NO_HISTORIES, untouched, replaced } = revised.history;
  const marked = { clock: revised.clock, idleSince: revised.history.idleSince ?? NO_MARKS };
  const { clock, idleSince } = pruned(type, marked, elements, histories, revision);
  const history = { origin, born, aheadMs, own, idleSince, elements: histories, untouched, replaced };
  return written({ type, clock, elements }, revised.expiryMs, encodeHistory(history, revision.dot));
}

function historiesAfter(
  before: ElementHistories,
  { type, writes, lapsed }: CollectionWrite,
  revision: Revision,
): ElementHistories {
  if (before.size === 0 && lapsed.length === 0 && writes.every(({ intent }) => intent === undefined)) return before;
  const touched = new Map<string, { readonly entries: readonly Entry[]; readonly element: Element | undefined }>();
  for (const element of lapsed) {
    const hasExpired = element.expiryMs !== 0 && element.expiryMs <= revision.nowMs;
    touched.set(element.name, {
      entries: hasExpired ? entriesOf(type, element, before.get(element.name)) : [],
      element: undefined,
    });
  }
  for (const write of writes) {
    const { name } = write;
    if (write.intent === undefined && !before.has(name) && !touched.has(name)) continue;
    const entries = touched.get(name)?.entries ?? entriesOf(type, write.before, before.get(name));
    touched.set(name, { entries: applyWrites(type, entries, [write], revision), element: write.after });
  }
  if (touched.size === 0) return before;
  const after = new Map(before);
  for (const [name, { entries, element }] of touched) {
    const history = historyFor(type, entries, element);
    // Reinserting keeps the map in the order of the last writes.
    after.delete(name);
    if (history !== undefined) after.set(name, history);
  }
  return after;
}

/** Drops the markers, expired fields and TTLs of absent fields that no concurrent write can need any more. */
function withoutSettledAbsent(type: CollectionType, histories: ElementHistories, revision: Revision): ElementHistories {
  const absent: string[] = [];
  for (const [name, { isAbsent }] of histories) if (isAbsent) absent.push(name);
  if (absent.length === 0) return histories;
  const left = new Map(histories);
  for (const name of absent.splice(0, absent.length - MARKERS_MAX)) left.delete(name);
  for (const name of absent) {
    const entries = entriesOf(type, undefined, histories.get(name));
    const kept = withoutSpentMarkers(
      mayBeRenewed(entries, revision) ? entries : keepOnly(entries, () => false, revision.dot),
      revision,
    );
    if (kept.length === entries.length && kept.every((entry) => entries.includes(entry))) continue;
    const history = historyFor(type, kept, undefined);
    if (history === undefined) left.delete(name);
    else left.set(name, history);
  }
  return left;
}

function mayBeRenewed(entries: readonly Entry[], { nowMs, renewable }: Revision): boolean {
  const endOfUse = (entry: Entry): number =>
    isTtl(entry) && entry.deadlineMs <= nowMs ? endOf(entry) : entry.dot.counter;
  return entries.some((entry) => !isMarker(entry) && endOfUse(entry) >= renewable);
}

/**
 * A clock with a floor or a staging actor hides the rows of an earlier large collection, which may not have been swept
 * yet.
 */
function pruned(
  type: CollectionType,
  marked: MarkedClock,
  elements: Elements,
  histories: ElementHistories,
  revision: Revision,
): MarkedClock {
  const { clock } = marked;
  if (clock.size <= UNPRUNED_ACTORS_MAX || clock.has(FLOOR) || [...clock.keys()].some(isStagingActor))
    return { clock, idleSince: NO_MARKS };
  const active = new Set<ActorId>([revision.dot.actor]);
  for (const { dot } of elements) active.add(dot.actor);
  for (const history of histories.values())
    for (const { dot } of entriesOf(type, undefined, history)) active.add(dot.actor);
  return pruneClock(marked, (actor) => active.has(actor), revision);
}
