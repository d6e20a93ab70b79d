/**
 * What nodes tell each other about those who wait: the bodies of `QUERY_KIND.waiting`, and of their answers. Little-endian;
 * append-only.
 *
 * ```
 *   enter   u8 1 | count u32 | count × (id u64 | type u8 | db u8 | length u32, key)    to the lead. A stream has a group too, or none
 *   leave   u8 2 | as enter                                                          to the lead
 *   call    u8 3 | id u64 | length u32, key        by the lead: there is something in the key, or in any if it is left out. The answer
 *                                                  is an outcome, u8
 * ```
 */
import { Address, DB_COUNT } from '../ring/address.js';
import { type CollectionType, TYPES } from '../version/collection.js';
import { FieldReader, FieldWriter, MalformedFields } from '../wire/byte-fields.js';
import type { Outcome } from './line.js';

const CODES = { enter: 1, leave: 2, call: 3 } as const;
/** Append-only. */
const OUTCOMES: readonly Outcome[] = ['served', 'nothing', 'gone'];

/** Somebody, and a key for which it waits. */
export interface WaiterAtKey {
  readonly id: number;
  readonly type: CollectionType;
  /** For a stream: the group of consumers to which it belongs, as a binary string. Undefined: it only reads. */
  readonly group?: string;
  readonly address: Address;
}

export type WaitingMessage =
  | { readonly kind: 'enter' | 'leave'; readonly places: readonly WaiterAtKey[] }
  | { readonly kind: 'call'; readonly id: number; readonly key?: string };

export function encodeMessage(message: WaitingMessage): Buffer {
  const writer = new FieldWriter().u8(CODES[message.kind]);
  if (message.kind === 'call') {
    writer.u64(message.id);
    return (message.key === undefined ? writer : writer.text(message.key)).finish();
  }
  writer.u32(message.places.length);
  for (const { id, type, group, address } of message.places) {
    writer.u64(id).u8(TYPES.indexOf(type)).u8(address.db).text(address.key);
    if (type === 'stream') writer.optionalBytes(group === undefined ? undefined : Buffer.from(group, 'latin1'));
  }
  return writer.finish();
}

/** Throws `MalformedFields`. */
export function decodeMessage(body: Buffer, partitionCount: number): WaitingMessage {
  const reader = new FieldReader(body);
  const code = reader.u8();
  if (code === CODES.call) {
    const id = reader.u64();
    return reader.isAtEnd() ? { kind: 'call', id } : { kind: 'call', id, key: reader.text() };
  }
  if (code !== CODES.enter && code !== CODES.leave) throw new MalformedFields(`a message ${code} is not known`);
  const places: WaiterAtKey[] = [];
  for (let left = reader.u32(); left > 0; left--) {
    const [id, type, db] = [reader.u64(), TYPES[reader.u8()], reader.u8()];
    if (type === undefined || db >= DB_COUNT) throw new MalformedFields('a type or a database does not exist');
    const address = Address.of(db, reader.bytes(), partitionCount);
    const group = type === 'stream' ? reader.optionalBytes()?.toString('latin1') : undefined;
    places.push({ id, type, address, ...(group !== undefined && { group }) });
  }
  return { kind: code === CODES.enter ? 'enter' : 'leave', places };
}

export function encodeOutcome(outcome: Outcome): Buffer {
  return Buffer.of(OUTCOMES.indexOf(outcome));
}

/** A node that can't answer has nobody waiting. */
export function decodeOutcome(answer: Buffer): Outcome {
  return OUTCOMES[answer[0] ?? OUTCOMES.length] ?? 'gone';
}
