/** Which writes of the journal the main thread does itself. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import test, { type ExecutionContext } from 'ava';
import {
  INLINE_WRITE_BYTES_MAX,
  InlineWriteLimiter,
} from '../../../../../cluster/storage/disk/inline-write-limiter.js';
import { folderOf, journalOf, open, row } from './journaled-folder.js';
import { write } from './store-contract.js';

interface Disk {
  /** How long a write of the main thread takes, and how many bytes it takes at most. */
  takesMs: number;
  bytesMax: number;
  nowMs: number;
  readonly writers: ('main' | 'pool')[];
}

/** Notes who writes, and lets time pass only in writes. */
function watchDisk(t: ExecutionContext): Disk {
  const disk: Disk = { takesMs: 0, bytesMax: Number.POSITIVE_INFINITY, nowMs: 0, writers: [] };
  const { write: pooled, writeSync } = fs;
  const { now } = performance;
  performance.now = () => disk.nowMs;
  fs.write = ((...given: Parameters<typeof pooled>) => {
    disk.writers.push('pool');
    pooled(...given);
  }) as typeof pooled;
  fs.writeSync = ((handle: number, bytes: Buffer, from: number, length: number, at: number) => {
    disk.writers.push('main');
    disk.nowMs += disk.takesMs;
    return writeSync(handle, bytes, from, Math.min(length, disk.bytesMax), at);
  }) as typeof writeSync;
  syncBuiltinESMExports();
  t.teardown(() => {
    Object.assign(fs, { write: pooled, writeSync });
    performance.now = now;
    syncBuiltinESMExports();
  });
  return disk;
}

test.serial('the main thread writes a short row, the pool a long one and one that is synced', async (t) => {
  const store = await open(folderOf(t));
  await write(store, [row(1)]);
  const disk = watchDisk(t);
  let isAnswered = false;
  const answered = new Promise((resolve) => {
    store.write([row(2)], false, (error) => {
      isAnswered = true;
      resolve(error === undefined);
    });
  });
  t.deepEqual(disk.writers, ['main']);
  t.false(isAnswered, 'not during the call');
  t.true(await answered);
  await write(store, [row(3, 'x'.repeat(INLINE_WRITE_BYTES_MAX))]);
  await write(store, [row(4)], true);
  t.deepEqual(disk.writers, ['main', 'pool', 'pool']);
  await store.close();
});

test.serial('after a slow write the pool takes over for a while', async (t) => {
  const store = await open(folderOf(t));
  await write(store, [row(1)]);
  const disk = watchDisk(t);
  disk.takesMs = 100;
  await write(store, [row(2)]);
  disk.nowMs += 1000;
  await write(store, [row(3)]);
  disk.nowMs += 1000;
  await write(store, [row(4)]);
  t.deepEqual(disk.writers, ['main', 'pool', 'main']);
  await store.close();
});

test.serial('the pool writes the rest of a row that the system took in part', async (t) => {
  const dir = folderOf(t);
  const first = await open(dir);
  await write(first, [row(1)]);
  const disk = watchDisk(t);
  disk.bytesMax = 5;
  await write(first, [row(2)]);
  t.deepEqual(disk.writers, ['main', 'pool']);
  await first.close();
  const second = await open(dir);
  t.deepEqual(
    (await journalOf(second)).map(({ value }) => value.toString()),
    ['value 1', 'value 2'],
  );
  await second.close();
});

test('a disk that is always slow gets about a twentieth of the main thread', (t) => {
  const pace = new InlineWriteLimiter();
  let waitedMs = 0;
  for (let nowMs = 0; nowMs < 60_000; nowMs += 3) {
    if (!pace.allows(100, nowMs)) continue;
    pace.wrote(nowMs, nowMs + 3);
    waitedMs += 3;
  }
  t.is(Math.round(waitedMs / 600), 5);
});

test('one write that was held up for a moment changes nothing', (t) => {
  const pace = new InlineWriteLimiter();
  pace.wrote(1000, 1008);
  t.true(pace.allows(100, 1008));
});
