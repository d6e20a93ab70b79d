import assert from 'node:assert/strict';
import test from 'ava';
import { KeyHash } from '../../../../../cluster/storage/cache/key-hash.js';
import { ChangedRows } from '../../../../../cluster/storage/counts/changed-rows.js';
import { CollectionCounts } from '../../../../../cluster/storage/counts/collection-counts.js';
import { PackedCounts } from '../../../../../cluster/storage/counts/packed-counts.js';
import type { ActorId } from '../../../../../cluster/versioning/actor.js';
import { SEED } from '../../../../run-mode.js';
import { Prng } from '../../../../simulation/world/prng.js';
import { addressAt } from '../../../address-at.js';

test(`packed counts behave like a map while they grow and shrink (seed ${SEED})`, (t) => {
  const random = new Prng(SEED);
  const packed = new PackedCounts(new KeyHash('secret'));
  const model = new Map<string, { rows: number; cleanUntilMs: number; counts: Buffer }>();
  for (const fill of [0.9, 0.05, 0.5, 0, 1]) {
    for (let step = 0; step < 1_000; step++) {
      const name = `\0\xff${random.below(200)}`;
      assert.deepEqual(packed.get(name), model.get(name));
      if (model.delete(name)) packed.remove(name);
      const entry = {
        rows: random.below(4),
        cleanUntilMs: random.below(4),
        counts: Buffer.alloc(random.below(99), step),
      };
      if (random.chance(fill) && packed.add(name, entry)) model.set(name, entry);
    }
    const due = [...model].filter(([, { rows, cleanUntilMs }]) => rows >= 2 && cleanUntilMs <= 1);
    t.deepEqual([packed.size, packed.names(2, 1)], [model.size, due.map(([name]) => name)]);
  }
});

test('the warm-up packs its counts, which keep their tracker and do not survive a flush', (t) => {
  const owner = addressAt(0, 0, 'key');
  const counts = new CollectionCounts(1, 'secret');
  const changed = new ChangedRows();
  counts.begin(owner.partition);
  counts.found(owner.element('a'), 1);
  counts.follow(owner, changed, false);
  counts.table.pack(owner);
  t.is(counts.table.unpackedCount, 1);
  counts.complete(owner.partition);
  t.is(counts.table.unpackedCount, 0);
  counts.add(owner.element('b'), 1, 2, { actor: 'a'.repeat(16) as ActorId, counter: 1 });
  t.deepEqual([counts.count(owner), counts.isFollowed(owner, changed), [...changed.names]], [2, true, ['b']]);
  counts.table.pack(owner);
  counts.flushed(0);
  t.deepEqual([counts.count(owner), counts.isFollowed(owner, changed)], [undefined, false]);
});

test('bounds that a flush during a scan has crossed do not limit the recount', (t) => {
  const owner = addressAt(0, 0, 'key');
  const counts = new CollectionCounts(1, 'secret');
  counts.complete(owner.partition);
  counts.add(owner.element('b'), 1, 2, { actor: 'a'.repeat(16) as ActorId, counter: 1 });
  const read = counts.read(owner);
  counts.flushed(0);
  counts.end(owner, read, { all: undefined, visible: { count: 0, sum: 0 }, first: 'z', last: undefined });
  t.deepEqual([counts.count(owner), counts.span(owner)], [undefined, undefined]);
});
