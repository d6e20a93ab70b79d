/**
 * The bytes of an operation that one node asks another to coordinate, and of its answer. They are the bodies of FORWARD,
 * FORWARD_TOGETHER and FORWARD_REPLY frames. Little-endian; kinds and codes are append-only.
 *
 * ```
 *   FORWARD:  stamp | request                                                   stamp: `forward-stamp.ts`
 *   FORWARD_TOGETHER: stamp | for each change: length u32 | request
 *   request:  kind u8 | db u8 | slot u16 | key | fields of the kind             slot: any of the key's partition
 *   a put:    context | what it writes: flags u8, expiry u64, value             flags as in an object
 *   a change: the code and the fields of its row in `../updates/change.ts`
 *   reply:    code u8 (0: it went well) | fields
 *   a change that runs again: AGAIN is added to its kind
 *   a change that says what the asking node has seen: SEEN is added to its kind, and these bytes come first
 *   a change with a ticket: TRACKED is added to its kind, and id u64 | confirmed u64 come first
 *   the last field of a put or a change is asked u64
 *   key, bytes: length u32, then that many bytes;  optional bytes: u8 0, or u8 1 and bytes
 * ```
 */

import { FieldReader, FieldWriter, MalformedFields } from '../bytes/byte-fields.js';
import { type Codec, decode, FLAG, oneOf, U16, UTF8 } from '../bytes/codecs.js';
import type { Failure } from '../failure.js';
import type { Ticket } from '../quorum/batches/receipts.js';
import type { Address } from '../ring/address.js';
import { type Change, kindOf, kindWithCode } from '../updates/change.js';
import { readContext, writeContext } from '../updates/context-field.js';
import { flagsOf, kindIn, type ObjectBytes, valueFault } from '../versioning/codec.js';
import { objectAlone, type Written } from '../versioning/encoded.js';
import type { VersionVector } from '../versioning/object.js';
import { keyFault } from '../wire/limits.js';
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
  /** The counter at which the client's node accepted the change. Each run of it mints a higher one. */
  readonly asked: number;
}

export interface Modification extends Accepted {
  readonly address: Address;
  readonly kind: 'modify';
  readonly change: Change;
  /** Whether another node was asked before, and may have run it. */
  readonly again: boolean;
  /** Set if the origin may ask for its outcome. */
  readonly ticket?: Ticket | undefined;
}

/** The result. `object` is there if the operation succeeded and the key holds something. */
export interface ForwardedReply {
  readonly failure: Failure | undefined;
  readonly applied: boolean;
  readonly previous: Buffer | undefined;
  readonly object: ObjectBytes | undefined;
  /** Of a change: the other replicas are sent it already, also if the node that has asked could do that. */
  readonly isWritten?: boolean;
}

/** A reply that says only whether something has failed. */
export function bareReply(failure: Failure | undefined): ForwardedReply {
  return { failure, applied: false, previous: undefined, object: undefined };
}

const NO_BYTES = Buffer.alloc(0);
/** What is usually needed beside keys and values. */
const FIELDS_BYTES = 128;

// Append-only, with the codes of changes: 0x43 to 0x47. Retired: 2 to 8.
const KIND_GET = 0x01;
const KIND_PUT = 0x42;
/** Added to the kind of a change that another node may have run already. */
const AGAIN = 0x80;
const APPLIED_AND_WRITTEN = 2;
const SEEN = 0x20;
const TRACKED = 0x10;

// Append-only.
export const FAILURE: Codec<Failure> = oneOf('code', {
  WriteQuorumNotMet: [1, { answered: U16, needed: U16, attempted: FLAG }],
  ReadQuorumNotMet: [2, { answered: U16, needed: U16 }],
  StoreFailed: [3, { reason: UTF8 }],
  OutcomeUnknown: [4, { reason: UTF8 }],
  Overloaded: [5, { reason: UTF8 }],
  Refused: [6, { reason: UTF8 }],
  NotApplicable: [7, { reason: UTF8 }],
  Unavailable: [8, { reason: UTF8 }],
});

/** `before`: bytes that come first. */
export function encodeRequest(request: ForwardedRequest, partitionCount: number, before: Buffer = NO_BYTES): Buffer {
  const valueBytes =
    request.kind === 'get' ? 0 : request.kind === 'put' ? request.written.value.length : changeBytes(request.change);
  const writer = new FieldWriter(before.length + request.address.key.length + FIELDS_BYTES + valueBytes).raw(before);
  writeRequest(writer, request, partitionCount);
  return writer.finish();
}

/** Appends a change to the body of a FORWARD_TOGETHER. */
export function appendRequest(writer: FieldWriter, request: Modification, partitionCount: number): void {
  const at = writer.u32(0).length;
  writeRequest(writer, request, partitionCount);
  writer.lengthBefore(at);
}

function writeRequest(writer: FieldWriter, request: ForwardedRequest, partitionCount: number): void {
  writeAddress(writer.u8(kindByte(request)), request.address, partitionCount);
  if (request.kind === 'get') return;
  if (request.kind === 'put') {
    const { context, written } = request;
    writeContext(writer, context);
    writer.u8(flagsOf(written)).u64(written.expiryMs).bytes(written.value);
  } else {
    if (request.ticket !== undefined) writer.u64(request.ticket.id).u64(request.ticket.confirmed);
    kindOf(request.change).encode(writer, request.change, request.again);
  }
  writer.u64(request.asked);
}

/** How long a change is, without its short fields. */
export function changeBytes(change: Change): number {
  return change.kind === 'set' ? change.value.length : change.kind === 'operate' ? change.args.length : 0;
}

function kindByte(request: ForwardedRequest): number {
  if (request.kind === 'get') return KIND_GET;
  if (request.kind === 'put') return KIND_PUT;
  return kindOf(request.change).code + (request.again ? AGAIN : 0) + (request.ticket === undefined ? 0 : TRACKED);
}

/**
 * Why this node can't coordinate a forwarded operation: the key or the value would be too long for the frames to the
 * replicas. Undefined if it can. `valueBytesMax` is the same on all nodes of a cluster.
 */
export function boundsFault(request: ForwardedRequest, valueBytesMax: number): string | undefined {
  const fault = keyFault(request.address.db, request.address.key.length);
  if (fault !== undefined) return fault;
  if (request.kind === 'get') return undefined;
  const bytes = request.kind === 'put' ? request.written.value.length : kindOf(request.change).bytesMax(request.change);
  return bytes > valueBytesMax ? `a value of ${bytes} bytes is too long` : undefined;
}

/** Reads a request and copies its bytes. Throws `MalformedFields`. */
export function decodeRequest(body: Buffer, partitionCount: number): ForwardedRequest {
  return readRequest(new FieldReader(Buffer.from(body)), partitionCount);
}

/** Reads the `count` requests behind the stamp of a FORWARD_TOGETHER, and copies their bytes. Throws `MalformedFields`. */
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
  if (kind === KIND_PUT) {
    return { kind: 'put', address, context: readContext(reader), written: decodeWritten(reader), asked: reader.u64() };
  }
  const again = (kind & AGAIN) !== 0;
  // Nodes of protocol 11 say what they hold, to spare the leader a read. This leader ignores that.
  if ((kind & SEEN) !== 0) reader.bytes();
  const ticket = (kind & TRACKED) === 0 ? undefined : { id: reader.u64(), confirmed: reader.u64() };
  const change = kindWithCode(kind & ~AGAIN & ~SEEN & ~TRACKED).decode(reader, again);
  const asked = reader.u64();
  return ticket
    ? { kind: 'modify', address, change, asked, again, ticket }
    : { kind: 'modify', address, change, asked, again };
}

function decodeWritten(reader: FieldReader): Written {
  const flags = reader.u8();
  const expiryMs = reader.u64();
  const value = reader.bytes();
  const fault = valueFault(flags, value);
  if (fault !== undefined) throw new MalformedFields(fault);
  const written = { ...kindIn(flags), expiryMs, value };
  if (written.tombstone && value.length > 0) throw new MalformedFields('a tombstone has a value');
  return written;
}

/** `memory`: as for `FieldWriter`. */
export function encodeReply(reply: ForwardedReply, memory?: Buffer): Buffer {
  const writer = new FieldWriter(memory);
  writeReply(writer, reply);
  return writer.finish();
}

export function writeReply(
  writer: FieldWriter,
  { failure, applied, isWritten, previous, object }: ForwardedReply,
): void {
  const effect = applied ? (isWritten === true ? APPLIED_AND_WRITTEN : 1) : 0;
  if (failure !== undefined) FAILURE.write(writer, failure);
  else
    writer
      .u8(0)
      .u8(effect)
      .optionalBytes(previous)
      .optionalBytes(object && objectAlone(object));
}

/** Reads a reply, which has slices of `body`. Throws `MalformedFields`. */
export function decodeReply(body: Buffer): ForwardedReply {
  if (body[0] !== 0) return bareReply(decode(FAILURE, body));
  const reader = new FieldReader(body, 1);
  const effect = reader.u8();
  const previous = reader.optionalBytes();
  const object = checked(reader.optionalBytes());
  reader.end();
  if (effect === APPLIED_AND_WRITTEN) return { failure: undefined, applied: true, previous, object, isWritten: true };
  return { failure: undefined, applied: effect !== 0, previous, object };
}
