/**
 * HOT PATH. Group commit: the store writes one batch at a time. All writes of a tick, and those that arrive while a
 * batch is in flight, share the next batch. A batch holds only the latest record of each key. The journal decides which
 * store rows a batch becomes.
 *
 * ```
 *   writeNow:       entry --> batch queue --(end of tick, previous batch done)--> journal row --> store
 *   writeTogether:  several entries --> one batch of that queue
 *   writeLater:     entry --> flush list --(dirty for flushPeriodMs)--> gathered in steps --> journal row
 * ```
 *
 * A flush is gathered over several ticks, with pauses. Working for milliseconds without a pause would starve a client
 * or node that shares the CPU.
 */
import type { Failure } from '../../failure.js';
import type { LatencyRecorder } from '../../ports/latency.js';
import type { Store, StoreError, StoreWrite } from '../../ports/store.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import { isElement } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { CHECKPOINTED, type Entry, IN_NO_BATCH, NOT_IN_FLIGHT } from '../cache/entry.js';
import type { ObjectCache } from '../cache/object-cache.js';
import {
  BUFFER,
  type Durability,
  FSYNC,
  LOG,
  PENDING,
  STORED,
  type StoreResult,
  type WriteWaiter,
} from '../cache/waiters.js';
import { BATCH_NUMBERS, StoreBatch } from './batch.js';
import { FlushList } from './flush-list.js';
import type { CheckpointStep, Journal } from './journal.js';
import {
  CHECKPOINT_AHEAD_PAUSE_MS,
  CHECKPOINT_PAUSE_MS,
  CHECKPOINT_ROWS_MAX,
  FAILURE_LOG_PERIOD_US,
  GATHER_PAUSE_MS,
  GATHERED_BYTES_MAX,
  RELEASE_PAUSE_MS,
  RELEASED_PER_STEP,
  RETRY_MAX_MS,
  RETRY_MIN_MS,
  URGENT_ROWS_MAX,
} from './limits.js';
import { StepSize } from './step-size.js';

export class WriteQueue {
  dirtyBytes = 0;
  dirtyEntries = 0;
  batches = 0;
  rows = 0;
  failures = 0;

  readonly #world: Pick<World, 'clock' | 'timers' | 'log'>;
  readonly #store: Store;
  readonly #cache: ObjectCache;
  readonly #journal: Journal;
  readonly #latency: LatencyRecorder;
  readonly #flushTimer: Timer;
  readonly #queue: StoreBatch[] = [];
  #batchNumber = IN_NO_BATCH;
  readonly #flushList: FlushList;
  readonly #walker: Entry;
  /**
   * A flush in preparation: its entries are already in the next journal row. Undefined while the store is writing a
   * batch.
   */
  #gathered: StoreBatch | undefined;
  #gatherTimer: Timer | undefined;
  #inFlight: StoreBatch | undefined;
  #startedUs = 0;

  readonly #checkpointSize: StepSize;
  readonly #releaseSize: StepSize;
  #checkpointTimer: Timer | undefined;
  #releaseTimer: Timer | undefined;
  /** Callbacks waiting for the journal to be fully checkpointed. */
  #draining: ((failure: Failure | undefined) => void)[] = [];
  #scheduled = false;
  /** Whether queued batches are due even if they have no waiters. */
  #isFlushDue = false;
  #stopped = false;
  #retryMs = 0;
  #retryTimer: Timer | undefined;
  #loggedUs: number | undefined;

  constructor(
    world: Pick<World, 'clock' | 'timers' | 'latencies' | 'log'>,
    store: Store,
    cache: ObjectCache,
    journal: Journal,
    flushPeriodMs: number,
  ) {
    this.#cache = cache;
    this.#journal = journal;
    this.#checkpointSize = new StepSize(journal);
    this.#releaseSize = new StepSize(journal);
    this.#world = world;
    this.#store = store;
    this.#latency = world.latencies.recorder('store write');
    this.#walker = cache.table.walker();
    this.#flushList = new FlushList(cache.table, flushPeriodMs, (entry) => this.checkpointed(entry));
    this.#flushTimer = world.timers.every(this.#flushList.tickMs, () => this.#flushTick());
  }

  /** Whether the last batch failed. */
  get isFailing(): boolean {
    return this.#retryMs > 0;
  }

  /** Marks the entry as dirty. `bytesBefore` is its previous size. Must be followed by `writeNow` or `writeLater`. */
  changed(entry: Entry, bytesBefore: number): void {
    this.#journal.resized(entry, bytesBefore);
    if (entry.durable === BUFFER) {
      this.dirtyBytes += entry.bytes - bytesBefore;
      return;
    }
    entry.durable = BUFFER;
    this.#cache.elements.add(entry);
    this.dirtyBytes += entry.bytes;
    this.dirtyEntries++;
  }

  /** Deletes an entry and its stored record. Calls `waiter` when done. */
  remove(entry: Entry, waiter: WriteWaiter): void {
    const { bytes } = entry;
    this.#cache.clearRecord(entry);
    this.changed(entry, bytes);
    this.writeNow(entry, LOG, waiter);
  }

  /** Cleans up an entry that may no longer have any record in the journal. */
  checkpointed(entry: Entry): void {
    this.#cache.elements.removeIfStored(entry);
    if (!entry.hasRecord && entry.isEvictable()) this.#cache.removeAbsent(entry);
  }

  /** Schedules the entry for a periodic flush, about one flush period from now. */
  writeLater(entry: Entry): void {
    if (entry.queuedIn === IN_NO_BATCH && !entry.flushLater) this.#flushList.add(entry);
  }

  /** Flushes all waiting entries early. Called when memory is low. */
  flushSoon(): void {
    if (this.#flushList.hasDue) return;
    this.#flushList.makeAllDue();
    this.#isFlushDue = true;
    this.#schedule();
  }

  /** Writes the entry with the next batch. `waiter` is called when that is done. */
  writeNow(entry: Entry, durability: Durability, waiter: WriteWaiter): void {
    const batch = this.#queuedIn(entry) ?? this.#enqueue(entry);
    if (durability === FSYNC) batch.sync = true;
    batch.waiters.push(waiter);
    this.#schedule();
  }

  /**
   * Writes the current records of the entries `ids` atomically, in one journal row. Atomicity holds across retries and
   * later overwrites. Without a waiter, the write may be deferred to the next flush. With `maySplit`, entries can
   * bypass the journal instead.
   */
  writeTogether(
    ids: readonly number[],
    durability: Durability,
    waiter: WriteWaiter | undefined,
    maySplit = false,
  ): void {
    const batch = this.#batchFor(ids);
    const entry = this.#walker;
    for (const id of ids) {
      this.#cache.table.moveTo(id, entry);
      if (!maySplit) this.#journal.claim(entry);
      if (entry.queuedIn !== batch.number) this.#add(entry, batch);
    }
    batch.isAtomic = true;
    if (durability === FSYNC) batch.sync = true;
    if (waiter !== undefined) batch.waiters.push(waiter);
    if (waiter !== undefined || (batch.isFull() && this.#retryTimer === undefined)) this.#schedule();
  }

  /**
   * For a write that changed nothing. Returns STORED if the record already has the requested durability; otherwise
   * calls the waiter once it does.
   */
  whenDurable(entry: Entry, durability: Durability, waiter: WriteWaiter): StoreResult {
    if (durability <= entry.durable) return STORED;
    const inFlight = entry.inFlightVersion === entry.version ? this.#inFlight : undefined;
    if (inFlight !== undefined && (durability === LOG || inFlight.sync)) inFlight.waiters.push(waiter);
    else this.writeNow(entry, durability, waiter);
    return PENDING;
  }

  /** Returns STORED if no writer is waiting for the store. Otherwise calls `waiter` after the last such writer. */
  afterAwaitedWrites(waiter: WriteWaiter): StoreResult {
    const isAwaited = (batch: StoreBatch | undefined): boolean => batch !== undefined && batch.waiters.length > 0;
    const last = this.#queue.findLast(isAwaited) ?? [this.#gathered, this.#inFlight].find(isAwaited);
    last?.waiters.push(waiter);
    return last === undefined ? STORED : PENDING;
  }

  /**
   * Visits once each entry of the partition whose store row may be stale. Skips elements, which `ObjectCache` indexes
   * separately. The entry is valid only during the callback.
   */
  forEachPending(partition: Partition, visit: (entry: Entry) => void): void {
    const { table } = this.#cache;
    const visitOwn = (entry: Entry): void => {
      // Entries that only await a sync are visited through the journal below.
      if (entry.partition === partition && !isElement(entry) && entry.durable === BUFFER) visit(entry);
    };
    this.#flushList.forEach(visitOwn);
    const walker = table.walker();
    for (const batch of this.#queue) for (const id of batch.entries) visitOwn(table.moveTo(id, walker));
    // An entry appears twice if a writer started waiting for it after it was gathered.
    for (const id of new Set((this.#inFlight ?? this.#gathered)?.entries)) {
      const entry = table.moveTo(id, walker);
      if (entry.queuedIn === IN_NO_BATCH && !entry.flushLater) visitOwn(entry);
    }
    this.#journal.forEachPending(partition, visit);
  }

  /** Writes all dirty entries now, and waits until the journal is checkpointed. Returns the first failure. */
  async flush(): Promise<Failure | undefined> {
    const failure = await this.writeDirty();
    if (failure !== undefined || !this.#journal.forceCheckpoint(this.#world.clock.monotonicUs())) return failure;
    return new Promise((resolve) => {
      this.#draining.push(resolve);
      this.#checkpointTimer?.stop();
      this.#checkpointTimer = undefined;
      this.#schedule();
    });
  }

  /** Stops the timers. Unwritten entries stay in memory. */
  stop(): void {
    this.#stopped = true;
    this.#flushTimer.stop();
    this.#gatherTimer?.stop();
    this.#retryTimer?.stop();
    this.#checkpointTimer?.stop();
    this.#releaseTimer?.stop();
  }

  /** Writes all dirty entries now, without waiting for a checkpoint. Returns the first failure. */
  writeDirty(): Promise<Failure | undefined> {
    this.#flushList.makeAllDue();
    for (let entry = this.#flushList.take(); entry !== undefined; entry = this.#flushList.take()) this.#enqueue(entry);
    return new Promise((resolve) => {
      const batches = [this.#inFlight, this.#gathered, ...this.#queue].filter((batch) => batch !== undefined);
      let left = batches.length;
      let failed: Failure | undefined;
      if (left === 0) resolve(undefined);
      const waiter: WriteWaiter = {
        stored: (failure) => {
          failed ??= failure;
          if (--left === 0) resolve(failed);
        },
      };
      for (const batch of batches) batch.waiters.push(waiter);
      this.#schedule();
    });
  }

  /** The batch in which the entry waits. */
  #queuedIn({ queuedIn }: Entry): StoreBatch | undefined {
    if (queuedIn === IN_NO_BATCH) return undefined;
    return this.#queue[(queuedIn - (this.#queue[0]?.number ?? 0) + BATCH_NUMBERS) % BATCH_NUMBERS];
  }

  #enqueue(entry: Entry): StoreBatch {
    const batch = this.#lastBatch();
    this.#add(entry, batch);
    return batch;
  }

  #lastBatch(): StoreBatch {
    let batch = this.#queue.at(-1);
    if (batch === undefined || batch.isFull()) {
      batch = this.#newBatch();
      this.#queue.push(batch);
    }
    return batch;
  }

  #add(entry: Entry, batch: StoreBatch): void {
    entry.flushLater = false;
    entry.queuedIn = batch.number;
    batch.entries.push(entry.id);
    batch.bytes += entry.bytes;
  }

  /**
   * Returns the batch that already holds some of the entries, merging batches if there are several. Defaults to the
   * last batch.
   */
  #batchFor(ids: readonly number[]): StoreBatch {
    if (this.#queue.length === 0) return this.#lastBatch();
    let found: StoreBatch | undefined;
    for (const id of ids) {
      const batch = this.#queuedIn(this.#cache.table.moveTo(id, this.#walker));
      if (batch === undefined || batch === found) continue;
      found = found === undefined ? batch : this.#mergeBatches(found, batch);
    }
    return found ?? this.#lastBatch();
  }

  /** Merges the later of two queued batches into the earlier one. */
  #mergeBatches(one: StoreBatch, other: StoreBatch): StoreBatch {
    const [earlier, newer] = this.#queue.indexOf(one) < this.#queue.indexOf(other) ? [one, other] : [other, one];
    for (const id of newer.entries) {
      const entry = this.#cache.table.moveTo(id, this.#walker);
      if (entry.queuedIn === newer.number) entry.queuedIn = earlier.number;
    }
    earlier.join(newer);
    newer.clear();
    return earlier;
  }

  /** Dequeues the next batch, skipping batches that were emptied by a merge. */
  #nextBatch(): StoreBatch | undefined {
    let batch = this.#queue.shift();
    while (batch?.isEmpty === true) batch = this.#queue.shift();
    return batch;
  }

  /** Whether the next batch should be written now, and not with the next flush. */
  #isDue(): boolean {
    const [next] = this.#queue;
    if (next === undefined) return false;
    if (this.#queue.some(({ waiters }) => waiters.length > 0)) return true;
    return this.#retryTimer === undefined && (this.#isFlushDue || next.isFull() || this.#queue.length > 1);
  }

  #newBatch(): StoreBatch {
    this.#batchNumber = (this.#batchNumber % BATCH_NUMBERS) + 1;
    return new StoreBatch(this.#batchNumber);
  }

  #schedule(): void {
    if (this.#scheduled || this.#inFlight !== undefined) return;
    this.#scheduled = true;
    this.#world.timers.endOfTick(this.#start, true);
  }

  readonly #start = (): void => {
    this.#scheduled = false;
    if (this.#inFlight !== undefined) return;
    const queued = this.#isDue() ? this.#nextBatch() : undefined;
    if (this.#queue.length === 0) this.#isFlushDue = false;
    // Only queued batches get numbers, because `#queuedIn` needs them to be consecutive.
    const batch = this.#gathered ?? queued ?? new StoreBatch(IN_NO_BATCH);
    const from = this.#gathered?.entries.length ?? 0;
    if (queued !== undefined && batch !== queued) batch.join(queued);
    const isMoreDue = this.#addFlushSlice(batch);
    const nowUs = this.#world.clock.monotonicUs();
    const writes: StoreWrite[] = [];
    if (batch.entries.length > from) this.#append(batch.entries, from, writes, nowUs);
    if (isMoreDue && writes.length === 0 && batch.waiters.length === 0 && !batch.isFull()) {
      this.#gathered = batch;
      this.#gatherSoon();
      return;
    }
    this.#gathered = undefined;
    this.#journal.endRow(writes, nowUs);
    if (writes.length === 0 && batch.waiters.length === 0) {
      this.#checkpoint();
      this.#trim();
      return;
    }
    this.#inFlight = batch;
    this.#startedUs = nowUs;
    this.#store.write(writes, batch.sync, this.#finish);
    this.#checkpoint();
  };

  #gatherSoon(): void {
    this.#gatherTimer?.stop();
    if (!this.#stopped) this.#gatherTimer = this.#world.timers.after(GATHER_PAUSE_MS, () => this.#schedule());
  }

  #append(ids: readonly number[], from: number, writes: StoreWrite[], nowUs: number): void {
    this.#journal.append(ids, from, writes, nowUs);
    const entry = this.#walker;
    for (let index = from; index < ids.length; index++) {
      this.#cache.table.moveTo(ids[index], entry);
      entry.queuedIn = IN_NO_BATCH;
      entry.inFlightVersion = entry.version;
    }
  }

  /**
   * Checkpoints some journaled records to their per-key rows. Uses a separate store call, so that journal writes do not
   * wait for it.
   */
  #checkpoint(): void {
    if (this.#checkpointTimer !== undefined || this.#retryTimer !== undefined || !this.#journal.isCheckpointing())
      return;
    const writes: StoreWrite[] = [];
    const rows = this.#checkpointSize.rows(this.#isUrgent() ? URGENT_ROWS_MAX : CHECKPOINT_ROWS_MAX);
    this.#writeStep(writes, this.#journal.addCheckpointStep(writes, rows));
  }

  /**
   * Deletes journal rows that are no longer needed, in parallel with the batches. The store may have to sync other rows
   * first.
   */
  #trim(): void {
    if (this.#checkpointTimer !== undefined || this.#retryTimer !== undefined) return;
    const writes: StoreWrite[] = [];
    this.#writeStep(writes, this.#journal.addTrimStep(writes));
  }

  #writeStep(writes: readonly StoreWrite[], step: CheckpointStep | undefined): void {
    if (step === undefined) return;
    this.#checkpointSize.reset();
    this.#store.write(writes, false, (error) => {
      if (error !== undefined) this.#failed(error);
      else if (this.#retryTimer === undefined) this.#recovered();
      this.#finishStep(step, failureOf(error));
    });
  }

  #isUrgent(): boolean {
    return this.#draining.length > 0 || this.#journal.fillsMemory();
  }

  /** Adds one slice of a flush. Returns whether more can be added at once. */
  #addFlushSlice(batch: StoreBatch): boolean {
    if (this.#retryTimer !== undefined) return false;
    const rowsMax = this.#flushList.sliceRows;
    let bytes = 0;
    for (let rows = 0; rows < rowsMax && bytes < GATHERED_BYTES_MAX; rows++) {
      const entry = this.#flushList.take();
      if (entry === undefined) return false;
      batch.entries.push(entry.id);
      batch.bytes += entry.bytes;
      bytes += entry.bytes;
    }
    return this.#flushList.hasDue;
  }

  readonly #finish = (error: StoreError | undefined): void => {
    const batch = this.#inFlight;
    if (batch === undefined) return;
    this.#inFlight = undefined;
    this.batches++;
    this.rows += batch.entries.length;
    this.#latency.record(this.#world.clock.monotonicUs() - this.#startedUs);
    this.#journal.wrote(batch.entries, error !== undefined);
    const entry = this.#walker;
    const { entries } = batch;
    for (let index = 0; index < entries.length; index++) {
      this.#cache.table.prefetchInLoop(entries, index);
      this.#cache.table.moveTo(entries[index], entry);
      const isCurrent = entry.inFlightVersion === entry.version;
      entry.inFlightVersion = NOT_IN_FLIGHT;
      if (!isCurrent) continue;
      if (error !== undefined) this.#keepDirty(entry);
      else this.#stored(entry, batch.sync ? FSYNC : LOG);
    }
    if (error === undefined) this.#recovered();
    else this.#failed(error);
    if (error !== undefined && batch.isAtomic) this.writeTogether(entries, BUFFER, undefined);
    const failure = failureOf(error);
    this.#finishStep(undefined, failure);
    this.#trim();
    for (const waiter of batch.waiters) waiter.stored(failure);
    if (this.#isDue()) this.#schedule();
    else if (this.#flushList.hasDue) this.#gatherSoon();
  };

  /** Schedules the next checkpoint step: immediately if urgent, otherwise after a pause for client work. */
  #finishStep(step: CheckpointStep | undefined, failure: Failure | undefined): void {
    if (step !== undefined) {
      this.rows += step.rows;
      step.done(failure !== undefined);
      if (this.#journal.hasEnded) this.#releaseSoon();
    }
    if (failure !== undefined || !this.#journal.isCheckpointing()) {
      if (this.#draining.length > 0) for (const resolve of this.#draining.splice(0)) resolve(failure);
      return;
    }
    if (this.#isUrgent()) {
      this.#schedule();
    } else if (step !== undefined) {
      this.#pauseCheckpoint();
    }
  }

  #releaseSoon(): void {
    if (this.#stopped || this.#releaseTimer !== undefined) return;
    this.#releaseSize.reset();
    this.#releaseTimer = this.#world.timers.after(RELEASE_PAUSE_MS, () => {
      this.#releaseTimer = undefined;
      this.#journal.release(this.#releaseSize.rows(RELEASED_PER_STEP));
      if (this.#journal.hasEnded) this.#releaseSoon();
    });
  }

  /** Pauses until the next checkpoint step is due. `flush` cancels the pause. */
  #pauseCheckpoint(): void {
    const isAhead = !this.#journal.isFull() && this.#journal.isAhead(this.#world.clock.monotonicUs());
    this.#checkpointTimer = this.#world.timers.after(isAhead ? CHECKPOINT_AHEAD_PAUSE_MS : CHECKPOINT_PAUSE_MS, () => {
      this.#checkpointTimer = undefined;
      if (isAhead) this.#pauseCheckpoint();
      else this.#schedule();
    });
  }

  /**
   * Requeues an entry after a failed write. A journaled entry that only needed a sync is requeued too, because its old
   * journal row may soon be deleted.
   */
  #keepDirty(entry: Entry): void {
    if (entry.durable === BUFFER || entry.generation !== CHECKPOINTED) this.writeLater(entry);
  }

  #stored(entry: Entry, durability: Durability): void {
    if (entry.durable === BUFFER) {
      this.dirtyBytes -= entry.bytes;
      this.dirtyEntries--;
    }
    if (entry.durable < durability) entry.durable = durability;
    this.checkpointed(entry);
  }

  #flushTick(): void {
    if (this.#retryTimer !== undefined) return;
    const nowUs = this.#world.clock.monotonicUs();
    this.#journal.rotateIfDue(nowUs);
    // Closing a generation during a checkpoint would create them faster than they can be trimmed.
    if (!this.#journal.isCheckpointing()) {
      this.#checkpointSize.reset();
      if (this.#journal.isFull()) this.#journal.forceCheckpoint(nowUs);
    }
    this.#flushList.advance();
    this.#isFlushDue = this.#queue.length > 0;
    if (this.#flushList.hasDue || this.#isFlushDue || this.#journal.isCheckpointing()) this.#schedule();
  }

  #failed(error: StoreError): void {
    this.failures++;
    const nowUs = this.#world.clock.monotonicUs();
    if (this.#loggedUs === undefined || nowUs - this.#loggedUs >= FAILURE_LOG_PERIOD_US) {
      this.#loggedUs = nowUs;
      this.#world.log.error({ reason: error.message, dirty: this.dirtyEntries }, 'the store could not write');
    }
    if (this.#retryTimer !== undefined || this.#stopped) return;
    this.#retryMs = Math.min(RETRY_MAX_MS, Math.max(RETRY_MIN_MS, this.#retryMs * 2));
    this.#retryTimer = this.#world.timers.after(this.#retryMs, () => {
      this.#retryTimer = undefined;
      this.#flushTick();
    });
  }

  #recovered(): void {
    if (this.#retryMs === 0) return;
    this.#retryMs = 0;
    this.#retryTimer?.stop();
    this.#retryTimer = undefined;
    this.#world.log.info({ dirty: this.dirtyEntries }, 'the store writes again');
  }
}

function failureOf(error: StoreError | undefined): Failure | undefined {
  return error && { code: 'StoreFailed', reason: error.message };
}
