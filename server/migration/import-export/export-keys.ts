/** Builds an RDB file from a cluster's replies to `SCAN` and `DUMP … VERSION`. */

import type { NodeReply } from '../../client/node-client.js';
import { withRetries } from '../../client/retry.js';
import { crc64, crc64WithStart } from '../../datatypes/rdb/crc64.js';
import { SIBLING_AUX, SIBLING_EXPIRY_AUX } from '../../datatypes/rdb/file-parser.js';
import { stripFooter } from '../../datatypes/rdb/payload.js';
import { encodeLength, encodeString } from '../../datatypes/rdb/rdb-writer.js';
import { STREAM_FORMS } from '../../datatypes/rdb/stream-writer.js';
import { type Loss, RDB_VERSION } from '../../datatypes/rdb/versioned-payload.js';
import { shownName } from './key-report.js';
import { type KeySnapshot, readSnapshot } from './key-snapshot.js';
import type { WriteBytes } from './new-file.js';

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
}

/** Selects what to export. */
export interface FileContent {
  readonly libraries: boolean;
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
  /** The newest RDB version among the written values. */
  neededVersion: number = RDB_VERSION.redis70;
  /** The databases that have keys, whether written or omitted. */
  readonly databases = new Set<number>();
  /** If set, strict keys that only another site can read are reported here and omitted. Otherwise the export fails. */
  onOtherHome: ((db: number, name: Buffer, reason: string) => void) | undefined;
  readonly #client: CommandClient;
  readonly #write: (bytes: Buffer) => Promise<void>;
  readonly #version: number;
  readonly #onLoss: OnLoss;
  readonly #overwriteStart: WriteBytes | undefined;
  #crc: Buffer = crc64(Buffer.alloc(0));
  #length = 0;
  #batchSize = BATCH_VALUES_MAX;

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
    this.#overwriteStart = overwriteStart;
    this.#client = client;
    this.#write = write;
    this.#version = version;
    this.#onLoss = onLoss;
  }

  /** `onProgress` gets an estimate from 0 to 1. Rejects if a command is refused or the connection breaks. */
  async run(onProgress: (done: number) => void, { libraries, keys } = ALL): Promise<void> {
    const header = headerOf(this.#version);
    await this.#append([header, ...auxField('redis-ver', Buffer.from('7.0.15'))]);
    if (libraries) await this.#append([await this.#libraries()]);
    for (let db = 0; keys; db++) {
      const selected = await this.#call('SELECT', String(db));
      if (selected instanceof Error && db > 0 && NO_SUCH_DATABASE.test(selected.message)) break;
      accepted(selected);
      await this.#exportDatabase(db, onProgress);
    }
    await this.#append([Buffer.of(END)]);
    if (this.#overwriteStart !== undefined) {
      const needed = headerOf(this.neededVersion);
      await this.#overwriteStart(needed);
      this.#crc = crc64WithStart(this.#crc, this.#length, header, needed);
    }
    await this.#write(this.#crc);
  }

  /** Returns the function libraries in RDB encoding, which is the body of a `FUNCTION DUMP` payload. */
  async #libraries(): Promise<Buffer> {
    const reply = await this.#call('FUNCTION', 'DUMP');
    if (reply instanceof Error && UNKNOWN_COMMAND.test(reply.message)) return Buffer.alloc(0);
    return bodyOf(accepted(reply)).bytes;
  }

  async #exportDatabase(db: number, onProgress: (done: number) => void): Promise<void> {
    const total = this.written + Number(accepted(await this.#call('DBSIZE')));
    let isBegun = false;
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
        const parts = (await Promise.all(batch.map((name) => this.#keyRow(db, name)))).flat();
        if (parts.length > 0 && !isBegun) parts.unshift(Buffer.of(DATABASE), encodeLength(db));
        isBegun ||= parts.length > 0;
        const bytes = await this.#append(parts);
        this.#batchSize = Math.ceil(Math.min(BATCH_VALUES_MAX, (BATCH_BYTES * batch.length) / Math.max(1, bytes)));
      }
      onProgress(Math.min(1, this.written / Math.max(1, total)));
      last = new Set(keys.keys());
      cursor = next.toString('latin1');
    } while (cursor !== '0');
  }

  /** Encodes a key's RDB entry. Returns nothing if the key was deleted meanwhile or is omitted. */
  async #keyRow(db: number, name: Buffer): Promise<readonly Buffer[]> {
    // Retry once: a large collection appears to be missing if another type replaces it during the read.
    const snapshot = (await this.#read(name)) ?? (await this.#read(name));
    if (snapshot === undefined) return [];
    if (snapshot instanceof Error && this.onOtherHome !== undefined && OTHER_HOME.test(snapshot.message)) {
      this.onOtherHome(db, name, snapshot.message.replace(OTHER_HOME, ''));
      return [];
    }
    if (snapshot instanceof Error) throw new Error(`${snapshot.message} (key ${shownName(name)} in database ${db})`);
    this.databases.add(db);
    for (const loss of snapshot.losses) this.#onLoss(db, name, loss);
    if (snapshot.losses.includes('array')) {
      this.arrays++;
      return [];
    }
    const { bytes, version } = bodyOf(snapshot.payload);
    this.written++;
    this.neededVersion = Math.max(this.neededVersion, version);
    if (version > RDB_VERSION.redis74) this.forRedis88++;
    const siblings = snapshot.siblings.flatMap(({ value, expiryMs }) => [
      ...auxField(SIBLING_AUX, value),
      ...auxField(SIBLING_EXPIRY_AUX, Buffer.from(`${expiryMs}`)),
    ]);
    return [...siblings, ...expiry(snapshot.expiryMs), bytes.subarray(0, 1), ...encodeString(name), bytes.subarray(1)];
  }

  async #read(name: Buffer): Promise<KeySnapshot | Error | undefined> {
    const snapshot = await readSnapshot(this.#client, name, this.#version);
    if (this.#overwriteStart === undefined || snapshot === undefined || snapshot instanceof Error) return snapshot;
    if (snapshot.payload[0] !== STREAM_FORMS.redis72.type) return snapshot;
    // The Redis 7.2 stream format only adds each consumer's last active time, which is not worth losing Redis 7.0
    // compatibility.
    const older = await readSnapshot(this.#client, name, RDB_VERSION.redis70);
    const hasChanged = older !== undefined && !(older instanceof Error) && older.losses.length > 0;
    return hasChanged ? snapshot : older;
  }

  /** Sends a command and retries transient errors, because other nodes may fail during the export. */
  #call(...words: readonly (Buffer | string)[]): Promise<NodeReply> {
    return withRetries(() => this.#client.call(...words));
  }

  /** Returns the number of bytes. */
  async #append(parts: readonly Buffer[]): Promise<number> {
    const bytes = Buffer.concat(parts);
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      const piece = bytes.subarray(at, at + PIECE_BYTES);
      this.#crc = crc64(piece, piece.length, this.#crc);
      await this.#write(piece);
    }
    this.#length += bytes.length;
    return bytes.length;
  }
}

/**
 * Caps the header version at that of Redis 7.4. Redis 8.8 still reads its newer types under that header, and 7.4 can
 * load a file without them.
 */
function headerOf(version: number): Buffer {
  return Buffer.from(`REDIS00${Math.min(version, RDB_VERSION.redis74)}`);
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
