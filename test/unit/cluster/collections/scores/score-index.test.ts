import test from 'ava';
import * as fc from 'fast-check';
import { BlockCache } from '../../../../../cluster/collections/scores/block-cache.js';
import { BlockStore } from '../../../../../cluster/collections/scores/block-store.js';
import { ScoreIndex } from '../../../../../cluster/collections/scores/score-index.js';
import { END_KEY, FIRST_KEY, keyOf, memberOf } from '../../../../../cluster/collections/scores/score-keys.js';
import { NodeTimers } from '../../../../../cluster/ports/node-timers.js';
import { StoreError } from '../../../../../cluster/ports/store.js';
import { compareMembers } from '../../../../../server/types/sorted-set/sorted-set.js';
import { SEED } from '../../../../run-mode.js';
import { type MemoryDisk, MemoryStore } from '../../../../simulation/world/memory-store.js';
import { Prng } from '../../../../simulation/world/prng.js';

async function keysOf(index: ScoreIndex): Promise<string[]> {
  const keys: string[] = [];
  for (let from = FIRST_KEY; from !== END_KEY;) {
    const { blocks } = await index.read({ by: 'rank', first: 0, last: 2 ** 30, from }, 200);
    for (const block of blocks) keys.splice(block.rank, 0, ...block.keys);
    from = blocks[blocks.length - 1].to;
  }
  return keys;
}

test('score keys sort as their members do, and decode to them', async (t) => {
  const name = fc.uint8Array({ maxLength: 2 }).map((bytes) => Buffer.from(bytes).toString('latin1'));
  const member = fc.record({
    name,
    score: fc.oneof(fc.double({ noNaN: true }), fc.constantFrom(0, -0, 1 / 0, -1 / 0)),
  });
  await fc.assert(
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
  let cache = new BlockCache(() => 0);
  const open = (cachedBytes: number): ScoreIndex => {
    cache = new BlockCache(() => cachedBytes);
    return new ScoreIndex(new BlockStore(store, 4), cache, total);
  };
  let index = open(30_000);
  let peeked = 0;
  const checkCached = (): void => {
    const expected = rows.filter((key) => key !== undefined).sort();
    const { blocks, size } = index.peek({ by: 'rank', first: 0, last: 2 ** 30, from: FIRST_KEY });
    const between = (from: string, to: string): string[] => expected.filter((key) => from <= key && key < to);
    t.is(size, expected.length);
    for (const { from, to, rank, keys } of blocks)
      t.true(rank === between(FIRST_KEY, from).length && keys.join() === between(from, to).join());
    peeked += blocks.length;
  };
  const changeDuring = async (work: Promise<void>, presentShare: number): Promise<void> => {
    do {
      for (const at of Array.from({ length: 5 }, () => random.below(rows.length))) {
        if (rows[at] !== undefined) index.change(rows[at], false);
        rows[at] = random.chance(presentShare) ? draw(at) : undefined;
        if (rows[at] !== undefined) index.change(rows[at], true);
      }
      if (index.isBuilt && random.chance(0.05)) checkCached();
    } while (await Promise.race([work, new Promise((resolve) => setImmediate(resolve, true))]));
    const expected = rows.filter((key) => key !== undefined).sort();
    t.deepEqual(await keysOf(index), expected);
    t.is((await index.read({ by: 'size' }, 0)).size, expected.length);
  };
  async function* pages(): AsyncGenerator<string[]> {
    for (const key of rows) yield key === undefined ? [] : [key];
  }
  await changeDuring(index.build(pages()), 0.8);
  for (const [presentShare, nextCachedBytes] of [
    [1, 1e6],
    [0, 30_000],
    [0.5, 0],
  ]) {
    for (let left = 100; left > 0; left--) await changeDuring(index.writeChanges(), presentShare);
    const saved = index.save();
    total.changeBytes = 0;
    index = open(nextCachedBytes);
    t.true(index.restore(saved));
  }
  // Keys that are only among the pending changes would be found without any block.
  while (total.changeBytes > 0) await index.writeChanges();
  for (const name of disk.rows.keys()) disk.rows.set(name, Buffer.alloc(4));
  await t.throwsAsync(keysOf(index), { instanceOf: StoreError });
  await index.delete();
  t.deepEqual([disk.rows.size, total.changeBytes, cache.bytes], [0, 0, 0]);
  t.true(peeked > 0);
});

const SCORES: Record<string, (at: number) => number> = {
  scattered: (at) => (at * 7_919) % 100_003,
  rising: (at) => at,
  falling: (at) => -at,
  equal: () => 0,
};
for (const [title, scoreOf] of Object.entries(SCORES)) {
  test(`the build of an index of ${title} scores waits for the store once per many blocks`, async (t) => {
    const blocks = new BlockStore(new MemoryStore(new NodeTimers()), 256);
    let [waits, inFlight] = [0, 0];
    const counted = <T>(call: Promise<T>): Promise<T> => {
      if (inFlight++ === 0) waits++;
      return call.finally(() => inFlight--);
    };
    const [read, write] = [blocks.read.bind(blocks), blocks.write.bind(blocks)];
    blocks.read = (id) => counted(read(id));
    blocks.write = (stored) => counted(write(stored));
    const keyAt = (at: number): string => keyOf({ score: scoreOf(at), name: `${at}`.padStart(2_000) });
    async function* pages(): AsyncGenerator<string[]> {
      yield Array.from({ length: 5_000 }, (_, at) => keyAt(at));
    }
    const index = new ScoreIndex(blocks, new BlockCache(() => 0), { changeBytes: 0 });
    await index.build(pages());
    t.true(waits < 60, `${waits} waits for 1,000 blocks`);
    t.is((await index.read({ by: 'size' }, 0)).size, 5_000);
  });
}

test('leftover blocks are deleted while new ones are written', async (t) => {
  const disk: MemoryDisk = { rows: new Map(), unsynced: [], synced: new Map() };
  const store = new MemoryStore(new NodeTimers(), { disk });
  const [earlier, blocks] = [new BlockStore(store, 4), new BlockStore(store, 4)];
  await earlier.write(Array.from({ length: 2_000 }, () => ({ id: earlier.nextId(), keys: ['old'] })));
  blocks.adopt(5);
  const clearing = blocks.deleteLeftovers();
  for (let left = 10; left > 0; left--)
    await blocks.write(Array.from({ length: 100 }, () => ({ id: blocks.nextId(), keys: ['new'] })));
  await clearing;
  t.is(disk.rows.size, 1_001);
  t.deepEqual(await Promise.all([5, 6, 1_005].map((id) => blocks.read(id))), [['old'], ['new'], ['new']]);
});
