/**
 * HOT PATH. The peer protocol's message table, encoders and decoders. `PROTOCOL.md` shows the layouts.
 *
 * Decoders validate every length. They return an error message for an invalid body, and undefined otherwise.
 */

import { writeKey } from '../bytes/short-bytes.js';
import { readU16, readU32, writeU16, writeU32 } from '../bytes/words.js';
import { Address, NO_ADDRESS } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { Partition } from '../ring/slots.js';
import { objectError } from '../versioning/codec.js';
import { appendHeader } from './frames.js';
import { AS_LEADER, CLOSING_TEXT_BYTES_MAX, DURABILITY_MAX, keyError } from './limits.js';
import type { OutBuffer } from './out-buffer.js';

// Message kinds. Codes are never reused and body layouts never change (see PROTOCOL.md).
export const HELLO = 1;
export const CHALLENGE = 2;
export const PROOF = 3;
export const READY = 4;
export const CLOSING = 5;
export const PING = 6;
export const PONG = 7;
export const NOTICE = 8;
export const RECEIVING = 9;
export const BUSY = 10;
export const PUT = 16;
export const PUT_REPLY = 17;
export const GET = 18;
export const GET_REPLY = 19;
export const FORWARD = 20;
export const FORWARD_REPLY = 21;
export const QUERY = 22;
export const DECLINED = 24;
export const PUT_HINTED = 25;
// 26 is retired.
export const PUT_TOGETHER = 27;
export const FORWARD_TOGETHER = 28;

/** The id of the first request on a link. Each further id is one more, wrapping at 2^32. */
export const FIRST_REQUEST_ID = 1;

interface MessageRow {
  readonly kind: number;
  readonly name: string;
  readonly from: 'dialler' | 'listener' | 'either';
  readonly body: string;
}

export const MESSAGES: readonly MessageRow[] = [
  { kind: HELLO, name: 'HELLO', from: 'dialler', body: 'greeting' },
  { kind: CHALLENGE, name: 'CHALLENGE', from: 'listener', body: 'greeting' },
  { kind: PROOF, name: 'PROOF', from: 'dialler', body: 'mac 32' },
  { kind: READY, name: 'READY', from: 'listener', body: 'mac 32' },
  { kind: CLOSING, name: 'CLOSING', from: 'either', body: 'code u16, text' },
  { kind: PING, name: 'PING', from: 'dialler', body: '' },
  { kind: PONG, name: 'PONG', from: 'listener', body: '' },
  { kind: NOTICE, name: 'NOTICE', from: 'either', body: 'receipt' },
  { kind: RECEIVING, name: 'RECEIVING', from: 'listener', body: '' },
  { kind: BUSY, name: 'BUSY', from: 'listener', body: '' },
  { kind: PUT, name: 'PUT', from: 'dialler', body: 'partition u16, db u8, durability u8, key length u32, key, object' },
  { kind: PUT_REPLY, name: 'PUT_REPLY', from: 'listener', body: 'status u8' },
  { kind: GET, name: 'GET', from: 'dialler', body: 'partition u16, db u8, fingerprint u32, key' },
  { kind: GET_REPLY, name: 'GET_REPLY', from: 'listener', body: 'verdict u8, object' },
  { kind: FORWARD, name: 'FORWARD', from: 'dialler', body: 'operation' },
  { kind: FORWARD_REPLY, name: 'FORWARD_REPLY', from: 'listener', body: 'result' },
  { kind: QUERY, name: 'QUERY', from: 'dialler', body: 'question' },
  { kind: DECLINED, name: 'DECLINED', from: 'listener', body: '' },
  { kind: PUT_HINTED, name: 'PUT_HINTED', from: 'dialler', body: 'target 20, then as PUT' },
  { kind: PUT_TOGETHER, name: 'PUT_TOGETHER', from: 'dialler', body: 'target 20, durability u8, rows' },
  { kind: FORWARD_TOGETHER, name: 'FORWARD_TOGETHER', from: 'dialler', body: 'count u16, operations' },
];

/** Why a link was closed. Append-only. */
export const CLOSING_CODES = {
  malformed: 1,
  version: 2,
  cluster: 3,
  partitions: 4,
  self: 5,
  secret: 6,
  node: 7,
  busy: 8,
  late: 9,
  replaced: 10,
  stopping: 11,
  overflow: 12,
} as const;
export type ClosingReason = keyof typeof CLOSING_CODES;

const { version, cluster, partitions, self, secret, node } = CLOSING_CODES;
const MISMATCH_CODES: ReadonlySet<number> = new Set([version, cluster, partitions, self, secret, node]);

const PUT_FIELDS_BYTES = 8;
export const TARGET_BYTES = 20;
export const TOGETHER_COUNT_BYTES = 2;
const GET_FIELDS_BYTES = 7;
/** `verdict` of a GET_REPLY. */
const MISSING = 0;
const SAME = 1;
const OBJECT = 2;
/**
 * Copying a whole Buffer is faster than copying a range. An object with a short trailer (record metadata)
 * is therefore copied whole, and the next frame overwrites the trailer.
 */
const TAIL_BYTES_MAX = 64;

/** Receives the keys of a batch of requests before the first request is served. */
export interface KeyPrefetcher {
  /** A request for the key `bytes[start .. end)` of a database will follow. */
  expect(db: number, bytes: Buffer, start: number, end: number): void;
  /** Prefetches the announced keys. Called just before the first request. */
  fetch(): void;
}

/**
 * Passes the key of the request in `bytes[start .. end)` to the prefetcher. An invalid body may yield a wrong key or
 * none.
 */
export function expectKey(keys: KeyPrefetcher, kind: number, bytes: Buffer, start: number, end: number): void {
  if (kind === PUT && end - start > PUT_FIELDS_BYTES) {
    const keyStart = start + PUT_FIELDS_BYTES;
    keys.expect(bytes[start + 2] ?? 0, bytes, keyStart, Math.min(end, keyStart + readU32(bytes, start + 4)));
  } else if (kind === GET && end - start > GET_FIELDS_BYTES) {
    keys.expect(bytes[start + 2] ?? 0, bytes, start + GET_FIELDS_BYTES, end);
  }
}

/** A message's name for the log. */
export function messageName(kind: number): string {
  return MESSAGES.find((row) => row.kind === kind)?.name ?? `kind ${kind}`;
}

export function putBodyBytes({ key }: Address, objectLength: number): number {
  return PUT_FIELDS_BYTES + key.length + objectLength;
}

/** Appends a PUT of `object[0 .. objectLength)`. */
export function appendPut(
  out: OutBuffer,
  requestId: number,
  address: Address,
  durability: number,
  object: Buffer,
  objectLength: number,
): void {
  const at = appendHeader(out, PUT, requestId, putBodyBytes(address, objectLength), object.length - objectLength);
  writePut(out.bytes, at, address, durability, object, objectLength);
}

/** Appends a PUT without its object. The object, of `objectLength` bytes, must follow. */
export function appendPutHeader(
  out: OutBuffer,
  requestId: number,
  address: Address,
  durability: number,
  objectLength: number,
): void {
  const at = appendHeader(out, PUT, requestId, putBodyBytes(address, 0), 0, objectLength);
  writePutHeader(out.bytes, at, address, durability);
}

export function putHintedBodyBytes(address: Address, objectLength: number): number {
  return TARGET_BYTES + putBodyBytes(address, objectLength);
}

/** Appends a PUT_HINTED with `object[0 .. objectLength)`. The receiver is a fallback for `target`. */
export function appendPutHinted(
  out: OutBuffer,
  requestId: number,
  target: NodeId,
  address: Address,
  durability: number,
  object: Buffer,
  objectLength: number,
): void {
  const bodyBytes = putHintedBodyBytes(address, objectLength);
  const at = appendHeader(out, PUT_HINTED, requestId, bodyBytes, object.length - objectLength);
  out.bytes.write(target, at, TARGET_BYTES, 'hex');
  writePut(out.bytes, at + TARGET_BYTES, address, durability, object, objectLength);
}

export function appendPutReply(out: OutBuffer, requestId: number, status: number): void {
  const at = appendHeader(out, PUT_REPLY, requestId, 1);
  out.bytes[at] = status;
}

export function getBodyBytes({ key }: Address): number {
  return GET_FIELDS_BYTES + key.length;
}

/** Appends a GET. `fingerprint` identifies the requester's version, or is 0 if it has none. */
export function appendGet(out: OutBuffer, requestId: number, address: Address, fingerprint: number): void {
  const at = appendHeader(out, GET, requestId, getBodyBytes(address));
  const { bytes } = out;
  const { partition, db, key } = address;
  writeU16(bytes, at, partition);
  bytes[at + 2] = db;
  writeU32(bytes, at + 3, fingerprint);
  writeKey(bytes, at + GET_FIELDS_BYTES, key);
}

/**
 * Appends a GET_REPLY, which says that the version matches the requester's, carries `object[0 .. objectLength)`, or
 * reports a missing key.
 */
export function appendGetReply(
  out: OutBuffer,
  requestId: number,
  same: boolean,
  object: Buffer | undefined,
  objectLength: number,
): void {
  if (same || object === undefined) {
    const at = appendHeader(out, GET_REPLY, requestId, 1);
    out.bytes[at] = same ? SAME : MISSING;
    return;
  }
  const at = appendHeader(out, GET_REPLY, requestId, 1 + objectLength, object.length - objectLength);
  out.bytes[at] = OBJECT;
  copyObject(out.bytes, at + 1, object, objectLength);
}

/** Appends a message with an encoded body (FORWARD, QUERY, FORWARD_REPLY), or an empty one. */
export function appendFrame(out: OutBuffer, kind: number, requestId: number, body: Buffer | undefined): void {
  const at = appendHeader(out, kind, requestId, body?.length ?? 0);
  if (body !== undefined) out.bytes.set(body, at);
}

/** Appends `count` requests, from `firstId` on, whose operations are in `body`. */
export function appendForwardTogether(out: OutBuffer, firstId: number, count: number, body: Buffer): void {
  const at = appendHeader(out, FORWARD_TOGETHER, firstId, TOGETHER_COUNT_BYTES + body.length);
  writeU16(out.bytes, at, count);
  out.bytes.set(body, at + TOGETHER_COUNT_BYTES);
}

/** Appends a CLOSING, truncating the text if necessary. */
export function appendClosing(out: OutBuffer, reason: ClosingReason, text: string): void {
  const encoded = Buffer.from(text).subarray(0, CLOSING_TEXT_BYTES_MAX);
  const at = appendHeader(out, CLOSING, 0, 2 + encoded.length);
  writeU16(out.bytes, at, CLOSING_CODES[reason]);
  out.bytes.set(encoded, at + 2);
}

/** Formats a CLOSING for the log. The sender may be unauthenticated, so only printable ASCII is kept. */
export function readClosing(bytes: Buffer, start: number, end: number): string {
  if (end - start < 2) return 'no reason given';
  const code = readU16(bytes, start);
  const name = Object.entries(CLOSING_CODES).find(([, row]) => row === code)?.[0] ?? `code ${code}`;
  const textEnd = Math.min(end, start + 2 + CLOSING_TEXT_BYTES_MAX);
  const text = bytes.toString('latin1', start + 2, textEnd).replace(/[^\x20-\x7e]/g, '?');
  return `${name}: ${text}`;
}

/** Whether a CLOSING reports incompatible node configurations. */
export function isConfigMismatch(bytes: Buffer, start: number, end: number): boolean {
  return end - start >= 2 && MISMATCH_CODES.has(readU16(bytes, start));
}

const NO_BYTES = Buffer.alloc(0);

/** A reusable decoder that holds the fields of the last PUT read. */
export class PutFields {
  address = NO_ADDRESS;
  durability = 0;
  isFromLeader = false;
  object: Buffer = NO_BYTES;

  /** Reads the body in `bytes[start .. end)`. `object` becomes a slice of it. */
  read(bytes: Buffer, start: number, end: number, partitionCount: number): string | undefined {
    if (end - start < PUT_FIELDS_BYTES) return 'PUT is truncated';
    const partition = readU16(bytes, start);
    const db = bytes[start + 2];
    this.durability = bytes[start + 3] & ~AS_LEADER;
    this.isFromLeader = (bytes[start + 3] & AS_LEADER) !== 0;
    const keyBytes = readU32(bytes, start + 4);
    const error = addressError(partition, partitionCount, db, keyBytes);
    if (error !== undefined) return error;
    if (this.durability > DURABILITY_MAX) return `unknown durability ${this.durability}`;
    const keyStart = start + PUT_FIELDS_BYTES;
    const keyEnd = keyStart + keyBytes;
    if (keyEnd > end) return 'key is truncated';
    this.address = new Address(partition as Partition, db, bytes.toString('latin1', keyStart, keyEnd));
    this.object = bytes.subarray(keyEnd, end);
    return objectError(this.object);
  }

  /** Drops the reference to the input buffer. */
  clear(): void {
    this.object = NO_BYTES;
  }
}

/** A reusable decoder for PUT_HINTED. */
export class PutHintedFields {
  /** The node for which the receiver is a fallback. */
  target = '' as NodeId;
  readonly put = new PutFields();

  /** Reads the body in `bytes[start .. end)`. `put.object` becomes a slice of it. */
  read(bytes: Buffer, start: number, end: number, partitionCount: number): string | undefined {
    if (end - start < TARGET_BYTES) return 'PUT_HINTED is truncated';
    this.target = bytes.toString('hex', start, start + TARGET_BYTES) as NodeId;
    return this.put.read(bytes, start + TARGET_BYTES, end, partitionCount);
  }
}

/** A reusable decoder for GET. */
export class GetFields {
  address = NO_ADDRESS;
  fingerprint = 0;

  /** Reads the body in `bytes[start .. end)`. */
  read(bytes: Buffer, start: number, end: number, partitionCount: number): string | undefined {
    if (end - start < GET_FIELDS_BYTES) return 'GET is truncated';
    const partition = readU16(bytes, start);
    const db = bytes[start + 2];
    const keyStart = start + GET_FIELDS_BYTES;
    const error = addressError(partition, partitionCount, db, end - keyStart);
    if (error !== undefined) return error;
    this.fingerprint = readU32(bytes, start + 3);
    this.address = new Address(partition as Partition, db, bytes.toString('latin1', keyStart, end));
    return undefined;
  }
}

/** A reusable decoder for GET_REPLY. */
export class GetReplyFields {
  same = false;
  object: Buffer | undefined;

  /** Reads the body in `bytes[start .. end)`. `object` becomes a slice of it. */
  read(bytes: Buffer, start: number, end: number): string | undefined {
    this.object = undefined;
    if (end === start) return 'GET_REPLY is truncated';
    const verdict = bytes[start];
    this.same = verdict === SAME;
    if (verdict === OBJECT) {
      this.object = bytes.subarray(start + 1, end);
      return objectError(this.object);
    }
    if (verdict > OBJECT) return `unknown GET_REPLY verdict ${verdict}`;
    return end === start + 1 ? undefined : 'trailing bytes after the verdict';
  }
}

/** HOT PATH. Returns an error message if the partition or key length is out of range. */
export function addressError(
  partition: number,
  partitionCount: number,
  db: number,
  keyBytes: number,
): string | undefined {
  if (partition >= partitionCount) return `partition ${partition} is out of range for ${partitionCount} partitions`;
  return keyError(db, keyBytes);
}

function writePut(
  bytes: Buffer,
  at: number,
  address: Address,
  durability: number,
  object: Buffer,
  objectLength: number,
): void {
  writePutHeader(bytes, at, address, durability);
  copyObject(bytes, at + putBodyBytes(address, 0), object, objectLength);
}

function writePutHeader(bytes: Buffer, at: number, { partition, db, key }: Address, durability: number): void {
  writeU16(bytes, at, partition);
  bytes[at + 2] = db;
  bytes[at + 3] = durability;
  writeU32(bytes, at + 4, key.length);
  writeKey(bytes, at + PUT_FIELDS_BYTES, key);
}

function copyObject(bytes: Buffer, at: number, object: Buffer, objectLength: number): void {
  if (object.length - objectLength <= TAIL_BYTES_MAX) bytes.set(object, at);
  else object.copy(bytes, at, 0, objectLength);
}
