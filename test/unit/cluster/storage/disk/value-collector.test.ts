/** Tests garbage collection of value files. */
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import * as fc from 'fast-check';
import { type Store, StoreError } from '../../../../../cluster/ports/store.js';
import { kindRange, STORAGE_KIND } from '../../../../../cluster/storage/disk/layout.js';
import { ValueFiles } from '../../../../../cluster/storage/disk/node-value-files.js';
import { pause } from '../../../../../scripts/harness/processes/wait.js';
import { longTest } from '../../../../long-test.js';
import { byMode } from '../../../../run-mode.js';
import { MemoryStore } from '../../../../simulation/world/memory-store.js';
import { draws } from '../../../draws.js';
import { ManualTimers } from './manual-world.js';
import { write } from './store-contract.js';
import {
  CHECKPOINT_MS,
  checkpoint,
  collectUntil,
  dataKey,
  deletion,
  long,
  openOver,
  openValues,
  ROUND_MS,
  settled,
  short,
  tempStoreDir,
  textOf,
  valueFilesOf,
} from './value-fixture.js';

const FILE_BYTES = 20_000;

test('the space of overwritten values is reclaimed once no reader needs it', async (t) => {
  const fixture = await openValues(tempStoreDir(t), FILE_BYTES);
  const { dir, store } = fixture;
  const keys = Array.from({ length: 10 }, (_, i) => `k${i}`);
  await write(
    store,
    keys.map((key) => long(key, 'old')),
  );
  await checkpoint(fixture);
  const { from, to } = kindRange(STORAGE_KIND.data);
  const scan = store.scan(from, to);
  for (let version = 0; version < 20; version++) {
    for (const key of keys) await write(store, [long(key, `${version}`)]);
    await checkpoint(fixture);
  }
  const [oldest = ''] = valueFilesOf(dir);
  await collectUntil(fixture, () => bytesOf(dir) < 100_000);
  t.is(valueFilesOf(dir)[0], oldest, 'the scan may still need it');
  const rows = await scan.next(100);
  t.deepEqual(
    rows.map(({ value }) => value.toString().replace(/\.+$/, '')),
    keys.map(() => 'old'),
  );
  await scan.close();
  await collectUntil(fixture, () => !valueFilesOf(dir).includes(oldest));
  for (const key of keys) t.is(await textOf(store, key), '19');
  await store.close();
  const reopened = await openValues(dir);
  for (const key of keys) t.is(await textOf(reopened.store, key), '19');
  await reopened.store.close();
});

test('a partly filled value file is reclaimed once large writes stop', async (t) => {
  const fixture = await openValues(tempStoreDir(t));
  const { dir, store } = fixture;
  for (let i = 0; i < 50; i++) await write(store, [long(`k${i}`, 'expires', 100_000)]);
  await checkpoint(fixture);
  for (let i = 0; i < 50; i++) await write(store, [short(`k${i}`, 'has expired')]);
  await collectUntil(fixture, () => valueFilesOf(dir).length === 0);
  await write(store, [long('k1', 'new')]);
  await checkpoint(fixture);
  await store.close();
  const reopened = await openValues(dir);
  t.is(await textOf(reopened.store, 'k0'), 'has expired');
  t.is(await textOf(reopened.store, 'k1'), 'new');
  await reopened.store.close();
});

longTest('writes during the collection of one file trigger the collection of more files', async (t) => {
  const fixture = await openValues(tempStoreDir(t), 2_000_000);
  const { dir, store, timers } = fixture;
  const writeFiles = async (): Promise<void> => {
    for (let i = 0; i < 300; i++) await write(store, [long('k', `${i}`, 100_000)]);
  };
  await writeFiles();
  await checkpoint(fixture);
  // Some files are now due for collection. The first write starts on one, which cannot finish because the fake clock
  // does not advance.
  await writeFiles();
  const endMs = timers.elapsedMs + ROUND_MS - 2 * CHECKPOINT_MS;
  while (bytesOf(dir) > 40_000_000 && timers.elapsedMs < endMs) {
    await timers.advance(1);
    await textOf(store, 'k');
  }
  t.true(bytesOf(dir) <= 40_000_000, `${bytesOf(dir)}`);
  await store.close();
});

test('writes pay for deleting more garbage than they add, so a backlog shrinks', async (t) => {
  const fixture = await openValues(tempStoreDir(t), 2_000_000);
  const { dir, store, timers } = fixture;
  const writeFiles = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) await write(store, [long('k', `${i}`, 2_100_000)]);
  };
  await writeFiles(10);
  await checkpoint(fixture);
  const backlog = valueFilesOf(dir).slice(0, 6);
  await writeFiles(3);
  const left = (): string[] => valueFilesOf(dir).filter((name) => backlog.includes(name));
  // Skip the collector's pauses with the clock stopped, so that its periodic round never adds to the budget.
  const { after } = timers;
  timers.after = (_delayMs, callback) => after.call(timers, 0, callback);
  await timers.advance(CHECKPOINT_MS);
  for (const endMs = Date.now() + 30_000; left().length > 0 && Date.now() < endMs; await pause(1))
    await timers.advance(0);
  t.deepEqual(left(), []);
  await store.close();
});

test('the larger window for a backlog reads many wide values at once', async (t) => {
  const { dir, store } = await openValues(tempStoreDir(t));
  for (let i = 0; i < 80; i++) await write(store, [long('k', `${i}`, 100_000)]);
  await store.close();
  const files = new ValueFiles(join(dir, 'values'), 0);
  const counts: number[] = [];
  for await (const rows of files.rows(files.all[0], 0, 4_000_000)) counts.push(rows.length);
  files.close();
  t.deepEqual(counts, [40, 40]);
});

test('live values are moved out of a file that is mostly garbage', async (t) => {
  const fixture = await openValues(tempStoreDir(t), FILE_BYTES);
  const { dir, store } = fixture;
  for (let i = 0; i < 10; i++) await write(store, [long(i === 3 ? 'kept' : 'k', `${i}`)]);
  await checkpoint(fixture);
  const [oldest = ''] = valueFilesOf(dir);
  await collectUntil(fixture, () => !valueFilesOf(dir).includes(oldest));
  t.is(await textOf(store, 'kept'), '3');
  await write(store, [deletion('kept'), deletion('k')]);
  await write(store, [short('last', 'x')]);
  await collectUntil(fixture, () => valueFilesOf(dir).length <= 1);
  await store.close();
});

test('values deleted before a restart are reclaimed after it, even without writes', async (t) => {
  const dir = tempStoreDir(t);
  const first = await openValues(dir, FILE_BYTES);
  const keys = Array.from({ length: 20 }, (_, i) => `k${i}`);
  for (const key of keys) await write(first.store, [long(key, 'x')]);
  await write(first.store, keys.map(deletion));
  await first.store.close();
  const second = await openValues(dir, FILE_BYTES);
  await collectUntil(second, () => valueFilesOf(dir).length === 0);
  await second.store.close();
  t.deepEqual(valueFilesOf(dir), []);
});

test('the collector scans no files when idle, and leaves no timer when closed', async (t) => {
  const fixture = await openValues(tempStoreDir(t), FILE_BYTES);
  const { rocks, store, timers } = fixture;
  const { get } = rocks;
  let reads = 0;
  rocks.get = (...args) => {
    reads++;
    get.apply(rocks, args);
  };
  for (let i = 0; i < 20; i++) await write(store, [long(`k${i}`, 'x')]);
  await checkpoint(fixture);
  for (const change of [short('k1', 'x'), deletion('k2')]) {
    await write(store, [change]);
    const before = reads;
    await collectUntil(fixture, () => reads > before);
    // Wait until the collector is idle: 100 rounds pass with only the test's own reads.
    for (let last = -1; reads !== last + 100;) {
      last = reads;
      for (let round = 0; round < 100; round++) {
        await timers.advance(ROUND_MS);
        await textOf(store, 'k3');
      }
    }
  }
  await store.close();
  t.is(timers.waiting, 0);
});

test('a corrupt value file is kept, and its intact values stay readable', async (t) => {
  const dir = tempStoreDir(t);
  const first = await openValues(dir, FILE_BYTES);
  for (let i = 0; i < 10; i++) await write(first.store, [long(i === 3 ? 'kept' : 'k', `${i}`)]);
  await first.store.close();
  const [oldest = ''] = valueFilesOf(dir);
  const path = join(dir, 'values', oldest);
  const bytes = readFileSync(path);
  bytes.writeUInt8(bytes.readUInt8(0) ^ 1, 0);
  writeFileSync(path, bytes);
  const second = await openValues(dir, FILE_BYTES);
  await write(second.store, [short('other', 'x')]);
  await collectUntil(second, () => second.log.errors().length > 0);
  t.deepEqual(second.log.errors(), ['a value file is damaged; keeping it because parts may still be readable']);
  t.is(await textOf(second.store, 'kept'), '3');
  await second.store.close();
  t.true(valueFilesOf(dir).includes(oldest));
});

test('a value file is kept while RocksDB cannot store the new locations of its values', async (t) => {
  const timers = new ManualTimers();
  const inner = new MemoryStore(timers);
  const fixture = await openOver(inner, timers, tempStoreDir(t), FILE_BYTES);
  const { dir, store } = fixture;
  for (let i = 0; i < 10; i++) {
    await settled(timers, write(store, [long(i === 3 ? 'kept' : 'k', `${i}`)]));
  }
  const [oldest = ''] = valueFilesOf(dir);
  await collectUntil(fixture, () => inner.disk.rows.has(dataKey('kept').toString('latin1')));
  const { write: original } = inner;
  inner.write = (writes, sync, done) => {
    if (writes.length === 0) original.call(inner, writes, sync, done);
    else timers.after(0, () => done(new StoreError('no room')));
  };
  await collectUntil(fixture, () => fixture.log.lines.length > 0);
  for (let round = 0; round < 100; round++) {
    await timers.advance(ROUND_MS);
    t.is(await settled(timers, textOf(store, 'kept')), '3');
  }
  t.true(valueFilesOf(dir).includes(oldest));
  inner.write = original;
  await collectUntil(fixture, () => !valueFilesOf(dir).includes(oldest));
  t.is(await settled(timers, textOf(store, 'kept')), '3');
  await settled(timers, store.close());
});

test('a value overwritten just before relocation is not resurrected', async (t) => {
  const timers = new ManualTimers();
  let latencyMs = 0;
  const inner = new MemoryStore(timers, { latencyMs: () => latencyMs });
  const fixture = await openOver(inner, timers, tempStoreDir(t), FILE_BYTES);
  const { dir, store } = fixture;
  for (let i = 0; i < 10; i++) await settled(timers, write(store, [long(i === 3 ? 'kept' : 'k', `${i}`)]));
  const [oldest = ''] = valueFilesOf(dir);
  const kept = dataKey('kept');
  await collectUntil(fixture, () => inner.disk.rows.has(kept.toString('latin1')));
  let written: Promise<void> | undefined;
  const { get } = inner;
  inner.get = (key, done) => {
    if (written === undefined && key.equals(kept)) {
      // The overwrite is submitted to the inner store, but completes slowly.
      latencyMs = 50;
      written = write(store, [short('kept', 'new')]);
      latencyMs = 0;
    }
    get.call(inner, key, done);
  };
  await collectUntil(fixture, () => !valueFilesOf(dir).includes(oldest));
  t.not(written, undefined);
  t.is(await settled(timers, textOf(store, 'kept')), 'new');
  await settled(timers, store.close());
});

test('every key keeps its latest value under random writes during relocation', async (t) => {
  const step = fc.record({
    key: fc.nat(9),
    as: fc.constantFrom('long' as const, 'long' as const, 'short' as const, 'deleted' as const),
    pauseMs: fc.constantFrom(0, 0, 0, 5, 100, 1_000, ROUND_MS),
  });
  const latencies = draws(fc.constantFrom(0, 0, 1, 5, 50));
  const property = fc.property(fc.array(step, { minLength: 50, maxLength: 200 }), latencies, async (steps, latency) => {
    const timers = new ManualTimers();
    const options = { latencyMs: latency };
    const inner = new MemoryStore(timers, options);
    const fixture = await openOver(inner, timers, tempStoreDir(t), FILE_BYTES);
    const { dir, store } = fixture;
    const latest = new Map<string, string | undefined>();
    const written: Promise<void>[] = [];
    const check = async (of: Store): Promise<void> => {
      for (const [key, text] of latest) t.is(await settled(timers, textOf(of, key)), text, key);
    };
    for (const [version, { key, as, pauseMs }] of steps.entries()) {
      latest.set(`${key}`, as === 'deleted' ? undefined : `${version}`);
      const row = as === 'deleted' ? deletion(`${key}`) : (as === 'long' ? long : short)(`${key}`, `${version}`);
      written.push(write(store, [row]));
      await timers.advance(pauseMs);
    }
    await settled(timers, Promise.all(written));
    await check(store);
    // After collection, every file except the newest is at least half live.
    await collectUntil(fixture, () => valueFilesOf(dir).length <= 4);
    await check(store);
    await settled(timers, store.close());
    const reopened = await openOver(new MemoryStore(timers, { ...options, disk: inner.disk }), timers, dir);
    await check(reopened.store);
    await settled(timers, reopened.store.close());
    rmSync(dir, { recursive: true });
  });
  await fc.assert(property, { numRuns: byMode(5, 20) });
});

function bytesOf(dir: string): number {
  return valueFilesOf(dir).reduce(
    (sum, name) => sum + (statSync(join(dir, 'values', name), { throwIfNoEntry: false })?.size ?? 0),
    0,
  );
}
