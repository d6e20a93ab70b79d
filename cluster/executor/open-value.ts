/** HOT PATH. Decodes the value of a locked key for a command, or records which of its rows must be loaded first. */

import type { DataType } from '../collections/data-type.js';
import type { KeyCommand, Need } from '../collections/key-command.js';
import { CACHED_ROW_BYTES_MIN } from '../collections/limits.js';
import type { LiveValue } from '../collections/live-value.js';
import type { ManyRows } from '../collections/many-rows.js';
import { OneRow } from '../collections/one-row.js';
import { removalByClock } from '../collections/row-removal.js';
import { INDEX_BUILDING } from '../collections/row-source.js';
import type { Failure } from '../failure.js';
import { rowOf } from '../types/table.js';
import { collectionTypeOf } from '../versioning/collection.js';
import { COLLECTION } from '../versioning/kinds.js';
import { deletionClock } from '../versioning/large-collection.js';
import { joinClocks } from '../versioning/object.js';
import { stagingActorsOf } from '../versioning/staged-rows.js';
import type { Batch } from './batch.js';
import { isHuge } from './empty-collections.js';
import { EXPIRING_ROWS_BYTES_MAX } from './limits.js';
import type { Slot } from './slot.js';

export const NEEDS_CLOCK: Need = { kind: 'clock' };
export const NEEDS_ANY: Need = { kind: 'any' };
const NEEDS_COUNT: Need = { kind: 'names', names: [], isLookup: false };
const NEEDS_REMOVAL: Need = { kind: 'removal' };

/** The part of a `Tx` that opening a value uses. */
export interface OpeningRun {
  readonly batch: Batch;
  readonly isSingleKey: boolean;
  /** Makes the run stuck. With a `failure`, the job cannot run in this batch. */
  abortRun(failure?: Failure): undefined;
  /** Records what must be loaded for a rerun. */
  recordNeed(slot: Slot, need: Need, isStuck: boolean): undefined;
}

/** Returns the decoded value for a command, or undefined if the key holds another type or the run is stuck. */
export function openValue(run: OpeningRun, slot: Slot, command: KeyCommand): LiveValue | undefined {
  const { type } = command;
  if (type?.replaces === true) {
    const failure = run.batch.materialize(slot);
    if (failure !== undefined) return run.abortRun(failure);
    if (!slot.isManyRows) return OneRow.open(type, slot.held, slot);
    if (!hasAllRows(run, slot) || !mayRemove(run, slot)) return undefined;
    return OneRow.open(type, { ...slot.held, seen: deletionClock(slot.header, slot.removableClock) }, slot);
  }
  if (!slot.isManyRows) return openOneRow(run, slot, type);
  const { manyRows, held } = slot;
  const stored = manyRows?.header.type ?? (held.newest && collectionTypeOf(held.newest.value));
  if (type !== undefined && type.name !== stored) return undefined;
  const need = type === undefined ? command.need() : undefined;
  if (need?.kind === 'dump')
    return slot.pieces?.get(need.id)?.number === need.number ? undefined : run.recordNeed(slot, need, true);
  const rows = openManyRows(run, slot, command);
  if (rows !== undefined && command.visitsAll && rows.runs === undefined) rows.noteTraversal();
  if (rows !== undefined && command.readsOrder === true) rows.index ??= 'wanted';
  return rows;
}

/**
 * Returns the rows that keep a command of another type from the key, if they may all have expired. They are not loaded
 * if they are many or long.
 */
export function openExpiringRows(run: OpeningRun, slot: Slot): ManyRows | undefined {
  if (!slot.isManyRows || !rowOf(slot.header.type).hasElementTtls) return undefined;
  const bytes = run.batch.deps.quorum.replica.elements.bytesOf(slot.address);
  return openManyRows(run, slot, bytes > EXPIRING_ROWS_BYTES_MAX || isHuge(run.batch, slot) ? NEEDS_COUNT : NEEDS_ANY);
}

/** An undefined `type` accepts any collection type. */
export function openOneRow(run: OpeningRun, slot: Slot, type: DataType | undefined): OneRow | undefined {
  const { address, object, oneRow } = slot;
  if (oneRow !== undefined) {
    oneRow.copyDeferred();
    return type === undefined || type === oneRow.type ? oneRow : undefined;
  }
  const { large, oneRows, isCache } = run.batch.deps;
  const { held } = slot;
  const { newest } = held;
  if (object === null) {
    // In a cache, tombstones are reaped early. Rows of a deleted collection may remain, and must stay
    // hidden. The staging actor keeps this clock from being pruned.
    const rows = type?.name !== undefined && isCache() ? slot.removableClock : undefined;
    const seen = rows?.size ? joinClocks(rows, new Map([[stagingActorsOf(slot.actorId)[0], 1]])) : held.seen;
    return type && OneRow.open(type, seen === held.seen ? held : { ...held, seen }, slot);
  }
  if (newest?.kind !== COLLECTION) return type && OneRow.open(type, held, slot);
  const stored = large.options.commands?.types.get(collectionTypeOf(newest.value));
  if (stored === undefined || (type !== undefined && type !== stored)) return undefined;
  // Always cache for programs, which tend to reuse the same few keys.
  const isCached = stored.isCostlyToOpen === true && (!run.isSingleKey || newest.value.length >= CACHED_ROW_BYTES_MIN);
  return (
    (isCached ? oneRows.checkOut(address, object, held, slot) : undefined) ?? OneRow.open(stored, held, slot, isCached)
  );
}

export function openManyRows(run: OpeningRun, slot: Slot, wanted: KeyCommand | Need): ManyRows | undefined {
  slot.manyRows ??= run.batch.deps.large.checkOut(slot);
  const rows = slot.manyRows;
  if (rows?.isComplete === true) return rows;
  const need = 'kind' in wanted ? wanted : wanted.need();
  if (need.kind === 'clock') return undefined;
  const coverage = rows === undefined ? 'no' : run.batch.deps.large.covers(slot, rows, need);
  // Only this job fails, whereas a failed load would break up its batch.
  if (coverage === 'building' && run.isSingleKey) return run.abortRun(INDEX_BUILDING);
  if (coverage !== 'yes') run.recordNeed(slot, need, coverage !== 'guess');
  return coverage === 'yes' || coverage === 'guess' ? rows : undefined;
}

/**
 * Whether the element rows, and therefore their clock, are complete, as a deletion requires. If not, the job must be
 * rerun once they are.
 */
export function hasAllRows(run: OpeningRun, slot: Slot): boolean {
  if (!slot.isManyRows || run.batch.deps.large.hasRowClock(slot)) return true;
  run.recordNeed(slot, NEEDS_CLOCK, true);
  return false;
}

/**
 * Whether it is known what a deletion of the many-row collection removes. If not, the job must be rerun once it is.
 */
export function mayRemove(run: OpeningRun, slot: Slot): boolean {
  const { deps, strict } = run.batch;
  const { horizon } = deps.quorum;
  if (strict !== undefined || !horizon.mayConflict(slot.address)) return true;
  slot.removal ??= removalByClock(slot, horizon.of(slot.address), isHuge(run.batch, slot));
  if (slot.removal === undefined) run.recordNeed(slot, NEEDS_REMOVAL, true);
  return slot.removal !== undefined;
}
