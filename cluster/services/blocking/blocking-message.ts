/**
 * HOT PATH. Messages about blocked clients: the bodies of `QUERY_KIND.waiting` and its responses. Little-endian;
 * append-only.
 *
 * ```
 *   enter   u8 1 | count u32 | count × (id u64 | type u8 | db u8 | length u32, key)
 *                  to the leader: registers waiters. For a stream, an optional consumer group follows
 *   leave   u8 2 | as enter
 *                  to the leader: deregisters waiters
 *   call    u8 3 | id u64 | length u32, key
 *                  from the leader: wakes a waiter for this key, or for any key if omitted. Response: outcome u8
 *   sets    u8 4 | count u32 | count × id u64 | count u32 | count × (id u64 | type u8 | length u32, keys)
 *                  to the leader: waiters with many keys that leave, then those that enter. For a stream (since version
 *                  17), an optional consumer group and a digest u32 follow the keys
 *   contested  u8 5 | as enter
 *                  to the leader. Response: for each key u8, the clients ahead (`AHEAD`)
 *   keys    any number of (db u8 | length u32, key)
 * ```
 */

import { FieldReader, FieldWriter, MalformedFields } from '../../bytes/byte-fields.js';
import { type Address, DB_COUNT } from '../../ring/address.js';
import type { Partitioner } from '../../ring/partitioner.js';
import { TYPES } from '../../types/table.js';
import type { CollectionType } from '../../versioning/collection.js';
import type { Ahead, Outcome } from './wait-queue.js';

const CODES = { enter: 1, leave: 2, call: 3, sets: 4, contested: 5 } as const;
/** The indexes are part of the wire format: only append new outcomes. */
const OUTCOMES: readonly Outcome[] = ['served', 'nothing', 'gone'];
/**
 * Likewise. `unknown`: the node is not the confirmed leader. `empty`: the list or sorted set has no elements.
 * Protocol 15 responds at once, with 1 if any client waits.
 */
export const AHEAD: readonly (Ahead | 'unknown' | 'empty')[] = ['none', 'idle', 'waking', 'unknown', 'empty'];

/** A blocked client and one of its keys. */
export interface WaiterAtKey {
  readonly id: number;
  readonly type: CollectionType;
  /** For a stream: the consumer group, as a binary string. Undefined for a plain reader. */
  readonly group?: string;
  readonly address: Address;
}

/** A blocked client, with the subset of its keys that one node leads. */
export interface WaiterAtSet extends Pick<WaiterAtKey, 'id' | 'type' | 'group'> {
  /** The keys, encoded by `encodeKeys`. */
  readonly keys: string;
  /** For streams: the digest of the versions in which the client has found nothing (`key-versions.ts`). */
  readonly digest?: number;
}

export interface SetChanges {
  readonly left: readonly number[];
  readonly entered: readonly WaiterAtSet[];
}

export type BlockingMessage =
  | ({ readonly kind: 'sets' } & SetChanges)
  | { readonly kind: 'enter' | 'leave'; readonly entries: readonly WaiterAtKey[] }
  | { readonly kind: 'contested'; readonly entries: readonly WaiterAtKey[] }
  | { readonly kind: 'call'; readonly id: number; readonly key?: string };

export function encodeMessage(message: BlockingMessage): Buffer {
  const writer = new FieldWriter().u8(CODES[message.kind]);
  if (message.kind === 'call') {
    writer.u64(message.id);
    return (message.key === undefined ? writer : writer.text(message.key)).finish();
  }
  if (message.kind === 'sets') {
    writer.u32(message.left.length);
    for (const id of message.left) writer.u64(id);
    writer.u32(message.entered.length);
    for (const { id, type, keys, group, digest = 0 } of message.entered) {
      writer.u64(id).u8(TYPES.indexOf(type)).text(keys);
      if (type === 'stream') writeGroup(writer, group).u32(digest);
    }
    return writer.finish();
  }
  writer.u32(message.entries.length);
  for (const { id, type, group, address } of message.entries) {
    writer.u64(id).u8(TYPES.indexOf(type)).u8(address.db).text(address.key);
    if (type === 'stream') writeGroup(writer, group);
  }
  return writer.finish();
}

function writeGroup(writer: FieldWriter, group: string | undefined): FieldWriter {
  return writer.optionalBytes(group === undefined ? undefined : Buffer.from(group, 'latin1'));
}

function readGroup(reader: FieldReader): Pick<WaiterAtKey, 'group'> {
  const group = reader.optionalBytes()?.toString('latin1');
  return group === undefined ? {} : { group };
}

/** Throws `MalformedFields`. */
export function decodeMessage(body: Buffer, partitioner: Partitioner): BlockingMessage {
  const reader = new FieldReader(body);
  const code = reader.u8();
  if (code === CODES.call) {
    const id = reader.u64();
    return reader.isAtEnd() ? { kind: 'call', id } : { kind: 'call', id, key: reader.text() };
  }
  if (code === CODES.sets) return readSets(reader);
  const kind = (['enter', 'leave', 'contested'] as const).find((each) => CODES[each] === code);
  if (kind === undefined) throw new MalformedFields(`unknown message code ${code}`);
  const entries: WaiterAtKey[] = [];
  for (let left = reader.u32(); left > 0; left--) {
    const [id, type, db] = [reader.u64(), TYPES[reader.u8()], reader.u8()];
    if (type === undefined || db >= DB_COUNT) throw new MalformedFields('invalid collection type or database number');
    const address = partitioner.addressOf(db, reader.bytes());
    entries.push({ id, type, address, ...(type === 'stream' && readGroup(reader)) });
  }
  return { kind, entries };
}

function readSets(reader: FieldReader): BlockingMessage {
  const left: number[] = [];
  const entered: WaiterAtSet[] = [];
  for (let count = reader.u32(); count > 0; count--) left.push(reader.u64());
  for (let count = reader.u32(); count > 0; count--) {
    const [id, type] = [reader.u64(), TYPES[reader.u8()]];
    if (type === undefined) throw new MalformedFields('invalid collection type');
    entered.push({
      id,
      type,
      keys: reader.text(),
      ...(type === 'stream' && { ...readGroup(reader), digest: reader.u32() }),
    });
  }
  return { kind: 'sets', left, entered };
}

/**
 * Encodes a key set as a binary string. The leader uses the string as a map key, so it need not decode a set that it
 * has seen before.
 */
export function encodeKeys(addresses: readonly Address[]): string {
  const writer = new FieldWriter();
  for (const { db, key } of addresses) writer.u8(db).text(key);
  return writer.finish().toString('latin1');
}

/** Throws `MalformedFields`. */
export function decodeKeys(keys: string, partitioner: Partitioner): Address[] {
  const reader = new FieldReader(Buffer.from(keys, 'latin1'));
  const addresses: Address[] = [];
  while (!reader.isAtEnd()) {
    const db = reader.u8();
    if (db >= DB_COUNT) throw new MalformedFields('invalid database number');
    addresses.push(partitioner.addressOf(db, reader.bytes()));
  }
  return addresses;
}

export function encodeOutcome(outcome: Outcome): Buffer {
  return Buffer.of(OUTCOMES.indexOf(outcome));
}

/** An empty or unknown response counts as `gone`. */
export function decodeOutcome(response: Buffer): Outcome {
  return OUTCOMES[response[0] ?? OUTCOMES.length] ?? 'gone';
}
