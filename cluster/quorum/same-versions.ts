/**
 * HOT PATH. The request that checks whether a replica holds the same versions of some keys: the body of
 * `QUERY_KIND.sameVersions`. Little-endian.
 *
 * ```
 *   request:  rows      row: partition u16 | db u8 | fingerprint u32 | key bytes u32 | key
 *   response: for each row u8, 1: this replica serves the key, and holds the version with this fingerprint (0: nothing)
 * ```
 */

import { writeKey } from '../bytes/short-bytes.js';
import { readU16, readU32, writeU16, writeU32 } from '../bytes/words.js';
import { Address } from '../ring/address.js';
import type { Partition } from '../ring/slots.js';
import { addressError } from '../wire/messages.js';
import { QUERY_KIND, type QueryResponder } from '../wire/queries.js';
import type { ReadDependencies } from './dependencies.js';

const ROW_FIELDS_BYTES = 11;

export interface HeldVersion {
  readonly address: Address;
  /** Fingerprint of the requester's version, or 0 if it has none. */
  readonly fingerprint: number;
}

/** The request, including its kind byte. */
export function encodeSameVersions(rows: readonly HeldVersion[]): Buffer {
  let length = 1 + ROW_FIELDS_BYTES * rows.length;
  for (const { address } of rows) length += address.key.length;
  const bytes = Buffer.allocUnsafe(length);
  bytes[0] = QUERY_KIND.sameVersions;
  let at = 1;
  for (const { address, fingerprint } of rows) {
    const { partition, db, key } = address;
    writeU16(bytes, at, partition);
    bytes[at + 2] = db;
    writeU32(bytes, at + 3, fingerprint);
    writeU32(bytes, at + 7, key.length);
    writeKey(bytes, at + ROW_FIELDS_BYTES, key);
    at += ROW_FIELDS_BYTES + key.length;
  }
  return bytes;
}

/** Whether the response confirms the version of the row with this index. */
export function isSame(answer: Buffer, index: number): boolean {
  return answer[index] === 1;
}

/** Serves `QUERY_KIND.sameVersions`. A truncated request gets an empty response. */
export function serveSameVersions(node: ReadDependencies, partitionCount: number): QueryResponder {
  const { replica } = node;
  return (_from, body, answer) => {
    const bounds = rowBounds(body);
    const same = Buffer.alloc(bounds.length - 1);
    for (let i = 0; i < same.length; i++) {
      replica.prefetcher.expect(body[bounds[i] + 2], body, bounds[i] + ROW_FIELDS_BYTES, bounds[i + 1]);
    }
    replica.prefetcher.fetchToRead();
    for (let i = 0; i < same.length; i++) {
      if (holdsRow(node, partitionCount, body, bounds[i], bounds[i + 1])) same[i] = 1;
    }
    answer(same);
  };
}

/** Returns 0 followed by the end offset of each row. A truncated request yields no rows. */
function rowBounds(body: Buffer): number[] {
  const bounds = [0];
  for (let at = 0; at < body.length;) {
    if (body.length - at < ROW_FIELDS_BYTES) return [0];
    at += ROW_FIELDS_BYTES + readU32(body, at + 7);
    if (at > body.length) return [0];
    bounds.push(at);
  }
  return bounds;
}

function holdsRow(
  { leaseGrants, replica }: ReadDependencies,
  partitionCount: number,
  body: Buffer,
  start: number,
  end: number,
): boolean {
  const partition = readU16(body, start) as Partition;
  const db = body[start + 2];
  const keyStart = start + ROW_FIELDS_BYTES;
  if (addressError(partition, partitionCount, db, end - keyStart) !== undefined) return false;
  if (!replica.serves(partition) || leaseGrants.isRecalling(partition)) return false;
  const address = new Address(partition, db, body.toString('latin1', keyStart, end));
  const object = replica.peek(address);
  if (object === undefined) return false;
  return readU32(body, start + 3) === (object === null ? 0 : replica.fingerprint(address, object));
}
