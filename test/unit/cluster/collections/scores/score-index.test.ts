import test from 'ava';
import fc from 'fast-check';
import { BlockStore } from '../../../../../cluster/collections/scores/block-store.js';
import { ScoreIndex } from '../../../../../cluster/collections/scores/score-index.js';
import { END_KEY, FIRST_KEY, keyOf, memberOf } from '../../../../../cluster/collections/scores/score-keys.js';
import { NodeTimers } from '../../../../../cluster/ports/node-timers.js';
import { StoreError } from '../../../../../cluster/ports/store.js';
import { compareMembers } from '../../../../../server/datatypes/sorted-set.js';
import { SEED } from '../../../../run-mode.js';
import { type MemoryDisk, MemoryStore } from '../../../../simulation/memory-store.js';
import { Prng } from '../../../../simulation/prng.js';

async function keysOf(index: ScoreIndex): Promise<string[]> {
  const keys: string[] = [];
  for (let from = FIRST_KEY; from !== END_KEY; ) {
    const { blocks } = await index.read({ by: 'rank', first: 0, last: 2 ** 30, from }, 200);
    for (const block of blocks) keys.splice(block.rank, 0, ...block.keys);
    from = blocks[blocks.length - 1].to;
  }
  return keys;
}

test('score keys sort as their members do, and decode to them', (t) => {
  const name = fc.uint8Array({ maxLength: 2 }).map((bytes) => Buffer.from(bytes).toString('latin1'));
  const member = fc.record({
    name,
    score: fc.oneof(fc.double({ noNaN: true }), fc.constantFrom(0, -0, 1 / 0, -1 / 0)),
  });
  fc.assert(
    fc.property(member, member, (a, b) => {
      t.deepEqual(memberOf(keyOf(a)), { name: a.name, score: a.score + 0 });
      t.is(keyOf(a) < keyOf(b), compareMembers(a, b) < 0);
      t.true(FIRST_KEY <= keyOf(a) && keyOf(a) < END_KEY);
    }),
  );
});

test(`an index follows the changes that arrive during its build and its writes (seed ${SEED})`, async (t) => {
  const random = new Prng(SEED);
  const disk: MemoryDisk = { rows: new Map(), unsynced: [], synced: new Map() };
  const [store, total] = [new MemoryStore(new NodeTimers(), { disk }), { changeBytes: 0 }];
  const draw = (at: number): string => keyOf({ score: random.below(20), name: `${at}`.padStart(at % 40 ? 0 : 9_000) });
  const rows: (string | undefined)[] = Array.from({ length: 200 }, (_, at) => draw(at));
  let index = new ScoreIndex(new BlockStore(store, 4), total);
  const changeDuring = async (work: Promise<void>, presentShare: number): Promise<void> => {
    do {
      for (const at of Array.from({ length: 5 }, () => random.below(rows.length))) {
        if (rows[at] !== undefined) index.change(rows[at], false);
        rows[at] = random.chance(presentShare) ? draw(at) : undefined;
        if (rows[at] !== undefined) index.change(rows[at], true);
      }
    } while (await Promise.race([work, new Promise((resolve) => setImmediate(resolve, true))]));
    const expected = rows.filter((key) => key !== undefined).sort();
    t.deepEqual(await keysOf(index), expected);
    t.is((await index.read({ by: 'size' }, 0)).size, expected.length);
  };
  async function* pages(): AsyncGenerator<string[]> {
    for (const key of rows) yield key === undefined ? [] : [key];
  }
  await changeDuring(index.build(pages()), 0.8);
  for (const presentShare of [1, 0, 0.5]) {
    for (let left = 100; left > 0; left--) await changeDuring(index.writeChanges(), presentShare);
    const saved = index.save();
    total.changeBytes = 0;
    index = new ScoreIndex(new BlockStore(store, 4), total);
    t.true(index.restore(saved));
  }
  // Keys that are only among the pending changes would be found without any block.
  while (total.changeBytes > 0) await index.writeChanges();
  for (const name of disk.rows.keys()) disk.rows.set(name, Buffer.alloc(4));
  await t.throwsAsync(keysOf(index), { instanceOf: StoreError });
  await index.delete();
  t.deepEqual([disk.rows.size, total.changeBytes], [0, 0]);
});
