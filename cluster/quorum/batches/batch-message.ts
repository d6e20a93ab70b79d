/** HOT PATH. The body of `QUERY_KIND.batch`, and its response. `wire/PROTOCOL.md` specifies the bytes. */

import { FieldReader, FieldWriter, MalformedFields, readEach } from '../../bytes/byte-fields.js';
import { BYTES, enumOf, fieldsOf, listOf, oneOf, U32, U64, type ValueOf } from '../../bytes/codecs.js';
import { partOf } from '../../bytes/short-bytes.js';
import type { Address } from '../../ring/address.js';
import { NODE_ID } from '../../ring/node-id-codec.js';
import type { NodeId } from '../../ring/ring.js';
import { BUFFER, type Durability, FSYNC, LOG } from '../../storage/cache/waiters.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import { siblingsOffset } from '../../versioning/encoded.js';
import { isPatch } from '../../versioning/patch.js';
import { keyError } from '../../wire/limits.js';
import { QUERY_KIND } from '../../wire/queries.js';
import { checked, OBJECT, readAddress, writeAddress } from '../../wire/row-fields.js';
import type { FinalRow } from '../write-all.js';

/** A key that a batch has read without a quorum, and has not written. */
export interface ReadKey {
  readonly address: Address;
  /** Only the object's prefix, up to the end of its vector clock, is sent. */
  readonly object: ObjectBytes | null;
}

/** The recorded replies (receipts) to the requests that one origin node forwarded. */
export interface ReceiptList {
  readonly origin: NodeId;
  /** The origin node no longer needs receipts with ids below this. */
  readonly confirmed: number;
  readonly firstId: number;
  readonly lastId: number;
  /** For each request: `id u64 | length u32 | reply`. A reply that was too long is left empty. */
  bytes: Buffer;
}

export interface BatchContent {
  readonly rows: readonly FinalRow[];
  readonly reads: readonly ReadKey[];
  readonly receipts: readonly ReceiptList[];
  /** Whether a replica must reject the batch if it holds a version of any key that the leader has not seen. */
  readonly isChecked: boolean;
  /** Whether leaders keep the batch's locks until they learn that the record has its quorum. Since protocol 16. */
  readonly keepsLocks?: boolean;
  /** `whole`: a crash must leave all rows or none. `bulk`: they may bypass the journal. */
  readonly storage: 'whole' | 'separable' | 'bulk';
}

export const EMPTY_BATCH: BatchContent = { rows: [], reads: [], receipts: [], isChecked: false, storage: 'whole' };

/** The part of a record that one message carries, or asks its receiver to store. */
const PORTION = oneOf('kind', {
  /** The indexes of the rows of which the receiver is a primary. */
  share: [1, { rows: listOf(U32) }],
  /** Step `at` of the `count` steps of a large record. The receiver holds its packed rows without storing them. */
  step: [2, { at: U32, count: U32, rows: BYTES }],
});
export type Portion = ValueOf<typeof PORTION>;

/** The epoch of a sender that is ineligible and leads none of the keys as a primary. It never ends. */
export const NO_EPOCH = Number.MAX_SAFE_INTEGER;

export interface BatchMessage extends BatchContent {
  readonly id: number;
  /** Undefined if the message is the whole record, and the receiver stores all rows. */
  readonly portion: Portion | undefined;
  /** The sender's current eligibility epoch. */
  readonly epoch: number;
  readonly durability: Durability;
  /** Ids of this leader's earlier batches that have reached W replicas. */
  readonly committed: readonly number[];
}

/**
 * A replica's response to a batch, sent as an index into this list. After `stored`, and even after `store failed`, the
 * replica has accepted the batch and finishes replicating it if the leader fails. The other responses reject the batch.
 */
export const VERDICTS = [
  'stored',
  'store failed',
  'stale',
  'ineligible',
  'fenced',
  'declined',
  'disk full',
  'no base',
] as const;
export type BatchVerdict = (typeof VERDICTS)[number];

const CHECKED = 1;
const KEEPS_LOCKS = 2;
const IDS = listOf(U64);
const DURABILITY = enumOf<Durability>([BUFFER, LOG, FSYNC]);
const STORAGE = enumOf(['whole', 'separable', 'bulk']);
const RECEIPTS = listOf(
  fieldsOf<ReceiptList>({ origin: NODE_ID, confirmed: U64, firstId: U64, lastId: U64, bytes: BYTES }),
);
const ROW_FIELDS_BYTES = 11;
const MEMORY = Buffer.allocUnsafeSlow(256 * 1024);

/**
 * Encodes a batch once for all replicas. The returned function appends one replica's `committed` ids. The buffer is
 * shared, and valid only until the next call of either function.
 */
export function batchEncoder(
  { rows, reads, receipts, isChecked, keepsLocks, storage }: BatchContent,
  id: number,
  epoch: number,
  durability: Durability,
  partitionCount: number,
): (committed: readonly number[], portion?: Portion) => Buffer {
  const flags = (isChecked ? CHECKED : 0) | (keepsLocks === true ? KEEPS_LOCKS : 0);
  const writer = new FieldWriter(MEMORY).u8(QUERY_KIND.batch).u64(id).u64(epoch).u8(flags);
  DURABILITY.write(writer, durability);
  STORAGE.write(writer, storage);
  writeRows(writer, rows, partitionCount);
  writer.u32(reads.length);
  for (const { address, object } of reads) {
    writeAddress(writer, address, partitionCount).optionalBytes(
      object ? partOf(object, 0, siblingsOffset(object)) : undefined,
    );
  }
  RECEIPTS.write(writer, receipts);
  const { length } = writer;
  return (committed, portion) => {
    IDS.write(writer.truncate(length), committed);
    if (portion !== undefined) PORTION.write(writer, portion);
    return writer.finish();
  };
}

/** The result references `body` without copying, and its rows may hold patches. Throws `MalformedFields`. */
export function decodeBatch(body: Buffer, partitionCount: number): BatchMessage {
  const reader = new FieldReader(body);
  const id = reader.u64();
  const epoch = reader.u64();
  const flags = reader.u8();
  const message = {
    id,
    epoch,
    isChecked: (flags & CHECKED) !== 0,
    keepsLocks: (flags & KEEPS_LOCKS) !== 0,
    durability: DURABILITY.read(reader),
    storage: STORAGE.read(reader),
    rows: readEach(reader, () => ({ address: readKey(reader, partitionCount), object: objectOrPatch(reader.bytes()) })),
    reads: readEach(reader, () => ({ address: readKey(reader, partitionCount), object: readClock(reader) })),
    receipts: RECEIPTS.read(reader),
    committed: IDS.read(reader),
    portion: reader.isAtEnd() ? undefined : PORTION.read(reader),
  };
  reader.end();
  const { portion, rows } = message;
  const isValid =
    portion?.kind === 'step' ? portion.at < portion.count : portion?.rows.every((at) => at < rows.length) !== false;
  if (!isValid) throw new MalformedFields('the portion is not a part of its record');
  return message;
}

/** The approximate size of a row in a message. */
export function rowBytes({ address, object }: FinalRow): number {
  return ROW_FIELDS_BYTES + address.key.length + object.length;
}

/** The approximate size of a read key in a message. */
export function readBytes({ address, object }: ReadKey): number {
  return ROW_FIELDS_BYTES + address.key.length + (object === null ? 0 : siblingsOffset(object));
}

/** Encodes one step of a large record. */
export function packRows(rows: readonly FinalRow[], partitionCount: number): Buffer {
  const writer = new FieldWriter(rows.reduce((sum, row) => sum + rowBytes(row), ROW_FIELDS_BYTES));
  writeRows(writer, rows, partitionCount);
  return writer.finish();
}

/** The result references `step` without copying. Throws `MalformedFields`. */
export function unpackRows(step: Buffer, partitionCount: number): FinalRow[] {
  const reader = new FieldReader(step);
  const rows = readRows(reader, partitionCount);
  reader.end();
  return rows;
}

/** Decodes valid steps one at a time, and skips those without rows. */
export function* unpackSteps(steps: readonly Buffer[], partitionCount: number): Generator<FinalRow[], void> {
  for (const step of steps) {
    const rows = unpackRows(step, partitionCount);
    if (rows.length > 0) yield rows;
  }
}

function writeRows(writer: FieldWriter, rows: readonly FinalRow[], partitionCount: number): void {
  writer.u32(rows.length);
  for (const { address, object } of rows) writeAddress(writer, address, partitionCount).bytes(object);
}

function readRows(reader: FieldReader, partitionCount: number): FinalRow[] {
  return readEach(reader, () => ({ address: readKey(reader, partitionCount), object: OBJECT.read(reader) }));
}

function objectOrPatch(bytes: Buffer): Buffer {
  return isPatch(bytes) ? bytes : checked(bytes);
}

function readKey(reader: FieldReader, partitionCount: number): Address {
  const address = readAddress(reader, partitionCount);
  const fault = keyError(address.db, address.key.length);
  if (fault !== undefined) throw new MalformedFields(fault);
  return address;
}

function readClock(reader: FieldReader): ObjectBytes | null {
  const start = reader.optionalBytes() ?? null;
  if (start !== null && start.length !== siblingsOffset(start)) throw new MalformedFields('malformed vector clock');
  return start;
}
