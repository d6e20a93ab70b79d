/**
 * The layout of storage keys. Within a kind, each partition is a contiguous range, so it can be scanned, sent or
 * dropped as a unit.
 *
 * ```
 *   0      1               3      4
 *   +------+---------------+------+---------
 *   | kind | partition u16 |  db  | key ...        big-endian, so that the order of bytes is the order of partitions
 *   +------+---------------+------+---------
 * ```
 *
 * Hints are sorted by target node, so each node's hints are contiguous:
 *
 * ```
 *   0      1           21              23     24
 *   +------+-----------+---------------+------+---------
 *   | kind | target 20 | partition u16 |  db  | key ...
 *   +------+-----------+---------------+------+---------
 * ```
 *
 * Expiry rows are sorted by time, so expired keys come first:
 *
 * ```
 *   0      1             5               7      8
 *   +------+-------------+---------------+------+---------
 *   | kind | seconds u32 | partition u16 |  db  | key ...
 *   +------+-------------+---------------+------+---------
 * ```
 */
import { textOf } from '../../bytes/short-bytes.js';
import { Address, DB_COUNT } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { Partition } from '../../ring/slots.js';

/**
 * The disk format version that this code writes, recorded in the store (see `upgrade.ts`). A directory created before
 * version 7 may lack checksums and may have journal rows in RocksDB. Version 8 only locks out release 0.1.0, which
 * accepts any version 7 directory and drops its collections. In version 9, a collection header may have a second clock
 * (`cluster/versioning/large-collection.ts`). Version 10 adds the site table, and counters and sums that are grouped by
 * site (`cluster/versioning/format-10/site-groups.ts`). Version 11 adds the intent log
 * (`cluster/quorum/batches/intent-log.ts`), siblings with histories (`cluster/versioning/merging/README.md`), and a
 * separate range for tombstones (`../replica/tombstone-store.ts`).
 */
export const DISK_FORMAT = 11;
/** The oldest disk format that this code can read. */
export const DISK_FORMAT_MIN = 7;

/** On-disk kinds. Append-only: a number is never given another meaning. Retired: 7, a saved Merkle tree. */
export const STORAGE_KIND = {
  data: 1,
  hint: 2,
  membership: 3,
  meta: 4,
  journal: 5,
  aside: 6,
  tree: 7,
  expiry: 8,
  strict: 9,
  packed: 10,
  intent: 11,
  tombstone: 12,
  scores: 13,
} as const;

export type StorageKind = (typeof STORAGE_KIND)[keyof typeof STORAGE_KIND];

const STORAGE_KEY_HEADER_BYTES = 4;
/**
 * Number of the marker row that a journal scan returns first if the store lost its latest writes. Real rows have higher
 * numbers.
 */
export const LOSS_ROW = 0;
/**
 * Number of databases in the leading section of messages and rows that list all databases (see
 * `databases/database-message.ts`).
 */
export const FIRST_DB_COUNT = 16;

/** Exclusive upper bound of the `db` byte: the stored databases, followed by their element ranges (see `Address`). */
const DB_END = 2 * DB_COUNT;

const PARTITION_OFFSET = 1;
const DB_OFFSET = 3;

const NODE_ID_BYTES = 20;
export const JOURNAL_KEY_BYTES = 9;
const HINT_PARTITION_OFFSET = 1 + NODE_ID_BYTES;
const HINT_KEY_HEADER_BYTES = HINT_PARTITION_OFFSET + 3;
const EXPIRY_PARTITION_OFFSET = 5;
const EXPIRY_KEY_HEADER_BYTES = EXPIRY_PARTITION_OFFSET + 3;

/** Identifies a hint: `target` missed writes to `address`. */
export interface HintKey {
  readonly target: NodeId;
  readonly address: Address;
}

/** Returns the storage key of an address's record. */
export function dataKey({ partition, db, key }: Address): Buffer {
  return storageKey(STORAGE_KIND.data, partition, db, key);
}

/** Like `dataKey`, but leaves the last `keyBytes` bytes for the caller to fill with the key. */
export function emptyDataKey({ partition, db }: Pick<Address, 'partition' | 'db'>, keyBytes: number): Buffer {
  const bytes = Buffer.allocUnsafe(STORAGE_KEY_HEADER_BYTES + keyBytes);
  writeHeader(bytes, STORAGE_KIND.data, partition, db);
  return bytes;
}

/** The storage key of a row of any kind. `key` is a binary string. */
export function storageKey(kind: StorageKind, partition: number, db: number, key: string): Buffer {
  const bytes = Buffer.allocUnsafe(STORAGE_KEY_HEADER_BYTES + key.length);
  writeHeader(bytes, kind, partition, db);
  bytes.write(key, STORAGE_KEY_HEADER_BYTES, 'latin1');
  return bytes;
}

/** The storage key of the journal row with this number (a safe integer). Rows sort by number. */
export function journalRowKey(number: number): Buffer {
  const key = Buffer.allocUnsafe(JOURNAL_KEY_BYTES);
  key[0] = STORAGE_KIND.journal;
  key.writeUInt16BE(0, 1);
  key.writeUIntBE(number, 3, 6);
  return key;
}

/** Whether `key`, which may come from a corrupt store, is a well-formed journal row key. */
export function isJournalRowKey(key: Buffer): boolean {
  return key.length === JOURNAL_KEY_BYTES && key[0] === STORAGE_KIND.journal;
}

/** The number of the row that has this storage key. */
export function journalRowNumber(key: Buffer): number {
  return key.readUIntBE(JOURNAL_KEY_BYTES - 6, 6);
}

/**
 * Returns the lowest storage key of a partition's database. Pass `db + 1` for the upper bound; DB_END rolls over to the
 * next partition.
 */
export function storageBound(kind: StorageKind, partition: number, db: number): Buffer {
  const bytes = Buffer.allocUnsafe(STORAGE_KEY_HEADER_BYTES);
  writeHeader(bytes, kind, db === DB_END ? partition + 1 : partition, db);
  return bytes;
}

/** The bounds of all rows of a kind: from (inclusive), to (exclusive). */
export function kindRange(kind: StorageKind): { from: Buffer; to: Buffer } {
  return { from: Buffer.from([kind]), to: Buffer.from([kind + 1]) };
}

/** The bounds of all rows of a partition: from (inclusive), to (exclusive). */
export function partitionRange(kind: StorageKind, partition: Partition): { from: Buffer; to: Buffer } {
  return { from: storageBound(kind, partition, 0), to: storageBound(kind, partition, DB_END) };
}

/** Extracts the partition from a storage key. Valid only for row kinds that are keyed by partition first. */
export function storedPartition(key: Buffer): Partition {
  return key.readUInt16BE(PARTITION_OFFSET) as Partition;
}

/** The inverse of `dataKey`. Also works for other kinds with the same layout. */
export function storedAddress(key: Buffer): Address {
  return addressAt(key, PARTITION_OFFSET);
}

/** The database of a storage key. */
export function storedDb(key: Buffer): number {
  return key.readUInt8(DB_OFFSET);
}

/** Extracts the client's key from a storage key, as a binary string. */
export function storedKey(key: Buffer): string {
  return key.toString('latin1', STORAGE_KEY_HEADER_BYTES);
}

/** An entry of the expiry index: an uncached key and its earliest expiry, as Unix time. */
export interface ExpiryKey {
  readonly seconds: number;
  readonly address: Address;
}

export function expiryKey({ seconds, address }: ExpiryKey): Buffer {
  const { partition, db, key } = address;
  const bytes = Buffer.allocUnsafe(EXPIRY_KEY_HEADER_BYTES + key.length);
  bytes[0] = STORAGE_KIND.expiry;
  bytes.writeUInt32BE(seconds, 1);
  bytes.writeUInt16BE(partition, EXPIRY_PARTITION_OFFSET);
  bytes[EXPIRY_KEY_HEADER_BYTES - 1] = db;
  bytes.write(key, EXPIRY_KEY_HEADER_BYTES, 'latin1');
  return bytes;
}

/** The inverse of `expiryKey`. Returns undefined if the key is too short. */
export function readExpiryKey(bytes: Buffer): ExpiryKey | undefined {
  if (bytes.length < EXPIRY_KEY_HEADER_BYTES) return undefined;
  return {
    seconds: bytes.readUInt32BE(1),
    address: addressAt(bytes, EXPIRY_PARTITION_OFFSET),
  };
}

export function hintKey({ target, address }: HintKey): Buffer {
  const { partition, db, key } = address;
  const bytes = Buffer.allocUnsafe(HINT_KEY_HEADER_BYTES + key.length);
  bytes[0] = STORAGE_KIND.hint;
  bytes.write(target, 1, NODE_ID_BYTES, 'hex');
  bytes.writeUInt16BE(partition, HINT_PARTITION_OFFSET);
  bytes[HINT_KEY_HEADER_BYTES - 1] = db;
  bytes.write(key, HINT_KEY_HEADER_BYTES, 'latin1');
  return bytes;
}

/** The inverse of `hintKey`. Returns undefined if the key is too short. */
export function readHintKey(bytes: Buffer): HintKey | undefined {
  if (bytes.length < HINT_KEY_HEADER_BYTES) return undefined;
  return {
    target: bytes.toString('hex', 1, 1 + NODE_ID_BYTES) as NodeId,
    address: addressAt(bytes, HINT_PARTITION_OFFSET),
  };
}

/** Decodes the address that starts at offset `at` of a storage key. */
function addressAt(bytes: Buffer, at: number): Address {
  const partition = bytes.readUInt16BE(at) as Partition;
  return new Address(partition, bytes.readUInt8(at + 2), textOf(bytes, at + 3));
}

function writeHeader(bytes: Buffer, kind: StorageKind, partition: number, db: number): void {
  bytes[0] = kind;
  bytes[1] = partition >>> 8;
  bytes[2] = partition;
  bytes[DB_OFFSET] = db;
}
