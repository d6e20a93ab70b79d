/**
 * HOT PATH. The rows that a batch writes: each changed row is encoded once, as a final object under its leader's actor.
 */

import assert from 'node:assert/strict';
import { chunksByBytes, chunksOf } from '../bytes/chunks.js';
import { mayHaveRows } from '../collections/key-state.js';
import { HEADER_REFRESH_MS } from '../collections/limits.js';
import type { DirtyRow, ManyRows } from '../collections/many-rows.js';
import { seenPart } from '../collections/pending-rows.js';
import { listExpired } from '../collections/row-removal.js';
import { KEEPS_CHANGING } from '../collections/row-source.js';
import { writtenOver } from '../collections/row-writes.js';
import type { Failure } from '../failure.js';
import { sleep } from '../ports/timers.js';
import { type BatchContent, packRows, rowBytes } from '../quorum/batches/batch-message.js';
import { addReplicaSets, hasWitness, type ReplicaSet } from '../quorum/batches/batch-route.js';
import { isPrimary, placementOf } from '../quorum/key-placement.js';
import { beforeWriting } from '../quorum/outcome.js';
import type { FinalRow } from '../quorum/write-all.js';
import { isElement } from '../ring/address.js';
import { BULK_ROWS_MIN } from '../storage/replica/limits.js';
import { DISK_FULL, grows } from '../storage/replica/write-health.js';
import { siblingContentBytes } from '../versioning/codec.js';
import { collectionTypeOf, elementCount, typeRowOf } from '../versioning/collection.js';
import { clockCounter, siblingsOffset, soleValue, someHistory } from '../versioning/encoded.js';
import { COUNTERS_PER_MS } from '../versioning/hybrid-clock.js';
import { COLLECTION } from '../versioning/kinds.js';
import { refreshHeader, vacantHeader } from '../versioning/merging/header-write.js';
import { isVacant } from '../versioning/merging/history.js';
import { isEditedInPlace } from '../versioning/patch.js';
import { FRAME_OVERHEAD_BYTES_MAX } from '../wire/limits.js';
import type { Batch } from './batch.js';
import { convert } from './convert.js';
import type { Job } from './job.js';
import { PREFETCHED_ROWS } from './limits.js';
import type { Slot } from './slot.js';

/** A final row, with the leader of its key. */
export type LedRow = FinalRow & Pick<Slot, 'leader'>;

/** With its history, a small collection may be this many times as large as its elements alone. */
const HISTORY_SIZE_FACTOR = 4;

export class CommitRows {
  /** The rows that are not packed into `steps`. */
  readonly rows: LedRow[] = [];
  /** The rows of a large record. Packed, a million of them put no load on the garbage collector. */
  readonly steps: Buffer[] = [];
  /** Whether a collection has several changed rows, which must be stored together. */
  #hasSpreadWrite = false;
  /** Whether a header depends on rows of this batch. */
  #hasConversion = false;
  readonly #packedSets: ReplicaSet[] = [];
  /** The changed element rows of each many-row collection, which already treats them as written. */
  readonly #dirty = new Map<Slot, readonly DirtyRow[]>();
  /** Whether too many rows changed to track individually. */
  #isUntracked = false;

  readonly #hasPrograms: boolean;
  readonly #commandCount: number;

  constructor(
    private readonly batch: Batch,
    jobs: readonly Job[],
  ) {
    this.#hasPrograms = jobs.some(({ address }) => address === undefined);
    this.#commandCount = jobs.reduce((sum, { commandCount }) => sum + commandCount, 0);
  }

  /** Whether there are few enough rows for one message or one journal entry. */
  get areFew(): boolean {
    return this.steps.length === 0 && this.rows.length <= this.batch.deps.quorum.thresholds.batchRowsMax;
  }

  /** Whether a job writes several rows, of which a crash must leave all or none. */
  get isAtomic(): boolean {
    return this.#hasPrograms || this.#hasSpreadWrite || this.#hasConversion;
  }

  /** How replicas store the rows. A bulk write keeps one command's many rows from pushing other keys out of memory. */
  get storage(): BatchContent['storage'] {
    if (this.#hasPrograms || this.#hasConversion) return 'whole';
    return this.steps.length > 0 || this.rows.length >= this.#commandCount * BULK_ROWS_MIN ? 'bulk' : 'separable';
  }

  get isEmpty(): boolean {
    return this.rows.length === 0 && this.steps.length === 0;
  }

  /** Whether the undo logs are drained, so that the batch can no longer be rolled back. */
  get isDrained(): boolean {
    return this.#isUntracked || this.#dirty.size > 0;
  }

  replicaSets(): ReplicaSet[] {
    return addReplicaSets(this.batch.deps.quorum, [...this.#packedSets], this.rows);
  }

  /** Whether encoding the slot's rows only has to load some of them, and writes nothing. */
  onlyLoads(slot: Slot): boolean {
    return slot.isManyRows && slot.manyRows !== undefined;
  }

  /** Encodes a slot's rows. Returns 'slow' if that needs I/O or would take long. `encodeSlowly` must then follow. */
  encode(slot: Slot): Failure | 'slow' | undefined {
    const { key, manyRows } = slot;
    // The jobs that used this key ran before the database was flushed, so their writes are discarded too.
    if (slot.isFlushed) {
      slot.oneRow = undefined;
      return undefined;
    }
    // Late rows have arrived since the comparison with the leader, so the jobs may have read an outdated element.
    if (manyRows !== undefined && manyRows.changed.size > 0 && slot.leader.peer !== undefined) return KEEPS_CHANGING;
    const { large, quorum } = this.batch.deps;
    const { commands, oneRowElementsMax } = large.options;
    if (slot.commitsSlowly(oneRowElementsMax)) return 'slow';
    if (manyRows !== undefined && manyRows.log.length > 0 && slot.isManyRows) {
      const dirty = manyRows.dirtyRows(manyRows.log.drain());
      this.#dirty.set(slot, dirty);
      this.#hasSpreadWrite ||= dirty.length > 1;
      return this.#encodeRows(slot, manyRows, dirty) ?? this.#encodeHeader(slot, dirty.length > 0);
    }
    const object = slot.current();
    if (object === null) return undefined;
    if (object === key.object) {
      if (slot.isResent) this.rows.push({ address: slot.address, object, leader: slot.leader, base: object });
      return undefined;
    }
    if ('code' in object) return object;
    const value = commands && soleValue(object, COLLECTION);
    const withHistory = value === undefined ? 0 : siblingContentBytes(object, siblingsOffset(object));
    const bytes = Math.max(value?.length ?? 0, withHistory / HISTORY_SIZE_FACTOR);
    if (
      value &&
      typeRowOf(value).layout !== 'one row' &&
      (bytes > quorum.thresholds.smallBytesMax || elementCount(value) > oneRowElementsMax)
    )
      return 'slow';
    slot.object = object;
    const before = key.object ?? undefined;
    const { patchSavesBytesMin } = quorum.thresholds;
    const base = before && (value || isEditedInPlace(before, object, patchSavesBytesMin)) ? before : undefined;
    this.rows.push({ address: slot.address, object, leader: slot.leader, base });
    for (const row of slot.removedRows) this.rows.push({ ...row, leader: slot.leader });
    this.#hasConversion ||= slot.removedRows.length > 0;
    return undefined;
  }

  /** Unless they are strict, the rows of a very large change go into `steps`. */
  async encodeSlowly(slot: Slot): Promise<Failure | undefined> {
    const { manyRows } = slot;
    if (!slot.isManyRows || manyRows === undefined) return this.#grow(slot);
    const drained = this.#dirty.get(slot);
    if (drained !== undefined)
      return (await this.#encodeLoaded(slot, manyRows, drained)) ?? this.#encodeHeader(slot, true);
    const { thresholds, world } = this.batch.deps.quorum;
    this.#isUntracked = this.#hasSpreadWrite = true;
    const { changes, writes } = manyRows.log.drain();
    const expired = slot.removesExpired ? await listExpired(slot, manyRows.source, changes) : [];
    if ('code' in expired) return beforeWriting(expired);
    for (const row of expired) this.rows.push({ ...row, leader: slot.leader });
    let hasRows = false;
    for (const chunk of chunksOf(changes, thresholds.writeRowsPerStep)) {
      const from = this.rows.length;
      const dirty = manyRows.dirtyRows({ changes: new Map(chunk), writes });
      hasRows ||= dirty.length > 0;
      const failure =
        (await this.#encodeLoaded(slot, manyRows, dirty)) ??
        (this.batch.strict === undefined ? this.pack(from) : undefined);
      if (failure !== undefined) return failure;
      this.batch.keepAlive();
      await sleep(world.timers, 0);
    }
    return this.#encodeHeader(slot, hasRows || changes.size === 0);
  }

  /** Moves the rows from index `from` on into `steps`. Fails if one cannot be stored. */
  pack(from: number): Failure | undefined {
    const { quorum } = this.batch.deps;
    const { routes, thresholds } = quorum;
    const failure = this.sizeRefusal(from) ?? this.spaceRefusal(from);
    const rows = this.rows.splice(from);
    if (failure !== undefined) return failure;
    addReplicaSets(quorum, this.#packedSets, rows);
    for (const step of chunksByBytes(rows, rowBytes, thresholds.batchBytesMax, thresholds.writeRowsPerStep))
      this.steps.push(packRows(step, routes.partitionCount));
    return undefined;
  }

  /** Fails if one of the rows from index `from` on does not fit in a frame. */
  sizeRefusal(from = 0): Failure | undefined {
    const bytesMax = this.batch.deps.quorum.sizes.frameBytesMax - FRAME_OVERHEAD_BYTES_MAX;
    for (let at = from; at < this.rows.length; at++) {
      const { address, object } = this.rows[at];
      if (address.key.length + object.length <= bytesMax) continue;
      const reason = `it would write ${object.length} bytes in place of another value, and ${bytesMax} are possible: delete that first`;
      return { code: 'Refused', reason };
    }
    return undefined;
  }

  /**
   * Fails if a row from index `from` on needs a replica that is known to have no space for it. A witness of the batch's
   * other rows could still decide the commit, which would then be only partly written.
   */
  spaceRefusal(from = 0): Failure | undefined {
    const { deps, remote, slots } = this.batch;
    const { replica } = deps.quorum;
    if (!replica.health.isDiskShort && remote === undefined) return undefined;
    const lacksSpace = (row: FinalRow): boolean => {
      const { address, object } = row;
      if (replica.health.lacksSpaceFor(row) && placementOf(deps.quorum, address).isPrimary) return true;
      const slot = slots.get(address.owner.name);
      if (slot?.key.isLeaderFull !== true) return false;
      return grows((isElement(address) ? slot.manyRows?.source.peek(address) : slot.key.object) ?? undefined, object);
    };
    return this.rows.some((row, at) => at >= from && this.#needsAllPrimaries(row) && lacksSpace(row))
      ? DISK_FULL
      : undefined;
  }

  /** Keeps the batch's own rows from being reported as changes. Returns whether there are no other changes. */
  mute(isMuted: boolean): boolean {
    let isQuiet = true;
    for (const { manyRows } of this.#isUntracked ? this.batch.slots.values() : this.#dirty.keys()) {
      if (manyRows !== undefined) manyRows.changed.isMuted = isMuted;
      isQuiet &&= manyRows === undefined || manyRows.changed.size === 0;
    }
    return isQuiet;
  }

  /**
   * Returns the decoded collections to their caches. `stored`: the local replica has stored all rows while muted.
   * `quiet`: it has just done so, with no other write in between.
   */
  checkIn(local: 'quiet' | 'stored' | 'unsure'): void {
    const { large } = this.batch.deps;
    for (const { address, key, object } of this.batch.slots.values()) {
      if (key.object === null || key.object === object || !mayHaveRows(key.object)) continue;
      if (object !== null && !mayHaveRows(object)) large.pendingSweeps.set(address.name, address);
    }
    this.batch.checkIn((slot, rows) => {
      const dirty = this.#dirty.get(slot);
      // Mark rows that were not stored as changed, so that the next batch rereads them.
      if (local !== 'quiet') for (const { name } of dirty ?? []) rows.changed.add(name);
      else if (dirty !== undefined && rows.changed.size > 0) rows.changed.clear();
      return !this.#isUntracked || local !== 'unsure';
    });
  }

  #needsAllPrimaries({ address }: FinalRow): boolean {
    const { quorum } = this.batch.deps;
    return quorum.keyspaces.ofRow(address).w >= placementOf(quorum, address).n;
  }

  /**
   * Fails if another node has written one of the rows since the job read it. Returns 'slow', without adding any row, if
   * a row must be loaded first.
   */
  #encodeRows(slot: Slot, rows: ManyRows, dirty: readonly DirtyRow[]): Failure | 'slow' | undefined {
    const { changed, source } = rows;
    if (changed.size > 0 && dirty.some(({ name }) => changed.has(name))) return KEEPS_CHANGING;
    const before = this.rows.length;
    const fresh = slot.nextDot();
    const mayConflict = this.batch.deps.quorum.horizon.mayConflict(slot.address);
    for (let at = 0; at < dirty.length; at++) {
      if (at % PREFETCHED_ROWS === 0 && dirty.length - at >= PREFETCHED_ROWS / 8)
        this.#prefetch(dirty.slice(at, at + PREFETCHED_ROWS));
      const { address, element } = dirty[at];
      const [stored, dot] = [source.peek(address), element?.dot ?? fresh];
      const seen = stored && mayConflict ? seenPart(stored, rows.header.hidden) : undefined;
      const object =
        stored === undefined
          ? undefined
          : slot.successor(
              stored,
              seen?.context,
              [writtenOver(seen ? seen.row : stored, dirty[at], rows.header, dot, slot)],
              dot.counter,
            );
      if (object === undefined || 'code' in object) {
        this.rows.length = before;
        return object ?? 'slow';
      }
      this.rows.push({ address, object, leader: slot.leader });
    }
    return undefined;
  }

  #prefetch(dirty: readonly DirtyRow[]): void {
    const { prefetcher } = this.batch.deps.quorum.replica;
    for (const { address } of dirty) prefetcher.expectRow(address);
    prefetcher.fetch();
  }

  async #encodeLoaded(slot: Slot, rows: ManyRows, dirty: readonly DirtyRow[]): Promise<Failure | undefined> {
    while (!slot.isFlushed) {
      const result = this.#encodeRows(slot, rows, dirty);
      if (result !== 'slow') return result;
      const failure = await rows.source.load(dirty.map(({ address }) => address));
      if (failure !== undefined) return beforeWriting(failure);
    }
    return undefined;
  }

  /**
   * An actor rewrites the header once a second while it writes rows. A concurrent deletion that has not seen these rows
   * then becomes a sibling of the header, instead of replacing it. Elements that were added and removed again have no
   * rows, so only a new header lets `WATCH` notice them.
   */
  #encodeHeader(slot: Slot, hasRows: boolean): Failure | undefined {
    // A header that is dated after a flush would bring the key back.
    if (slot.isFlushed) return undefined;
    const { object, held } = slot;
    assert(object !== null && held.newest !== undefined, 'rows are written without a header');
    const dot = slot.nextDot();
    const isStale = dot.counter - clockCounter(object, slot.key.actor) > HEADER_REFRESH_MS * COUNTERS_PER_MS;
    // If the key may be written elsewhere, every commit rewrites the header, because any deletion may be concurrent.
    const mayConflict = held.stored.length > 1 || this.batch.deps.quorum.horizon.mayConflict(slot.address);
    if (isStale || mayConflict || !hasRows || (someHistory(object, isVacant) && slot.manyRows?.isMissing === false)) {
      const refresh = slot.manyRows?.isMissing === true ? vacantHeader : refreshHeader;
      const header = refresh(collectionTypeOf(held.newest.value), held.stored, slot.revision(dot));
      const failure = this.batch.replace(slot, header, dot.counter);
      if (failure !== undefined) return failure;
    }
    if (slot.object === slot.key.object || slot.object === null) return undefined;
    // Replicas take the rows as a bulk write only if the header comes before them.
    this.rows.unshift({ address: slot.address, object: slot.object, leader: slot.leader });
    return undefined;
  }

  /** Writes the rows of a collection that has outgrown one row, and adds its header. */
  async #grow(slot: Slot): Promise<Failure | undefined> {
    const rows = await convert(this.batch, slot, this.#rowsWithHeaderMax(slot));
    if ('code' in rows || slot.isFlushed || slot.object === null) return 'code' in rows ? rows : undefined;
    this.#hasConversion ||= rows.length > 0;
    for (const row of [...rows, { address: slot.address, object: slot.object }])
      this.rows.push({ ...row, leader: slot.leader });
    return undefined;
  }

  /** Strict keys limit the rows that commit atomically with a header. */
  #rowsWithHeaderMax({ address }: Slot): number {
    const { deps, remote, strict } = this.batch;
    const { quorum } = deps;
    if (strict === undefined) return Number.POSITIVE_INFINITY;
    const isAtomic = remote === undefined && isPrimary(quorum, address) && hasWitness(quorum, address);
    return isAtomic ? quorum.thresholds.groupRowsMax - this.rows.length - 1 : 0;
  }
}
