/** Addresses and objects among the fields of a message. An address is `db u8 | slot u16 | length u32 | key`. */

import { Address } from '../ring/address.js';
import type { Slot } from '../ring/slots.js';
import { partitionOf, SLOT_COUNT, slotsOf } from '../ring/slots.js';
import { objectFault } from '../version/codec.js';
import { type FieldReader, type FieldWriter, MalformedFields } from './byte-fields.js';

export function writeAddress(
  writer: FieldWriter,
  { partition, db, key }: Address,
  partitionCount: number,
): FieldWriter {
  return writer.u8(db).u16(slotsOf(partition, partitionCount).first).text(key);
}

export function readAddress(reader: FieldReader, partitionCount: number): Address {
  const [db, slot] = [reader.u8(), reader.u16() as Slot];
  if (slot >= SLOT_COUNT) throw new MalformedFields(`slot ${slot} does not exist`);
  return new Address(partitionOf(slot, partitionCount), db, reader.text());
}

export function checked<T extends Buffer | undefined>(object: T): T {
  const fault = object && objectFault(object);
  if (fault !== undefined) throw new MalformedFields(`an object is malformed: ${fault}`);
  return object;
}
