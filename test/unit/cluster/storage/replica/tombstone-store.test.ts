import test from 'ava';
import * as fc from 'fast-check';
import { NodeTimers } from '../../../../../cluster/ports/node-timers.js';
import type { StoreScan } from '../../../../../cluster/ports/store.js';
import { kindRange, STORAGE_KIND, storageKey } from '../../../../../cluster/storage/disk/layout.js';
import { readRow, writeRows } from '../../../../../cluster/storage/disk/store-calls.js';
import { TombstoneStore } from '../../../../../cluster/storage/replica/tombstone-store.js';
import { MemoryStore } from '../../../../simulation/world/memory-store.js';
import { actorNamed, objectWith } from '../../../scripted-node.js';

const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];
const keyOf = (name: string): Buffer => storageKey(STORAGE_KIND.data, 3, 0, name);
const change = fc.record({ name: fc.constantFrom(...KEYS), to: fc.constantFrom('value', 'tombstone', 'nothing') });

async function rowsOf(scan: StoreScan, count: number, bytesMax: number | undefined): Promise<string[]> {
  const rows: string[] = [];
  for (let isOver = false; !isOver;) {
    const page = await scan.next(count, bytesMax);
    rows.push(...page.map(({ key, value }) => `${key.toString('hex')} ${value.toString('hex')}`));
    isOver = page.length < (bytesMax === undefined ? count : 1);
  }
  await scan.close();
  return rows;
}

test('a store with separate tombstones reads like a plain one, and can skip those written since the upgrade', async (t) => {
  const run = fc.property(
    fc.array(change, { maxLength: 25 }),
    fc.nat(6),
    fc.integer({ min: 1, max: 4 }),
    fc.option(fc.integer({ min: 1, max: 200 }), { nil: undefined }),
    async (changes, upgradeAt, count, bytesMax) => {
      const timers = new NodeTimers();
      const [plain, inner] = [new MemoryStore(timers), new MemoryStore(timers)];
      const store = new TombstoneStore(inner);
      const unskipped = new Set<string>();
      for (const [at, { name, to }] of changes.entries()) {
        const isUpgraded = at >= upgradeAt;
        const dot = { actor: actorNamed('a'), counter: at + 1 };
        const value =
          to === 'nothing'
            ? undefined
            : objectWith(to === 'value' ? { ...dot, value: name } : { ...dot, tombstone: true });
        await Promise.all(
          [plain, isUpgraded ? store : inner].map((each) => writeRows(each, [{ key: keyOf(name), value }], false)),
        );
        if (to === 'value' || (to === 'tombstone' && !isUpgraded)) unskipped.add(name);
        else unskipped.delete(name);
      }
      for (const name of KEYS) t.deepEqual(await readRow(store, keyOf(name)), await readRow(plain, keyOf(name)));
      for (const { from, to } of [kindRange(STORAGE_KIND.data), { from: keyOf('b'), to: keyOf('e') }]) {
        for (const isReverse of [false, true]) {
          const expected = await rowsOf(plain.scan(from, to, isReverse), 99, undefined);
          t.deepEqual(await rowsOf(store.scan(from, to, isReverse), count, bytesMax), expected);
        }
      }
      t.is((await rowsOf(store.scan(keyOf(''), keyOf('z'), false, true), 99, undefined)).length, unskipped.size);
    },
  );
  await fc.assert(run, { numRuns: 40 });
});
