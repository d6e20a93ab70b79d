import { type Codec, fieldsOf, mapped, TEXT, U8, U16 } from '../bytes/codecs.js';
import { Address } from './address.js';
import type { Partition } from './slots.js';

/** An address in a stored value. Messages carry a slot in place of the partition (`wire/row-fields.ts`). */
export const STORED_ADDRESS = mapped(fieldsOf({ partition: U16 as Codec<Partition>, db: U8, key: TEXT }), {
  toValue: ({ partition, db, key }) => new Address(partition, db, key),
  toFields: (address) => address,
});
