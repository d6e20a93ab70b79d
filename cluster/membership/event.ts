/**
 * The encoding of a membership event. It is the same on the wire and on disk, and an event's bytes never change.
 * Little-endian.
 *
 * ```
 *   0        1      2                 8             16        36
 *   +--------+------+-----------------+-------------+---------+-----------+----------------
 *   | format | kind | incarnation (6) | counter u64 | by (20) | node (20) | depends on kind
 *   +--------+------+-----------------+-------------+---------+-----------+----------------
 *     1              \____________ dot ____________/  author    subject
 *
 *   found, join, update   56: port u16 | peer port u16 | weight u16 | host bytes u8 | host | zone bytes u8 | zone
 *   replace               the same, then the replaced node's id (20)
 *   machine               56: name bytes u8 | name, which is empty if the node no longer has the option
 *   rule                  56: write-zones u8
 *   leave, forget, gone,  nothing
 *   spread, neighbours
 * ```
 *
 * Events of an unknown format or kind are stored and forwarded unchanged.
 */

import { readU64, writeU64 } from '../bytes/words.js';
import type { NodeId } from '../ring/ring.js';
import { TEXT_BYTES_MAX } from './limits.js';
import type { Member } from './membership.js';

/** Append-only: never reuse or renumber a code. */
export const EVENT_KIND = {
  found: 1,
  join: 2,
  leave: 3,
  forget: 4,
  gone: 5,
  replace: 6,
  update: 7,
  machine: 8,
  spread: 9,
  rule: 10,
  neighbours: 11,
} as const;

export type EventKind = keyof typeof EVENT_KIND;

/** Identifies an event. Events are ordered by counter, then by incarnation. */
export interface EventId {
  /** µs since 1970, by a hybrid clock. 0 for the founders of the cluster. */
  readonly counter: number;
  /**
   * 12 hex digits that identify the process that created the event. A founding event uses the first digits of the node
   * id.
   */
  readonly incarnation: string;
}

export type EventContent =
  | { readonly kind: 'found' | 'join' | 'update'; readonly node: NodeId; readonly member: Member }
  | { readonly kind: 'replace'; readonly node: NodeId; readonly member: Member; readonly replaced: NodeId }
  | { readonly kind: 'machine'; readonly node: NodeId; readonly machine: string }
  | { readonly kind: 'rule'; readonly node: NodeId; readonly writeZones: number }
  | { readonly kind: 'leave' | 'forget' | 'gone' | 'spread' | 'neighbours'; readonly node: NodeId };

export interface MembershipEvent {
  readonly dot: EventId;
  /** The node that made the event. */
  readonly by: NodeId;
  /** Undefined if this code does not know the kind. */
  readonly content: EventContent | undefined;
  readonly bytes: Buffer;
}

export const DOT_BYTES = 14;
export const ID_BYTES = 20;
const FORMAT = 1;
export const INCARNATION_BYTES = 6;
const DOT_AT = 2;
const BY_AT = DOT_AT + DOT_BYTES;
const NODE_AT = BY_AT + ID_BYTES;
const BODY_AT = NODE_AT + ID_BYTES;
const TEXTS_AT = 6;

const kindNames = new Map<number, EventKind>(
  Object.entries(EVENT_KIND).map(([name, number]) => [number, name as EventKind]),
);

export function compareDots(a: EventId, b: EventId): number {
  if (a.counter !== b.counter) return a.counter - b.counter;
  return a.incarnation < b.incarnation ? -1 : a.incarnation > b.incarnation ? 1 : 0;
}

/** Formats a dot for use as a map key. */
export function dotText({ counter, incarnation }: EventId): string {
  return `${counter}.${incarnation}`;
}

export function writeDot(bytes: Buffer, at: number, { incarnation, counter }: EventId): void {
  bytes.write(incarnation, at, INCARNATION_BYTES, 'hex');
  writeU64(bytes, at + INCARNATION_BYTES, counter);
}

function readDot(bytes: Buffer, at: number): EventId {
  return {
    incarnation: bytes.toString('hex', at, at + INCARNATION_BYTES),
    counter: readU64(bytes, at + INCARNATION_BYTES),
  };
}

/** Creates and encodes an event. */
export function makeEvent(dot: EventId, by: NodeId, content: EventContent): MembershipEvent {
  const header = Buffer.alloc(BODY_AT);
  header[0] = FORMAT;
  header[1] = EVENT_KIND[content.kind];
  writeDot(header, DOT_AT, dot);
  header.write(by, BY_AT, ID_BYTES, 'hex');
  header.write(content.node, NODE_AT, ID_BYTES, 'hex');
  const parts: Buffer[] = [header];
  if ('member' in content) parts.push(memberBytes(content.member));
  if ('machine' in content) parts.push(textBytes(content.machine));
  if ('writeZones' in content) parts.push(Buffer.of(content.writeZones));
  if ('replaced' in content) parts.push(Buffer.from(content.replaced, 'hex'));
  return { dot, by, content, bytes: Buffer.concat(parts) };
}

/** Decodes an event from a copy of `source`, or returns an error message. */
export function readEvent(source: Buffer): MembershipEvent | string {
  if (source.length < BODY_AT) return 'an event is truncated';
  const bytes = Buffer.from(source);
  const dot = readDot(bytes, DOT_AT);
  if (!Number.isSafeInteger(dot.counter)) return 'the counter of an event is too high';
  const by = readId(bytes, BY_AT);
  const node = readId(bytes, NODE_AT);
  const kind = bytes[0] === FORMAT ? kindNames.get(bytes.readUInt8(1)) : undefined;
  if (kind === undefined) return { dot, by, content: undefined, bytes };
  const content = readContent(kind, node, bytes.subarray(BODY_AT));
  return typeof content === 'string' ? content : { dot, by, content, bytes };
}

export function readId(bytes: Buffer, at: number): NodeId {
  return bytes.toString('hex', at, at + ID_BYTES) as NodeId;
}

function readContent(kind: EventKind, node: NodeId, body: Buffer): EventContent | string {
  if (kind === 'leave' || kind === 'forget' || kind === 'gone' || kind === 'spread' || kind === 'neighbours') {
    return body.length === 0 ? { kind, node } : `${kind} event is too long`;
  }
  if (kind === 'rule') return body.length === 1 ? { kind, node, writeZones: body[0] } : 'rule event has a wrong length';
  if (kind === 'machine') {
    const name = readText(body, 0);
    return name?.end === body.length ? { kind, node, machine: name.text } : 'machine event has no valid name';
  }
  const read = readMember(node, body);
  if (typeof read === 'string') return read;
  const { member, end } = read;
  if (kind !== 'replace') return body.length === end ? { kind, node, member } : `${kind} event is too long`;
  if (body.length !== end + ID_BYTES) return 'replace event has no valid id for the replaced node';
  return { kind, node, member, replaced: readId(body, end) };
}

function memberBytes({ port, peerPort, weight, host, zone }: Member): Buffer {
  const numbers = Buffer.alloc(TEXTS_AT);
  numbers.writeUInt16LE(port, 0);
  numbers.writeUInt16LE(peerPort, 2);
  numbers.writeUInt16LE(weight, 4);
  return Buffer.concat([numbers, textBytes(host), textBytes(zone)]);
}

function textBytes(text: string): Buffer {
  const bytes = Buffer.from(text, 'utf8').subarray(0, TEXT_BYTES_MAX);
  return Buffer.concat([Buffer.of(bytes.length), bytes]);
}

function readMember(id: NodeId, body: Buffer): { member: Member; end: number } | string {
  const host = readText(body, TEXTS_AT);
  const zone = host && readText(body, host.end);
  if (host === undefined || zone === undefined) return 'the address of a node is truncated';
  const weight = body.readUInt16LE(4);
  if (weight === 0) return 'the weight of a node is 0';
  const member = {
    id,
    host: host.text,
    port: body.readUInt16LE(0),
    peerPort: body.readUInt16LE(2),
    zone: zone.text,
    weight,
  };
  return { member, end: zone.end };
}

function readText(bytes: Buffer, at: number): { text: string; end: number } | undefined {
  if (bytes.length <= at) return undefined;
  const end = at + 1 + bytes.readUInt8(at);
  return bytes.length < end ? undefined : { text: bytes.toString('utf8', at + 1, end), end };
}
