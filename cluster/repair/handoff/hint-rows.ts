/**
 * Persists hints as store rows: `hintKey` -> creation time, u64 ms. Uses group commit: one batch is written at a time,
 * while new changes collect in the next. Batches apply in order, so a hint that is deleted and then added again
 * survives.
 */

import { pagesOf } from '../../background/store-pages.js';
import { readU64, writeU64 } from '../../bytes/words.js';
import type { Failure } from '../../failure.js';
import type { Store, StoreError, StoreWrite } from '../../ports/store.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import type { NodeId } from '../../ring/ring.js';
import { hintKey, kindRange, readHintKey, STORAGE_KIND } from '../../storage/disk/layout.js';
import {
  BUFFER,
  type Durability,
  FSYNC,
  LOG,
  PENDING,
  STORED,
  type StoreResult,
  type WriteWaiter,
} from '../../storage/replica/replica.js';
import { Hint } from './hint-index.js';
import { BATCH_ROWS_MAX, LOAD_ROWS, LOG_PERIOD_US, RETRY_MAX_MS, RETRY_MIN_MS } from './limits.js';

const SINCE_BYTES = 8;

type RowChange = 'put' | 'delete';

/** Rows for one write of the store. */
class Batch {
  readonly changes = new Map<Hint, RowChange>();
  readonly waiters: WriteWaiter[] = [];
  sync = false;
}

export class HintRows {
  readonly #queue: Batch[] = [];
  /** The batch in which a hint's row waits to be written. */
  readonly #queuedIn = new Map<Hint, Batch>();
  #inFlight: Batch | undefined;
  #scheduled = false;
  #retryMs = 0;
  #retryTimer: Timer | undefined;
  #loggedUs: number | undefined;
  #idle: (() => void)[] = [];
  /** The target id of the last row read. Reused so that all hints for a node share one string. */
  #target: NodeId | undefined;

  constructor(
    private readonly world: Pick<World, 'clock' | 'timers' | 'log'>,
    private readonly store: Store,
  ) {}

  /**
   * Stores the hint with the given durability. Returns STORED if that is already met; otherwise calls `waiter` later.
   */
  put(hint: Hint, durability: Durability, waiter: WriteWaiter): StoreResult {
    const queuedIn = this.#queuedIn.get(hint);
    if (hint.durable >= durability && (hint.durable >= LOG || queuedIn !== undefined)) return STORED;
    const batch = queuedIn ?? this.#change(hint, 'put');
    this.#queuedIn.set(hint, batch);
    if (durability >= LOG) batch.waiters.push(waiter);
    if (durability === FSYNC) batch.sync = true;
    // Skip the retry backoff if a caller is waiting for this write.
    if (durability >= LOG || this.#retryTimer === undefined) this.#schedule();
    return durability >= LOG ? PENDING : STORED;
  }

  /**
   * Deletes the hint's row in the background. A row that was never written is just dequeued, so it uses no memory
   * during a store outage.
   */
  delete(hint: Hint): void {
    this.#queuedIn.get(hint)?.changes.delete(hint);
    this.#queuedIn.delete(hint);
    if (hint.durable === BUFFER && this.#inFlight?.changes.has(hint) !== true) return;
    this.#change(hint, 'delete');
    if (this.#retryTimer === undefined) this.#schedule();
  }

  /** Passes all stored hints to `onPage`, page by page. Rejects with `StoreError`. */
  async load(onPage: (hints: readonly Hint[]) => void): Promise<void> {
    for await (const rows of pagesOf(this.store, kindRange(STORAGE_KIND.hint), LOAD_ROWS)) {
      onPage(rows.flatMap(({ key, value }) => this.#read(key, value)));
    }
  }

  /** Tries once to write the remaining rows. If that fails they are lost, but none was acknowledged as durable. */
  async stop(): Promise<void> {
    this.#endRetry();
    if (this.#inFlight !== undefined || this.#queue.length > 0) {
      const idle = new Promise<void>((resolve) => this.#idle.push(resolve));
      this.#schedule();
      await idle;
    }
    this.#endRetry();
  }

  #read(key: Buffer, value: Buffer): Hint[] {
    const parsed = readHintKey(key);
    if (parsed === undefined || value.length !== SINCE_BYTES) {
      this.world.log.error({ key: key.toString('hex') }, 'a stored hint is damaged');
      return [];
    }
    if (this.#target !== parsed.target) this.#target = parsed.target;
    const hint = new Hint(this.#target, parsed.address, readU64(value, 0));
    hint.durable = LOG;
    return [hint];
  }

  #change(hint: Hint, change: RowChange): Batch {
    let batch = this.#queue.at(-1);
    if (batch === undefined || batch.changes.size >= BATCH_ROWS_MAX) {
      batch = new Batch();
      this.#queue.push(batch);
    }
    batch.changes.set(hint, change);
    return batch;
  }

  #endRetry(): void {
    this.#retryTimer?.stop();
    this.#retryTimer = undefined;
  }

  #schedule(): void {
    if (this.#scheduled || this.#inFlight !== undefined) return;
    this.#scheduled = true;
    this.world.timers.endOfTick(this.#start);
  }

  readonly #start = (): void => {
    this.#scheduled = false;
    if (this.#inFlight !== undefined) return;
    const batch = this.#queue.shift();
    if (batch === undefined) return;
    const writes: StoreWrite[] = [];
    for (const [hint, change] of batch.changes) {
      writes.push({ key: hintKey(hint), value: change === 'put' ? sinceOf(hint) : undefined });
      this.#queuedIn.delete(hint);
    }
    this.#inFlight = batch;
    if (writes.length > 0) this.store.write(writes, batch.sync, this.#finish);
    else this.#finish(undefined);
  };

  readonly #finish = (error: StoreError | undefined): void => {
    const batch = this.#inFlight;
    if (batch === undefined) return;
    this.#inFlight = undefined;
    if (error === undefined) this.#succeeded(batch);
    else this.#failed(batch, error);
    if (this.#retryTimer === undefined && this.#queue.length > 0) this.#schedule();
    if (this.#queue.length > 0 && error === undefined) return;
    for (const resolve of this.#idle.splice(0)) resolve();
  };

  #succeeded(batch: Batch): void {
    const durable = batch.sync ? FSYNC : LOG;
    for (const [hint, change] of batch.changes) {
      if (change === 'put' && hint.durable < durable) hint.durable = durable;
    }
    if (this.#retryMs > 0) this.world.log.info({}, 'hints can be stored again');
    this.#retryMs = 0;
    this.#endRetry();
    for (const waiter of batch.waiters) waiter.stored(undefined);
  }

  /** Fails all waiters, and puts the batch back at the front of the queue to preserve the order of changes. */
  #failed(batch: Batch, error: StoreError): void {
    const waiters = [batch, ...this.#queue].flatMap((queued) => queued.waiters.splice(0));
    this.#queue.unshift(batch);
    for (const [hint, change] of batch.changes) {
      // A row that was put again meanwhile waits in a later batch.
      if (change === 'put' && !this.#queuedIn.has(hint)) this.#queuedIn.set(hint, batch);
    }
    const nowUs = this.world.clock.monotonicUs();
    if (this.#loggedUs === undefined || nowUs - this.#loggedUs >= LOG_PERIOD_US) {
      this.#loggedUs = nowUs;
      this.world.log.error({ reason: error.message }, 'hints could not be stored');
    }
    this.#retryMs = Math.min(RETRY_MAX_MS, Math.max(RETRY_MIN_MS, this.#retryMs * 2));
    this.#retryTimer?.stop();
    this.#retryTimer = this.world.timers.after(this.#retryMs, () => {
      this.#retryTimer = undefined;
      this.#schedule();
    });
    const failure: Failure = { code: 'StoreFailed', reason: error.message };
    for (const waiter of waiters) waiter.stored(failure);
  }
}

function sinceOf(hint: Hint): Buffer {
  const bytes = Buffer.allocUnsafe(SINCE_BYTES);
  writeU64(bytes, 0, hint.sinceMs);
  return bytes;
}
