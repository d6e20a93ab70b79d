/**
 * HOT PATH. The request that checks whether a replica holds the same versions of some keys: the body of `QUERY_KIND.sameVersions`.
 * Little-endian.
 *
 * ```
 *   request:  rows      row: partition u16 | db u8 | fingerprint u32 | key bytes u32 | key
 *   response: for each row u8, 1: this replica serves the key, and holds the version with this fingerprint (0: nothing)
 * ```
 */
import type { Replica } from '../replica/replica.js';
import { Address } from '../ring/address.js';
import type { Partition } from '../ring/slots.js';
import { readU16, readU32, writeU16, writeU32 } from '../version/words.js';
import { addressFault, writeKey } from '../wire/messages.js';
import { type AnswerQuery, QUERY_KIND } from '../wire/queries.js';

const ROW_FIELDS_BYTES = 11;
const NOTHING: Buffer = Buffer.alloc(0);

export interface HeldVersion {
  readonly address: Address;
  /** Of the requester's version; 0: nothing. */
  readonly fingerprint: number;
}

/** The request, including its kind byte. */
export function encodeSameQuestion(rows: readonly HeldVersion[]): Buffer {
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
export function answerSameVersions(replica: Replica, partitionCount: number): AnswerQuery {
  return (_from, body, answer) => {
    const ends = rowEnds(body);
    if (ends === undefined) {
      answer(NOTHING);
      return;
    }
    const { ahead } = replica;
    let start = 0;
    for (const end of ends) {
      ahead.expect(body[start + 2], body, start + ROW_FIELDS_BYTES, end);
      start = end;
    }
    ahead.fetchToRead();
    const same = Buffer.alloc(ends.length);
    start = 0;
    for (let i = 0; i < ends.length; i++) {
      if (holdsRow(replica, partitionCount, body, start, ends[i])) same[i] = 1;
      start = ends[i];
    }
    answer(same);
  };
}

/** Where each row ends. Undefined: the last one is truncated. */
function rowEnds(body: Buffer): number[] | undefined {
  const ends: number[] = [];
  for (let at = 0; at < body.length; ) {
    if (body.length - at < ROW_FIELDS_BYTES) return undefined;
    at += ROW_FIELDS_BYTES + readU32(body, at + 7);
    if (at > body.length) return undefined;
    ends.push(at);
  }
  return ends;
}

function holdsRow(replica: Replica, partitionCount: number, body: Buffer, start: number, end: number): boolean {
  const partition = readU16(body, start) as Partition;
  const db = body[start + 2];
  const keyStart = start + ROW_FIELDS_BYTES;
  if (addressFault(partition, partitionCount, db, end - keyStart) !== undefined) return false;
  if (!replica.serves(partition)) return false;
  const address = new Address(partition, db, body.toString('latin1', keyStart, end));
  const object = replica.peek(address);
  if (object === undefined) return false;
  return readU32(body, start + 3) === (object === null ? 0 : replica.fingerprint(address, object));
}
