import test from 'ava';
import * as fc from 'fast-check';
import type { Address } from '../../../../../cluster/ring/address.js';
import { RecoveredRows } from '../../../../../cluster/storage/journal/recovered-rows.js';
import { addressAt } from '../../../address-at.js';
import { ManualWorld } from '../disk/manual-world.js';
import { PARTITIONS, partitionOfKey } from '../replica/opened-replica.js';
import { journalRowOf } from './journal-rows.js';

const { log } = new ManualWorld();

/** Builds one journal row per batch of keys. Each record is the sequence number of its write. */
function recoveredFrom(batches: readonly (readonly string[])[]): { rows: RecoveredRows; latest: Map<string, string> } {
  const latest = new Map<string, string>();
  let count = 0;
  const rows = batches.map((keys, index) => {
    const contents = keys.map((key) => {
      const record = `${count++}`;
      latest.set(key, record);
      return { partition: partitionOfKey(key), db: 0, key: Buffer.from(key, 'latin1'), record: Buffer.from(record) };
    });
    return { number: index + 1, bytes: journalRowOf(contents) };
  });
  return { rows: new RecoveredRows(PARTITIONS, rows, log), latest };
}

test('the latest record of each key is visited first, in any access order', async (t) => {
  const key = fc.constantFrom(
    '',
    'a',
    'ab',
    'abc',
    'key:1',
    'key:2',
    'key:12',
    'long:123:name',
    'long:124:name',
    'é\xff',
  );
  const step = fc.oneof(
    fc.record({ kind: fc.constant('key' as const), key }),
    fc.record({ kind: fc.constant('partition' as const), key }),
    fc.record({ kind: fc.constant('next' as const), count: fc.integer({ min: 1, max: 5 }) }),
  );
  await fc.assert(
    fc.property(
      fc.array(fc.array(key, { minLength: 1, maxLength: 6 }), { maxLength: 8 }),
      fc.array(step),
      (batches, steps) => {
        const { rows, latest } = recoveredFrom(batches);
        const firstSeen = new Map<string, string>();
        const visit = ({ key: name }: Address, record: Buffer): void => {
          if (!firstSeen.has(name)) firstSeen.set(name, record.toString());
        };
        for (const each of steps) {
          if (each.kind === 'next') rows.takeNext(each.count, visit);
          else {
            const partition = partitionOfKey(each.key);
            if (each.kind === 'key') rows.takeKey(addressAt(partition, 0, each.key), visit);
            else while (!rows.takePartition(partition, visit, 2));
            t.is(firstSeen.get(each.key), latest.get(each.key));
          }
        }
        while (!rows.isDrained) rows.takeNext(3, visit);
        t.deepEqual([...firstSeen].sort(), [...latest].sort());
      },
    ),
  );
});

test('a recovered partition can be taken in bounded steps', (t) => {
  const keys = Array.from({ length: 50_000 }, (_, i) => `key:${String(i).padStart(12, '0')}`);
  const { rows } = recoveredFrom([keys]);
  const partition = partitionOfKey(keys[0] ?? '');
  const counts: number[] = [];
  for (let isLast = false; !isLast;) {
    let visited = 0;
    isLast = rows.takePartition(partition, () => visited++, 500);
    counts.push(visited);
  }
  t.true(counts.length > 3 && Math.max(...counts) < 1_000, `${counts}`);
  t.is(
    counts.reduce((sum, count) => sum + count, 0),
    keys.filter((key) => partitionOfKey(key) === partition).length,
  );
});

test('recovering one key visits only a few other records', (t) => {
  const keys = Array.from({ length: 100_000 }, (_, i) => `key:${String(i).padStart(12, '0')}`);
  const { rows } = recoveredFrom([keys]);
  let visited = 0;
  for (const key of keys.slice(0, 100)) rows.takeKey(addressAt(partitionOfKey(key), 0, key), () => visited++);
  t.true(visited >= 100 && visited < 5_000, `${visited}`);
});
