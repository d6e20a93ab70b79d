import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { StoreError } from '../../../../../cluster/ports/store.js';
import { withOverlay } from '../../../../../cluster/storage/disk/merged-scans.js';
import { openRocksStore } from '../../../../../cluster/storage/disk/rocks-store.js';
import { assertStoreContract, read, write } from './store-contract.js';

function tempDataDir(t: { teardown: (done: () => void) => void }): string {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-rocks-'));
  t.teardown(() => rmSync(dir, { recursive: true, force: true }));
  return join(dir, 'data');
}

test('the RocksDB store satisfies the store contract', async (t) => {
  const store = await openRocksStore(tempDataDir(t));
  await assertStoreContract(t, store, (promise) => promise);
  await store.close();
});

test('data survives closing and reopening the RocksDB store', async (t) => {
  const dir = tempDataDir(t);
  const store = await openRocksStore(dir);
  await write(store, [{ key: Buffer.from('k'), value: Buffer.alloc(300_000, 7) }]);
  await store.close();
  const reopened = await openRocksStore(dir);
  t.deepEqual(await read(reopened, Buffer.from('k')), Buffer.alloc(300_000, 7));
  await reopened.close();
});

test('a large row is flushed to a blob file, and a small one is not', async (t) => {
  const store = await openRocksStore(tempDataDir(t));
  for (const [bytes, blobFiles] of [
    [2047, 0],
    [2048, 1],
  ]) {
    await write(store, [{ key: Buffer.from('k'), value: randomBytes(bytes) }]);
    await store.flush();
    t.is(readdirSync(store.dir).filter((name) => name.endsWith('.blob')).length, blobFiles);
  }
  await store.close();
});

test('concurrent reads each get their own value, or undefined for a missing key', async (t) => {
  const store = await openRocksStore(tempDataDir(t));
  const keyOf = (i: number): Buffer => Buffer.from(`k${i}`);
  const evens = Array.from({ length: 50 }, (_, i) => ({ key: keyOf(2 * i), value: Buffer.from(`v${2 * i}`) }));
  await write(store, evens);
  for (const count of [1, 2, 16, 17, 100]) {
    const values = await Promise.all(Array.from({ length: count }, (_, i) => read(store, keyOf(i))));
    t.deepEqual(
      values.map((value) => value?.toString()),
      Array.from({ length: count }, (_, i) => (i % 2 === 0 ? `v${i}` : undefined)),
    );
  }
  const late = Array.from({ length: 20 }, (_, i) => read(store, keyOf(2 * i)));
  await store.close();
  t.is((await Promise.all(late)).filter((value) => value !== undefined).length, 20);
});

test('a directory already open in this or another process is rejected with a clear error', async (t) => {
  const dir = tempDataDir(t);
  const store = await openRocksStore(dir);
  await t.throwsAsync(openRocksStore(dir), { instanceOf: StoreError, message: /in use by another process/ });
  const module = fileURLToPath(new URL('../../../../../cluster/storage/disk/rocks-store.js', import.meta.url));
  const script = `import(${JSON.stringify(module)}).then((m) => m.openRocksStore(${JSON.stringify(dir)}))
    .then(() => console.log('opened'), (error) => console.log(error.message))`;
  const child = spawnSync(process.execPath, ['-e', script], { encoding: 'utf8', timeout: 120_000 });
  t.regex(child.stdout, /in use by another process/);
  await store.close();
});

test('the error for a directory that cannot be created includes its path', async (t) => {
  await t.throwsAsync(openRocksStore(join(tempDataDir(t), 'no', 'such', 'parent')), {
    instanceOf: StoreError,
    message: /no\/such\/parent can't be opened/,
  });
});

test('a scan reports a corrupt SST block and continues after it', async (t) => {
  const dir = tempDataDir(t);
  const store = await openRocksStore(dir);
  const keys = Array.from({ length: 2_000 }, (_, i) => `key ${i}`).sort();
  // Random values do not compress, so they appear verbatim in the SST file.
  const rows = keys.map((key) => ({ key: Buffer.from(key), value: randomBytes(100) }));
  await write(store, rows);
  await store.close();
  const [table = ''] = readdirSync(dir).filter((name) => name.endsWith('.sst'));
  const bytes = readFileSync(join(dir, table));
  const [first, last] = [bytes.indexOf(rows[0]?.value ?? ''), bytes.indexOf(rows.at(-1)?.value ?? '')];
  for (const at of [first, Math.floor((first + last) / 2), last]) {
    const damaged = Buffer.from(bytes);
    damaged.writeUInt8(damaged.readUInt8(at) ^ 1, at);
    writeFileSync(join(dir, table), damaged);
    const reopened = await openRocksStore(dir);
    // A newer row at the lower bound must not hide the damage.
    const scan = withOverlay(reopened.scan(rows[0].key, Buffer.from('z')), [rows[0]]);
    const found = await scan.next(10_000);
    await scan.close();
    const endsInBlock = reopened.scan(rows[0].key, rows[1].key);
    t.is((await endsInBlock.next(10)).length, 1);
    await endsInBlock.close();
    await reopened.close();
    t.is(found.filter(({ value }) => value.length === 0).length, 1);
    const intact = found.filter(({ value }) => value.length > 0).map(({ key }) => key.toString());
    t.true(intact.length > 1_900, `${intact.length} rows with damage at ${at}`);
    t.deepEqual(intact, [...new Set(intact)].sort());
  }
});

test('a scan begins at a key of any length', async (t) => {
  const store = await openRocksStore(tempDataDir(t));
  const keyOf = (end: string): Buffer => Buffer.from('k'.repeat(60_000) + end);
  await write(
    store,
    ['a', 'b', 'c'].map((end) => ({ key: keyOf(end), value: Buffer.from(end) })),
  );
  const scan = store.scan(keyOf('b'), Buffer.from('z'));
  t.deepEqual(
    (await scan.next(10)).map(({ value }) => value.toString()),
    ['b', 'c'],
  );
  await scan.close();
  await store.close();
});

test('closing the RocksDB store waits for running operations and rejects later ones', async (t) => {
  const store = await openRocksStore(tempDataDir(t));
  const written = write(store, [{ key: Buffer.from('k'), value: Buffer.from('v') }], true);
  const scan = store.scan(Buffer.from('a'), Buffer.from('z'));
  const closed = store.close();
  await written;
  await scan.next(1);
  await scan.close();
  await closed;
  await t.throwsAsync(read(store, Buffer.from('k')), { message: 'the store is closed' });
  await t.throwsAsync(write(store, []), { message: 'the store is closed' });
  await t.throwsAsync(store.scan(Buffer.from('a'), Buffer.from('z')).next(1), { message: 'the store is closed' });
});
