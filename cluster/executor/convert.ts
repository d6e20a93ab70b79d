/** Converts a batch's collection that has outgrown one row (`cluster/collections/growth.ts`). */

import assert from 'node:assert/strict';
import { loggedWrite } from '../collections/closing.js';
import { hiddenBy } from '../collections/element-rows.js';
import { type Growing, type Grown, Growth } from '../collections/growth.js';
import { joinedRows } from '../collections/joined-rows.js';
import { keyStateOf } from '../collections/key-state.js';
import type { OneRow } from '../collections/one-row.js';
import { overwrittenEntries } from '../collections/overwritten-elements.js';
import { isInFlight } from '../collections/row-removal.js';
import type { Failure } from '../failure.js';
import { endOfTick } from '../ports/timers.js';
import { unreachableQuorum } from '../quorum/key-placement.js';
import { beforeWriting } from '../quorum/outcome.js';
import type { SiteView } from '../quorum/site-view.js';
import type { FinalRow } from '../quorum/write-all.js';
import { rowOf } from '../types/table.js';
import { clockIn, type Written } from '../versioning/codec.js';
import { type CollectionType, collectionClock, type Element } from '../versioning/collection.js';
import { clockCounter, joinBytes } from '../versioning/encoded.js';
import { COLLECTION } from '../versioning/kinds.js';
import { type BaseElement, encodeBase } from '../versioning/merging/base.js';
import { type RevisedCollection, reviseCollection } from '../versioning/merging/collection-write.js';
import { plainEntries } from '../versioning/merging/element-entries.js';
import { entriesOf } from '../versioning/merging/element-sets.js';
import type { Entry } from '../versioning/merging/entries.js';
import { clockWith } from '../versioning/merging/entries.js';
import { grownHeader } from '../versioning/merging/header-write.js';
import type { Replaced } from '../versioning/merging/history.js';
import { NO_MARKS } from '../versioning/merging/idle-actors.js';
import type { HiddenRows } from '../versioning/merging/revision.js';
import { joinClocks } from '../versioning/object.js';
import { stagedDots } from '../versioning/staged-rows.js';
import type { Batch } from './batch.js';
import { LEADER_GONE } from './locked-key.js';
import type { Slot } from './slot.js';

/**
 * Writes the staged rows, and makes the header the slot's object. Resolves to the rows that must commit with it. Never
 * rejects.
 */
export async function convert(batch: Batch, slot: Slot, rowsWithHeaderMax: number): Promise<FinalRow[] | Failure> {
  const { large, quorum } = batch.deps;
  const { address, key } = slot;
  const unreachable = batch.strict === undefined ? unreachableQuorum(quorum, address) : undefined;
  if (unreachable !== undefined || !(await batch.holdsLocks())) return unreachable ?? LEADER_GONE;
  const live = slot.oneRow ?? large.decode(slot.held, slot);
  const { held, log } = live;
  const type = live.type.name;
  assert(type !== undefined, 'only collections can be converted to many rows');
  const dot = slot.nextDot();
  const revision = slot.revision(dot, held.nowMs);
  const revised = reviseCollection(held.stored, loggedWrite(type, held, log), revision);
  const before = keyStateOf(quorum, address, key.object, slot.nowMs);
  // Strict keys get new dots: their replicas store only committed values, and have no concurrent writes to merge.
  const merges = batch.strict === undefined;
  const source = slot.leaderRows ?? large.localRows(address);
  const { history } = revised;
  const { replaced } = history;
  const pause = (): Promise<void> => {
    batch.keepAlive();
    return endOfTick(quorum.world.timers);
  };
  const overwritten: Growing['overwritten'] = merges
    ? await overwrittenEntries({ type, before, history, revision, elements: live.each() }, pause)
    : new Map();
  const growing: Growing = {
    address,
    type,
    clock: revised.clock,
    committed: merges && before.newest?.kind === COLLECTION ? collectionClock(before.newest.value) : NO_MARKS,
    // An earlier write of the batch may have truncated the clock that was read from the replicas.
    keyClock: key.object === null ? slot.keyClock : joinClocks(slot.keyClock, clockIn(key.object)),
    born: history.born,
    isStrict: !merges,
    hiddenBefore: hiddenBy(key.object, slot.nowMs) ?? NO_MARKS,
    elements: () => live.each(),
    deferred: live.deferred ?? [],
    hasEntries: rowOf(type).carriesEntries,
    withEntries: merges ? elementsWithEntries(type, live, revised, overwritten) : [],
    overwritten,
    removed: replaced && removedRowsOf(quorum.site, slot, replaced),
    rowsWithHeaderMax,
  };
  const growth = new Growth(quorum, source, batch.strict?.stagedRows(address) ?? source, () => batch.keepAlive());
  const grown = await growth.grow(growing, slot.nextDot());
  if ('code' in grown || slot.isFlushed) return 'code' in grown ? grown : [];
  const { removedRows } = slot;
  const removed = new Map(removedRows.map((row) => [row.address.name, row.object]));
  const join = { owner: address, type, clock: growing.clock, hidden: grown.header.hidden, converted: NO_MARKS };
  const joined = await joinedRows(
    quorum,
    source,
    { ...join, pending: removed, revision: slot.revision(slot.nextDot()) },
    [
      ...growing.withEntries,
      ...grown.overRows.map(({ element, wasSwept }) => ({
        ...baseElement(element.name, plainEntries(type, element)),
        wasSwept,
      })),
    ],
  );
  if ('code' in joined || slot.isFlushed) return 'code' in joined ? beforeWriting(joined) : [];
  const failure = batch.replace(slot, headerOf(slot, growing, grown, revised, merges));
  if (failure !== undefined) return failure;
  if (grown.rowNames !== undefined && source.isLocal) large.recordGrown(address, grown.rowNames);
  if (slot.remoteLeader === undefined) large.sync.markSynced(address);
  quorum.paths.conversion++;
  return withoutDuplicates([...removedRows, ...grown.rows, ...joined]);
}

/** A new header must not show the rows of an earlier deletion whose tombstones have not arrived yet. */
function removedRowsOf(site: SiteView, slot: Slot, replaced: Replaced): HiddenRows {
  const { header, isAwaiting } = replaced;
  if (!isAwaiting || !isInFlight(site, slot.address, replaced)) return { clock: header.hidden, isAwaiting };
  return { clock: [slot.keyClock, stagedDots(header.hidden)].reduce(joinClocks, header.hidden), isAwaiting };
}

function elementsWithEntries(
  type: CollectionType,
  live: OneRow,
  { history: { elements } }: RevisedCollection,
  overwritten: Growing['overwritten'],
): BaseElement[] {
  if (elements === undefined || elements.size === 0) return [];
  const visible = new Map<string, Element>();
  for (const element of live.each()) if (elements.has(element.name)) visible.set(element.name, element);
  return Array.from(elements, ([name, history]) =>
    baseElement(name, entriesOf(type, visible.get(name), history), overwritten.get(name)),
  );
}

function baseElement(name: string, entries: readonly Entry[], removed: readonly Entry[] = []): BaseElement {
  return { name, entries, seen: clockWith(NO_MARKS, [...entries, ...removed]) };
}

/** The base leaves out the batch's own writes, which may be millions, and which no other version can hold. */
function headerOf(
  slot: Slot,
  { type, withEntries, overwritten }: Growing,
  { header, kept }: Grown,
  revised: RevisedCollection,
  merges: boolean,
): Written {
  const { dot, settled } = slot.revision(slot.nextDot());
  if (!merges || dot.counter < settled) return grownHeader(header, revised, undefined, dot);
  const { object, actor } = slot.key;
  const clock = new Map(revised.clock).set(dot.actor, object === null ? 0 : clockCounter(object, actor));
  const bytes = encodeBase(type, clock, kept, [
    ...withEntries.filter(({ name }) => !overwritten.has(name)),
    ...Array.from(overwritten, ([name, entries]) => baseElement(name, entries)),
  ]);
  return grownHeader(header, revised, { at: dot.counter, kind: 'converted', bytes }, dot);
}

function withoutDuplicates(rows: readonly FinalRow[]): FinalRow[] {
  const byName = new Map<string, FinalRow>();
  for (const { address, object } of rows) {
    const other = byName.get(address.name);
    byName.set(address.name, { address, object: other === undefined ? object : joinBytes(other.object, object) });
  }
  return [...byName.values()];
}
