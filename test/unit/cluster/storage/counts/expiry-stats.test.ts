import test from 'ava';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import type { Entry } from '../../../../../cluster/storage/cache/entry.js';
import { EntryTable } from '../../../../../cluster/storage/cache/entry-table.js';
import { livenessOf, RECORD_TRAILER_BYTES } from '../../../../../cluster/storage/cache/record.js';
import { ExpiryStats } from '../../../../../cluster/storage/counts/expiry-stats.js';
import { EXPIRY_SAMPLE_STEPS } from '../../../../../cluster/storage/counts/limits.js';
import type { ActorId } from '../../../../../cluster/versioning/actor.js';
import { encodeObject } from '../../../../../cluster/versioning/codec.js';
import { addressAt } from '../../../address-at.js';

const NOW_MS = 1_000_000;
const KEY = { db: 0, address: addressAt(0 as Partition, 0, 'k') };
const TABLE = new EntryTable();

function recordOf(expiryMs: number, counter = 1): Buffer {
  const dot = { actor: '0011223344556677' as ActorId, counter };
  const object = encodeObject({
    clock: new Map([[dot.actor, counter]]),
    siblings: [{ dot, tombstone: false, expiryMs, value: Buffer.from('v') }],
  });
  return Buffer.concat([object, Buffer.alloc(RECORD_TRAILER_BYTES)]);
}

function entryOf(index: number, expiryMs: number): Entry {
  const entry = TABLE.add(addressAt(0 as Partition, 0, `k${index}`), 0);
  const record = recordOf(expiryMs);
  record.copy(entry.replaceRecord(record.length));
  entry.liveness = livenessOf(record);
  return entry;
}

test('a key counts as expired when its record is removed after expiry, but not when the same value is merged', (t) => {
  const stats = new ExpiryStats(
    { nowMs: () => NOW_MS },
    () => [],
    () => false,
  );
  const received: unknown[] = [];
  stats.onExpired = (address) => received.push(address);
  stats.recordRemoval(KEY, recordOf(NOW_MS + 1), recordOf(0, 2));
  stats.recordRemoval(KEY, recordOf(NOW_MS - 1), recordOf(NOW_MS - 1, 2));
  t.is(stats.expired, 0);
  stats.recordRemoval(KEY, recordOf(NOW_MS), recordOf(0, 2));
  stats.countSwept(() => stats.recordRemoval(KEY, recordOf(NOW_MS), undefined));
  t.is(stats.expiredBySweep, 1);
  t.is(stats.expired, 2);
  t.deepEqual(received, [KEY.address, KEY.address]);
  stats.reset();
  t.is(stats.expired, 0);
});

test('the average TTL is sampled from keys that have one', (t) => {
  const entries = [entryOf(0, 0), entryOf(1, NOW_MS + 1000), entryOf(2, NOW_MS + 3000), entryOf(3, NOW_MS - 5)];
  const stats = new ExpiryStats(
    { nowMs: () => NOW_MS },
    (db) => (db === 0 ? entries : []),
    () => false,
  );
  t.is(stats.averageTtlMs(0), 2000);
  t.is(stats.averageTtlMs(0), 2000);
  t.is(stats.averageTtlMs(1), 0);
});

test('a flush discards the average TTL, and flushed records are not sampled again', (t) => {
  const entries = [entryOf(0, NOW_MS + 9000), entryOf(1, NOW_MS + 1000)];
  const flushed: Buffer[] = [];
  const stats = new ExpiryStats(
    { nowMs: () => NOW_MS },
    () => entries,
    (_db, record) => flushed.some((one) => one.equals(record)),
  );
  t.is(stats.averageTtlMs(0), 5000);
  flushed.push(recordOf(NOW_MS + 9000));
  stats.flushed(0);
  t.is(stats.averageTtlMs(0), 1000);
});

test('a TTL sample visits a bounded number of keys, and the next one resumes there', (t) => {
  let visited = 0;
  function* many(): Generator<Entry> {
    for (let index = 0; index < 2 * EXPIRY_SAMPLE_STEPS; index++) {
      visited++;
      yield entryOf(index, index < EXPIRY_SAMPLE_STEPS ? 0 : NOW_MS + 700);
    }
  }
  const stats = new ExpiryStats({ nowMs: () => NOW_MS }, many, () => false);
  t.is(stats.averageTtlMs(0), 0);
  t.is(visited, EXPIRY_SAMPLE_STEPS);
  t.is(stats.averageTtlMs(0), 700);
  t.is(visited, 2 * EXPIRY_SAMPLE_STEPS);
});
