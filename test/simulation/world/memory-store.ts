import { chunksByBytes } from '../../../cluster/bytes/chunks.js';
import {
  type Store,
  StoreError,
  type StoreRow,
  type StoreScan,
  type StoreWrite,
} from '../../../cluster/ports/store.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import { isJournalRowKey } from '../../../cluster/storage/disk/layout.js';
import { SortedKeys } from './sorted-keys.js';

interface RowChange {
  readonly name: string;
  readonly value: Buffer | undefined;
}

/**
 * The simulated state that outlives a process: `rows` models the OS page cache, `synced` the disk. Keys are binary
 * strings.
 */
export interface MemoryDisk {
  readonly rows: Map<string, Buffer>;
  /** Writes since the last synced batch, in order. They are in `rows`, but a power failure loses them. */
  readonly unsynced: RowChange[];
  readonly synced: Map<string, Buffer>;
}

export interface MemoryStoreOptions {
  /** The disk of a previous store. Defaults to an empty one. */
  readonly disk?: MemoryDisk;
  /** How long the next read or write takes, in ms; 0 if absent. */
  readonly latencyMs?: () => number;
}

interface QueuedWrite {
  readonly writes: readonly RowChange[];
  readonly sync: boolean;
  readonly done: (error: StoreError | undefined) => void;
}

/**
 * A deterministic in-memory `Store` for tests and the simulator. All callbacks run through the given timers. A batch
 * takes effect atomically when its `done` is called. As in RocksDB, a synced batch also syncs all earlier ones.
 */
export class MemoryStore implements Store {
  readonly diskSpace = { isLow: false };
  /** While set, every read and scan fails with this reason. */
  failReads: string | undefined;
  /** While set, every write fails with this reason and changes nothing. */
  failWrites: string | undefined;

  readonly #timers: Timers;
  readonly #disk: MemoryDisk;
  readonly #latencyMs: () => number;
  readonly #queue: QueuedWrite[] = [];
  readonly #closing: (() => void)[] = [];
  #sortedKeys: SortedKeys | undefined;
  #state: 'open' | 'closed' | 'crashed' = 'open';

  constructor(timers: Timers, options: MemoryStoreOptions = {}) {
    this.#timers = timers;
    this.#disk = options.disk ?? { rows: new Map(), unsynced: [], synced: new Map() };
    this.#latencyMs = options.latencyMs ?? (() => 0);
  }

  get(key: Buffer, done: (error: StoreError | undefined, value: Buffer | undefined) => void): void {
    const name = key.toString('latin1');
    this.#later(() => {
      const error = this.#readError();
      const value = error === undefined ? this.#disk.rows.get(name) : undefined;
      done(error, value === undefined ? undefined : Buffer.from(value));
    });
  }

  write(writes: readonly StoreWrite[], sync: boolean, done: (error: StoreError | undefined) => void): void {
    const copies = writes.map(({ key, value }) => ({
      name: key.toString('latin1'),
      value: value && Buffer.from(value),
    }));
    this.#queue.push({ writes: copies, sync, done });
    // One at a time, because batches must take effect in the order of the calls.
    if (this.#queue.length === 1) this.#later(() => this.#finishWrite());
  }

  scan(from: Buffer, to: Buffer, isReverse = false): StoreScan {
    const keys = this.#keysBetween(from.toString('latin1'), to.toString('latin1'));
    if (isReverse) keys.reverse();
    const rows = keys.map((key) => ({ key, value: this.#disk.rows.get(key) ?? Buffer.alloc(0) }));
    let at = 0;
    let hasEnded = false;
    const next = (count: number, bytesMax = Number.POSITIVE_INFINITY) =>
      new Promise<StoreRow[]>((resolve, reject) => {
        if (hasEnded) return resolve([]);
        this.#later(() => {
          const error = this.#readError();
          if (error !== undefined) return reject(error);
          const [slice = []] = chunksByBytes(rows.slice(at, at + count), ({ value }) => value.length, bytesMax);
          at += slice.length;
          hasEnded = at === rows.length;
          return resolve(
            slice.map(({ key, value }) => ({ key: Buffer.from(key, 'latin1'), value: Buffer.from(value) })),
          );
        });
      });
    return { next, close: () => new Promise((resolve) => this.#later(resolve)) };
  }

  close(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#queue.length > 0) {
        this.#closing.push(resolve);
        return;
      }
      this.#state = 'closed';
      this.#later(resolve);
    });
  }

  /**
   * Simulates a crash, after which no callback runs. Returns the surviving disk: all acknowledged batches after a
   * process crash, only synced ones after a power failure. `begun` selects a part of the in-flight batch that also
   * reached the OS.
   */
  crash(lost: 'process' | 'power', begun?: 'journal' | 'others'): MemoryDisk {
    this.#state = 'crashed';
    const [inFlight] = this.#queue;
    if (begun !== undefined && inFlight !== undefined) {
      const writes = inFlight.writes.filter(
        ({ name }) => isJournalRowKey(Buffer.from(name, 'latin1')) === (begun === 'journal'),
      );
      this.#apply({ ...inFlight, writes, sync: false });
    }
    this.#queue.length = 0;
    if (lost === 'process') return this.#disk;
    return { rows: new Map(this.#disk.synced), unsynced: [], synced: this.#disk.synced };
  }

  /** The disk to pass to the next store after a clean shutdown. */
  get disk(): MemoryDisk {
    return this.#disk;
  }

  #finishWrite(): void {
    const write = this.#queue.shift();
    if (write === undefined) return;
    const error = this.#error(this.failWrites);
    if (error === undefined) this.#apply(write);
    if (this.#queue.length > 0) this.#later(() => this.#finishWrite());
    write.done(error);
    if (this.#queue.length > 0 || this.#closing.length === 0) return;
    this.#state = 'closed';
    for (const closed of this.#closing.splice(0)) closed();
  }

  #apply({ writes, sync }: QueuedWrite): void {
    const { rows, unsynced, synced } = this.#disk;
    for (const write of writes) {
      const { size } = rows;
      change(rows, write);
      if (rows.size > size) this.#sortedKeys?.add(write.name);
      else if (rows.size < size) this.#sortedKeys?.delete(write.name);
      unsynced.push(write);
    }
    if (!sync) return;
    for (const write of unsynced) change(synced, write);
    unsynced.length = 0;
  }

  #keysBetween(from: string, to: string): string[] {
    this.#sortedKeys ??= new SortedKeys(this.#disk.rows.keys());
    return this.#sortedKeys.between(from, to);
  }

  #readError(): StoreError | undefined {
    return this.#error(this.failReads);
  }

  #error(reason: string | undefined): StoreError | undefined {
    if (this.#state === 'closed') return new StoreError('the store is closed');
    return reason === undefined ? undefined : new StoreError(reason);
  }

  #later(callback: () => void): void {
    this.#timers.after(this.#latencyMs(), () => {
      if (this.#state !== 'crashed') callback();
    });
  }
}

function change(rows: Map<string, Buffer>, { name, value }: RowChange): void {
  if (value === undefined) rows.delete(name);
  else rows.set(name, value);
}
