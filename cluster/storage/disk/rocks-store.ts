import { readFileSync } from 'node:fs';
import { resolve as absolute, join } from 'node:path';
import { RocksDatabase, Store as RocksKeys, Transaction } from '@harperfast/rocksdb-js';
import { copyOf } from '../../bytes/short-bytes.js';
import type { Log } from '../../ports/log.js';
import { atEndOfTurn } from '../../ports/node-timers.js';
import { type Store, StoreError, type StoreScan, type StoreWrite } from '../../ports/store.js';
import { reasonOf } from './node-appended-files.js';
import { DiskRoom } from './node-disk-room.js';
import { recover } from './rocks-recovery.js';
import { RocksScan, RocksScanBack } from './rocks-scan.js';

const MIB = 1024 * 1024;
/** For what RocksDB says of itself, in the file `LOG`: warnings. */
const LOG_LEVEL = 2;
/** What a start says there of a log file that it could not read to its end. */
const LOSS = /\.log: dropping \d+ bytes; .*/;
const OPTIONS = {
  encoding: 'binary',
  keyEncoding: 'binary',
  writeBufferSize: 8 * MIB,
  // One is filled while the other becomes a table.
  maxWriteBufferNumber: 2,
  // What is in tables is kept in memory to find conflicts between transactions. There is only one at a time.
  maxWriteBufferSizeToMaintain: 1,
  infoLogLevel: LOG_LEVEL,
  maxLogFileSize: MIB,
} as const;
/** For all stores of the process. */
const PROCESS_OPTIONS = {
  // Small: the object cache stands above it.
  blockCacheSize: 8 * MIB,
  // There is one transaction at a time.
  commitThreads: 1,
  occValidation: 'serial',
} as const;
const TABLES_MAX = 512;
/** Keys that are read by one thread, one after the other. */
const READS_MAX = 16;
/** Of longer ones the binding takes one at a time. */
const SHORT_KEY_BYTES_MAX = 2_000;

/** The folders that are open. The binding itself would open one twice. */
const OPEN_DIRS = new Set<string>();

/** Hands RocksDB the keys as they are. The binding would copy them to memory that is too short for some. */
class PlainKeys extends RocksKeys {
  override encodeKey(key: Parameters<RocksKeys['encodeKey']>[0]): ReturnType<RocksKeys['encodeKey']> {
    return key as ReturnType<RocksKeys['encodeKey']>;
  }

  /** A scan gets its rows in the binding's own memory, and copies them. Memory of their own for each key and value takes longer than all else. */
  override getRange(...asked: Parameters<RocksKeys['getRange']>): ReturnType<RocksKeys['getRange']> {
    this.decoderCopies = true;
    try {
      return super.getRange(...asked);
    } finally {
      this.decoderCopies = false;
    }
  }

  override readKey: RocksKeys['readKey'] = (source, start, end = source.length) => copyOf(source, start, end);

  /** One without an end was too long for that memory, and has its own. */
  override decodeValue(value: Buffer & { readonly end?: number }): Buffer {
    return value.end === undefined ? value : copyOf(value, 0, value.end);
  }
}

/**
 * Opens (and creates, if its parent folder is there) the RocksDB in `dir`. Rejects with `StoreError`: in particular
 * when another process has it open. `tablesMax`: how many tables stay open.
 */
export async function openRocksStore(
  dir: string,
  tablesMax = TABLES_MAX,
  roomChanged: RoomChanged = () => undefined,
): Promise<RocksStore> {
  const path = absolute(dir);
  if (OPEN_DIRS.has(path)) throw new StoreError(`the data folder ${dir} is in use by another process: this one`);
  try {
    RocksDatabase.config(PROCESS_OPTIONS);
    const db = RocksDatabase.open(new PlainKeys(path, { ...OPTIONS, maxOpenFiles: tablesMax }));
    OPEN_DIRS.add(path);
    return new RocksStore(path, db, LOSS.exec(readFileSync(join(path, 'LOG'), 'latin1'))?.[0], roomChanged);
  } catch (error) {
    const isLocked = (error as NodeJS.ErrnoException).code === 'ERR_DATABASE_LOCKED';
    const what = isLocked ? 'is in use by another process' : "can't be opened";
    throw new StoreError(`the data folder ${dir} ${what}: ${reasonOf(error)}`);
  }
}

/** Is told when the disk gets short of room, and when that is over. */
type RoomChanged = (isShort: boolean) => void;

/** A key that waits to be read with others. */
interface QueuedRead {
  readonly key: Buffer;
  readonly done: (error: StoreError | undefined, value: Buffer | undefined) => void;
}

/** A batch that waits for the one before it. */
interface QueuedBatch {
  readonly writes: readonly StoreWrite[];
  readonly sync: boolean;
  readonly done: (error: StoreError | undefined) => void;
}

export class RocksStore implements Store {
  /** Absolute. */
  readonly dir: string;
  /** What RocksDB says of a damaged log, of which it has lost the end; undefined: nothing. */
  readonly loss: string | undefined;
  readonly #db: RocksDatabase;
  readonly room: DiskRoom;
  /** One at a time is with RocksDB: of two with a key in common it would refuse one. */
  #writing = false;
  readonly #queue: QueuedBatch[] = [];
  #reads: QueuedRead[] = [];
  #running = 0;
  #closed = false;
  #whenIdle: (() => void) | undefined;
  /** Why nothing is written any more. */
  #fault: StoreError | undefined;

  constructor(dir: string, db: RocksDatabase, loss: string | undefined, roomChanged: RoomChanged) {
    this.dir = dir;
    this.loss = loss;
    const tableBytes = () => (db.isOpen() ? (db.getDBIntProperty('rocksdb.total-sst-files-size') ?? 0) : 0);
    this.room = new DiskRoom(dir, tableBytes, roomChanged);
    this.#db = db;
  }

  /** Has RocksDB go on when it can, after errors in the background. `lost` is called when only a new process can open the folder. */
  recover(log: Log, lost: () => void): void {
    recover(this.#db, this.dir, log, lost);
  }

  get(key: Buffer, done: (error: StoreError | undefined, value: Buffer | undefined) => void): void {
    if (this.#closed) {
      queueMicrotask(() => done(closedError(), undefined));
      return;
    }
    this.#begin();
    this.#reads.push({ key, done });
    if (this.#reads.length >= READS_MAX) this.#read();
    else if (this.#reads.length === 1) atEndOfTurn(this.#read);
  }

  write(writes: readonly StoreWrite[], sync: boolean, done: (error: StoreError | undefined) => void): void {
    if (this.#closed) {
      queueMicrotask(() => done(closedError()));
      return;
    }
    this.#begin();
    if (this.#writing) this.#queue.push({ writes: writes.map(copiedWrite), sync, done });
    else void this.#write({ writes, sync, done });
  }

  scan(from: Buffer, to: Buffer, isBack = false): StoreScan {
    if (this.#closed) return { next: () => Promise.reject(closedError()), close: () => Promise.resolve() };
    this.#begin();
    const rows = isBack ? new RocksScanBack(this.#db, from, to) : new RocksScan(this.#db, from, to);
    return {
      next: (count) =>
        new Promise((resolve, reject) => {
          // The binding reads here and not in a thread: others get their turn in between.
          setImmediate(() => {
            try {
              resolve(rows.take(count));
            } catch (error) {
              reject(new StoreError(reasonOf(error)));
            }
          });
        }),
      close: async () => {
        rows.close();
        this.#end();
      },
    };
  }

  /**
   * Makes what was acknowledged safe from a loss of power, without holding up writes. Once that has failed nothing is written any more:
   * Linux tells of a failed sync once, so that the next one would seem to work. Rejects with `StoreError`.
   */
  async syncLog(): Promise<void> {
    if (this.#fault !== undefined) throw this.#fault;
    try {
      await this.#db.syncWal();
    } catch (error) {
      this.#fault ??= new StoreError(
        `the store could not be synced, and takes nothing until a restart: ${reasonOf(error)}`,
      );
      throw this.#fault;
    }
  }

  /** Has all that was acknowledged in tables: no damage of the log can take it any more. Holds up no writes. Rejects with `StoreError`. */
  async flush(): Promise<void> {
    try {
      await this.#db.flush();
    } catch (error) {
      throw new StoreError(reasonOf(error));
    }
  }

  /** Waits for running reads and scans too: the native side must not lose its database under them. */
  async close(): Promise<void> {
    this.#closed = true;
    if (this.#running > 0) {
      await new Promise<void>((resolve) => {
        this.#whenIdle = resolve;
      });
    }
    OPEN_DIRS.delete(this.dir);
    try {
      this.#db.close();
    } catch (error) {
      throw new StoreError(reasonOf(error));
    }
  }

  /** The keys of a turn go to a thread together: the way there and back costs more than a read. */
  readonly #read = (): void => {
    const reads = this.#reads;
    if (reads.length === 0) return;
    this.#reads = [];
    const isShort = reads.every(({ key }) => key.length <= SHORT_KEY_BYTES_MAX);
    if (isShort && reads.length > 1) void this.#readTogether(reads);
    else for (const read of reads) void this.#readOne(read);
  };

  async #readTogether(reads: readonly QueuedRead[]): Promise<void> {
    let values: readonly (Buffer | undefined)[];
    try {
      values = await this.#db.getManyBinary(reads.map(({ key }) => key));
    } catch {
      // One that can't be read is no fault of the others.
      for (const read of reads) void this.#readOne(read);
      return;
    }
    for (const [index, { done }] of reads.entries()) {
      this.#end();
      done(undefined, values[index]);
    }
  }

  async #readOne({ key, done }: QueuedRead): Promise<void> {
    let value: Buffer | undefined;
    let fault: StoreError | undefined;
    try {
      value = (await this.#db.getBinary(key)) as Buffer | undefined;
    } catch (error) {
      fault = new StoreError(reasonOf(error));
    }
    this.#end();
    done(fault, value);
  }

  async #write({ writes, sync, done }: QueuedBatch): Promise<void> {
    this.#writing = true;
    let fault = this.#fault;
    try {
      if (fault === undefined) await this.#commit(writes);
      if (fault === undefined && sync) await this.syncLog();
    } catch (error) {
      fault = new StoreError(reasonOf(error));
    }
    this.#writing = false;
    const next = this.#queue.shift();
    if (next !== undefined) void this.#write(next);
    this.#end();
    done(fault);
  }

  /** Copies the rows within the call. */
  async #commit(writes: readonly StoreWrite[]): Promise<void> {
    if (writes.length === 0) return;
    const transaction = new Transaction(this.#db.store, { disableSnapshot: true });
    for (const { key, value } of writes) {
      if (value === undefined) transaction.removeSync(key);
      else transaction.putSync(key, value);
    }
    await transaction.commit();
  }

  #begin(): void {
    this.#running++;
  }

  #end(): void {
    this.#running--;
    if (this.#running === 0) this.#whenIdle?.();
  }
}

function closedError(): StoreError {
  return new StoreError('the store is closed');
}

function copiedWrite({ key, value }: StoreWrite): StoreWrite {
  return { key: Buffer.from(key), value: value && Buffer.from(value) };
}
