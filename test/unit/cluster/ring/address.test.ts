import test from 'ava';
import * as fc from 'fast-check';
import {
  type Address,
  addressName,
  compareCursors,
  elementName,
  isElement,
  ownerKey,
  parseAddressName,
} from '../../../../cluster/ring/address.js';
import { Partitioner } from '../../../../cluster/ring/partitioner.js';

const PARTITIONS = 64;
const binary = fc.uint8Array({ maxLength: 6 }).map((bytes) => Buffer.from(bytes).toString('latin1'));
const databases = fc.nat({ max: 127 });

function ownerAt(db: number, key: string): Address {
  return new Partitioner(PARTITIONS).addressOf(db, Buffer.from(key, 'latin1'));
}

test('an element address encodes its owner and name, and is in the partition of its owner', async (t) => {
  await fc.assert(
    fc.property(databases, binary, binary, (db, key, name) => {
      const owner = ownerAt(db, key);
      const element = owner.element(name);
      t.is(element.partition, owner.partition);
      t.is(ownerKey(element), key);
      t.is(elementName(element), name);
      t.true(isElement(element));
      t.is(ownerKey(owner), key);
      t.false(isElement(owner));
    }),
  );
  const long = 'k'.repeat(65_536);
  t.is(ownerKey(ownerAt(0, long).element('e')), long);
});

test('the elements of one owner are contiguous and sorted by name', async (t) => {
  await fc.assert(
    fc.property(databases, binary, binary, binary, binary, binary, (db, key, first, second, otherKey, other) => {
      const owner = ownerAt(db, key);
      const names = [first, second].sort();
      const [from, to] = names.map((name) => owner.element(name));
      if (from === undefined || to === undefined) return;
      t.is(Math.sign(compareCursors(from, to)), names[0] === names[1] ? 0 : -1);
      const foreign = ownerAt(db, otherKey).element(other);
      const isBetween = compareCursors(from, foreign) < 0 && compareCursors(foreign, to) < 0;
      if (otherKey !== key) t.false(isBetween);
    }),
  );
});

test('an address name round-trips its database and key, so names are unique', async (t) => {
  const keys = fc.string({ unit: fc.constantFrom('\0', '\x01', 'a'), maxLength: 4 });
  await fc.assert(
    fc.property(fc.constantFrom(0, 1, 97, 128), keys, (db, key) => {
      t.deepEqual(parseAddressName(addressName(db, key)), { db, key });
    }),
  );
});
