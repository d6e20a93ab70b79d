/** Builds an RDB file from a cluster's replies to `SCAN` and `DUMP … VERSION`. */

import type { FileHandle } from 'node:fs/promises';
import type { NodeReply } from '../../client/node-client.js';
import { withRetries } from '../../client/retry.js';
import { crc64, crc64WithStart } from '../../datatypes/rdb/crc64.js';
import { SIBLING_AUX, SIBLING_EXPIRY_AUX } from '../../datatypes/rdb/file-parser.js';
import { encodeIndex, INDEX_AUX, type IndexArguments } from '../../datatypes/rdb/index-aux.js';
import { FOOTER_BYTES, stripFooter } from '../../datatypes/rdb/payload.js';
import { type Loss, type ModuleType, RDB_VERSION } from '../../datatypes/rdb/rdb-codec.js';
import { encodeLength, encodeString } from '../../datatypes/rdb/rdb-writer.js';
import { moduleOf } from '../../datatypes/rdb/value-types.js';
import { STREAM_FORMS } from '../../types/stream/rdb-writer.js';
import { shownName } from './key-report.js';
import { isInterrupted, type OpenSnapshot, openSnapshot, READS_MAX, spooled } from './key-snapshot.js';
import type { WriteBytes } from './new-file.js';
import { readIndexes } from './search-indexes.js';

/** RDB opcode of an auxiliary field. Redis skips unknown auxiliary fields. */
const AUX = 250;
const DATABASE = 254;
const EXPIRY_MS = 252;
const END = 255;
const KEYS_PER_STEP = '500';
/** Maximum values in flight. Fewer are requested if the previous batch exceeded `BATCH_BYTES`. */
const BATCH_VALUES_MAX = 64;
const BATCH_BYTES = 8 * 1024 * 1024;
/** Bytes that are checksummed and written at a time. */
const PIECE_BYTES = 128 * 1024;
const NO_SUCH_DATABASE = /out of range/;
const OTHER_HOME = /^READONLY /;
const UNKNOWN_COMMAND = /^ERR unknown command/;

/** A connection to the node that serves the keys. */
export interface CommandClient {
  call(...words: readonly (Buffer | string)[]): Promise<NodeReply>;
  /** Limits the values in flight, for a client without flow control. */
  readonly callsMax?: number;
}

/** Selects what to export. */
export interface FileContent {
  readonly libraries: boolean;
  /** Includes the definitions of search indexes. */
  readonly keys: boolean;
}

const ALL: FileContent = { libraries: true, keys: true };

/** Called for each feature of a key that will be lost when Redis loads the file. */
export type OnLoss = (db: number, name: Buffer, loss: Loss) => void;

export class KeyExport {
  written = 0;
  /** Number of arrays omitted because the RDB version does not support them. */
  arrays = 0;
  /** Written keys that only Redis 8.8 and later can load. */
  forRedis88 = 0;
  /** The number of written values of each module type. A server without the module refuses the file. */
  readonly ofModules = new Map<ModuleType, number>();
  /** The newest RDB version among the written values, and of a header that cannot be rewritten. */
  neededVersion: number;
  /** The databases that have keys, whether written or omitted. */
  readonly databases = new Set<number>();
  /** The search indexes that were written. */
  indexes: readonly IndexArguments[] = [];
  /** If set, it is called if the user may not read the search indexes. Otherwise the export fails. */
  onUnreadableIndexes: ((reason: string) => void) | undefined;
  /** If set, strict keys that only another site can read are reported here and omitted. Otherwise the export fails. */
  onOtherHome: ((db: number, name: Buffer, reason: string) => void) | undefined;
  /** Discards the output from this length on, if a large key is interrupted halfway. */
  truncate: ((length: number) => Promise<void>) | undefined;
  /**
   * For an output that cannot be truncated: opens a temporary file, in which a large key waits until it is complete.
   */
  openSpool: (() => Promise<FileHandle>) | undefined;
  /** Further auxiliary fields for the start of the file. */
  aux: readonly (readonly [name: string, value: string])[] = [];
  /** Runs before the checksum is written. If it rejects, every reader sees the output as truncated. */
  beforeChecksum: (() => Promise<void>) | undefined;
  readonly #client: CommandClient;
  readonly #write: (bytes: Buffer) => Promise<void>;
  readonly #version: number;
  readonly #onLoss: OnLoss;
  readonly #overwriteStart: WriteBytes | undefined;
  #crc: Buffer = crc64(Buffer.alloc(0));
  #length = 0;
  /** The database that the output has selected. */
  #db: number | undefined;
  /** Starts small, because all values may be huge. */
  #batchSize = 4;

  /**
   * `version` is the newest RDB version that the target server can load. If `overwriteStart` is given, the header is
   * rewritten at the end with the oldest version that supports all exported keys.
   */
  constructor(
    client: CommandClient,
    write: (bytes: Buffer) => Promise<void>,
    version: number = RDB_VERSION.redis70,
    onLoss: OnLoss = () => undefined,
    overwriteStart?: WriteBytes,
  ) {
    this.neededVersion = overwriteStart === undefined ? Math.min(version, RDB_VERSION.redis74) : RDB_VERSION.redis70;
    this.#overwriteStart = overwriteStart;
    this.#client = client;
    this.#write = write;
    this.#version = version;
    this.#onLoss = onLoss;
  }

  /** `onProgress` gets an estimate from 0 to 1. Rejects if a command is refused or the connection breaks. */
  async run(onProgress: (done: number) => void, { libraries, keys } = ALL): Promise<void> {
    const header = headerOf(this.#version);
    const aux = [['redis-ver', '7.0.15'], ...this.aux].flatMap(([name, value]) => auxField(name, Buffer.from(value)));
    await this.#append([header, ...aux]);
    if (libraries) await this.#append([await this.#libraries()]);
    for (let db = 0; keys; db++) {
      const selected = await this.#call('SELECT', String(db));
      if (selected instanceof Error && db > 0 && NO_SUCH_DATABASE.test(selected.message)) break;
      accepted(selected);
      await this.#exportDatabase(db, onProgress);
    }
    if (keys) await this.#exportIndexes();
    await this.#append([Buffer.of(END)]);
    if (this.#overwriteStart !== undefined) {
      const needed = headerOf(this.neededVersion);
      await this.#overwriteStart(needed);
      this.#crc = crc64WithStart(this.#crc, this.#length, header, needed);
    }
    await this.beforeChecksum?.();
    await this.#write(this.#crc);
  }

  /** Returns the function libraries in RDB encoding, which is the body of a `FUNCTION DUMP` payload. */
  async #libraries(): Promise<Buffer> {
    const reply = await this.#call('FUNCTION', 'DUMP');
    if (reply instanceof Error && UNKNOWN_COMMAND.test(reply.message)) return Buffer.alloc(0);
    return bodyOf(accepted(reply)).bytes;
  }

  /** They follow the keys, because redis-om does not create an index again once a key says that it exists. */
  async #exportIndexes(): Promise<void> {
    const indexes = await readIndexes((...words) => this.#call(...words));
    if (!(indexes instanceof Error)) this.indexes = indexes;
    else if (this.onUnreadableIndexes === undefined) throw indexes;
    else this.onUnreadableIndexes(indexes.message);
    await this.#append(this.indexes.flatMap((args) => auxField(INDEX_AUX, encodeIndex(args))));
  }

  async #exportDatabase(db: number, onProgress: (done: number) => void): Promise<void> {
    const total = this.written + Number(accepted(await this.#call('DBSIZE')));
    let cursor = '0';
    /**
     * Keys of the previous `SCAN` page. Consecutive pages can repeat a key, and Redis rejects a file with duplicates.
     */
    let last: ReadonlySet<string> = new Set();
    do {
      // Export the keys of all nodes, regardless of `scan-scope`.
      const step = await this.#call('SCAN', cursor, 'COUNT', KEYS_PER_STEP, 'SCOPE', 'cluster');
      const [next, names] = accepted(step) as [Buffer, Buffer[]];
      const keys = new Map(names.map((name) => [name.toString('latin1'), name]));
      const wanted = [...keys].flatMap(([text, name]) => (last.has(text) ? [] : [name]));
      while (wanted.length > 0) {
        const batch = wanted.splice(0, this.#batchSize);
        const snapshots = await Promise.all(batch.map((name) => this.#open(db, name)));
        const before = this.#length;
        await this.#append(
          snapshots.flatMap((snapshot, at) => (snapshot?.rest ? [] : this.#wholeKey(db, batch[at], snapshot))),
        );
        for (const [at, snapshot] of snapshots.entries())
          if (snapshot?.rest) await this.#writeLarge(db, batch[at], snapshot);
        const bytes = this.#length - before;
        const valuesMax = this.#client.callsMax ?? BATCH_VALUES_MAX;
        this.#batchSize = Math.ceil(Math.min(valuesMax, (BATCH_BYTES * batch.length) / Math.max(1, bytes)));
      }
      onProgress(Math.min(1, this.written / Math.max(1, total)));
      last = new Set(keys.keys());
      cursor = next.toString('latin1');
    } while (cursor !== '0');
  }

  /** Resolves to undefined if the key was deleted meanwhile, or has its home at another site. */
  async #open(db: number, name: Buffer): Promise<OpenSnapshot | undefined> {
    // Retry once: a large collection appears to be missing if another type replaces it during the read.
    const snapshot = (await this.#read(name)) ?? (await this.#read(name));
    if (!(snapshot instanceof Error)) return snapshot;
    if (this.onOtherHome === undefined || !OTHER_HOME.test(snapshot.message)) throw keyError(db, name, snapshot);
    this.onOtherHome(db, name, snapshot.message.replace(OTHER_HOME, ''));
    return undefined;
  }

  /** Encodes the RDB entry of a key that was read in one piece. Returns nothing if it is omitted. */
  #wholeKey(db: number, name: Buffer, snapshot: OpenSnapshot | undefined): Buffer[] {
    if (snapshot === undefined) return [];
    const { bytes, version } = bodyOf(snapshot.payload);
    this.#count(db, name, snapshot, version);
    return snapshot.losses.includes('array') ? [] : this.#entry(db, name, snapshot, bytes);
  }

  /** Writes a key piece by piece. If its leader changes meanwhile, it is read and written again. */
  async #writeLarge(db: number, name: Buffer, first: OpenSnapshot): Promise<void> {
    const start = { length: this.#length, crc: this.#crc, db: this.#db };
    let snapshot: OpenSnapshot | undefined = first;
    for (let reads = 1; snapshot?.rest !== undefined; reads++) {
      const { rest } = snapshot;
      const error = await this.#writePieces(db, name, snapshot, this.openSpool ? spooled(rest, this.openSpool) : rest);
      if (error === undefined) return;
      const isUndoable = this.truncate !== undefined || this.#length === start.length;
      if (!isInterrupted(error) || !isUndoable || reads === READS_MAX) throw keyError(db, name, error);
      await this.truncate?.(start.length);
      [this.#length, this.#crc, this.#db] = [start.length, start.crc, start.db];
      snapshot = await this.#open(db, name);
    }
    await this.#append(this.#wholeKey(db, name, snapshot));
  }

  /** Each piece is written once the next has arrived, because the last one ends with the footer. */
  async #writePieces(
    db: number,
    name: Buffer,
    snapshot: OpenSnapshot,
    rest: AsyncIterable<Buffer | Error>,
  ): Promise<Error | undefined> {
    let held = this.#entry(db, name, snapshot, snapshot.payload);
    for await (const piece of rest) {
      if (piece instanceof Error) return piece;
      await this.#append(held);
      held = [piece];
    }
    const [last] = held;
    await this.#append([last.subarray(0, -FOOTER_BYTES)]);
    this.#count(db, name, snapshot, last.readUInt16LE(last.length - FOOTER_BYTES));
    return undefined;
  }

  /** `value` starts with the type. */
  #entry(db: number, name: Buffer, { expiryMs, siblings }: OpenSnapshot, value: Buffer): Buffer[] {
    const select = this.#db === db ? [] : [Buffer.of(DATABASE), encodeLength(db)];
    this.#db = db;
    const older = siblings.flatMap((sibling) => [
      ...auxField(SIBLING_AUX, sibling.value),
      ...auxField(SIBLING_EXPIRY_AUX, Buffer.from(`${sibling.expiryMs}`)),
    ]);
    return [...select, ...older, ...expiry(expiryMs), value.subarray(0, 1), ...encodeString(name), value.subarray(1)];
  }

  #count(db: number, name: Buffer, { payload, losses }: OpenSnapshot, version: number): void {
    this.databases.add(db);
    for (const loss of losses) this.#onLoss(db, name, loss);
    if (losses.includes('array')) {
      this.arrays++;
      return;
    }
    this.written++;
    const module = moduleOf(payload);
    if (module !== undefined) this.ofModules.set(module, (this.ofModules.get(module) ?? 0) + 1);
    this.neededVersion = Math.max(this.neededVersion, version);
    if (version > RDB_VERSION.redis74) this.forRedis88++;
  }

  async #read(name: Buffer): Promise<OpenSnapshot | Error | undefined> {
    const snapshot = await openSnapshot(this.#client, name, this.#version);
    if (this.#overwriteStart === undefined || snapshot === undefined || snapshot instanceof Error) return snapshot;
    if (snapshot.payload[0] !== STREAM_FORMS.redis72.type) return snapshot;
    // The Redis 7.2 stream format only adds each consumer's last active time, which is not worth losing Redis 7.0
    // compatibility.
    const older = await openSnapshot(this.#client, name, RDB_VERSION.redis70);
    const hasChanged = older !== undefined && !(older instanceof Error) && older.losses.length > 0;
    return hasChanged ? snapshot : older;
  }

  /** Sends a command and retries transient errors, because other nodes may fail during the export. */
  #call(...words: readonly (Buffer | string)[]): Promise<NodeReply> {
    return withRetries(() => this.#client.call(...words));
  }

  /** Joins the short parts, and does not copy the long ones. */
  async #append(parts: readonly Buffer[]): Promise<void> {
    let from = 0;
    for (const [at, part] of parts.entries()) {
      if (part.length < PIECE_BYTES) continue;
      await this.#appendBytes(Buffer.concat(parts.slice(from, at)));
      await this.#appendBytes(part);
      from = at + 1;
    }
    await this.#appendBytes(Buffer.concat(parts.slice(from)));
  }

  async #appendBytes(bytes: Buffer): Promise<void> {
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      const piece = bytes.subarray(at, at + PIECE_BYTES);
      this.#crc = crc64(piece, piece.length, this.#crc);
      await this.#write(piece);
    }
    this.#length += bytes.length;
  }
}

/**
 * Caps the header version at that of Redis 7.4. Redis 8.8 still reads its newer types under that header, and 7.4 can
 * load a file without them.
 */
function headerOf(version: number): Buffer {
  return Buffer.from(`REDIS00${Math.min(version, RDB_VERSION.redis74)}`);
}

function keyError(db: number, name: Buffer, { message }: Error): Error {
  return new Error(`${message} (key ${shownName(name)} in database ${db})`);
}

function auxField(name: string, value: Buffer): Buffer[] {
  return [Buffer.of(AUX), ...encodeString(Buffer.from(name)), ...encodeString(value)];
}

function expiry(expiryMs: number): Buffer[] {
  if (expiryMs === 0) return [];
  const bytes = Buffer.alloc(9, EXPIRY_MS);
  bytes.writeBigInt64LE(BigInt(expiryMs), 1);
  return [bytes];
}

/** Throws the error of a refused command. */
function accepted(reply: NodeReply): Exclude<NodeReply, Error> {
  if (reply instanceof Error) throw reply;
  return reply;
}

function bodyOf(payload: NodeReply): { readonly bytes: Buffer; readonly version: number } {
  const body = Buffer.isBuffer(payload) ? stripFooter(payload) : undefined;
  if (body === undefined) throw new Error('a node has dumped a value whose checksum is wrong');
  return body;
}
