import test from 'ava';
import * as fc from 'fast-check';
import { deriveKeys } from '../../../../../cluster/replicated-config/cluster-keys.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import {
  cursorOf,
  FIRST_POSITION,
  HASH_MAX,
  hashOfCluster,
  positionOf,
} from '../../../../../cluster/services/scan/scan-position.js';

const PARTITIONS_MAX = 16384;

test('a cursor round-trips its position and fits exactly in a double', async (t) => {
  const partition = fc.integer({ min: 0, max: PARTITIONS_MAX - 1 });
  await fc.assert(
    fc.property(partition, fc.integer({ min: 0, max: HASH_MAX - 1 }), (number, after) => {
      const position = { partition: number as Partition, after };
      const text = String(cursorOf(position));
      t.true(BigInt(text) < 2n ** 53n);
      t.is(String(Number(text)), text);
      t.deepEqual(positionOf(Number(text), PARTITIONS_MAX), position);
    }),
  );
});

test('a walk begins and ends with 0', (t) => {
  t.is(cursorOf(FIRST_POSITION), 0);
  t.is(cursorOf(undefined), 0);
  t.deepEqual(positionOf(0, 256), FIRST_POSITION);
});

test('a cursor past the last partition ends the scan', (t) => {
  const partitionSpan = HASH_MAX + 1;
  t.is(positionOf(256 * partitionSpan, 256), undefined);
  t.is(positionOf(2 ** 53, PARTITIONS_MAX), undefined);
  t.is(positionOf(2 ** 64, PARTITIONS_MAX), undefined);
  t.deepEqual(positionOf(partitionSpan - 1, 2), { partition: 1 as Partition, after: 0 });
  t.is(positionOf(2 * partitionSpan - 1, 2), undefined);
});

test('the scan hash of a key depends on the secret and is always positive', async (t) => {
  const [one, other] = [
    hashOfCluster(deriveKeys('a secret of sixteen', 0).scan),
    hashOfCluster(deriveKeys('another of sixteen', 0).scan),
  ];
  t.is(one('key'), hashOfCluster(deriveKeys('a secret of sixteen', 0).scan)('key'));
  t.not(one('key'), other('key'));
  await fc.assert(
    fc.property(fc.string(), (key) => {
      const hash = one(key);
      t.true(Number.isSafeInteger(hash) && hash > 0 && hash <= HASH_MAX);
    }),
  );
});
