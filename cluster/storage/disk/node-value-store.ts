/**
 * HOT PATH (`get`, `write`). A store whose long values are in files of their own, `node-value-files.ts`; all else is `inner`'s, and
 * references to them. RocksDB would write each of them to its log, to a first table and to larger ones, with a checksum every time.
 *
 * A batch with a long value goes to the files whole, and so does what is about a key that has fresh rows there (`value-log.ts`). Room that
 * nobody needs any more is given back by `value-collector.ts`.
 */
import { join } from 'node:path';
import type { Log } from '../../ports/log.js';
import {
  type Room,
  type Store,
  StoreError,
  type StoreRow,
  type StoreScan,
  type StoreWrite,
} from '../../ports/store.js';
import type { Timers } from '../../ports/timers.js';
import { BatchEnd, InnerPart } from './batch-parts.js';
import { MergedRows } from './fresh-rows.js';
import { STORAGE_KIND } from './layout.js';
import { ValueFiles } from './node-value-files.js';
import { Readings } from './readings.js';
import { ValueCollector } from './value-collector.js';
import { isLong, settledTo, ValueLog } from './value-log.js';
import { readReference, type ValuePlace } from './value-place.js';

const FOLDER = 'values';
/** How many values a scan reads at the same time. */
const SCAN_READS = 4;
const UNREADABLE = Buffer.alloc(0);

type Done = (error: StoreError | undefined) => void;
type GetDone = (error: StoreError | undefined, value: Buffer | undefined) => void;

/** What the store needs of its surroundings. */
export interface ValueStoreWorld {
  readonly timers: Timers;
  readonly log: Log;
  /** Makes what `inner` was given safe from a loss of power and from damage of its log, without delaying its writes. */
  readonly flushInner: () => Promise<void>;
  /** How many files may stay open. */
  readonly openMax?: number;
}

export class ValueStore implements Store {
  readonly room: Room;
  readonly #inner: Store;
  readonly #innerPart: InnerPart;
  readonly #files: ValueFiles;
  readonly #values: ValueLog;
  readonly #readings = new Readings();
  readonly #collector: ValueCollector;
  #isClosed = false;

  private constructor(inner: Store, files: ValueFiles, { timers, log, flushInner }: ValueStoreWorld) {
    this.#inner = inner;
    this.room = inner.room;
    this.#innerPart = new InnerPart(inner);
    this.#files = files;
    this.#values = new ValueLog(files, this.#innerPart, timers, log);
    this.#collector = new ValueCollector(
      { inner, files, values: this.#values, readings: this.#readings, flushInner },
      timers,
      log,
    );
  }

  /**
   * Opens the store. `inner` has its files in `dir`; those of the values are in a folder below, because they belong
   * together. The rows of `inner` have checksums (`checksummed-store.ts`). After `fileBytes` a new file is begun.
   * Rejects with `StoreError`.
   */
  static async open(inner: Store, dir: string, world: ValueStoreWorld, fileBytes?: number): Promise<ValueStore> {
    const mark = await settledTo(inner);
    const files = new ValueFiles(join(dir, FOLDER), mark.file, fileBytes, world.openMax);
    const store = new ValueStore(inner, files, world);
    await store.#values.recover(mark);
    return store;
  }

  get(key: Buffer, done: GetDone): void {
    if (this.#isClosed) {
      queueMicrotask(() => done(closedError(), undefined));
      return;
    }
    const fresh = this.#values.fresh.get(key)?.latest;
    if (fresh === undefined && key[0] !== STORAGE_KIND.data) {
      this.#inner.get(key, done);
      return;
    }
    const readers = this.#readings.begin();
    const end: GetDone = (error, value) => {
      this.#readings.end(readers);
      done(error, value);
    };
    const read: GetDone = (error, stored) => {
      const place = stored === undefined ? undefined : referenceIn(key, stored);
      if (place === undefined) end(error, stored);
      else this.#files.read(place, end);
    };
    if (fresh === undefined) this.#inner.get(key, read);
    else queueMicrotask(() => read(undefined, fresh.value && Buffer.from(fresh.value)));
  }

  write(writes: readonly StoreWrite[], sync: boolean, done: Done): void {
    if (this.#isClosed) {
      queueMicrotask(() => done(closedError()));
      return;
    }
    const { fresh } = this.#values;
    let hasLong = false;
    for (const { key, value } of writes) {
      if (key[0] === STORAGE_KIND.data) this.#collector.hasChanged = true;
      if (value !== undefined && isLong(key, value.length)) hasLong = true;
    }
    if (hasLong || writes.some(({ key }) => fresh.get(key) !== undefined)) {
      this.#values.append(writes, sync, done);
      for (const { value } of writes) this.#collector.written(value?.length ?? 0);
    } else if (!sync || fresh.isEmpty) this.#innerPart.write(writes, sync, done);
    else {
      // A synced batch also syncs everything before it.
      const outcome = new BatchEnd(done);
      this.#values.sync(outcome.part());
      this.#innerPart.write(writes, sync, outcome.part());
    }
  }

  scan(from: Buffer, to: Buffer, isBack = false): StoreScan {
    const readers = this.#readings.beginAsOf(this.#files.newestNumber);
    const scan = this.#inner.scan(from, to, isBack);
    const fresh = this.#values.fresh.between(from, to);
    const rows = new MergedRows((count) => scan.next(count), isBack ? fresh.reverse() : fresh, isBack);
    return {
      next: async (count) => this.#load(await rows.take(count)),
      close: () => scan.close().finally(() => this.#readings.end(readers)),
    };
  }

  /** Makes the value files safe from a loss of power, without delaying writes. */
  syncFiles(done: Done): void {
    this.#values.syncBehind(done);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#collector.close();
    await this.#values.close();
    await this.#inner.close();
    await this.#readings.behind(0);
    await this.#collector.removed;
    await this.#files.end();
    this.#files.close();
  }

  /** Replaces references in rows by the values. */
  async #load(rows: StoreRow[]): Promise<StoreRow[]> {
    const places = rows.flatMap(({ key, value }, index) => {
      const place = referenceIn(key, value);
      return place === undefined ? [] : { index, key, place };
    });
    for (let at = 0; at < places.length; at += SCAN_READS) {
      const some = places.slice(at, at + SCAN_READS);
      const values = await Promise.all(some.map(({ place }) => this.#files.readWhole(place).catch(damagedValue)));
      for (const [i, { index, key }] of some.entries()) rows[index] = { key, value: values[i] ?? UNREADABLE };
    }
    return rows;
  }
}

function closedError(): StoreError {
  return new StoreError('the store is closed');
}

/**
 * What a scan shows for a lost value. If the value only can't be read at the moment, the scan fails instead, because
 * the key would seem to be deleted.
 */
function damagedValue(error: StoreError): Buffer {
  if (!error.isDamage) throw error;
  return UNREADABLE;
}

function referenceIn(key: Buffer, stored: Buffer): ValuePlace | undefined {
  return key[0] === STORAGE_KIND.data ? readReference(stored) : undefined;
}
