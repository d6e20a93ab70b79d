import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Worker } from 'node:worker_threads';
import test, { type ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import { StoreError, type StoreScan, type StoreWrite } from '../../../../../cluster/ports/store.js';
import { openRocksStore, type RocksStore } from '../../../../../cluster/storage/disk/rocks-store.js';
import { write } from './store-contract.js';

const [FROM, TO] = [Buffer.from('b'), Buffer.from('y')];

function tempDir(t: ExecutionContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-scans-'));
  t.teardown(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

/** Callers must be serial tests, so that the next worker is this store's. */
async function openStore(t: ExecutionContext): Promise<{ store: RocksStore; worker: Worker }> {
  const started = once(process, 'worker');
  const store = await openRocksStore(tempDir(t));
  t.teardown(() => store.close());
  const [worker] = await started;
  return { store, worker };
}

/** Withholds requests from the worker, as if it waited for the disk, until the returned function is called. */
function stall(worker: Worker): () => void {
  const { postMessage } = worker;
  const held: unknown[] = [];
  worker.postMessage = (request) => void held.push(request);
  return () => {
    worker.postMessage = postMessage;
    for (const request of held) worker.postMessage(request);
  };
}

function row(key: string, value?: string): StoreWrite {
  return { key: Buffer.from(key), value: value === undefined ? undefined : Buffer.from(value) };
}

async function rowsOf(scan: StoreScan, count = 2): Promise<string[]> {
  const rows: string[] = [];
  try {
    for (;;) {
      const page = await scan.next(count);
      rows.push(...page.map(({ key, value }) => `${key}=${value}`));
      if (page.length < count) return rows;
    }
  } finally {
    await scan.close();
  }
}

test.serial('writes complete while the scan thread is stalled, and earlier scans do not see them', async (t) => {
  const { store, worker } = await openStore(t);
  const long = 'k'.repeat(60_000);
  await write(store, [row('a', '1'), row('b', '1'), row('c', '1'), row('e', '1'), row(long, '1'), row('y', '1')]);
  await store.flush();
  const resume = stall(worker);
  const [forward, reverse, unread] = [store.scan(FROM, TO), store.scan(FROM, TO, true), store.scan(FROM, TO)];
  await write(store, [row(long), row('a', '2'), row('b', '2'), row('d', '2'), row('y', '2')]);
  const later = store.scan(FROM, TO);
  await write(store, [row('b', '3'), row('c')]);
  await store.flush();
  await unread.close();
  resume();
  const before = ['b=1', 'c=1', 'e=1', `${long}=1`];
  t.deepEqual(await Promise.all([rowsOf(forward), rowsOf(reverse), rowsOf(later)]), [
    before,
    before.toReversed(),
    ['b=2', 'c=1', 'd=2', 'e=1'],
  ]);
});

test.serial('scans that race with commits see exactly the batches that began before them', async (t) => {
  const { store } = await openStore(t);
  const batch = fc.array(fc.tuple(fc.constantFrom(...'bcdefgh'), fc.option(fc.nat(), { freq: 3 })));
  const steps = await fc.sample(fc.record({ batch, isAcknowledged: fc.boolean(), isReverse: fc.boolean() }), {
    numRuns: 500,
  });
  const model = new Map<string, number | null>();
  const expected: string[][] = [];
  const found = [rowsOf(store.scan(FROM, TO))];
  expected.push(await found[0]);
  for (const { batch, isAcknowledged, isReverse } of steps) {
    const written = write(
      store,
      batch.map(([key, value]) => row(key, value?.toString())),
    );
    if (isAcknowledged) await written;
    found.push(rowsOf(store.scan(FROM, TO, isReverse)));
    for (const [key, value] of batch) model.set(key, value);
    const rows = [...model].flatMap(([key, value]) => (value === null ? [] : `${key}=${value}`)).sort();
    expected.push(isReverse ? rows.reverse() : rows);
    await written;
  }
  t.deepEqual(await Promise.all(found), expected);
});

test.serial('a scan returns the requested number of rows, however large they are', async (t) => {
  const { store } = await openStore(t);
  const rows = [100_000, 100_000, 0, 700_000, 1].map((bytes, i) => row(`k${i}`, `${i}`.repeat(bytes)));
  await write(store, rows);
  t.deepEqual(
    await rowsOf(store.scan(FROM, TO), 4),
    rows.map(({ key, value }) => `${key}=${value}`),
  );
});

test.serial('a failure of the scan thread fails its scans, but not writes or later scans', async (t) => {
  const { store, worker } = await openStore(t);
  await write(store, [row('b', '1'), row('c', '1')]);
  const begun = store.scan(FROM, TO);
  await begun.next(1);
  stall(worker);
  const failure = { instanceOf: StoreError, message: /the scan thread failed/ };
  await Promise.all([t.throwsAsync(rowsOf(store.scan(FROM, TO)), failure), worker.terminate()]);
  await t.throwsAsync(rowsOf(begun), failure);
  await write(store, [row('c', '2')]);
  t.deepEqual(await rowsOf(store.scan(FROM, TO)), ['b=1', 'c=2']);
});

test('the scan thread keeps the process alive only during a read', (t) => {
  const module = new URL('../../../../../cluster/storage/disk/rocks-store.js', import.meta.url);
  const script = `import(${JSON.stringify(module)}).then((m) => m.openRocksStore(${JSON.stringify(tempDir(t))}))
    .then((store) => store.scan(Buffer.from('a'), Buffer.from('z')).next(1)).then(console.log)`;
  const child = spawnSync(process.execPath, ['-e', script], { encoding: 'utf8', timeout: 120_000 });
  t.like(child, { status: 0, stdout: '[]\n' });
});
