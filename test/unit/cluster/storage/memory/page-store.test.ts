import test from 'ava';
import { NodeTimers } from '../../../../../cluster/ports/node-timers.js';
import type { StoreScan } from '../../../../../cluster/ports/store.js';
import { PAGE_BYTES } from '../../../../../cluster/storage/memory/page.js';
import { PageStore } from '../../../../../cluster/storage/memory/page-store.js';
import { byMode } from '../../../../run-mode.js';
import { Prng } from '../../../../simulation/world/prng.js';
import { assertStoreContract, read, write } from '../disk/store-contract.js';

const newStore = () => new PageStore(new NodeTimers());
const STEPS = 400;

test('the memory engine meets the store contract', (t) => assertStoreContract(t, newStore(), (promise) => promise));

test('a closed store fails', async (t) => {
  const store = newStore();
  await store.close();
  await t.throwsAsync(write(store, []), { name: 'StoreError' });
  await t.throwsAsync(read(store, Buffer.of(1)), { name: 'StoreError' });
});

for (let seed = 0; seed < byMode(3, 15); seed++) {
  test(`reads and overlapping scans match a map, and memory follows the rows (seed ${seed})`, async (t) => {
    const random = new Prng(seed);
    const store = newStore();
    const model = new Map<string, Buffer>();
    const scans: { scan: StoreScan; expected: [string, Buffer][] }[] = [];
    const anyKey = () => `${random.below(600)}`;
    const anySize = () => random.below([300, 3000, 2 * PAGE_BYTES][random.below(1 + (seed % 3))]);
    for (let step = 0; step < STEPS; step++) {
      const writes = Array.from({ length: 10 }, () => ({
        key: Buffer.from(anyKey()),
        value: random.below(STEPS) < step ? undefined : Buffer.alloc(anySize(), `${step} `),
      }));
      for (const { key, value } of writes) {
        if (value === undefined) model.delete(`${key}`);
        else model.set(`${key}`, value);
      }
      await write(store, writes);
      const [from, to, isReverse] = [anyKey(), anyKey(), random.below(2) === 0];
      t.is((await read(store, Buffer.from(from)))?.toString(), model.get(from)?.toString());
      if (scans.length < 3) {
        const expected = [...model].filter(([key]) => key >= from && key < to).sort(([a], [b]) => (a < b ? -1 : 1));
        if (isReverse) expected.reverse();
        scans.push({ scan: store.scan(Buffer.from(from), Buffer.from(to), isReverse), expected });
      }
      const at = random.below(scans.length);
      const rows = await scans[at].scan.next(20, PAGE_BYTES);
      const expected = scans[at].expected.splice(0, Math.max(1, rows.length));
      t.is(rows.length, expected.length);
      t.true(expected.every(([key, value], row) => key === `${rows[row].key}` && value.equals(rows[row].value)));
      if (rows.length === 0 || random.below(20) === 0) await scans.splice(at, 1)[0].scan.close();
      store.diskSpace.memory.dataBytesMax = [...model.values()].reduce(
        (sum, { length }) => sum + length + 11,
        PAGE_BYTES,
      );
      t.false(store.diskSpace.isLow);
    }
    await write(
      store,
      Array.from(model.keys(), (key) => ({ key: Buffer.from(key), value: undefined })),
    );
    t.is(store.diskSpace.memory.bytes, 0);
  });
}
