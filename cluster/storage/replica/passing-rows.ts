/**
 * The store as a replica reads it: with the rows of lots (`lots.ts`) that are on their way there, and have no entry in memory.
 *
 * A scan shows them. A read of one key waits until the store has them. So nobody can write such a row again before, and a lot that has failed
 * can be written once more.
 */
import type { Failure } from '../../failure.js';
import type { Room, Store, StoreError, StoreScan, StoreWrite } from '../../ports/store.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import type { Address } from '../../ring/address.js';
import type { WriteWaiter } from '../cache/waiters.js';
import { MergedRows } from '../disk/fresh-rows.js';
import { STORAGE_KIND, storageKey } from '../disk/layout.js';
import { RETRY_MAX_MS } from '../journal/limits.js';
import { PASSING_BYTES_MAX } from './limits.js';

/** The rows of a database from `first` to `last`, both included. */
export interface RowSpan extends Pick<Address, 'partition' | 'db'> {
  readonly first: string;
  readonly last: string;
}

interface Lot {
  readonly span: RowSpan;
  /** The span as storage keys: `to` is behind it. */
  readonly from: Buffer;
  readonly to: Buffer;
  readonly writes: readonly StoreWrite[];
  readonly bytes: number;
  /** Are called when the store has answered. Undefined: it has failed, and is not being written. */
  waiting: (() => void)[] | undefined;
  error: StoreError | undefined;
}

export class PassingRows implements Store {
  readonly room: Room;
  readonly #world: Pick<World, 'timers' | 'log'>;
  readonly #inner: Store;
  readonly #lots = new Set<Lot>();
  #bytes = 0;
  #retry: Timer | undefined;
  #isStopped = false;

  constructor(world: Pick<World, 'timers' | 'log'>, inner: Store) {
    this.#world = world;
    this.#inner = inner;
    this.room = inner.room;
  }

  get isEmpty(): boolean {
    return this.#lots.size === 0;
  }

  /** Not while the store fails or is behind: the write queue knows what to do then. */
  get takesMore(): boolean {
    if (this.#bytes >= PASSING_BYTES_MAX) return false;
    for (const { error } of this.#lots) if (error !== undefined) return false;
    return true;
  }

  isWriting(span: RowSpan): boolean {
    for (const lot of this.#lots) if (overlap(lot.span, span)) return true;
    return false;
  }

  /** Writes a lot, until the store takes it. `waiter` hears of the first try. No other lot has one of its rows, and nobody may change them. */
  pass(span: RowSpan, writes: readonly StoreWrite[], sync: boolean, waiter: WriteWaiter): void {
    const bytes = writes.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
    const lot: Lot = { span, ...boundsOf(span), writes, bytes, waiting: undefined, error: undefined };
    this.#lots.add(lot);
    this.#bytes += bytes;
    this.#write(lot, sync).push(() => waiter.stored(failureOf(lot)));
  }

  /** Resolves when all lots so far are written, or to the first failure. */
  async whenWritten(): Promise<Failure | undefined> {
    const lots = [...this.#lots];
    await Promise.all(lots.map((lot) => new Promise<void>((done) => (lot.waiting ?? this.#write(lot)).push(done))));
    return lots.map(failureOf).find((failure) => failure !== undefined);
  }

  /** What has failed is not tried again by itself. */
  stop(): void {
    this.#isStopped = true;
    this.#retry?.stop();
  }

  /** HOT PATH. */
  get(key: Buffer, done: (error: StoreError | undefined, value: Buffer | undefined) => void): void {
    const lot = this.#lots.size === 0 ? undefined : this.#lotWith(key);
    if (lot === undefined) this.#inner.get(key, done);
    else if (lot.waiting !== undefined) lot.waiting.push(() => this.get(key, done));
    else this.#world.timers.endOfTurn(() => done(lot.error, undefined));
  }

  write(writes: readonly StoreWrite[], sync: boolean, done: (error: StoreError | undefined) => void): void {
    this.#inner.write(writes, sync, done);
  }

  scan(from: Buffer, to: Buffer, isBack = false): StoreScan {
    const scan = this.#inner.scan(from, to, isBack);
    const passing = [...this.#lots]
      .filter((lot) => lot.from.compare(to) < 0 && from.compare(lot.to) < 0)
      .flatMap(({ writes }) => writes.filter(({ key }) => isWithin(key, { from, to })))
      .sort((a, b) => (isBack ? b.key.compare(a.key) : a.key.compare(b.key)));
    if (passing.length === 0) return scan;
    const rows = new MergedRows((count) => scan.next(count), passing, isBack);
    return { next: (count) => rows.take(count), close: () => scan.close() };
  }

  scanOf(span: RowSpan): StoreScan {
    const { from, to } = boundsOf(span);
    return this.scan(from, to);
  }

  close(): Promise<void> {
    return this.#inner.close();
  }

  #lotWith(key: Buffer): Lot | undefined {
    for (const lot of this.#lots) {
      // To wait for a moment costs less than to look through all its rows.
      if (isWithin(key, lot) && (lot.error === undefined || lot.writes.some((row) => row.key.equals(key)))) return lot;
    }
    return undefined;
  }

  /** Returns the list of those who wait for this try. */
  #write(lot: Lot, sync = false): (() => void)[] {
    const waiting: (() => void)[] = [];
    lot.waiting = waiting;
    this.#inner.write(lot.writes, sync, (error) => {
      if (error !== undefined) this.#failed(lot, error);
      else {
        this.#lots.delete(lot);
        this.#bytes -= lot.bytes;
      }
      lot.error = error;
      lot.waiting = undefined;
      for (const done of waiting) done();
    });
    return waiting;
  }

  #failed(lot: Lot, { message }: StoreError): void {
    if (lot.error === undefined) this.#world.log.error({ reason: message }, 'the store could not write');
    if (this.#isStopped) return;
    this.#retry ??= this.#world.timers.after(RETRY_MAX_MS, () => {
      this.#retry = undefined;
      void this.whenWritten();
    });
  }
}

/** `addresses`: of one database of a partition, and at least one. */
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

function boundsOf({ partition, db, first, last }: RowSpan): Pick<Lot, 'from' | 'to'> {
  const bound = (key: string): Buffer => storageKey(STORAGE_KIND.data, partition, db, key);
  return { from: bound(first), to: bound(`${last}\0`) };
}

function isWithin(key: Buffer, { from, to }: Pick<Lot, 'from' | 'to'>): boolean {
  return from.compare(key) <= 0 && key.compare(to) < 0;
}

function failureOf({ error }: Lot): Failure | undefined {
  return error && { code: 'StoreFailed', reason: error.message };
}
