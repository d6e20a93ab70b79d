import test from 'ava';
import * as fc from 'fast-check';
import { decode } from '../../../../cluster/bytes/codecs.js';
import { keyHash } from '../../../../cluster/repair/anti-entropy/merkle-tree.js';
import { Partitioner } from '../../../../cluster/ring/partitioner.js';
import { siteCalls } from '../../../../cluster/sites/calls.js';
import { RecentRows } from '../../../../cluster/sites/recent-rows.js';
import { encodeReplacing } from '../../../../cluster/versioning/encoded.js';

const writes = fc.array(fc.record({ db: fc.nat(1), key: fc.constantFrom('', 'a', 'b', 'ab'), value: fc.string() }));

test('recent rows keep the last write of each key, and only that unless hashes collide', async (t) => {
  const recent = new RecentRows();
  await fc.assert(
    fc.property(writes, fc.boolean(), (all, collides) => {
      const expected = new Map<string, Buffer>();
      for (const { db, key, value } of all) {
        const address = new Partitioner(8).addressOf(db, Buffer.from(key));
        const object = encodeReplacing(undefined, Buffer.alloc(8), 1, {
          tombstone: false,
          expiryMs: 0,
          value: Buffer.from(value),
        });
        t.true(recent.add(address, collides ? 1 : keyHash(address), object, 0));
        expected.set(address.name, object);
      }
      const batch = recent.take();
      const rows = decode(siteCalls(new Partitioner(8)).merge.request, batch.rows);
      t.is(batch.count, rows.length);
      t.true(collides || rows.length === expected.size);
      for (const [name, object] of expected)
        t.deepEqual(rows.findLast(({ address }) => address.name === name)?.object, object);
    }),
  );
});
