/**
 * A streaming parser for RDB files.
 *
 * ```
 *   REDIS | version, 4 digits | entry … | 255 | CRC-64 of all before it, u64; from version 5 on, 0: none
 *   VALKEY | version, 3 digits | …                                                              Valkey from 9.0 on
 *
 *   entry:    254 | database, a length        245 | code of a library, a string        251 | 2 lengths        250 | 2 strings
 *             244 | slot, keys and keys that expire, 3 lengths                         key
 *             Valkey:   243 | name of a migration, a string | ranges | (first slot, last slot, 2 lengths) …
 *   key:      before it, in any order:   252 | expiry u64 ms   253 | expiry u32 s   248 | idle, a length   249 | frequency u8
 *             Redis:    243 | what modules have attached to it
 *             type u8 | name, a string | value
 * ```
 */

import { crc64 } from './crc64.js';
import { foreignType, readModuleData, skipKeyMetadata } from './foreign-values.js';
import { decodeIndex, INDEX_AUX, type IndexArguments } from './index-aux.js';
import { MODULE } from './module-parts.js';
import { EndOfBytes, LENGTH_6_MAX, MalformedData, RdbReader } from './rdb-reader.js';
import { isValkey, type ValueForm } from './value-form.js';
import { isKnown, STRING_TYPE, skipValue, UnknownType } from './value-types.js';

export interface FileKey extends ValueForm {
  readonly kind: 'key';
  readonly db: number;
  readonly name: Buffer;
  /** The value, still RDB-encoded. */
  readonly value: Buffer;
  /** Unix time in ms, or 0 for no expiry. */
  readonly expiryMs: number;
  /** Strings that were written concurrently with the value, the newest first. */
  readonly siblings?: readonly BackupSibling[];
}

export interface BackupSibling {
  readonly value: Buffer;
  /** Unix time in ms, or 0 for no expiry. */
  readonly expiryMs: number;
}

/** A key of a type that Cartwheel does not support. */
export interface ForeignKey {
  readonly kind: 'module';
  readonly db: number;
  readonly name: Buffer;
  /** The name of the type, with advice if there is any. */
  readonly typeName: string;
}

interface FileIndex {
  readonly kind: 'index';
  readonly name: Buffer;
  readonly args: IndexArguments;
}

export type FileEntry = FileKey | ForeignKey | FileIndex | { readonly kind: 'library'; readonly code: Buffer };

/** The AUX field that an export writes before a key, once per additional sibling. Redis ignores unknown AUX fields. */
export const SIBLING_AUX = 'cartwheel-sibling';

/**
 * Follows `SIBLING_AUX` with the sibling's expiry in decimal. Older files lack it, and their siblings expire with the
 * key.
 */
export const SIBLING_EXPIRY_AUX = 'cartwheel-sibling-expiry';
/** Redis sets this AUX field to 1 in the base file of an append-only directory. */
const AOF_BASE_AUX = 'aof-base';
/** `redis-cli --rdb -` leaves the end mark of a diskless transfer after the checksum. */
const END_MARK = /^[0-9a-f]{40}$/;
const END_MARK_BYTES = 40;

const HEADER = /^(?:REDIS(\d{4})|VALKEY(\d{3}))$/;
const HEADER_BYTES = 9;
/** Applies unless the caller can afford more. A corrupt length must not exhaust memory. */
const VALUE_BYTES_MAX = 2 ** 30;
const CRC_BYTES = 8;
const CRC_SINCE_VERSION = 5;
const NO_SIBLINGS: readonly { readonly value: Buffer; readonly expiryMs?: number }[] = [];
const NO_CRC = Buffer.alloc(CRC_BYTES);

/** This opcode means slot migration in Valkey and key metadata in Redis. */
const MIGRATION_OR_METADATA = 243;
const SLOT = 244;
const LIBRARY = 245;
const LIBRARY_OF_CANDIDATE = 246;
const MODULE_DATA = 247;
const IDLE = 248;
const FREQUENCY = 249;
const AUX = 250;
const SIZES = 251;
const EXPIRY_MS = 252;
const EXPIRY_S = 253;
const DATABASE = 254;
const END = 255;
const MS_PER_SECOND = 1000;
const AOF_ADVICE = 'Load it in redis-server, run SAVE there, and import the dump.rdb';

/** An invalid RDB file. The message gives the problem and its byte offset. */
export class UnreadableFile extends Error {}

export class FileParser {
  /** Number of keys skipped in `onlyCounts` mode. */
  counted = 0;
  /** The database selected in the replication stream that follows the file. A replica sends no `SELECT` for it. */
  streamDb = 0;
  /** Whether the end of the file was reached, and its checksum was present and right. */
  isVerified = false;
  /** Whether the file is the base of an append-only directory, whose other files hold later writes. */
  isAofBase = false;
  /** Describes the skipped data that modules keep outside keys. */
  readonly moduleData = new Set<string>();
  /** A value is held in memory as a whole, and takes up to four times its size while it is read. */
  valueBytesMax = VALUE_BYTES_MAX;
  readonly #onlyCounts: boolean;
  #parts: Buffer[] = [];
  #bufferedBytes = 0;
  /**
   * Bytes to buffer before parsing again. Doubles after each attempt without progress, so that a large value is not
   * reparsed too often.
   */
  #neededBytes = HEADER_BYTES;
  /** File offset of the first buffered byte. */
  #position = 0;
  #crc: Buffer = NO_CRC;
  #version = 0;
  #db = 0;
  #expiryMs = 0;
  #siblings = NO_SIBLINGS;
  #hasEnded = false;
  #error: UnreadableFile | undefined;

  /** With `onlyCounts`, keys that have no module type are validated and counted but not returned. */
  constructor(onlyCounts = false) {
    this.#onlyCounts = onlyCounts;
  }

  /**
   * Feeds a chunk and returns the entries it completes. Values are slices of the input. On corrupt data, returns the
   * valid entries first and throws `UnreadableFile` on the next call.
   */
  push(chunk: Buffer): FileEntry[] {
    if (this.#error !== undefined) throw this.#error;
    // Content after the RDB part can be of any size, and only its first bytes are needed.
    if (!this.#hasEnded || this.#bufferedBytes <= END_MARK_BYTES) this.#parts.push(chunk);
    this.#bufferedBytes += chunk.length;
    if (this.#bufferedBytes < this.#neededBytes || this.#hasEnded) return [];
    const bytes = this.#parts.length === 1 ? chunk : Buffer.concat(this.#parts);
    const reader = new RdbReader(bytes);
    const entries: FileEntry[] = [];
    let at = 0;
    try {
      while (!this.#hasEnded) {
        const entry = this.#version === 0 ? this.#readHeader(reader) : this.#readEntry(reader);
        if (Array.isArray(entry)) for (const each of entry) entries.push(each);
        else if (entry !== undefined) entries.push(entry);
        at = reader.at;
      }
    } catch (error) {
      if (error instanceof UnreadableFile) this.#error = error;
      else if (!(error instanceof MalformedData)) throw error;
      else if (!(error instanceof EndOfBytes)) this.#error = unreadable(error.message, this.#position + at);
    }
    const rest = bytes.subarray(at);
    if (rest.length > this.valueBytesMax) {
      const limit = `${Math.floor(this.valueBytesMax / 2 ** 30)} GiB`;
      this.#error ??= unreadable(`a value is longer than ${limit}, or its length was damaged`, this.#position + at);
    }
    this.#neededBytes = at === 0 ? 2 * bytes.length : rest.length + 1;
    if (at > 0) this.#crc = crc64(bytes, at, this.#crc);
    this.#position += at;
    this.#parts = [rest];
    this.#bufferedBytes = rest.length;
    return entries;
  }

  /** Call at the end of the input. Returns the entries that are still buffered. */
  flush(): FileEntry[] {
    this.#neededBytes = 0;
    return this.push(Buffer.alloc(0));
  }

  /** Throws `UnreadableFile` if the file is truncated or has trailing data. */
  end(): void {
    if (this.#error !== undefined) throw this.#error;
    if (this.#version === 0) throw unreadable('not an RDB file: it is too short', 0);
    if (!this.#hasEnded) throw unreadable('the file is truncated in the entry that starts here', this.#position);
    const tail = Buffer.concat(this.#parts).toString('latin1', 0, END_MARK_BYTES + 1);
    if (tail === '' || END_MARK.test(tail)) return;
    const what = /^[*#]/.test(tail) ? `commands: this is an append-only file. ${AOF_ADVICE}` : 'unknown content';
    throw unreadable(
      `the RDB part ends here, and is followed by ${this.#bufferedBytes} bytes of ${what}`,
      this.#position,
    );
  }

  #readHeader(reader: RdbReader): undefined {
    const header = reader.take(HEADER_BYTES).toString('latin1');
    if (/^(?:\*\d+\r\n\$|#TS:|file )/.test(header)) {
      throw unreadable(`not an RDB file, but an append-only file or its manifest. ${AOF_ADVICE}`, 0);
    }
    const [, ofRedis, ofValkey] = HEADER.exec(header) ?? [];
    const version = Number(ofRedis ?? ofValkey ?? 0);
    if (version === 0 || isValkey({ version }) !== (ofValkey !== undefined)) {
      throw unreadable('not an RDB file: it does not begin with REDIS or VALKEY and a version', 0);
    }
    this.#version = version;
  }

  #readEntry(reader: RdbReader): FileEntry | FileEntry[] | undefined {
    const code = reader.byte();
    switch (code) {
      case LIBRARY:
        return { kind: 'library', code: reader.string() };
      case LIBRARY_OF_CANDIDATE:
        throw new MalformedData('functions of a release candidate of Redis 7.0 can not be read');
      case MIGRATION_OR_METADATA:
        if (isValkey({ version: this.#version })) skipMigration(reader);
        else if (skipKeyMetadata(reader)) this.moduleData.add('metadata that modules have attached to keys');
        return undefined;
      case SLOT:
        for (let left = 3; left > 0; left--) reader.length();
        return undefined;
      case MODULE_DATA: {
        const { indexes, skipped } = readModuleData(reader);
        for (const description of skipped) this.moduleData.add(description);
        return indexes.map(indexEntry);
      }
      case IDLE:
        reader.length();
        return undefined;
      case FREQUENCY:
        reader.byte();
        return undefined;
      case AUX:
        return this.#readAux(reader);
      case SIZES:
        reader.length();
        reader.length();
        return undefined;
      case EXPIRY_MS:
        this.#expiryMs = Math.max(1, Number(reader.take(8).readBigInt64LE()));
        return undefined;
      case EXPIRY_S:
        this.#expiryMs = Math.max(1, reader.take(4).readInt32LE() * MS_PER_SECOND);
        return undefined;
      case DATABASE:
        this.#db = reader.length();
        return undefined;
      case END:
        return this.#readEnd(reader);
    }
    const form = { type: code, version: this.#version };
    if (!isKnown(form)) throw new UnknownType(form);
    if (code !== MODULE && this.#onlyCounts) return this.#count(reader, form);
    const name = reader.string();
    const start = reader.at;
    skipValue(reader, form);
    const typeName = foreignType(form, reader.bytes, start);
    const expiryMs = this.#expiryMs;
    const siblings = this.#siblings;
    this.#expiryMs = 0;
    this.#siblings = NO_SIBLINGS;
    if (typeName !== undefined) return { kind: 'module', db: this.#db, name, typeName };
    const value = reader.bytes.subarray(start, reader.at);
    const key: FileKey = { kind: 'key', db: this.#db, name, type: code, version: form.version, value, expiryMs };
    if (siblings.length === 0 || code !== STRING_TYPE) return key;
    return { ...key, siblings: siblings.map((sibling) => ({ expiryMs, ...sibling })) };
  }

  #readAux(reader: RdbReader): FileIndex | undefined {
    const name = reader.string().toString('latin1');
    if (name === INDEX_AUX) return indexEntry(decodeIndex(reader.string()));
    const last = this.#siblings.at(-1);
    if (name === SIBLING_AUX) {
      this.#siblings = [...this.#siblings, { value: reader.string() }];
    } else if (name === SIBLING_EXPIRY_AUX && last !== undefined) {
      const expiryMs = Number(reader.string().toString('latin1'));
      if (!Number.isSafeInteger(expiryMs) || expiryMs < 0)
        throw new MalformedData('the expiry of a sibling is invalid');
      this.#siblings = [...this.#siblings.slice(0, -1), { value: last.value, expiryMs }];
    } else if (name === 'repl-stream-db') {
      this.streamDb = Number(reader.string());
    } else if (name === AOF_BASE_AUX) {
      this.isAofBase = reader.string().toString('latin1') === '1';
    } else {
      reader.skipString();
    }
    return undefined;
  }

  #count(reader: RdbReader, form: ValueForm): undefined {
    // A compressed name must be decompressed to detect corruption.
    if (reader.bytes[reader.at] <= LENGTH_6_MAX) reader.skipString();
    else reader.string();
    skipValue(reader, form);
    this.#siblings = NO_SIBLINGS;
    this.counted++;
  }

  #readEnd(reader: RdbReader): undefined {
    const end = reader.at;
    if (this.#version >= CRC_SINCE_VERSION) {
      const stored = reader.take(CRC_BYTES);
      const isRight = stored.equals(NO_CRC) || crc64(reader.bytes, end, this.#crc).equals(stored);
      if (!isRight) {
        throw unreadable('the checksum of the whole file is wrong: something in it was damaged', this.#position + end);
      }
      this.isVerified = !stored.equals(NO_CRC);
    }
    this.#hasEnded = true;
  }
}

function indexEntry(args: IndexArguments): FileIndex {
  return { kind: 'index', name: args[0], args };
}

function skipMigration(reader: RdbReader): void {
  reader.skipString();
  for (let left = 2 * reader.length(); left > 0; left--) reader.length();
}

function unreadable(reason: string, position: number): UnreadableFile {
  return new UnreadableFile(`byte ${position}: ${reason}`);
}
