import test from 'ava';
import * as fc from 'fast-check';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { NO_ENTRY } from '../../../../../cluster/storage/cache/entry-table.js';
import { KeyPrefetcher } from '../../../../../cluster/storage/cache/key-prefetcher.js';
import { ObjectCache } from '../../../../../cluster/storage/cache/object-cache.js';
import { UNOBSERVED } from '../../../../../cluster/storage/cache/record-observer.js';
import { FRAMES_AHEAD_MAX } from '../../../../../cluster/wire/limits.js';
import { addressAt } from '../../../address-at.js';

const PARTITION = 0 as Partition;
const KEYS = ['a', 'b', 'key:1', 'key:2', 'key:3', 'ü', ''];

const key = fc.constantFrom(...KEYS);
const step = fc.record({
  kind: fc.constantFrom('expect' as const, 'find' as const, 'add' as const, 'forget' as const),
  keys: fc.array(key, { maxLength: 40 }),
  key,
  db: fc.integer({ min: 0, max: 1 }),
});

test('a lookup returns the right entry regardless of what was prefetched', async (t) => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 200 }), (steps) => {
      const cache = new ObjectCache(1, Number.POSITIVE_INFINITY, 'secret');
      const prefetcher = new KeyPrefetcher(cache.table, cache.index, cache.next, UNOBSERVED);
      for (const { kind, keys, key: text, db } of steps) {
        const id = cache.index.get(addressAt(0, db, text));
        if (kind === 'expect') {
          for (const one of keys) prefetcher.expect(db, Buffer.from(one, 'latin1'), 0, one.length);
          prefetcher.fetch();
        } else if (kind === 'add' && id === NO_ENTRY) cache.add(addressAt(PARTITION, db, text));
        else if (kind === 'forget' && id !== NO_ENTRY) cache.removeAbsent(cache.table.at(id));
        t.is(cache.find(addressAt(0, db, text))?.id ?? NO_ENTRY, cache.index.get(addressAt(0, db, text)));
      }
    }),
  );
});

test('keys looked up in prefetch order bypass the index', (t) => {
  const cache = new ObjectCache(1, Number.POSITIVE_INFINITY, 'secret');
  const prefetcher = new KeyPrefetcher(cache.table, cache.index, cache.next, UNOBSERVED);
  const entries = KEYS.map((one) => cache.add(addressAt(PARTITION, 0, one)));
  for (const one of ['a', 'absent', ...KEYS.slice(1)]) prefetcher.expect(0, Buffer.from(one, 'latin1'), 0, one.length);
  prefetcher.fetch();
  cache.index.get = () => t.fail('unexpected index lookup');
  t.deepEqual(
    KEYS.map((one) => cache.find(addressAt(0, 0, one))?.id),
    entries.map(({ id }) => id),
  );
});

test('a full batch of prefetched frames with ten keys each bypasses the index', (t) => {
  const cache = new ObjectCache(1, Number.POSITIVE_INFINITY, 'secret');
  const prefetcher = new KeyPrefetcher(cache.table, cache.index, cache.next, UNOBSERVED);
  const addresses = Array.from({ length: 10 * FRAMES_AHEAD_MAX }, (_, at) => addressAt(PARTITION, 0, `key:${at}`));
  const ids = addresses.map((address) => cache.add(address).id);
  for (const address of addresses) prefetcher.expectRow(address);
  prefetcher.fetch();
  cache.index.get = () => t.fail('unexpected index lookup');
  t.deepEqual(
    addresses.map((address) => cache.find(address)?.id),
    ids,
  );
});

test('the leaves of Merkle trees are fetched only for keys that may be written', (t) => {
  const cache = new ObjectCache(1, Number.POSITIVE_INFINITY, 'secret');
  let leaves = 0;
  const prefetcher = new KeyPrefetcher(cache.table, cache.index, cache.next, { ...UNOBSERVED, near: () => leaves++ });
  const addresses = KEYS.map((one) => addressAt(PARTITION, 0, one));
  for (const address of addresses) cache.add(address);
  for (const address of addresses) prefetcher.expectRow(address);
  prefetcher.fetchToRead();
  t.is(leaves, 0);
  for (const address of addresses) prefetcher.expectRow(address);
  prefetcher.fetch();
  t.is(leaves, KEYS.length);
});
