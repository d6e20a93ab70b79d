/** Merges the entries of a small collection's elements into their rows. */

import { chunksOf } from '../bytes/chunks.js';
import type { Failure } from '../failure.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { TOO_MANY_ACTORS } from '../quorum/put-refusals.js';
import { successorOf } from '../quorum/successor.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Address } from '../ring/address.js';
import { isLiveRecord } from '../storage/cache/record.js';
import { rowOf } from '../types/table.js';
import type { ActorId } from '../versioning/actor.js';
import { actorBytes } from '../versioning/actor.js';
import { clockIn, encodeObject, type ObjectBytes, siblingsIn } from '../versioning/codec.js';
import type { CollectionType, Element } from '../versioning/collection.js';
import { joinBytes } from '../versioning/encoded.js';
import type { BaseElement, MergedBase } from '../versioning/merging/base.js';
import { arePlain, hasRunningTtl, readElement, survivingValueEntries } from '../versioning/merging/element-entries.js';
import { areSameEntries, clockWith, type Entry, includesEntry, isMarker } from '../versioning/merging/entries.js';
import { NO_MARKS } from '../versioning/merging/idle-actors.js';
import type { Revision } from '../versioning/merging/revision.js';
import { entriesOfRow, SWEEPER, writtenRow } from '../versioning/merging/row-entries.js';
import {
  covers,
  type Dot,
  hasSeen,
  joinClocks,
  newerDotFirst,
  type Sibling,
  type VersionVector,
} from '../versioning/object.js';
import { isHidden, isObsolete, withoutCutoff } from '../versioning/staged-rows.js';
import { rowOfElement } from './conversion.js';
import { LOAD_BATCH_SIZE } from './limits.js';
import { seenPart } from './pending-rows.js';
import type { RowSource } from './row-source.js';
import { forEachVisibleRow, KEEPS_CHANGING } from './row-source.js';

const EMPTY = Buffer.alloc(0);

export interface RowJoin {
  readonly owner: Address;
  readonly type: CollectionType;
  /** The clock of the small collection. It removes the entries of a row that the collection lacks. */
  readonly clock: VersionVector;
  readonly hidden: VersionVector;
  /** Entries that this clock covers are in the rows already, or were removed from them. */
  readonly converted: VersionVector;
  /** Rows that the same commit writes, by address name. */
  readonly pending?: ReadonlyMap<string, ObjectBytes>;
  /** Its dot must be newer than all entries. */
  readonly revision: Revision;
}

/** Returns the rows that change. Never rejects. */
export async function joinedRows(
  quorum: QuorumDependencies,
  source: RowSource,
  join: RowJoin,
  elements: readonly BaseElement[],
): Promise<FinalRow[] | Failure> {
  const rows: FinalRow[] = [];
  for (const chunk of chunksOf(elements, LOAD_BATCH_SIZE)) {
    const addresses = chunk.map(({ name }) => join.owner.element(name));
    const failure = await source.load(addresses);
    if (failure !== undefined) return failure;
    for (const [at, address] of addresses.entries()) {
      const stored = join.pending?.get(address.name) ?? source.peek(address);
      if (stored === undefined) return KEEPS_CHANGING;
      const object = rowOf(join.type).carriesEntries
        ? rewritten(quorum, stored, chunk[at], join)
        : asSiblings(stored, chunk[at], join);
      if (object !== undefined && 'code' in object) return object;
      if (object !== undefined) rows.push({ address, object });
    }
  }
  return rows;
}

/**
 * Adds the removals that the small versions imply although none of them has the removed entry any more: the rows may
 * have absorbed an earlier version, or the header may have dropped its base. Never rejects.
 */
export async function withRemovedEntries(
  source: RowSource,
  type: CollectionType,
  base: MergedBase,
): Promise<BaseElement[] | Failure> {
  const byName = new Map(base.elements.map((element) => [element.name, element]));
  const failure = await forEachVisibleRow(source, (name, object) => {
    const { entries } = entriesOfRow(type, siblingsIn(object));
    const covered = entries.filter((entry) => !isMarker(entry) && hasSeen(base.clock, entry.dot));
    const element = covered.length === 0 ? undefined : base.elementOf(name);
    if (element !== undefined && covered.some((entry) => !includesEntry(element.entries, entry)))
      byName.set(name, { ...element, seen: clockWith(element.seen, covered) });
    return undefined;
  });
  return failure ?? [...byName.values()];
}

/** Each assignment keeps its dot, so the result overrides no concurrent write. */
function asSiblings(
  stored: ObjectBytes | null,
  { entries, seen }: BaseElement,
  { converted, revision }: RowJoin,
): ObjectBytes | undefined {
  const isConverted = ({ dot }: Entry): boolean => hasSeen(converted, dot);
  const siblings = entries.flatMap((entry): Sibling[] =>
    entry.kind === 'assignment' && !isConverted(entry)
      ? [{ dot: entry.dot, tombstone: false, expiryMs: 0, value: entry.value }]
      : [],
  );
  const clock = without(seen, entries.filter(isConverted));
  const isRemoval = siblings.length === 0;
  if (
    isRemoval &&
    stored !== null &&
    covers(clockIn(stored), clock) &&
    !siblingsIn(stored).some(({ dot }) => hasSeen(clock, dot))
  )
    return undefined;
  if (isRemoval) {
    const dot: Dot = { actor: SWEEPER, counter: revision.dot.counter };
    siblings.push({ dot, tombstone: true, expiryMs: 0, value: EMPTY });
    clock.set(dot.actor, dot.counter);
  }
  const object = encodeObject({ clock, siblings: siblings.sort((a, b) => newerDotFirst(a.dot, b.dot)) });
  return stored !== null && joinBytes(stored, object) === stored ? undefined : object;
}

function rewritten(
  quorum: QuorumDependencies,
  whole: ObjectBytes | null,
  base: BaseElement,
  join: RowJoin,
): ObjectBytes | Failure | undefined {
  const { type, clock, converted, revision } = join;
  const hidden = withoutCutoff(join.hidden);
  const part = quorum.horizon.mayConflict(join.owner) ? seenPart(whole, hidden) : undefined;
  const stored = part === undefined ? whole : part.row;
  const row = entriesOfRow(type, stored === null ? [] : siblingsIn(stored), hidden);
  const implied = stored === null ? (part?.context ?? NO_MARKS) : impliedClock(stored);
  const rowClock = joinClocks(joinClocks(row.clock, converted), implied);
  const visible = row.entries.filter((entry) => isMarker(entry) || !isHidden(hidden, entry.dot));
  const entries = survivingValueEntries(type, { clock: rowClock, entries: visible }, { clock, entries: base.entries });
  // A sibling that the header hides has not removed the entries that it still holds.
  const unremoved = stored === null ? [] : entriesOfRow(type, siblingsIn(stored)).entries;
  const kept = [
    ...visible.filter(isMarker),
    ...base.entries.filter((entry) => base.wasSwept || includesEntry(unremoved, entry)),
  ];
  for (const entry of kept) if (!includesEntry(entries, entry)) entries.push(entry);
  // A converted entry that the row lacks may still be on its way.
  const seen = without(
    base.seen,
    base.entries.filter((entry) => !includesEntry(entries, entry)),
  );
  const element = storedElement(base.name, entries, join);
  const isRevived = element !== undefined && stored !== null && !isLiveRecord(stored);
  if (!isRevived && areSameEntries(entries, visible) && covers(rowClock, seen)) return undefined;
  if (whole === null && element !== undefined && arePlain(type, entries, element) && seen.size === 1)
    return rowOfElement(element, seen);
  const written = writtenRow(
    type,
    { clock: joinClocks(row.clock, seen), idleSince: NO_MARKS },
    entries,
    element,
    revision,
  );
  const { actor, counter } = revision.dot;
  return successorOf(quorum, whole, part?.context, [written], actorBytes(actor), undefined, counter) ?? TOO_MANY_ACTORS;
}

/** The row of an expired field stays live if a deadline or a deletion of the key can hide the TTL that has ended it. */
function storedElement(
  name: string,
  entries: readonly Entry[],
  { type, hidden, revision }: RowJoin,
): Element | undefined {
  const { nowMs } = revision;
  const unexpired = entries.filter((each) => isMarker(each) || !isObsolete(hidden, each.dot));
  const element = readElement(type, name, entries, nowMs) ?? readElement(type, name, unexpired, nowMs);
  if (element !== undefined || !hasRunningTtl(entries, nowMs)) return element;
  const expired = readElement(type, name, entries, 0);
  return expired && { ...expired, expiryMs: Math.min(expired.expiryMs || nowMs, nowMs) };
}

/** What the siblings without a history have replaced. The dot of one with a history removes no entries. */
function impliedClock(row: ObjectBytes): VersionVector {
  const [clock, siblings] = [new Map(clockIn(row)), siblingsIn(row)];
  for (const { dot, history } of siblings) if (history !== undefined) clock.delete(dot.actor);
  return siblings.every(({ history }) => history !== undefined) ? NO_MARKS : clock;
}

/** Lowers a clock so that it covers none of the entries. */
function without(clock: VersionVector, entries: readonly Entry[]): Map<ActorId, number> {
  const lowered = new Map(clock);
  for (const { dot } of entries) lowered.set(dot.actor, Math.min(lowered.get(dot.actor) ?? 0, dot.counter - 1));
  return lowered;
}
