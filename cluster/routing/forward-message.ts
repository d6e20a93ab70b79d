/**
 * HOT PATH. Encodes forwarded operations and their replies: the bodies of FORWARD, FORWARD_TOGETHER and FORWARD_REPLY
 * frames. Little-endian; kinds and codes are append-only.
 *
 * ```
 *   FORWARD:  stamp | request                                           stamp: `forward-stamp.ts`
 *   FORWARD_TOGETHER: stamp | for each update: length u32 | request
 *   request:  kind u8 | db u8 | slot u16 | key | fields of the kind     slot: any in the key's partition
 *   put:      context | flags u8, expiry u64, value | accepted at u64   flags as in an object
 *   update:   the fields defined in `../updates/update.ts` | accepted at u64
 *   reply:    code u8 (0: success) | fields
 *   success:  effect u8 | optional content | optional object            effect 3: the origin must store the object
 *             or effect 4 | actor 8 | counter u64                       only in the receipt of a plain write: its dot
 *   flags in the kind of an update:
 *     RETRY    it may have run before
 *     TRACKED  its fields are preceded by a ticket: id u64 | confirmed u64
 *   flag in the kind of an update or a put:
 *     HAS_TTL  its fields, and any ticket, are preceded by a relative TTL in ms: u64
 *   key, bytes: length u32, then that many bytes;  optional bytes: u8 0, or u8 1 and bytes
 * ```
 */

import { FieldReader, FieldWriter, MalformedFields } from '../bytes/byte-fields.js';
import { type Codec, decode, FLAG, oneOf, U16, UTF8 } from '../bytes/codecs.js';
import { conflict, type Failure, isConflict } from '../failure.js';
import type { Ticket } from '../quorum/batches/receipts.js';
import type { Address } from '../ring/address.js';
import { readContext, readDot, writeContext, writeDot } from '../updates/context-field.js';
import { kindOf, kindWithCode, ttlOf, type Update } from '../updates/update.js';
import { decodeFlags, flagsOf, type ObjectBytes, valueError, type Written } from '../versioning/codec.js';
import { withoutTrailer } from '../versioning/encoded.js';
import type { Dot, VersionVector } from '../versioning/object.js';
import { keyError } from '../wire/limits.js';
import { checked, readAddress, writeAddress } from '../wire/row-fields.js';

/** An operation on one key. */
export type ForwardedRequest = GetOrPut | Modification;
export type GetOrPut = { readonly address: Address } & ({ readonly kind: 'get' } | Put);

interface Put extends Accepted {
  readonly kind: 'put';
  readonly context: VersionVector | undefined;
  readonly written: Written;
}

interface Accepted {
  /** The origin's hybrid clock counter when it accepted the request. Every execution writes with a higher counter. */
  readonly acceptedAt: number;
}

export interface Modification extends Accepted {
  readonly address: Address;
  readonly kind: 'modify';
  readonly change: Update;
  /** Whether an earlier attempt may already have run. */
  readonly isRetry: boolean;
  /** Set if the origin node may query the request's outcome later. */
  readonly ticket?: Ticket | undefined;
}

/** Only the bytes are sent. Their kind follows from the request. */
export type ReplyContent =
  /** For an update: the key's previous value, or the result that the update computes. */
  | { readonly kind: 'value'; readonly bytes: Buffer }
  /** For a list of commands: their replies, as `command-list.ts` encodes them. */
  | { readonly kind: 'replies'; readonly bytes: Buffer }
  /** For a list of commands whose replies are large or slow: where to fetch them (`deferred-replies.ts`). */
  | { readonly kind: 'handle'; readonly bytes: Buffer };

/** The content of an update's reply. */
export function valueContent(bytes: Buffer | undefined): ReplyContent | undefined {
  return bytes && { kind: 'value', bytes };
}

/** Interprets the bytes of a reply's content. */
export type ContentReader = (bytes: Buffer) => ReplyContent | undefined;

/** The result of a forwarded request. `object` is set if the request succeeded and the key has a stored object. */
export interface ForwardedReply {
  readonly failure: Failure | undefined;
  readonly applied: boolean;
  readonly content: ReplyContent | undefined;
  readonly object: ObjectBytes | undefined;
  /** For an update: the leader has already replicated it, so the origin need not. */
  readonly isWritten?: boolean;
  /** For a plain write: it has its quorum only once the origin has stored `object`. */
  readonly awaitsOrigin?: boolean;
  /** In the receipt of a plain write: the leader has stored it under this dot, but it may lack its quorum. */
  readonly dot?: Dot;
}

/** Builds a reply that carries only success or failure. */
export function bareReply(failure: Failure | undefined): ForwardedReply {
  return { failure, applied: false, content: undefined, object: undefined };
}

const NO_BYTES = Buffer.alloc(0);
/** Estimated size of a request, excluding its key and value. */
const FIELDS_BYTES = 128;

// Request kinds are part of the wire format. Updates use 0x43 to 0x47, and 2 to 8 must not be reused.
const KIND_GET = 0x01;
const KIND_PUT = 0x42;
/** Flag in the kind byte that marks an update that another node may already have run. */
const RETRY = 0x80;
const APPLIED_AND_WRITTEN = 2;
const AWAITS_ORIGIN = 3;
const STORED_AT_LEADER = 4;
const TRACKED = 0x10;
const HAS_TTL = 0x20;

// Failure codes are part of the wire format: only append new ones.
const WIRE_FAILURE = oneOf('code', {
  WriteQuorumNotMet: [1, { answered: U16, needed: U16, attempted: FLAG }],
  ReadQuorumNotMet: [2, { answered: U16, needed: U16 }],
  StoreFailed: [3, { reason: UTF8 }],
  OutcomeUnknown: [4, { reason: UTF8 }],
  Overloaded: [5, { reason: UTF8 }],
  Refused: [6, { reason: UTF8 }],
  NotApplicable: [7, { reason: UTF8 }],
  Unavailable: [8, { reason: UTF8 }],
  // Sent only with `write-zones`.
  WriteZonesNotMet: [9, { answered: U16, needed: U16, attempted: FLAG }],
});

/** Conflicts travel as `Overloaded`. The receiver acts on these, and recognizes them by their reasons. */
const REMOTE_CONFLICTS = [
  conflict('LeaderGone'),
  conflict('KeyBusy'),
  conflict('IndexBuilding'),
  conflict('LocksRevoked'),
];

export const FAILURE: Codec<Failure> = {
  write: (to, given) => {
    const failure = isConflict(given) ? ({ code: 'Overloaded', reason: given.reason } as const) : given;
    const countsZones = failure.code === 'WriteQuorumNotMet' && failure.countsZones === true;
    WIRE_FAILURE.write(to, countsZones ? { ...failure, code: 'WriteZonesNotMet' } : failure);
  },
  read: (from) => {
    const failure = WIRE_FAILURE.read(from);
    if (failure.code === 'Overloaded')
      return REMOTE_CONFLICTS.find(({ reason }) => reason === failure.reason) ?? failure;
    return failure.code === 'WriteZonesNotMet' ? { ...failure, code: 'WriteQuorumNotMet', countsZones: true } : failure;
  },
};

export function encodeRequest(request: ForwardedRequest, partitionCount: number, prefix: Buffer = NO_BYTES): Buffer {
  const valueBytes =
    request.kind === 'get' ? 0 : request.kind === 'put' ? request.written.value.length : changeBytes(request.change);
  const writer = new FieldWriter(prefix.length + request.address.key.length + FIELDS_BYTES + valueBytes).raw(prefix);
  writeRequest(writer, request, partitionCount);
  return writer.finish();
}

/** Appends an update request to the body of a FORWARD_TOGETHER frame. */
export function appendRequest(writer: FieldWriter, request: Modification, partitionCount: number): void {
  const at = writer.u32(0).length;
  writeRequest(writer, request, partitionCount);
  writer.patchLength(at);
}

function writeRequest(writer: FieldWriter, request: ForwardedRequest, partitionCount: number): void {
  const ttlMs =
    request.kind === 'get' ? undefined : request.kind === 'put' ? request.written.ttlMs : ttlOf(request.change);
  writeAddress(writer.u8(kindByte(request) + (ttlMs === undefined ? 0 : HAS_TTL)), request.address, partitionCount);
  if (request.kind === 'get') return;
  if (ttlMs !== undefined) writer.u64(ttlMs);
  if (request.kind === 'put') {
    const { context, written } = request;
    writeContext(writer, context);
    writer.u8(flagsOf(written)).u64(written.expiryMs).bytes(written.value);
  } else {
    if (request.ticket !== undefined) writer.u64(request.ticket.id).u64(request.ticket.confirmed);
    kindOf(request.change).encode(writer, request.change, request.isRetry);
  }
  writer.u64(request.acceptedAt);
}

/** The size of an update's payload, excluding its fixed fields. */
export function changeBytes(change: Update): number {
  return change.kind === 'set' ? change.value.length : change.kind === 'operate' ? change.args.length : 0;
}

function kindByte(request: ForwardedRequest): number {
  if (request.kind === 'get') return KIND_GET;
  if (request.kind === 'put') return KIND_PUT;
  return kindOf(request.change).code + (request.isRetry ? RETRY : 0) + (request.ticket === undefined ? 0 : TRACKED);
}

/**
 * Returns an error message if the key or value is too long to replicate. `valueBytesMax` is the same on all nodes of a
 * cluster.
 */
export function boundsError(request: ForwardedRequest, valueBytesMax: number): string | undefined {
  const fault = keyError(request.address.db, request.address.key.length);
  if (fault !== undefined) return fault;
  if (request.kind === 'get') return undefined;
  const bytes = request.kind === 'put' ? request.written.value.length : kindOf(request.change).bytesMax(request.change);
  return bytes > valueBytesMax ? `a value of ${bytes} bytes is too long (value-max-len)` : undefined;
}

/** Reads a request and copies its bytes. Throws `MalformedFields`. */
export function decodeRequest(body: Buffer, partitionCount: number): ForwardedRequest {
  return readRequest(new FieldReader(Buffer.from(body)), partitionCount);
}

/** Decodes and copies the `count` requests that follow the stamp of a FORWARD_TOGETHER. Throws `MalformedFields`. */
export function decodeRequests(body: Buffer, count: number, partitionCount: number): ForwardedRequest[] {
  const reader = new FieldReader(Buffer.from(body));
  const requests: ForwardedRequest[] = [];
  while (requests.length < count) requests.push(readRequest(reader.part(), partitionCount));
  reader.end();
  return requests;
}

function readRequest(reader: FieldReader, partitionCount: number): ForwardedRequest {
  const request = readOperation(reader, reader.u8(), readAddress(reader, partitionCount));
  reader.end();
  return request;
}

function readOperation(reader: FieldReader, kind: number, address: Address): ForwardedRequest {
  if (kind === KIND_GET) return { kind: 'get', address };
  const ttlMs = (kind & HAS_TTL) === 0 ? undefined : reader.u64();
  if ((kind & ~HAS_TTL) === KIND_PUT) {
    const context = readContext(reader);
    return { kind: 'put', address, context, written: withTtl(decodeWritten(reader), ttlMs), acceptedAt: reader.u64() };
  }
  const isRetry = (kind & RETRY) !== 0;
  const ticket = (kind & TRACKED) === 0 ? undefined : { id: reader.u64(), confirmed: reader.u64() };
  const change = withTtl(kindWithCode(kind & ~RETRY & ~TRACKED & ~HAS_TTL).decode(reader, isRetry), ttlMs);
  const acceptedAt = reader.u64();
  return ticket
    ? { kind: 'modify', address, change, acceptedAt, isRetry, ticket }
    : { kind: 'modify', address, change, acceptedAt, isRetry };
}

function withTtl<T>(write: T, ttlMs: number | undefined): T {
  return ttlMs === undefined ? write : { ...write, ttlMs };
}

function decodeWritten(reader: FieldReader): Written {
  const flags = reader.u8();
  const expiryMs = reader.u64();
  const value = reader.bytes();
  const fault = valueError(flags, value);
  if (fault !== undefined) throw new MalformedFields(fault);
  const written = { ...decodeFlags(flags), expiryMs, value };
  if (written.tombstone && value.length > 0) throw new MalformedFields('a tombstone has a value');
  return written;
}

/** `memory` is an optional reusable output buffer. */
export function encodeReply(reply: ForwardedReply, memory?: Buffer): Buffer {
  const writer = new FieldWriter(memory);
  writeReply(writer, reply);
  return writer.finish();
}

export function writeReply(
  writer: FieldWriter,
  { failure, applied, isWritten, awaitsOrigin, content, object }: ForwardedReply,
): void {
  const written = isWritten === true ? APPLIED_AND_WRITTEN : 1;
  const effect = awaitsOrigin === true ? AWAITS_ORIGIN : applied ? written : 0;
  if (failure !== undefined) FAILURE.write(writer, failure);
  else
    writer
      .u8(0)
      .u8(effect)
      .optionalBytes(content?.bytes)
      .optionalBytes(object && withoutTrailer(object));
}

/** Writes the reply that names the dot of a plain write. */
export function writeDotReply(writer: FieldWriter, dot: Dot): void {
  writeDot(writer.u8(0).u8(STORED_AT_LEADER), dot);
}

/** The result references `body` without copying. Throws `MalformedFields`. */
export function decodeReply(body: Buffer, contentOf: ContentReader = valueContent): ForwardedReply {
  if (body[0] !== 0) return bareReply(decode(FAILURE, body));
  const reader = new FieldReader(body, 1);
  const effect = reader.u8();
  if (effect === STORED_AT_LEADER) return { ...bareReply(undefined), dot: readDot(reader) };
  const bytes = reader.optionalBytes();
  const content = bytes && contentOf(bytes);
  const object = checked(reader.optionalBytes());
  reader.end();
  if (effect === AWAITS_ORIGIN) return { failure: undefined, applied: true, content, object, awaitsOrigin: true };
  if (effect === APPLIED_AND_WRITTEN) return { failure: undefined, applied: true, content, object, isWritten: true };
  return { failure: undefined, applied: effect !== 0, content, object };
}
