/** Makes an RDB file of what the nodes of a cluster answer to `SCAN`, `GET` and `DUMP`. */
import { crc64 } from '../rdb/crc64.js';
import { SIBLING_NOTE } from '../rdb/file-parser.js';
import { unsealed } from '../rdb/payload.js';
import { RdbReader } from '../rdb/rdb-reader.js';
import { encodeLength, encodeString } from '../rdb/rdb-writer.js';
import { encodeTimedHash, TIMED_HASH, type TimedField } from '../rdb/timed-hash.js';
import { readValue, WRITTEN_TYPES } from '../rdb/value-types.js';
import type { NodeReply } from './node-client.js';
import { patiently } from './patience.js';

/** A note in the file, which `redis-cli --rdb` and tools show. */
const NOTE = 250;
const DATABASE = 254;
const EXPIRY_MS = 252;
const END = 255;
const VERSION = 10;
/** `HPEXPIRETIME` is asked for so many fields. */
const FIELDS_AT_ONCE = 1000;
const ARRAY_NAMES_MAX = 10;
const KEYS_A_STEP = '500';
/** Values are asked for together: so many, or fewer if the last ones had more than so many bytes. */
const VALUES_AT_ONCE = 64;
const BYTES_AT_ONCE = 8 * 1024 * 1024;
/** What is checked and written at a stretch. */
const PIECE_BYTES = 128 * 1024;
const NO_SUCH_DATABASE = /out of range/;
const WRONG_TYPE = /^WRONGTYPE /;
const UNKNOWN_COMMAND = /^ERR unknown command/;

const SIBLING = encodeString(Buffer.from(SIBLING_NOTE));

/** Whom the keys are asked for. */
export interface AskedNode {
  ask(...words: readonly (Buffer | string)[]): Promise<NodeReply>;
}

/** What a file has. */
export interface FileContent {
  readonly libraries: boolean;
  readonly keys: boolean;
}

const ALL: FileContent = { libraries: true, keys: true };

interface TypedValue {
  /** What stands before the key. */
  readonly notes?: readonly Buffer[];
  readonly type: Buffer;
  readonly bytes: readonly Buffer[];
}

export class KeyExport {
  written = 0;
  /** How many arrays there are. Only a file for Redis 8 has them. */
  arrays = 0;
  /** The first of them. */
  readonly arrayNames: Buffer[] = [];
  /** Those of which the file has keys, or has left out some. */
  readonly databases = new Set<number>();
  readonly #client: AskedNode;
  readonly #write: (bytes: Buffer) => Promise<void>;
  #crc: Buffer | undefined;
  #valuesAtOnce = VALUES_AT_ONCE;
  #total = 1;
  readonly #isForRedis8: boolean;

  /** `isForRedis8`: fields of hashes keep their times to live, which Redis reads from 7.4 on, and arrays are in it, which it reads from 8.8 on. */
  constructor(client: AskedNode, write: (bytes: Buffer) => Promise<void>, isForRedis8 = false) {
    this.#client = client;
    this.#write = write;
    this.#isForRedis8 = isForRedis8;
  }

  /** `onProgress` gets what part is done, about. Rejects if a command is refused or the connection breaks. */
  async run(onProgress: (done: number) => void, { libraries, keys } = ALL): Promise<void> {
    await this.#append([
      Buffer.from(`REDIS00${this.#isForRedis8 ? TIMED_HASH.version : VERSION}`),
      Buffer.of(NOTE),
      ...encodeString(Buffer.from('redis-ver')),
      ...encodeString(Buffer.from('7.0.15')),
    ]);
    if (libraries) await this.#append([await this.#libraries()]);
    for (let db = 0; keys; db++) {
      const selected = await this.#ask('SELECT', String(db));
      if (selected instanceof Error && db > 0 && NO_SUCH_DATABASE.test(selected.message)) break;
      accepted(selected);
      await this.#exportDatabase(db, onProgress);
    }
    await this.#append([Buffer.of(END)]);
    await this.#write(this.#crc ?? Buffer.alloc(0));
  }

  /** What `FUNCTION DUMP` answers stands like that in a file. */
  async #libraries(): Promise<Buffer> {
    const reply = await this.#ask('FUNCTION', 'DUMP');
    if (reply instanceof Error && UNKNOWN_COMMAND.test(reply.message)) return Buffer.alloc(0);
    return bodyOf(accepted(reply));
  }

  async #exportDatabase(db: number, onProgress: (done: number) => void): Promise<void> {
    const [before, arraysBefore] = [this.written, this.arrays];
    const count = Number(accepted(await this.#ask('DBSIZE')));
    this.#total = before + count;
    let isBegun = false;
    let cursor = '0';
    /** A key can come twice in steps that follow each other, and Redis refuses a file that has one twice. */
    let last: ReadonlySet<string> = new Set();
    do {
      // Whatever `scan-scope` says, a file has the keys of all nodes.
      const step = await this.#ask('SCAN', cursor, 'COUNT', KEYS_A_STEP, 'SCOPE', 'cluster');
      const [next, names] = accepted(step) as [Buffer, Buffer[]];
      const keys = new Map(names.map((name) => [name.toString('latin1'), name]));
      const wanted = [...keys].flatMap(([text, name]) => (last.has(text) ? [] : [name]));
      while (wanted.length > 0) {
        const some = wanted.splice(0, this.#valuesAtOnce);
        const parts = (await Promise.all(some.map((name) => this.#keyRow(name)))).flat();
        if (parts.length > 0 && !isBegun) parts.unshift(Buffer.of(DATABASE), encodeLength(db));
        isBegun ||= parts.length > 0;
        if (isBegun || this.arrays > arraysBefore) this.databases.add(db);
        const bytes = await this.#append(parts);
        this.#valuesAtOnce = Math.ceil(Math.min(VALUES_AT_ONCE, (BYTES_AT_ONCE * some.length) / Math.max(1, bytes)));
      }
      onProgress(Math.min(1, this.written / Math.max(1, this.#total)));
      last = new Set(keys.keys());
      cursor = next.toString('latin1');
    } while (cursor !== '0');
  }

  /** Nothing if the key has gone meanwhile. */
  async #keyRow(name: Buffer): Promise<readonly Buffer[]> {
    const [seen, expires] = await Promise.all([this.#ask('GET', name, 'CONTEXT'), this.#ask('PEXPIRETIME', name)]);
    const expiryMs = Number(accepted(expires));
    const value = await this.#typedValue(name, seen);
    if (value === undefined || expiryMs === -2) return [];
    if (value.type[0] === WRITTEN_TYPES.array) {
      if (this.arrays++ < ARRAY_NAMES_MAX) this.arrayNames.push(name);
      if (!this.#isForRedis8) return [];
    }
    this.written++;
    const expiry = Buffer.alloc(9);
    expiry[0] = EXPIRY_MS;
    expiry.writeBigInt64LE(BigInt(expiryMs), 1);
    const { notes = [], type, bytes } = value;
    return [...notes, ...(expiryMs < 0 ? [] : [expiry]), type, ...encodeString(name), ...bytes];
  }

  /** Strings are in the answer that has all siblings. Only collections take another command. */
  async #typedValue(name: Buffer, seen: NodeReply): Promise<TypedValue | undefined> {
    if (seen instanceof Error && WRONG_TYPE.test(seen.message)) {
      const payload = accepted(await this.#ask('DUMP', name));
      if (payload === null) return undefined;
      const body = bodyOf(payload);
      const isHash = body[0] === WRITTEN_TYPES.hash;
      const timed = isHash && this.#isForRedis8 ? await this.#timedHash(name, body.subarray(1)) : undefined;
      return timed ?? { type: body.subarray(0, 1), bytes: [body.subarray(1)] };
    }
    const [, [newest, ...others]] = accepted(seen) as [Buffer, Buffer[]];
    if (newest === undefined) return undefined;
    const notes = others.flatMap((sibling) => [Buffer.of(NOTE), ...SIBLING, ...encodeString(sibling)]);
    return { notes, type: Buffer.of(WRITTEN_TYPES.string), bytes: encodeString(newest) };
  }

  /** Undefined: no field expires. */
  async #timedHash(name: Buffer, value: Buffer): Promise<TypedValue | undefined> {
    const { words } = readValue(new RdbReader(value), { type: WRITTEN_TYPES.hash, version: VERSION });
    const fields: TimedField[] = [];
    for (let at = 0; at < words.length; at += 2 * FIELDS_AT_ONCE) {
      const some = words.slice(at, at + 2 * FIELDS_AT_ONCE);
      const names = some.filter((_word, index) => index % 2 === 0);
      const reply = accepted(await this.#ask('HPEXPIRETIME', name, 'FIELDS', `${names.length}`, ...names));
      const expiries = Array.isArray(reply) ? reply.map(Number) : [];
      // A field that has gone since is as it was when the hash was read.
      for (const [index, field] of names.entries()) {
        fields.push({ name: field, value: some[2 * index + 1], expiryMs: Math.max(0, expiries[index] ?? 0) });
      }
    }
    if (fields.every(({ expiryMs }) => expiryMs === 0)) return undefined;
    return { type: Buffer.of(TIMED_HASH.type), bytes: encodeTimedHash(fields) };
  }

  /** Other nodes may die meanwhile. */
  #ask(...words: readonly (Buffer | string)[]): Promise<NodeReply> {
    return patiently(() => this.#client.ask(...words));
  }

  /** Returns how many bytes these are. */
  async #append(parts: readonly Buffer[]): Promise<number> {
    const bytes = Buffer.concat(parts);
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      const piece = bytes.subarray(at, at + PIECE_BYTES);
      this.#crc = crc64(piece, piece.length, this.#crc);
      await this.#write(piece);
    }
    return bytes.length;
  }
}

/** Throws the error of a refused command. */
function accepted(reply: NodeReply): Exclude<NodeReply, Error> {
  if (reply instanceof Error) throw reply;
  return reply;
}

function bodyOf(payload: NodeReply): Buffer {
  const body = Buffer.isBuffer(payload) ? unsealed(payload) : undefined;
  if (body === undefined) throw new Error('a node has dumped a value whose checksum is wrong');
  return body.bytes;
}
