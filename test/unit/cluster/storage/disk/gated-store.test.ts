import test from 'ava';
import { StoreError } from '../../../../../cluster/ports/store.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { GatedStore } from '../../../../../cluster/storage/disk/gated-store.js';
import { kindRange, partitionRange, STORAGE_KIND, storageKey } from '../../../../../cluster/storage/disk/layout.js';
import { readRow, writeRows } from '../../../../../cluster/storage/disk/store-calls.js';
import { MemoryStore } from '../../../../simulation/world/memory-store.js';
import { ManualWorld } from './manual-world.js';

const [HELD, FREE] = [1 as Partition, 2 as Partition];
const { data, meta } = STORAGE_KIND;

function keyIn(partition: Partition, key: string): Buffer {
  return storageKey(data, partition, 0, key);
}

/** Opens a store with the key `k` in two partitions, and blocks reads of `HELD`. */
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

/** Returns the promise's value or error message after 100 ms, or undefined if it is still pending. */
async function outcomeOf<T>(timers: ManualWorld['timers'], promise: Promise<T>): Promise<T | string | undefined> {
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

test('reads of a held partition wait, and other reads proceed', async (t) => {
  const { timers, store } = await open();
  t.is((await outcomeOf(timers, readRow(store, keyIn(FREE, 'k'))))?.toString(), 'v');
  t.is((await outcomeOf(timers, readRow(store, storageKey(meta, HELD, 0, 'm'))))?.toString(), 'v');
  const { from, to } = kindRange(data);
  t.is((await outcomeOf(timers, store.scan(from, to).next(9)))?.length, 2, 'a full scan is not gated');
  t.false(store.hasWaiters(HELD));
  const read = readRow(store, keyIn(HELD, 'k'));
  t.is(await outcomeOf(timers, read), undefined);
  t.true(store.hasWaiters(HELD));
  store.release(HELD);
  t.is((await outcomeOf(timers, read))?.toString(), 'v');
  t.is((await outcomeOf(timers, readRow(store, keyIn(HELD, 'k'))))?.toString(), 'v');
});

test('a gated scan sees a snapshot taken when the partition is released', async (t) => {
  const { timers, inner, store } = await open();
  const { from, to } = partitionRange(data, HELD);
  const scan = store.scan(from, to);
  const rows = scan.next(9);
  t.is(await outcomeOf(timers, rows), undefined);
  await timers.until(writeRows(inner, [{ key: keyIn(HELD, 'before'), value: Buffer.from('v') }], false));
  store.release(HELD);
  await timers.until(writeRows(inner, [{ key: keyIn(HELD, 'later'), value: Buffer.from('v') }], false));
  t.is((await outcomeOf(timers, rows))?.length, 2);
  await timers.until(scan.close());
});

test('gated reads can be failed explicitly, and all fail on shutdown', async (t) => {
  const { timers, store } = await open();
  const read = readRow(store, keyIn(HELD, 'k'));
  store.failWaiters(HELD, new StoreError('not now'));
  t.is(await outcomeOf(timers, read), 'not now');
  t.true(store.isHeld(HELD));
  const { from, to } = partitionRange(data, HELD);
  const [closed, scan] = [store.scan(from, to), store.scan(from, to)];
  await timers.until(closed.close());
  const waiting = [readRow(store, keyIn(HELD, 'k')), scan.next(1)] as const;
  store.stop();
  for (const each of waiting) t.is(await outcomeOf<unknown>(timers, each), 'the node is stopping');
  await timers.until(scan.close());
});
