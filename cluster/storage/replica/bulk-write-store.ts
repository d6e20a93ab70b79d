/**
 * A store wrapper that makes in-flight bulk writes (`bulk-writes.ts`) visible, since their rows have no cache entry.
 *
 * Scans include these rows, and a read of one waits until it is stored. No such row can therefore be overwritten early,
 * so a failed bulk write is safe to retry.
 */
import type { Failure } from '../../failure.js';
import type { DiskSpace, Store, StoreError, StoreScan, StoreWrite } from '../../ports/store.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import type { Address } from '../../ring/address.js';
import type { WriteWaiter } from '../cache/waiters.js';
import { STORAGE_KIND, storageKey } from '../disk/layout.js';
import { withOverlay } from '../disk/merged-scans.js';
import { RETRY_MAX_MS } from '../journal/limits.js';
import { BULK_BYTES_MAX } from './limits.js';

/** The rows of a database from `first` to `last`, both included. */
export interface RowSpan extends Pick<Address, 'partition' | 'db'> {
  readonly first: string;
  readonly last: string;
}

interface BulkWrite {
  readonly span: RowSpan;
  /** The span as storage keys; `to` is exclusive. */
  readonly from: Buffer;
  readonly to: Buffer;
  readonly writes: readonly StoreWrite[];
  readonly bytes: number;
  /** Callbacks for the current attempt. Undefined between a failure and its retry. */
  waiting: (() => void)[] | undefined;
  error: StoreError | undefined;
}

export class BulkWriteStore implements Store {
  readonly diskSpace: DiskSpace;
  readonly #world: Pick<World, 'timers' | 'log'>;
  readonly #inner: Store;
  readonly #inFlight = new Set<BulkWrite>();
  #bytes = 0;
  #retry: Timer | undefined;
  #isStopped = false;

  constructor(world: Pick<World, 'timers' | 'log'>, inner: Store) {
    this.#world = world;
    this.#inner = inner;
    this.diskSpace = inner.diskSpace;
  }

  get isEmpty(): boolean {
    return this.#inFlight.size === 0;
  }

  /** The rows that the inner store may not have yet. */
  get pendingWrites(): StoreWrite[] {
    return [...this.#inFlight].flatMap(({ writes }) => writes);
  }

  /** False while the store is failing or backlogged. Writes then use the write queue, which handles both cases. */
  get hasCapacity(): boolean {
    return this.#bytes < BULK_BYTES_MAX && !this.isFailing;
  }

  get isFailing(): boolean {
    for (const { error } of this.#inFlight) if (error !== undefined) return true;
    return false;
  }

  isWriting(span: RowSpan): boolean {
    for (const bulk of this.#inFlight) if (overlap(bulk.span, span)) return true;
    return false;
  }

  /**
   * Writes the rows, retrying until they are stored. `waiter` gets the result of the first attempt. The rows must not
   * be part of another bulk write, and must not be modified.
   */
  writeBulk(span: RowSpan, writes: readonly StoreWrite[], sync: boolean, waiter: WriteWaiter): void {
    const bytes = writes.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
    const bulk: BulkWrite = { span, ...boundsOf(span), writes, bytes, waiting: undefined, error: undefined };
    this.#inFlight.add(bulk);
    this.#bytes += bytes;
    this.#write(bulk, sync).push(() => waiter.stored(failureOf(bulk)));
  }

  /** Resolves when all current bulk writes are stored, or to the first failure. */
  async whenWritten(): Promise<Failure | undefined> {
    const bulks = [...this.#inFlight];
    await Promise.all(bulks.map((bulk) => new Promise<void>((done) => (bulk.waiting ?? this.#write(bulk)).push(done))));
    return bulks.map(failureOf).find((failure) => failure !== undefined);
  }

  /** Stops automatic retries. */
  stop(): void {
    this.#isStopped = true;
    this.#retry?.stop();
  }

  /** HOT PATH. */
  get(key: Buffer, done: (error: StoreError | undefined, value: Buffer | undefined) => void): void {
    const bulk = this.#inFlight.size === 0 ? undefined : this.#bulkWith(key);
    if (bulk === undefined) this.#inner.get(key, done);
    else if (bulk.waiting !== undefined) bulk.waiting.push(() => this.get(key, done));
    else this.#world.timers.endOfTick(() => done(bulk.error, undefined));
  }

  write(writes: readonly StoreWrite[], sync: boolean, done: (error: StoreError | undefined) => void): void {
    this.#inner.write(writes, sync, done);
  }

  scan(from: Buffer, to: Buffer, isReverse = false, skipsTombstones = false): StoreScan {
    const scan = this.#inner.scan(from, to, isReverse, skipsTombstones);
    const pending = [...this.#inFlight]
      .filter((bulk) => bulk.from.compare(to) < 0 && from.compare(bulk.to) < 0)
      .flatMap(({ writes }) => writes.filter(({ key }) => isWithin(key, { from, to })))
      .sort((a, b) => (isReverse ? b.key.compare(a.key) : a.key.compare(b.key)));
    return withOverlay(scan, pending, isReverse);
  }

  scanOf(span: RowSpan): StoreScan {
    const { from, to } = boundsOf(span);
    return this.scan(from, to);
  }

  close(): Promise<void> {
    return this.#inner.close();
  }

  #bulkWith(key: Buffer): BulkWrite | undefined {
    for (const bulk of this.#inFlight) {
      // Unless the write has failed, match by range only: a short wait is cheaper than searching its rows.
      if (isWithin(key, bulk) && (bulk.error === undefined || bulk.writes.some((row) => row.key.equals(key))))
        return bulk;
    }
    return undefined;
  }

  /** Starts an attempt and returns its callback list. */
  #write(bulk: BulkWrite, sync = false): (() => void)[] {
    const waiting: (() => void)[] = [];
    bulk.waiting = waiting;
    this.#inner.write(bulk.writes, sync, (error) => {
      if (error !== undefined) this.#failed(bulk, error);
      else {
        this.#inFlight.delete(bulk);
        this.#bytes -= bulk.bytes;
      }
      bulk.error = error;
      bulk.waiting = undefined;
      for (const done of waiting) done();
    });
    return waiting;
  }

  #failed(bulk: BulkWrite, { message }: StoreError): void {
    if (bulk.error === undefined) this.#world.log.error({ reason: message }, 'the store could not write');
    if (this.#isStopped) return;
    this.#retry ??= this.#world.timers.after(RETRY_MAX_MS, () => {
      this.#retry = undefined;
      void this.whenWritten();
    });
  }
}

/** `addresses` must be non-empty and share a partition and database. */
export function spanOf(addresses: readonly Address[]): RowSpan {
  const { partition, db } = addresses[0];
  let first = addresses[0].key;
  let last = first;
  for (const { key } of addresses) {
    if (key > last) last = key;
    else if (key < first) first = key;
  }
  return { partition, db, first, last };
}

export function overlap(one: RowSpan, other: RowSpan): boolean {
  return one.partition === other.partition && one.db === other.db && one.first <= other.last && other.first <= one.last;
}

function boundsOf({ partition, db, first, last }: RowSpan): Pick<BulkWrite, 'from' | 'to'> {
  const bound = (key: string): Buffer => storageKey(STORAGE_KIND.data, partition, db, key);
  return { from: bound(first), to: bound(`${last}\0`) };
}

function isWithin(key: Buffer, { from, to }: Pick<BulkWrite, 'from' | 'to'>): boolean {
  return from.compare(key) <= 0 && key.compare(to) < 0;
}

function failureOf({ error }: BulkWrite): Failure | undefined {
  return error && { code: 'StoreFailed', reason: error.message };
}
