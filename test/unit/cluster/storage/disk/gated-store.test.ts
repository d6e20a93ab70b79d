import test from 'ava';
import { StoreError } from '../../../../../cluster/ports/store.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { GatedStore } from '../../../../../cluster/storage/disk/gated-store.js';
import { kindRange, partitionRange, STORAGE_KIND, storageKey } from '../../../../../cluster/storage/disk/layout.js';
import { MemoryStore } from '../../../../../cluster/storage/disk/memory-store.js';
import { readRow, writeRows } from '../../../../../cluster/storage/disk/store-calls.js';
import { ManualWorld } from './manual-world.js';

const [HELD, FREE] = [1 as Partition, 2 as Partition];
const { data, meta } = STORAGE_KIND;

function keyIn(partition: Partition, key: string): Buffer {
  return storageKey(data, partition, 0, key);
}

/** A store with the key `k` in two partitions, one of which is held back. */
async function open() {
  const { timers } = new ManualWorld();
  const inner = new MemoryStore(timers, { latencyMs: () => 1 });
  const value = Buffer.from('v');
  const rows = [keyIn(HELD, 'k'), keyIn(FREE, 'k'), storageKey(meta, HELD, 0, 'm')].map((key) => ({ key, value }));
  await timers.until(writeRows(inner, rows, true));
  const store = new GatedStore(inner);
  store.hold(HELD);
  return { timers, inner, store };
}

/** What has come of it after a while; undefined: nothing. */
async function after<T>(timers: ManualWorld['timers'], promise: Promise<T>): Promise<T | string | undefined> {
  let outcome: T | string | undefined;
  promise.then(
    (value) => {
      outcome = value;
    },
    (error: StoreError) => {
      outcome = error.message;
    },
  );
  await timers.advance(100);
  return outcome;
}

test('reads of a partition that is held back wait, and all others go by', async (t) => {
  const { timers, store } = await open();
  t.is((await after(timers, readRow(store, keyIn(FREE, 'k'))))?.toString(), 'v');
  t.is((await after(timers, readRow(store, storageKey(meta, HELD, 0, 'm'))))?.toString(), 'v');
  const { from, to } = kindRange(data);
  t.is((await after(timers, store.scan(from, to).next(9)))?.length, 2, 'a scan of everything sees what is there');
  t.false(store.hasWaiters(HELD));
  const read = readRow(store, keyIn(HELD, 'k'));
  t.is(await after(timers, read), undefined);
  t.true(store.hasWaiters(HELD));
  store.release(HELD);
  t.is((await after(timers, read))?.toString(), 'v');
  t.is((await after(timers, readRow(store, keyIn(HELD, 'k'))))?.toString(), 'v');
});

test('a scan that waited sees the partition as it was let go, and nothing that was written since', async (t) => {
  const { timers, inner, store } = await open();
  const { from, to } = partitionRange(data, HELD);
  const scan = store.scan(from, to);
  const rows = scan.next(9);
  t.is(await after(timers, rows), undefined);
  await timers.until(writeRows(inner, [{ key: keyIn(HELD, 'before'), value: Buffer.from('v') }], false));
  store.release(HELD);
  await timers.until(writeRows(inner, [{ key: keyIn(HELD, 'later'), value: Buffer.from('v') }], false));
  t.is((await after(timers, rows))?.length, 2);
  await timers.until(scan.close());
});

test('who waits can be refused, and at the stop everybody is', async (t) => {
  const { timers, store } = await open();
  const read = readRow(store, keyIn(HELD, 'k'));
  store.failWaiters(HELD, new StoreError('not now'));
  t.is(await after(timers, read), 'not now');
  t.true(store.isHeld(HELD));
  const { from, to } = partitionRange(data, HELD);
  const [closed, scan] = [store.scan(from, to), store.scan(from, to)];
  await timers.until(closed.close());
  const waiting = [readRow(store, keyIn(HELD, 'k')), scan.next(1)] as const;
  store.stop();
  for (const each of waiting) t.is(await after<unknown>(timers, each), 'the node is stopping');
  await timers.until(scan.close());
});
