import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { isLiveRecord } from '../../../../../cluster/storage/cache/record.js';
import { openRocksStore } from '../../../../../cluster/storage/disk/rocks-store.js';
import { BUFFER, type Durability, FSYNC, LOG } from '../../../../../cluster/storage/replica/replica.js';
import { objectLength } from '../../../../../cluster/versioning/encoded.js';
import { ManualWorld } from '../disk/manual-world.js';
import { PARTITIONS } from './opened-replica.js';
import { StoredReplica } from './stored-replica.js';

test('a replica on RocksDB keeps writes of every durability across a restart', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-replica-'));
  t.teardown(() => rmSync(dir, { recursive: true, force: true }));
  const world = new ManualWorld();
  const first = await StoredReplica.open(await openRocksStore(dir), world);
  const expected = new Map<string, Buffer>();
  const put = async (key: string, durability: Durability, tombstone: boolean) => {
    expected.set(key, await first.put(key, tombstone ? undefined : Buffer.alloc(100, key), durability));
  };

  for (let round = 0; round < 5; round++) {
    for (let from = 0; from < 1000; from += 250) {
      const puts: Promise<void>[] = [];
      for (let i = from; i < from + 250; i++) {
        const durability = i % 50 === 0 ? FSYNC : i % 2 === 0 ? LOG : BUFFER;
        puts.push(put(`key ${i}`, durability, (i + round) % 7 === 0));
      }
      await Promise.all(puts);
    }
  }
  const { batches, batchedRows, evictions } = first.replica.stats();
  t.true(batchedRows / batches > 10, `${batchedRows} rows in ${batches} batches`);
  t.true(evictions > 0);
  await first.close();

  const second = await StoredReplica.open(await openRocksStore(dir), world);
  const partitions = Array.from({ length: PARTITIONS }, (_, partition) => partition as Partition);
  t.is(second.replica.counts.live(0, partitions), [...expected.values()].filter(isLiveRecord).length);
  const found = new Map<string, Buffer>();
  for (const partition of partitions) {
    await second.replica.scans.scanPartition(partition, (rows) => {
      for (const { address, record } of rows) found.set(address.key, record);
      return true;
    });
  }
  t.is(found.size, expected.size);
  for (const [key, record] of expected) {
    t.true(
      found
        .get(key)
        ?.subarray(0, objectLength(record))
        .equals(record.subarray(0, objectLength(record))),
    );
  }
  await second.close();
  t.true((world.recorded.get('store write') ?? 0) > 0);
  t.true((world.recorded.get('store read') ?? 0) > 0);
});
