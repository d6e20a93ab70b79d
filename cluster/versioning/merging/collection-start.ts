/**
 * The state from which a write to a small collection starts: the merged siblings, or what their deletion leaves. Pure.
 */

import { type CollectionType, collectionClock, decodeSeen } from '../collection.js';
import { withFloor } from '../deletion-floor.js';
import { COLLECTION } from '../kinds.js';
import { decodeHeader, deletionClock } from '../large-collection.js';
import { joinClocks, type Sibling } from '../object.js';
import { isStagingActor } from '../staged-rows.js';
import { decodeSet } from './base.js';
import { isCollectionPart, isHeader, MergedCollection } from './collection-parts.js';
import { ANY_TYPE } from './element-entries.js';
import { entriesOf, historyFor, NO_HISTORIES } from './element-sets.js';
import { type Entry, RANK } from './entries.js';
import {
  type ElementHistories,
  type ElementHistory,
  type History,
  historyOf,
  holdsOnlyElements,
  isBare,
  type Named,
  type Replaced,
} from './history.js';
import { joinMarks, type MarkedClock, type MarkedEntries, NO_MARKED_ENTRIES, NO_MARKS } from './idle-actors.js';
import type { Lifetime } from './lifetime.js';
import { asPart, keyLifetime, mergeOwnEntries, type Part } from './parts.js';
import type { Revision } from './revision.js';
import { keepOnly, withoutSpentMarkers } from './subtotals.js';

export interface CollectionStart extends MarkedClock {
  readonly histories: ElementHistories;
  readonly untouched?: History['untouched'];
  readonly own: MarkedEntries;
  /** Undefined if the write creates the key. */
  readonly lifetime: Lifetime | undefined;
  readonly replaced: Replaced | undefined;
}

const NOTHING = startWith(NO_MARKS);

/** Continues the live collection of this type. What a passed deadline hides is removed (rule 4). */
export function continued(
  type: CollectionType,
  siblings: readonly Sibling[],
  revision: Revision,
  touched?: readonly Named[],
): CollectionStart {
  const sole = siblings.length === 1 ? continuedAlone(siblings[0], revision, touched) : undefined;
  if (sole !== undefined) return sole;
  const merged = new MergedCollection(type, siblings.map(asPart), revision.nowMs);
  const { smallParts: parts, own, lifetime } = merged;
  const common = {
    own,
    lifetime,
    idleSince: joinMarks(parts.map(markedClockOf)),
    replaced: replacedIn(parts, revision),
  };
  if (parts.length === 1 && lifetime.cutoff === 0)
    return { ...common, clock: markedClockOf(parts[0]).clock, histories: parts[0].history.elements ?? NO_HISTORIES };
  const { clock, elements, histories } = merged.elements();
  if (lifetime.cutoff === 0) return { ...common, clock, histories };
  const byName = new Map(elements.map((element) => [element.name, element]));
  const purged = new Map<string, ElementHistory>();
  for (const [name, history] of histories) {
    const element = byName.get(name);
    const left = keepOnly(entriesOf(type, element, history), ({ dot }) => dot.counter >= lifetime.cutoff, revision.dot);
    const next = historyFor(type, withoutSpentMarkers(left, revision), element);
    if (next !== undefined) purged.set(name, next);
  }
  return { ...common, clock, histories: purged };
}

/** Rule 1: removes all that the collections among the siblings hold, whether live or expired. Their clocks stay. */
export function emptied(siblings: readonly Sibling[], revision: Revision): CollectionStart {
  const sole = siblings.length === 1 ? emptiedAlone(siblings[0], revision) : undefined;
  if (sole !== undefined) return sole;
  const parts = siblings.map(asPart).filter(isCollectionPart);
  if (parts.length === 0) return NOTHING;
  const small = parts.filter((part) => !isHeader(part));
  const clocks = small.map(markedClockOf);
  const headers = parts.filter(isHeader);
  const replaced = replacedIn(small, revision, replacedHeaders(headers, revision));
  // A later conversion trusts the clock to cover all old rows of its actors (`supersededRows`).
  const rows = replaced !== undefined && revision.key.isManyRows ? replaced.header.hidden : NO_MARKS;
  const converted = headers.reduce((all, { sibling }) => deletionClock(decodeHeader(sibling.value), all), rows);
  const clock = clocks.map((each) => each.clock).reduce(joinClocks, converted);
  const histories = markersOf(parts, revision);
  const isSettled = replaced !== undefined && replaced.at < revision.settled;
  return {
    ...NOTHING,
    clock,
    idleSince: joinMarks(clocks),
    histories,
    own: mergeOwnEntries(parts),
    replaced: isSettled ? undefined : replaced,
  };
}

/** HOT PATH. `continued`, for a key that has nothing to merge or to purge. */
function continuedAlone(
  sibling: Sibling,
  { nowMs }: Revision,
  touched?: readonly Named[],
): CollectionStart | undefined {
  const history = sibling.kind === COLLECTION ? historyOf(sibling, touched) : undefined;
  if (history === undefined || history.replaced !== undefined) return undefined;
  const { own, idleSince = NO_MARKS, elements: histories = NO_HISTORIES, untouched } = history;
  const lifetime = keyLifetime(
    [{ sibling, history, form: 'stored', hasEnded: false, rank: RANK.inherited }],
    own,
    nowMs,
  );
  if (lifetime.cutoff !== 0) return undefined;
  return { clock: collectionClock(sibling.value), idleSince, histories, untouched, own, lifetime, replaced: undefined };
}

/** HOT PATH. `emptied`, for a key of which only the clock stays. An actor needs no markers for its own increments. */
function emptiedAlone({ kind, tombstone, value, history }: Sibling, { dot }: Revision): CollectionStart | undefined {
  if (history === undefined || !holdsOnlyElements(history) || (tombstone ? value.length === 0 : kind !== COLLECTION))
    return undefined;
  const clock = tombstone ? decodeSeen(value) : collectionClock(value);
  return isBare(history) || (clock.size === 1 && clock.has(dot.actor)) ? startWith(clock) : undefined;
}

function startWith(clock: MarkedClock['clock']): CollectionStart {
  return {
    clock,
    idleSince: NO_MARKS,
    histories: NO_HISTORIES,
    untouched: undefined,
    own: NO_MARKED_ENTRIES,
    lifetime: undefined,
    replaced: undefined,
  };
}

function markedClockOf({ sibling: { tombstone, value }, history }: Part): MarkedClock {
  return { clock: tombstone ? decodeSeen(value) : collectionClock(value), idleSince: history.idleSince ?? NO_MARKS };
}

function markersOf(parts: readonly Part[], revision: Revision): ElementHistories {
  const removed = new Map<string, Entry[]>();
  for (const { history } of parts) {
    // A version that is still small can extend the subtotals of a base.
    for (const [name, each] of history.base ? decodeSet(history.base).histories : (history.elements ?? NO_HISTORIES))
      removed.set(name, [
        ...(removed.get(name) ?? []),
        ...keepOnly(entriesOf(ANY_TYPE, undefined, each), () => false, revision.dot),
      ]);
  }
  const histories = new Map<string, ElementHistory>();
  for (const [name, markers] of removed) {
    const history = historyFor(ANY_TYPE, withoutSpentMarkers(markers, revision), undefined);
    if (history !== undefined) histories.set(name, history);
  }
  return histories;
}

function replacedHeaders(headers: readonly Part[], { dot, key }: Revision): Replaced | undefined {
  if (headers.length === 0) return undefined;
  const { clock, isAwaiting } = key.hiddenRows;
  const decoded = headers.map(({ sibling }) => decodeHeader(sibling.value));
  const hidden = new Map(decoded.reduce((all, header) => deletionClock(header, all), clock));
  // The rows of an expired collection are not counted first, so `clock` may lack the staged ones.
  for (const [actor, counter] of isAwaiting ? [] : decoded.flatMap((header) => [...header.hidden])) {
    if (isStagingActor(actor) && hidden.get(actor) === counter) hidden.set(actor, counter + 1);
  }
  const header = { type: decoded[0].type, hidden: withFloor(hidden, dot.counter), grownFrom: NO_MARKS };
  return { at: dot.counter, by: dot.actor, header, expiryMs: headers[0].sibling.expiryMs, isAwaiting };
}

/** Joins `added` with the unsettled replacements of the parts. */
function replacedIn(parts: readonly Part[], { settled }: Revision, added?: Replaced): Replaced | undefined {
  let joined = added;
  for (const { replaced } of parts.map(({ history }) => history)) {
    if (replaced === undefined || replaced.at < settled) continue;
    const newer = joined === undefined || joined.at < replaced.at ? replaced : joined;
    const hidden = joinClocks(replaced.header.hidden, joined?.header.hidden ?? NO_MARKS);
    joined = {
      ...newer,
      header: { ...newer.header, hidden },
      isAwaiting: replaced.isAwaiting || joined?.isAwaiting === true,
    };
  }
  return joined;
}
