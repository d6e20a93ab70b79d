/** HOT PATH. Codecs for addresses and objects in messages. An address is `db u8 | slot u16 | length u32 | key`. */

import { type FieldReader, type FieldWriter, MalformedFields } from '../bytes/byte-fields.js';
import { type Codec, fieldsOf, maybe, TEXT, U8, U16 } from '../bytes/codecs.js';
import { Address, type KeyCursor } from '../ring/address.js';
import type { HashSlot, Partition } from '../ring/slots.js';
import { partitionOf, SLOT_COUNT, slotsOf } from '../ring/slots.js';
import { type ObjectBytes, objectError } from '../versioning/codec.js';
import { decodeSeen, encodeSeen } from '../versioning/collection.js';
import { withoutTrailer } from '../versioning/encoded.js';
import type { VersionVector } from '../versioning/object.js';

export function writeAddress(
  writer: FieldWriter,
  { partition, db, key }: Address,
  partitionCount: number,
): FieldWriter {
  return writer.u8(db).u16(slotsOf(partition, partitionCount).first).text(key);
}

export function readAddress(reader: FieldReader, partitionCount: number): Address {
  const [db, slot] = [reader.u8(), reader.u16() as HashSlot];
  if (slot >= SLOT_COUNT) throw new MalformedFields(`slot ${slot} does not exist`);
  return new Address(partitionOf(slot, partitionCount), db, reader.text());
}

export function checked<T extends Buffer | undefined>(object: T): T {
  const error = object && objectError(object);
  if (error !== undefined) throw new MalformedFields(`an object is malformed: ${error}`);
  return object;
}

export const OBJECT: Codec<ObjectBytes> = {
  write: (to, object) => to.bytes(withoutTrailer(object)),
  read: (from) => checked(from.bytes()),
};
export const CLOCK: Codec<VersionVector> = {
  write: (to, clock) => to.bytes(encodeSeen(clock)),
  read: (from) => decodeSeen(from.bytes()),
};
export const PARTITION = U16 as Codec<Partition>;
export const KEY_CURSOR = fieldsOf<KeyCursor>({ db: U8, key: TEXT });
/** The optional resume cursor of a partition scan. */
export const SCAN_CURSOR = maybe(KEY_CURSOR);

export function addressIn(partitionCount: number): Codec<Address> {
  return {
    write: (to, value) => writeAddress(to, value, partitionCount),
    read: (from) => readAddress(from, partitionCount),
  };
}

/** Memoizes codecs that contain addresses, rebuilding them only when the partition count changes. */
export function withAddresses<T>(build: (address: Codec<Address>) => T): (partitionCount: number) => T {
  let last: { partitionCount: number; built: T } | undefined;
  return (partitionCount) => {
    if (last?.partitionCount !== partitionCount) last = { partitionCount, built: build(addressIn(partitionCount)) };
    return last.built;
  };
}
