import test from 'ava';
import fc from 'fast-check';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import {
  cursorOf,
  FIRST_POSITION,
  HASH_MAX,
  hashOfCluster,
  positionOf,
} from '../../../../../cluster/services/scan/scan-position.js';

const MOST_PARTITIONS = 16384;

test('a cursor is the place that it was made of, and a double holds it exactly', (t) => {
  const partition = fc.integer({ min: 0, max: MOST_PARTITIONS - 1 });
  fc.assert(
    fc.property(partition, fc.integer({ min: 0, max: HASH_MAX - 1 }), (number, after) => {
      const place = { partition: number as Partition, after };
      const text = String(cursorOf(place));
      t.true(BigInt(text) < 2n ** 53n);
      t.is(String(Number(text)), text);
      t.deepEqual(positionOf(Number(text), MOST_PARTITIONS), place);
    }),
  );
});

test('a walk begins and ends with 0', (t) => {
  t.is(cursorOf(FIRST_POSITION), 0);
  t.is(cursorOf(undefined), 0);
  t.deepEqual(positionOf(0, 256), FIRST_POSITION);
});

test('a cursor behind the last partition is the end', (t) => {
  const aPartition = HASH_MAX + 1;
  t.is(positionOf(256 * aPartition, 256), undefined);
  t.is(positionOf(2 ** 53, MOST_PARTITIONS), undefined);
  t.is(positionOf(2 ** 64, MOST_PARTITIONS), undefined);
  t.deepEqual(positionOf(aPartition - 1, 2), { partition: 1 as Partition, after: 0 });
  t.is(positionOf(2 * aPartition - 1, 2), undefined);
});

test('a key has the same hash wherever the secret is the same, and is never before the beginning', (t) => {
  const [one, other] = [hashOfCluster('a secret of sixteen'), hashOfCluster('another of sixteen')];
  t.is(one('key'), hashOfCluster('a secret of sixteen')('key'));
  t.not(one('key'), other('key'));
  fc.assert(
    fc.property(fc.string(), (key) => {
      const hash = one(key);
      t.true(Number.isSafeInteger(hash) && hash > 0 && hash <= HASH_MAX);
    }),
  );
});
