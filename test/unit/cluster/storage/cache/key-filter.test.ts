import test from 'ava';
import * as fc from 'fast-check';
import { KeyFilter } from '../../../../../cluster/storage/cache/key-filter.js';
import { KeyHash } from '../../../../../cluster/storage/cache/key-hash.js';
import { longTest } from '../../../../long-test.js';

const MB = 1024 ** 2;
const hash = new KeyHash('secret');

test('the key filter has no false negatives', async (t) => {
  await fc.assert(
    fc.property(fc.array(fc.integer()), fc.constantFrom(0, MB), (hashes, bytesMax) => {
      const filter = new KeyFilter(() => bytesMax);
      for (const one of hashes) filter.add(one);
      t.true(hashes.every((one) => filter.mayHave(one)));
    }),
  );
});

test('the key filter keeps a low false positive rate as it grows', (t) => {
  const filter = new KeyFilter(() => 16 * MB);
  let falsePositives = 0;
  for (let i = 0; i < 400_000; i++) filter.add(hash.of(`key ${i}`));
  for (let i = 0; i < 100_000; i++) if (filter.mayHave(hash.of(`other ${i}`))) falsePositives++;
  t.true(falsePositives < 2000, `${falsePositives}`);
});

longTest('duplicate keys use no extra filter capacity', (t) => {
  const filter = new KeyFilter(() => MB);
  for (let i = 0; i < 3_000_000; i++) filter.add(hash.of(`key ${i % 50_000}`));
  t.false(filter.mayHave(hash.of('another')));
});

test('a full key filter reports every key as possibly present', (t) => {
  const filter = new KeyFilter(() => MB);
  for (let i = 0; i < 500_000; i++) filter.add(hash.of(`key ${i}`));
  t.true(filter.mayHave(hash.of('another')));
});

test('a filter uses more than half of its budget before it is full', (t) => {
  for (const bytesMax of [2 ** 16, 2 ** 17, 3 * 2 ** 16]) {
    const filter = new KeyFilter(() => bytesMax);
    let keys = 0;
    while (!filter.isFull) filter.add(Math.imul(++keys, 0x9e3779b1));
    t.true(2 * keys > bytesMax / 2 && 2 * keys < 1.05 * bytesMax, `${keys} keys in ${bytesMax} bytes`);
  }
});
