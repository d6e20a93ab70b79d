/**
 * HOT PATH. The PUT_TOGETHER message: several keys' objects, which a replica writes in one step.
 *
 * ```
 *   0        20           21
 *   +--------+------------+-----+-----+-- ...        little-endian
 *   | target | durability | row | row |
 *   +--------+------------+-----+-----+-- ...
 *
 *   row  | partition u16 | db u8 | key bytes u32 | object bytes u32 | key | object |
 * ```
 *
 * In the durability byte, bit 7 allows a non-atomic write to the store, and bit 6 means that the sender writes as the
 * keys' leader.
 */

import { partOf, textOf, writeKey } from '../bytes/short-bytes.js';
import { readU16, readU32, writeU16, writeU32 } from '../bytes/words.js';
import { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';
import { objectError } from '../versioning/codec.js';
import type { RowGroup } from '../versioning/row-group.js';
import { appendHeader } from './frames.js';
import { AS_LEADER, DURABILITY_MAX } from './limits.js';
import { addressError, type KeyPrefetcher, PUT_TOGETHER, TARGET_BYTES } from './messages.js';
import type { OutBuffer } from './out-buffer.js';

const HEADER_BYTES = TARGET_BYTES + 1;
const ROW_FIELDS_BYTES = 11;
const NOT_ATOMIC = 0x80;
/** See `RowGroup.isFromLink`. */
const FROM_LINK = 0x20;

/** Returns the length of a PUT_TOGETHER body. */
export function rowGroupBytes({ addresses, objects }: RowGroup): number {
  let bytes = HEADER_BYTES + ROW_FIELDS_BYTES * addresses.length;
  for (const { key } of addresses) bytes += key.length;
  for (const object of objects) bytes += object.length;
  return bytes;
}

/** Appends a PUT_TOGETHER. If `target` is set, the receiver is a fallback for that node. */
export function appendPutTogether(
  out: OutBuffer,
  requestId: number,
  target: NodeId | undefined,
  { addresses, objects, isAtomic, isFromLink }: RowGroup,
  bodyBytes: number,
  durability: number,
): void {
  let at = appendHeader(out, PUT_TOGETHER, requestId, bodyBytes);
  const { bytes } = out;
  if (target === undefined) bytes.fill(0, at, at + TARGET_BYTES);
  else bytes.write(target, at, TARGET_BYTES, 'hex');
  bytes[at + TARGET_BYTES] = durability | (isAtomic ? 0 : NOT_ATOMIC) | (isFromLink ? FROM_LINK : 0);
  at += HEADER_BYTES;
  for (let i = 0; i < addresses.length; i++) {
    const { partition, db, key } = addresses[i];
    const object = objects[i];
    writeU16(bytes, at, partition);
    bytes[at + 2] = db;
    writeU32(bytes, at + 3, key.length);
    writeU32(bytes, at + 7, object.length);
    writeKey(bytes, at + ROW_FIELDS_BYTES, key);
    at += ROW_FIELDS_BYTES + key.length;
    bytes.set(object, at);
    at += object.length;
  }
}

/** Passes the keys in the unvalidated PUT_TOGETHER body `bytes[start .. end)` to the prefetcher. */
export function expectRowKeys(keys: KeyPrefetcher, bytes: Buffer, start: number, end: number): void {
  for (let at = start + HEADER_BYTES; at + ROW_FIELDS_BYTES <= end;) {
    const keyAt = at + ROW_FIELDS_BYTES;
    const keyEnd = keyAt + readU32(bytes, at + 3);
    if (keyEnd > end) return;
    keys.expect(bytes[at + 2], bytes, keyAt, keyEnd);
    at = keyEnd + readU32(bytes, at + 7);
  }
}

/** The fields of a PUT_TOGETHER. */
export class RowGroupFields implements RowGroup {
  /** The node for which the receiver is a fallback, if any. */
  target: NodeId | undefined;
  durability = 0;
  isFromLeader = false;
  isFromLink = false;
  addresses: Address[] = [];
  objects: Buffer[] = [];
  isAtomic = true;

  /** Reads the body in `bytes[start .. end)`. `objects` become slices of it. */
  read(bytes: Buffer, start: number, end: number, partitionCount: number): string | undefined {
    this.addresses = [];
    this.objects = [];
    if (end - start <= HEADER_BYTES) return 'PUT_TOGETHER is truncated';
    let hasNoTarget = true;
    for (let at = start; at < start + TARGET_BYTES; at++) hasNoTarget &&= bytes[at] === 0;
    this.target = hasNoTarget ? undefined : (bytes.toString('hex', start, start + TARGET_BYTES) as NodeId);
    this.isAtomic = (bytes[start + TARGET_BYTES] & NOT_ATOMIC) === 0;
    this.durability = bytes[start + TARGET_BYTES] & ~NOT_ATOMIC & ~AS_LEADER & ~FROM_LINK;
    this.isFromLink = (bytes[start + TARGET_BYTES] & FROM_LINK) !== 0;
    this.isFromLeader = (bytes[start + TARGET_BYTES] & AS_LEADER) !== 0;
    if (this.durability > DURABILITY_MAX) return `unknown durability ${this.durability}`;
    for (let at = start + HEADER_BYTES; at < end;) {
      if (end - at < ROW_FIELDS_BYTES) return 'a row is truncated';
      const partition = readU16(bytes, at);
      const db = bytes[at + 2];
      const keyBytes = readU32(bytes, at + 3);
      const error = addressError(partition, partitionCount, db, keyBytes);
      if (error !== undefined) return error;
      const keyAt = at + ROW_FIELDS_BYTES;
      const objectAt = keyAt + keyBytes;
      const next = objectAt + readU32(bytes, at + 7);
      if (next > end) return 'a row is truncated';
      const object = partOf(bytes, objectAt, next);
      const invalid = objectError(object);
      if (invalid !== undefined) return invalid;
      this.addresses.push(new Address(partition as Partition, db, textOf(bytes, keyAt, objectAt)));
      this.objects.push(object);
      at = next;
    }
    return undefined;
  }
}
