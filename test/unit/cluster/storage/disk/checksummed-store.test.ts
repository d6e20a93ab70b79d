import test from 'ava';
import { NodeTimers } from '../../../../../cluster/ports/node-timers.js';
import { StoreError } from '../../../../../cluster/ports/store.js';
import { withChecksums } from '../../../../../cluster/storage/disk/checksummed-store.js';
import { MemoryStore } from '../../../../simulation/world/memory-store.js';
import { assertStoreContract, read, write } from './store-contract.js';

const KEY = Buffer.from('key');
const VALUE = Buffer.from('value');

/** Returns a checksummed store that holds `KEY`, and a function that corrupts the stored value. */
async function setUp() {
  const inner = new MemoryStore(new NodeTimers());
  const store = await withChecksums(inner);
  await write(store, [{ key: KEY, value: VALUE }]);
  const flip = (at: number): void => {
    const stored = inner.disk.rows.get('key');
    if (stored === undefined) throw new Error('the row is not on the disk');
    const damaged = Buffer.from(stored);
    damaged.writeUInt8(damaged.readUInt8(at) ^ 0x10, at);
    inner.disk.rows.set('key', damaged);
  };
  const scanned = async () => {
    const scan = store.scan(Buffer.from('k'), Buffer.from('l'));
    const rows = await scan.next(10);
    await scan.close();
    return rows;
  };
  return { inner, store, flip, scanned };
}

test('the checksummed store satisfies the store contract', async (t) => {
  const store = await withChecksums(new MemoryStore(new NodeTimers()));
  await assertStoreContract(t, store, (promise) => promise);
});

test('reads strip the checksum', async (t) => {
  const { store, scanned } = await setUp();
  t.deepEqual(await read(store, KEY), VALUE);
  t.deepEqual(await scanned(), [{ key: KEY, value: VALUE }]);
});

for (let at = 0; at < VALUE.length + 4; at++) {
  test(`with byte ${at} of a stored value flipped, a read fails and a scan returns an empty value`, async (t) => {
    const { store, flip, scanned } = await setUp();
    flip(at);
    await t.throwsAsync(read(store, KEY), { instanceOf: StoreError, message: /checksum/ });
    t.deepEqual(await scanned(), [{ key: KEY, value: Buffer.alloc(0) }]);
  });
}

test('a value copied to another key fails its checksum', async (t) => {
  const { inner, store } = await setUp();
  inner.disk.rows.set('kex', Buffer.from(inner.disk.rows.get('key') ?? ''));
  await t.throwsAsync(read(store, Buffer.from('kex')), { instanceOf: StoreError });
});

test('a reopened store keeps its checksums, and a legacy store stays without', async (t) => {
  const { inner } = await setUp();
  t.deepEqual(await read(await withChecksums(inner), KEY), VALUE);
  const old = new MemoryStore(new NodeTimers());
  await write(old, [{ key: KEY, value: VALUE }]);
  t.is(await withChecksums(old), old);
});
