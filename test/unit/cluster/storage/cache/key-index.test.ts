import test from 'ava';
import * as fc from 'fast-check';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import type { Entry } from '../../../../../cluster/storage/cache/entry.js';
import { EntryTable, NO_ENTRY } from '../../../../../cluster/storage/cache/entry-table.js';
import { KeyHash } from '../../../../../cluster/storage/cache/key-hash.js';
import { KeyIndex } from '../../../../../cluster/storage/cache/key-index.js';
import { byMode } from '../../../../run-mode.js';
import { addressAt } from '../../../address-at.js';

const PARTITION = 0 as Partition;

test('the key index matches a Map under random inserts and removals', async (t) => {
  const key = fc.record({ db: fc.integer({ min: 0, max: 2 }), text: fc.integer({ min: 0, max: 3000 }).map(String) });
  const step = fc.record({ key, removes: fc.boolean() });
  await fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 4000, size: 'max' }), (steps) => {
      const table = new EntryTable();
      const index = new KeyIndex(table, 'secret');
      const model = new Map<string, Entry>();
      for (const { key, removes } of steps) {
        const name = `${key.db} ${key.text}`;
        const held = model.get(name);
        t.is(index.get(addressAt(0, key.db, key.text)), held?.id ?? NO_ENTRY);
        if (held === undefined) {
          const hash = index.hashOfAddress(addressAt(0, key.db, key.text));
          const entry = table.add(addressAt(PARTITION, key.db, key.text), hash);
          index.add(entry.id, hash);
          model.set(name, entry);
        } else if (removes) {
          index.remove(held.id, held.hash);
          table.remove(held);
          model.delete(name);
        }
      }
      t.is(index.size, model.size);
      for (const entry of model.values()) t.is(index.get(addressAt(0, entry.db, entry.key)), entry.id);
    }),
    { numRuns: byMode(5, 20) },
  );
});

test('removing an entry that is not in the index throws', (t) => {
  const index = new KeyIndex(new EntryTable(), 'secret');
  t.throws(() => index.remove(1, 2));
});

test('a key hashes the same as text and as bytes, and differently with another secret', async (t) => {
  const [hash, other] = [new KeyHash('one'), new KeyHash('other')];
  let same = 0;
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 700 }), fc.nat({ max: 5 }), (key, offset) => {
      const bytes = Buffer.concat([Buffer.alloc(offset, 1), key, Buffer.alloc(3, 2)]);
      const ofBytes = hash.ofBytes(bytes, offset, offset + key.length);
      t.is(hash.of(Buffer.from(key).toString('latin1')), ofBytes);
      if (other.ofBytes(key, 0, key.length) === ofBytes) same++;
    }),
  );
  t.true(same <= 1);
});

test('similar keys hash evenly over all buckets', (t) => {
  const hash = new KeyHash('secret');
  const counts = new Array<number>(256).fill(0);
  for (let i = 0; i < 25_600; i++) counts[hash.of(`key:${String(i).padStart(12, '0')}`) & 255] += 1;
  t.true(Math.min(...counts) > 50);
  t.true(Math.max(...counts) < 160);
});

test('the index shrinks after removals and still finds the remaining keys', (t) => {
  const table = new EntryTable();
  const index = new KeyIndex(table, 'secret');
  const entries = Array.from({ length: 20_000 }, (_, i) => {
    const address = addressAt(PARTITION, 0, `k${i}`);
    const entry = table.add(address, index.hashOfAddress(address));
    index.add(entry.id, entry.hash);
    return entry;
  });
  const { bytes } = index;
  for (const { id, hash } of entries.splice(200)) index.remove(id, hash);
  while (index.shrink());
  t.true(index.bytes < bytes / 10, `${index.bytes} of ${bytes} bytes`);
  for (const { address, id } of entries) t.is(index.get(address), id);
});
