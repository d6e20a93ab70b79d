/**
 * HOT PATH. Group commit: the store writes one batch at a time. All writes of a turn, and those that come while a batch
 * is being written, share the next one. A batch contains a key once, with its latest record, however many wait for it.
 * The journal decides what a batch puts into the store.
 *
 * ```
 *   now():    entry --------------------> queue of batches --(end of turn, previous batch done)--> journal row --> store
 *   together(): several entries --------> one of these batches
 *   later():  entry --> flush list --(dirty for flushPeriodMs)--> gathered, some a turn --^             settled rows --^
 * ```
 *
 * A flush is prepared over several turns, with pauses in between. If the node worked for some milliseconds without a
 * pause, it would keep its processor from others: a client, or another node of the cluster.
 */
import type { Failure } from '../../failure.js';
import type { LatencyRecorder } from '../../ports/latency.js';
import type { Store, StoreError, StoreWrite } from '../../ports/store.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import { isElement } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { type Entry, IN_NO_BATCH, NOT_FLYING, SETTLED } from '../cache/entry.js';
import type { ObjectCache } from '../cache/object-cache.js';
import {
  BUFFER,
  type Durability,
  FSYNC,
  LOG,
  PENDING,
  STORED,
  type StoreAnswer,
  type WriteWaiter,
} from '../cache/waiters.js';
import { BATCH_NUMBERS, Batch } from './batch.js';
import { FlushList } from './flush-list.js';
import type { Journal, SettleStep } from './journal.js';
import {
  FAILURE_LOG_PERIOD_US,
  GATHER_PAUSE_MS,
  GATHERED_BYTES_MAX,
  HURRIED_ROWS_MAX,
  RELEASE_PAUSE_MS,
  RETRY_MAX_MS,
  RETRY_MIN_MS,
  SETTLE_AHEAD_PAUSE_MS,
  SETTLE_PAUSE_MS,
  SETTLE_ROWS_MAX,
} from './limits.js';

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
  readonly #queue: Batch[] = [];
  #batchNumber = IN_NO_BATCH;
  readonly #flushList: FlushList;
  readonly #walker: Entry;
  /**
   * A flush in preparation: its entries are already in the next journal row. Undefined while the store is writing a
   * batch.
   */
  #gathered: Batch | undefined;
  #gatherTimer: Timer | undefined;
  #flying: Batch | undefined;
  #startedUs = 0;

  #settleTimer: Timer | undefined;
  #releaseTimer: Timer | undefined;
  /** Callbacks that wait until the journal is settled. */
  #draining: ((failure: Failure | undefined) => void)[] = [];
  #scheduled = false;
  /** Whether the time has come for what nobody waits for. */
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
    this.#world = world;
    this.#store = store;
    this.#latency = world.latencies.recorder('store write');
    this.#walker = cache.table.walker();
    this.#flushList = new FlushList(cache.table, flushPeriodMs, (entry) => this.settled(entry));
    this.#flushTimer = world.timers.every(this.#flushList.tickMs, () => this.#flushTick());
  }

  /** Whether the last batch failed. */
  get isFailing(): boolean {
    return this.#retryMs > 0;
  }

  /**
   * Notes a new record. `bytesBefore` is the memory that the entry counted before. Must be followed by `now` or
   * `later`.
   */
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

  /** Removes an entry whose record the store has. `waiter` is called when that is done. */
  remove(entry: Entry, waiter: WriteWaiter): void {
    const { bytes } = entry;
    this.#cache.clearRecord(entry);
    this.changed(entry, bytes);
    this.now(entry, LOG, waiter);
  }

  /** Called by the journal when it has no more rows about the entry. */
  settled(entry: Entry): void {
    this.#cache.elements.look(entry);
    if (!entry.hasRecord && entry.isEvictable()) this.#cache.forget(entry);
  }

  /** Writes the entry with a flush, after about the flush period. */
  later(entry: Entry): void {
    if (entry.queuedIn === IN_NO_BATCH && !entry.flushLater) this.#flushList.add(entry);
  }

  /** Memory is short, so everything that waits for its flush is written now. */
  hurry(): void {
    if (this.#flushList.hasDue) return;
    this.#flushList.hurry();
    this.#isFlushDue = true;
    this.#schedule();
  }

  /** Writes the entry with the next batch. `waiter` is called when that is done. */
  now(entry: Entry, durability: Durability, waiter: WriteWaiter): void {
    const batch = this.#queuedIn(entry) ?? this.#enqueue(entry);
    if (durability === FSYNC) batch.sync = true;
    batch.waiters.push(waiter);
    this.#schedule();
  }

  /**
   * Writes entries so that the store gets all of their present records or none: in one row of the journal. Also if this
   * fails at first, and if some of them are written again meanwhile. `ids` are theirs. Without a waiter this may take
   * until the next flush.
   */
  together(ids: readonly number[], durability: Durability, waiter: WriteWaiter | undefined): void {
    const batch = this.#batchFor(ids);
    const entry = this.#walker;
    for (const id of ids) {
      this.#cache.table.moveTo(id, entry);
      this.#journal.claim(entry);
      if (entry.queuedIn !== batch.number) this.#add(entry, batch);
    }
    batch.isWhole = true;
    if (durability === FSYNC) batch.sync = true;
    if (waiter !== undefined) batch.waiters.push(waiter);
    if (waiter !== undefined || (batch.isFull() && this.#retryTimer === undefined)) this.#schedule();
  }

  /**
   * For a write that changed nothing. Returns STORED if the record is as safe as asked; otherwise the waiter is called
   * when it is.
   */
  whenDurable(entry: Entry, durability: Durability, waiter: WriteWaiter): StoreAnswer {
    if (durability <= entry.durable) return STORED;
    const flying = entry.flyingVersion === entry.version ? this.#flying : undefined;
    if (flying !== undefined && (durability === LOG || flying.sync)) flying.waiters.push(waiter);
    else this.now(entry, durability, waiter);
    return PENDING;
  }

  /**
   * Visits once each entry of the partition whose own row in the store may be older than its record, except elements, which `ObjectCache`
   * has in their order. The entry is valid until the next one.
   */
  forEachUnsettled(partition: Partition, visit: (entry: Entry) => void): void {
    const { table } = this.#cache;
    const visitOwn = (entry: Entry): void => {
      // The journal shows entries that only wait to be synced.
      if (entry.partition === partition && !isElement(entry) && entry.durable === BUFFER) visit(entry);
    };
    this.#flushList.forEach(visitOwn);
    const walker = table.walker();
    for (const batch of this.#queue) for (const id of batch.entries) visitOwn(table.moveTo(id, walker));
    // An entry may be there twice, if somebody began to wait for it after it was gathered.
    for (const id of new Set((this.#flying ?? this.#gathered)?.entries)) {
      const entry = table.moveTo(id, walker);
      if (entry.queuedIn === IN_NO_BATCH && !entry.flushLater) visitOwn(entry);
    }
    this.#journal.forEachUnsettled(partition, visit);
  }

  /** Writes everything to the store now, and waits until each key has its own row. Returns the first failure. */
  async flush(): Promise<Failure | undefined> {
    const failure = await this.writeDirty();
    if (failure !== undefined || !this.#journal.hurry(this.#world.clock.monotonicUs())) return failure;
    return new Promise((resolve) => {
      this.#draining.push(resolve);
      this.#settleTimer?.stop();
      this.#settleTimer = undefined;
      this.#schedule();
    });
  }

  /** Stops the timers. What was not written yet stays in memory. */
  stop(): void {
    this.#stopped = true;
    this.#flushTimer.stop();
    this.#gatherTimer?.stop();
    this.#retryTimer?.stop();
    this.#settleTimer?.stop();
    this.#releaseTimer?.stop();
  }

  /** Writes everything that is dirty now, if only to the journal. Returns the first failure. */
  writeDirty(): Promise<Failure | undefined> {
    this.#flushList.hurry();
    for (let entry = this.#flushList.take(); entry !== undefined; entry = this.#flushList.take()) this.#enqueue(entry);
    return new Promise((resolve) => {
      const batches = [this.#flying, this.#gathered, ...this.#queue].filter((batch) => batch !== undefined);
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
  #queuedIn({ queuedIn }: Entry): Batch | undefined {
    if (queuedIn === IN_NO_BATCH) return undefined;
    return this.#queue[(queuedIn - (this.#queue[0]?.number ?? 0) + BATCH_NUMBERS) % BATCH_NUMBERS];
  }

  #enqueue(entry: Entry): Batch {
    const batch = this.#lastBatch();
    this.#add(entry, batch);
    return batch;
  }

  #lastBatch(): Batch {
    let batch = this.#queue.at(-1);
    if (batch === undefined || batch.isFull()) {
      batch = this.#newBatch();
      this.#queue.push(batch);
    }
    return batch;
  }

  #add(entry: Entry, batch: Batch): void {
    entry.flushLater = false;
    entry.queuedIn = batch.number;
    batch.entries.push(entry.id);
    batch.bytes += entry.bytes;
  }

  /** The batch in which some of the entries wait already, or the last one. If they wait in several, these become one. */
  #batchFor(ids: readonly number[]): Batch {
    if (this.#queue.length === 0) return this.#lastBatch();
    let found: Batch | undefined;
    for (const id of ids) {
      const batch = this.#queuedIn(this.#cache.table.moveTo(id, this.#walker));
      if (batch === undefined || batch === found) continue;
      found = found === undefined ? batch : this.#joined(found, batch);
    }
    return found ?? this.#lastBatch();
  }

  /** Moves everything from the later one of two waiting batches to the earlier one. */
  #joined(one: Batch, other: Batch): Batch {
    const [earlier, later] = this.#queue.indexOf(one) < this.#queue.indexOf(other) ? [one, other] : [other, one];
    for (const id of later.entries) {
      const entry = this.#cache.table.moveTo(id, this.#walker);
      if (entry.queuedIn === later.number) entry.queuedIn = earlier.number;
    }
    earlier.join(later);
    later.clear();
    return earlier;
  }

  /** Takes the next batch. Those whose entries have moved to another one are left out. */
  #nextBatch(): Batch | undefined {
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

  #newBatch(): Batch {
    this.#batchNumber = (this.#batchNumber % BATCH_NUMBERS) + 1;
    return new Batch(this.#batchNumber);
  }

  #schedule(): void {
    if (this.#scheduled || this.#flying !== undefined) return;
    this.#scheduled = true;
    this.#world.timers.endOfTurn(this.#start, true);
  }

  readonly #start = (): void => {
    this.#scheduled = false;
    if (this.#flying !== undefined) return;
    const queued = this.#isDue() ? this.#nextBatch() : undefined;
    if (this.#queue.length === 0) this.#isFlushDue = false;
    // Only those in the queue have numbers, which follow each other: see `#queuedIn`.
    const batch = this.#gathered ?? queued ?? new Batch(IN_NO_BATCH);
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
    this.#flying = batch;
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
    for (let place = from; place < ids.length; place++) {
      this.#cache.table.moveTo(ids[place], entry);
      entry.queuedIn = IN_NO_BATCH;
      entry.flyingVersion = entry.version;
    }
  }

  /** Moves some journaled records to their own rows, in a separate store call, so that journal writes do not wait for it. */
  #checkpoint(): void {
    if (this.#settleTimer !== undefined || this.#retryTimer !== undefined || !this.#journal.isSettling()) return;
    const writes: StoreWrite[] = [];
    this.#writeStep(
      writes,
      this.#journal.addSettleStep(writes, this.#isHurried() ? HURRIED_ROWS_MAX : SETTLE_ROWS_MAX),
    );
  }

  /**
   * Deletes journal rows that are no longer needed, in parallel with the batches. The store may have to sync other rows
   * first.
   */
  #trim(): void {
    if (this.#settleTimer !== undefined || this.#retryTimer !== undefined) return;
    const writes: StoreWrite[] = [];
    this.#writeStep(writes, this.#journal.addTrimStep(writes));
  }

  #writeStep(writes: readonly StoreWrite[], step: SettleStep | undefined): void {
    if (step === undefined) return;
    this.#store.write(writes, false, (error) => {
      if (error !== undefined) this.#failed(error);
      else if (this.#retryTimer === undefined) this.#recovered();
      this.#finishStep(step, failureOf(error));
    });
  }

  #isHurried(): boolean {
    return this.#draining.length > 0 || this.#journal.fillsMemory();
  }

  /** Adds one slice of a flush. Returns whether more can be added at once. */
  #addFlushSlice(batch: Batch): boolean {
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
    const batch = this.#flying;
    if (batch === undefined) return;
    this.#flying = undefined;
    this.batches++;
    this.rows += batch.entries.length;
    this.#latency.record(this.#world.clock.monotonicUs() - this.#startedUs);
    this.#journal.wrote(batch.entries, error !== undefined);
    const entry = this.#walker;
    const { entries } = batch;
    for (let place = 0; place < entries.length; place++) {
      this.#cache.table.walkNear(entries, place);
      this.#cache.table.moveTo(entries[place], entry);
      const isCurrent = entry.flyingVersion === entry.version;
      entry.flyingVersion = NOT_FLYING;
      if (!isCurrent) continue;
      if (error !== undefined) this.#keepDirty(entry);
      else this.#stored(entry, batch.sync ? FSYNC : LOG);
    }
    if (error === undefined) this.#recovered();
    else this.#failed(error);
    if (error !== undefined && batch.isWhole) this.together(entries, BUFFER, undefined);
    const failure = failureOf(error);
    this.#finishStep(undefined, failure);
    this.#trim();
    for (const waiter of batch.waiters) waiter.stored(failure);
    if (this.#isDue()) this.#schedule();
    else if (this.#flushList.hasDue) this.#gatherSoon();
  };

  /** Plans the next step: at once if somebody waits for it, otherwise after the clients have had their turn. */
  #finishStep(step: SettleStep | undefined, failure: Failure | undefined): void {
    if (step !== undefined) {
      this.rows += step.rows;
      step.done(failure !== undefined);
      if (this.#journal.hasEnded) this.#releaseSoon();
    }
    if (failure !== undefined || !this.#journal.isSettling()) {
      if (this.#draining.length > 0) for (const resolve of this.#draining.splice(0)) resolve(failure);
      return;
    }
    if (this.#isHurried()) {
      this.#schedule();
    } else if (step !== undefined) {
      this.#rest();
    }
  }

  #releaseSoon(): void {
    if (this.#stopped || this.#releaseTimer !== undefined) return;
    this.#releaseTimer = this.#world.timers.after(RELEASE_PAUSE_MS, () => {
      this.#releaseTimer = undefined;
      this.#journal.release();
      if (this.#journal.hasEnded) this.#releaseSoon();
    });
  }

  /** Waits until the next step is due, or somebody waits for it. */
  #rest(): void {
    const isAhead = !this.#journal.isFull() && this.#journal.isAhead(this.#world.clock.monotonicUs());
    this.#settleTimer = this.#world.timers.after(isAhead ? SETTLE_AHEAD_PAUSE_MS : SETTLE_PAUSE_MS, () => {
      this.#settleTimer = undefined;
      if (isAhead) this.#rest();
      else this.#schedule();
    });
  }

  /**
   * An entry that only had to be synced is written again if it is in the journal, because that journal row may soon be
   * deleted.
   */
  #keepDirty(entry: Entry): void {
    if (entry.durable === BUFFER || entry.generation !== SETTLED) this.later(entry);
  }

  #stored(entry: Entry, durability: Durability): void {
    if (entry.durable === BUFFER) {
      this.dirtyBytes -= entry.bytes;
      this.dirtyEntries--;
    }
    if (entry.durable < durability) entry.durable = durability;
    this.settled(entry);
  }

  #flushTick(): void {
    if (this.#retryTimer !== undefined) return;
    const nowUs = this.#world.clock.monotonicUs();
    this.#journal.turnOver(nowUs);
    if (this.#journal.isFull()) this.#journal.hurry(nowUs);
    this.#flushList.grow();
    this.#isFlushDue = this.#queue.length > 0;
    if (this.#flushList.hasDue || this.#isFlushDue || this.#journal.isSettling()) this.#schedule();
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
