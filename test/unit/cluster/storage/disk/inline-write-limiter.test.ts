/** Tests which journal writes run on the main thread and which go to the thread pool. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import test, { type ExecutionContext } from 'ava';
import {
  INLINE_WRITE_BYTES_MAX,
  InlineWriteLimiter,
} from '../../../../../cluster/storage/disk/inline-write-limiter.js';
import { journalOf, open, row, tempStoreDir } from './journal-fixture.js';
import { write } from './store-contract.js';

interface Disk {
  /** Duration of a main-thread write, and the maximum bytes that one call writes. */
  latencyMs: number;
  bytesMax: number;
  nowMs: number;
  readonly writers: ('main' | 'pool')[];
}

/** Records which thread performs each write, and fakes the clock so that only writes advance it. */
function watchDisk(t: ExecutionContext): Disk {
  const disk: Disk = { latencyMs: 0, bytesMax: Number.POSITIVE_INFINITY, nowMs: 0, writers: [] };
  const { write: pooled, writeSync } = fs;
  const { now } = performance;
  performance.now = () => disk.nowMs;
  fs.write = ((...args: Parameters<typeof pooled>) => {
    disk.writers.push('pool');
    pooled(...args);
  }) as typeof pooled;
  fs.writeSync = ((handle: number, bytes: Buffer, from: number, length: number, at: number) => {
    disk.writers.push('main');
    disk.nowMs += disk.latencyMs;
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

test.serial('the main thread writes small rows, and the thread pool writes large or synced ones', async (t) => {
  const store = await open(tempStoreDir(t));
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
  t.false(isAnswered, 'the callback is asynchronous');
  t.true(await answered);
  await write(store, [row(3, 'x'.repeat(INLINE_WRITE_BYTES_MAX))]);
  await write(store, [row(4)], true);
  t.deepEqual(disk.writers, ['main', 'pool', 'pool']);
  await store.close();
});

test.serial('after a slow write the pool takes over for a while', async (t) => {
  const store = await open(tempStoreDir(t));
  await write(store, [row(1)]);
  const disk = watchDisk(t);
  disk.latencyMs = 100;
  await write(store, [row(2)]);
  disk.nowMs += 1000;
  await write(store, [row(3)]);
  disk.nowMs += 1000;
  await write(store, [row(4)]);
  t.deepEqual(disk.writers, ['main', 'pool', 'main']);
  await store.close();
});

test.serial('the thread pool completes a partial write', async (t) => {
  const dir = tempStoreDir(t);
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

test('a consistently slow disk blocks the main thread about 5 % of the time', (t) => {
  const limiter = new InlineWriteLimiter();
  let waitedMs = 0;
  for (let nowMs = 0; nowMs < 60_000; nowMs += 3) {
    if (!limiter.allows(100, nowMs)) continue;
    limiter.wrote(nowMs, nowMs + 3);
    waitedMs += 3;
  }
  t.is(Math.round(waitedMs / 600), 5);
});

test('one slightly slow write does not disable inline writes', (t) => {
  const limiter = new InlineWriteLimiter();
  limiter.wrote(1000, 1008);
  t.true(limiter.allows(100, 1008));
});
