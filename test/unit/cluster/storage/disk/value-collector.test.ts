/** The room of long values that nobody needs any more. */
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import fc from 'fast-check';
import { type Store, StoreError } from '../../../../../cluster/ports/store.js';
import { kindRange, STORAGE_KIND } from '../../../../../cluster/storage/disk/layout.js';
import { MemoryStore } from '../../../../../cluster/storage/disk/memory-store.js';
import { byMode } from '../../../../run-mode.js';
import { ManualTimers } from './manual-world.js';
import { write } from './store-contract.js';
import {
  dataKey,
  deletion,
  folderOf,
  long,
  openOver,
  openValues,
  passUntil,
  ROUND_MS,
  SETTLE_MS,
  settle,
  settled,
  short,
  textOf,
  valueFilesOf,
} from './value-folder.js';

const FILE_BYTES = 20_000;

test('overwritten values give their room back, once nobody reads them', async (t) => {
  const folder = await openValues(folderOf(t), FILE_BYTES);
  const { dir, store } = folder;
  const keys = Array.from({ length: 10 }, (_, i) => `k${i}`);
  await write(
    store,
    keys.map((key) => long(key, 'old')),
  );
  await settle(folder);
  const { from, to } = kindRange(STORAGE_KIND.data);
  const scan = store.scan(from, to);
  for (let version = 0; version < 20; version++) {
    for (const key of keys) await write(store, [long(key, `${version}`)]);
    await settle(folder);
  }
  const [oldest = ''] = valueFilesOf(dir);
  await passUntil(folder, () => bytesOf(dir) < 100_000);
  t.is(valueFilesOf(dir)[0], oldest, 'the scan may still need it');
  const rows = await scan.next(100);
  t.deepEqual(
    rows.map(({ value }) => value.toString().replace(/\.+$/, '')),
    keys.map(() => 'old'),
  );
  await scan.close();
  await passUntil(folder, () => !valueFilesOf(dir).includes(oldest));
  for (const key of keys) t.is(await textOf(store, key), '19');
  await store.close();
  const again = await openValues(dir);
  for (const key of keys) t.is(await textOf(again.store, key), '19');
  await again.store.close();
});

test('a file that is far from full gives its room back too, once nobody writes long values any more', async (t) => {
  const folder = await openValues(folderOf(t));
  const { dir, store } = folder;
  for (let i = 0; i < 50; i++) await write(store, [long(`k${i}`, 'expires', 100_000)]);
  await settle(folder);
  for (let i = 0; i < 50; i++) await write(store, [short(`k${i}`, 'has expired')]);
  await passUntil(folder, () => valueFilesOf(dir).length === 0);
  await write(store, [long('k1', 'new')]);
  await settle(folder);
  await store.close();
  const again = await openValues(dir);
  t.is(await textOf(again.store, 'k0'), 'has expired');
  t.is(await textOf(again.store, 'k1'), 'new');
  await again.store.close();
});

test('for what is written while a file is looked through others are looked through too', async (t) => {
  const folder = await openValues(folderOf(t), 2_000_000);
  const { dir, store, timers } = folder;
  const writeFiles = async (): Promise<void> => {
    for (let i = 0; i < 300; i++) await write(store, [long('k', `${i}`, 100_000)]);
  };
  await writeFiles();
  await settle(folder);
  // Now there are files that are due: the first write has one looked through, which takes time, and that does not pass here.
  await writeFiles();
  const endMs = timers.elapsedMs + ROUND_MS - 2 * SETTLE_MS;
  while (bytesOf(dir) > 40_000_000 && timers.elapsedMs < endMs) {
    await timers.advance(1);
    await textOf(store, 'k');
  }
  t.true(bytesOf(dir) <= 40_000_000, `${bytesOf(dir)}`);
  await store.close();
});

test('values that are needed leave a file of which most is not', async (t) => {
  const folder = await openValues(folderOf(t), FILE_BYTES);
  const { dir, store } = folder;
  for (let i = 0; i < 10; i++) await write(store, [long(i === 3 ? 'kept' : 'k', `${i}`)]);
  await settle(folder);
  const [oldest = ''] = valueFilesOf(dir);
  await passUntil(folder, () => !valueFilesOf(dir).includes(oldest));
  t.is(await textOf(store, 'kept'), '3');
  await write(store, [deletion('kept'), deletion('k')]);
  await write(store, [short('last', 'x')]);
  await passUntil(folder, () => valueFilesOf(dir).length <= 1);
  await store.close();
});

test('what was deleted before a start gives its room back after it, whether or not anything is written', async (t) => {
  const dir = folderOf(t);
  const first = await openValues(dir, FILE_BYTES);
  const keys = Array.from({ length: 20 }, (_, i) => `k${i}`);
  for (const key of keys) await write(first.store, [long(key, 'x')]);
  await write(first.store, keys.map(deletion));
  await first.store.close();
  const second = await openValues(dir, FILE_BYTES);
  await passUntil(second, () => valueFilesOf(dir).length === 0);
  await second.store.close();
  t.deepEqual(valueFilesOf(dir), []);
});

test('a node at rest looks at no file, and a closed one has no timer', async (t) => {
  const folder = await openValues(folderOf(t), FILE_BYTES);
  const { rocks, store, timers } = folder;
  const { get } = rocks;
  let reads = 0;
  rocks.get = (...given) => {
    reads++;
    get.apply(rocks, given);
  };
  for (let i = 0; i < 20; i++) await write(store, [long(`k${i}`, 'x')]);
  await settle(folder);
  for (const change of [short('k1', 'x'), deletion('k2')]) {
    await write(store, [change]);
    const before = reads;
    await passUntil(folder, () => reads > before);
    // It comes to rest: for some rounds there are no reads but these.
    for (let last = -1; reads !== last + 100; ) {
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

test('a damaged file is kept, as is what can be read of it', async (t) => {
  const dir = folderOf(t);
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
  await passUntil(second, () => second.log.errors().length > 0);
  t.deepEqual(second.log.errors(), ['a value file is damaged; it is kept for what can still be read of it']);
  t.is(await textOf(second.store, 'kept'), '3');
  await second.store.close();
  t.true(valueFilesOf(dir).includes(oldest));
});

test('a file stays where RocksDB can not take the new places of its values', async (t) => {
  const timers = new ManualTimers();
  const inner = new MemoryStore(timers);
  const folder = await openOver(inner, timers, folderOf(t), FILE_BYTES);
  const { dir, store } = folder;
  for (let i = 0; i < 10; i++) {
    await settled(timers, write(store, [long(i === 3 ? 'kept' : 'k', `${i}`)]));
  }
  const [oldest = ''] = valueFilesOf(dir);
  await passUntil(folder, () => inner.disk.rows.has(dataKey('kept').toString('latin1')));
  const { write: original } = inner;
  inner.write = (writes, sync, done) => {
    if (writes.length === 0) original.call(inner, writes, sync, done);
    else timers.after(0, () => done(new StoreError('no room')));
  };
  await passUntil(folder, () => folder.log.lines.length > 0);
  for (let round = 0; round < 100; round++) {
    await timers.advance(ROUND_MS);
    t.is(await settled(timers, textOf(store, 'kept')), '3');
  }
  t.true(valueFilesOf(dir).includes(oldest));
  inner.write = original;
  await passUntil(folder, () => !valueFilesOf(dir).includes(oldest));
  t.is(await settled(timers, textOf(store, 'kept')), '3');
  await settled(timers, store.close());
});

test('a value that is overwritten just before it would be moved does not come back', async (t) => {
  const timers = new ManualTimers();
  let latencyMs = 0;
  const inner = new MemoryStore(timers, { latencyMs: () => latencyMs });
  const folder = await openOver(inner, timers, folderOf(t), FILE_BYTES);
  const { dir, store } = folder;
  for (let i = 0; i < 10; i++) await settled(timers, write(store, [long(i === 3 ? 'kept' : 'k', `${i}`)]));
  const [oldest = ''] = valueFilesOf(dir);
  const kept = dataKey('kept');
  await passUntil(folder, () => inner.disk.rows.has(kept.toString('latin1')));
  let written: Promise<void> | undefined;
  const { get } = inner;
  inner.get = (key, done) => {
    if (written === undefined && key.equals(kept)) {
      // RocksDB has been given it, and takes its time.
      latencyMs = 50;
      written = write(store, [short('kept', 'new')]);
      latencyMs = 0;
    }
    get.call(inner, key, done);
  };
  await passUntil(folder, () => !valueFilesOf(dir).includes(oldest));
  t.not(written, undefined);
  t.is(await settled(timers, textOf(store, 'kept')), 'new');
  await settled(timers, store.close());
});

test('whatever is written while values are moved, each key has what was written last', async (t) => {
  const step = fc.record({
    key: fc.nat(9),
    as: fc.constantFrom('long' as const, 'long' as const, 'short' as const, 'deleted' as const),
    pauseMs: fc.constantFrom(0, 0, 0, 5, 100, 1_000, ROUND_MS),
  });
  const latencies = fc.infiniteStream(fc.constantFrom(0, 0, 1, 5, 50));
  const property = fc.asyncProperty(
    fc.array(step, { minLength: 50, maxLength: 200 }),
    latencies,
    async (steps, latency) => {
      const timers = new ManualTimers();
      const options = { latencyMs: () => latency.next().value };
      const inner = new MemoryStore(timers, options);
      const folder = await openOver(inner, timers, folderOf(t), FILE_BYTES);
      const { dir, store } = folder;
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
      // At least half of each file is needed, but for the one that was written last.
      await passUntil(folder, () => valueFilesOf(dir).length <= 4);
      await check(store);
      await settled(timers, store.close());
      const again = await openOver(new MemoryStore(timers, { ...options, disk: inner.disk }), timers, dir);
      await check(again.store);
      await settled(timers, again.store.close());
      rmSync(dir, { recursive: true });
    },
  );
  await fc.assert(property, { numRuns: byMode(5, 20) });
});

function bytesOf(dir: string): number {
  return valueFilesOf(dir).reduce(
    (sum, name) => sum + (statSync(join(dir, 'values', name), { throwIfNoEntry: false })?.size ?? 0),
    0,
  );
}
