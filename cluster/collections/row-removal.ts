/**
 * Decides what the deletion of a large collection hides (rule 1). A clock cannot express that only some of a writer's
 * rows have arrived, nor remove part of a subtotal. If the key may be written elsewhere, the clock therefore covers
 * other writers only up to the horizon, and the rows that need more get tombstones in the same commit.
 */

import type { Failure } from '../failure.js';
import type { SiteView } from '../quorum/site-view.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Address } from '../ring/address.js';
import { isLiveRecord } from '../storage/cache/record.js';
import { rowOf } from '../types/table.js';
import type { ActorId } from '../versioning/actor.js';
import { decodeObject, type ObjectBytes, siblingsIn, type Written } from '../versioning/codec.js';
import { COLLECTION } from '../versioning/kinds.js';
import { deletionClock, type LargeHeader } from '../versioning/large-collection.js';
import { isMarker } from '../versioning/merging/entries.js';
import type { Replaced } from '../versioning/merging/history.js';
import { NO_MARKS } from '../versioning/merging/idle-actors.js';
import type { HiddenRows, Revision } from '../versioning/merging/revision.js';
import { DELETED, entriesOfRow, SWEEPER, writtenRow } from '../versioning/merging/row-entries.js';
import { isSubtotal, keepOnly, SUBTOTAL_IDLE, withoutSpentMarkers } from '../versioning/merging/subtotals.js';
import { covers, joinClocks, observeDot, type VersionVector } from '../versioning/object.js';
import { EVERY_ACTOR, isHidden, stagedDots, stagingActorsOf } from '../versioning/staged-rows.js';
import { elementsIn, runIn } from './element-rows.js';
import { writtenRun } from './element-runs.js';
import { REMOVED_ROWS_MAX } from './limits.js';
import { seenPart } from './pending-rows.js';
import type { DotSource } from './rollback-log.js';
import type { RowSource } from './row-source.js';
import { forEachVisibleRow } from './row-source.js';

export interface Removal extends HiddenRows {
  /** The tombstones of the rows that are removed singly. */
  readonly rows: readonly FinalRow[];
}

/** A locked large collection. */
export interface RemovedKey extends DotSource {
  readonly address: Address;
  readonly actorId: ActorId;
  readonly header: LargeHeader;
  /** The clocks of the key's own row, and of the element rows that a deletion may cover. */
  readonly keyClock: VersionVector;
  readonly removableClock: VersionVector;
  successor(
    before: ObjectBytes,
    context: VersionVector | undefined,
    written: readonly Written[],
    counter: number,
  ): ObjectBytes | Failure;
}

/** Returns undefined if the rows must be read (`listRemoval`). With `isHuge`, there are too many for that. */
export function removalByClock(key: RemovedKey, horizon: number, isHuge: boolean): Removal | undefined {
  const { clock, isAwaiting } = upToHorizon(key, horizon);
  if (isHuge) return { clock: joinClocks(clock, key.removableClock), isAwaiting, rows: [] };
  return isAwaiting || rowOf(key.header.type).carriesEntries ? undefined : { clock, isAwaiting, rows: [] };
}

/** Never rejects. */
export async function listRemoval(key: RemovedKey, horizon: number, source: RowSource): Promise<Removal | Failure> {
  const { clock, isAwaiting } = upToHorizon(key, horizon);
  const revision = key.revision(key.nextDot());
  const hidden = new Map(deletionClock(key.header, clock)).set(SWEEPER, Number.POSITIVE_INFINITY);
  const rows: FinalRow[] = [];
  // The row of an absent field can hold a TTL, or a value that a renewal would bring back.
  const withAbsent = isAwaiting && rowOf(key.header.type).hasElementTtls;
  const visit = (name: string, stored: ObjectBytes): Failure | undefined => {
    if (withAbsent && !mustBeRemoved(stored, key.header, rows.length)) return undefined;
    const { row, context } = seenPart(stored, key.header.hidden);
    const written = row === null ? undefined : tombstoneFor(row, key.header, hidden, revision);
    const object = written && key.successor(stored, context, [written], revision.dot.counter);
    if (object === undefined || 'code' in object) return object;
    rows.push({ address: key.address.element(name), object });
    return undefined;
  };
  const failure = await forEachVisibleRow(source, visit, withAbsent);
  return failure ?? { clock, isAwaiting, rows };
}

/**
 * Rule 4, for a hash whose header must stay: the tombstones of its absent fields, except the `changed` ones. Never
 * rejects.
 */
export async function listExpired(
  key: RemovedKey,
  source: RowSource,
  changed: ReadonlyMap<string, unknown>,
): Promise<FinalRow[] | Failure> {
  const { address, header } = key;
  const revision = key.revision(key.nextDot());
  const rows: FinalRow[] = [];
  const visit = (name: string, stored: ObjectBytes): Failure | undefined => {
    if (rows.length >= REMOVED_ROWS_MAX || changed.has(name) || !mustBeRemoved(stored, header, 0)) return undefined;
    if (elementsIn(name, stored, header, revision.nowMs).elements.length > 0) return undefined;
    const { row, context } = seenPart(stored, header.hidden);
    const written = (row && tombstoneFor(row, header, NO_MARKS, revision)) ?? DELETED;
    const object = key.successor(stored, context, [written], revision.dot.counter);
    if ('code' in object) return object;
    rows.push({ address: address.element(name), object });
    return undefined;
  };
  return (await forEachVisibleRow(source, visit, true)) ?? rows;
}

/** Absent fields can be many more than live ones, so they are listed only while the list is short. */
function mustBeRemoved(stored: ObjectBytes, { type, hidden }: LargeHeader, listed: number): boolean {
  if (listed >= REMOVED_ROWS_MAX && !isLiveRecord(stored)) return false;
  const { entries } = entriesOfRow(type, siblingsIn(stored), hidden);
  return entries.some((entry) => !isMarker(entry) && !isHidden(hidden, entry.dot));
}

function upToHorizon({ actorId, header, keyClock, removableClock }: RemovedKey, horizon: number): HiddenRows {
  // Rule 4: the rows that a passed deadline hides go too. They are not listed, because they are not visible.
  const othersUpTo = Math.max(horizon - 1, header.hidden.get(EVERY_ACTOR) ?? 0);
  const own = [actorId, SWEEPER, ...stagingActorsOf(actorId)];
  const clock = new Map<ActorId, number>();
  let isAwaiting = false;
  for (const [actor, counter] of joinClocks(keyClock, removableClock)) {
    const upTo = own.includes(actor) ? counter : Math.min(counter, othersUpTo);
    isAwaiting ||= upTo < counter;
    if (upTo > 0) clock.set(actor, upTo);
  }
  for (const [actor, counter] of stagedDots(header.hidden))
    if (counter <= othersUpTo) observeDot(clock, { actor, counter });
  return { clock, isAwaiting };
}

/** Returns undefined if `hidden` removes all that the row holds. */
function tombstoneFor(
  stored: ObjectBytes,
  header: LargeHeader,
  hidden: VersionVector,
  revision: Revision,
): Written | undefined {
  const { type } = header;
  const { dot } = revision;
  const { clock, siblings } = decodeObject(stored);
  if (!rowOf(type).carriesEntries) {
    const run = siblings.some(({ kind }) => kind === COLLECTION) ? runIn(siblings, header, 0).clock : undefined;
    if (covers(hidden, clock) && covers(hidden, run ?? NO_MARKS)) return undefined;
    return run === undefined ? DELETED : writtenRun(type, [], run);
  }
  const before = entriesOfRow(type, siblings);
  const mayGrow = before.entries.some(
    (entry) =>
      isSubtotal(entry) && entry.dot.actor !== dot.actor && entry.dot.counter + SUBTOTAL_IDLE >= revision.settled,
  );
  if (!mayGrow && covers(hidden, clock) && covers(hidden, before.clock)) return undefined;
  return writtenRow(
    type,
    before,
    withoutSpentMarkers(
      keepOnly(before.entries, () => false, dot),
      revision,
    ),
    undefined,
    revision,
  );
}

/** Whether the row tombstones of another site's deletion may still be on their way. */
export function isInFlight(site: SiteView, address: Address, { at, by }: Replaced): boolean {
  return at >= site.horizonOf(address) && !site.isLocalActor(by);
}
