import test from 'ava';
import * as fc from 'fast-check';
import { murmurHash64 } from '../../../../../cluster/bytes/murmur-hash.js';
import type { Writers } from '../../../../../cluster/collections/rollback-log.js';
import type { ActorId } from '../../../../../cluster/versioning/actor.js';
import { ItemHash } from '../../../../../server/types/bloom/item-hash.js';
import { HASHES_MAX, LAYER_BYTES_MAX } from '../../../../../server/types/bloom/limits.js';
import { meet, Side } from '../../../cluster/collections/partition-side.js';

class Writer extends Side {
  constructor(
    number: number,
    readonly writers: Writers,
  ) {
    super(String(number).repeat(16) as ActorId);
  }
}

const sites = (): Writer[] =>
  [0, 1].map((site) => new Writer(site, { site, siteCount: 2, isPartitioned: false, mayConflict: true }));
const sides = (): Writer[] =>
  [0, 1].map((side) => new Writer(side, { site: 0, siteCount: 1, isPartitioned: true, mayConflict: true }));
const items = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, at) => prefix + at);
const found = (side: Side, wanted: readonly string[]): number =>
  side.run('BF.MEXISTS', ...wanted).split(':1').length - 1;

test('the bits of an item equal those of 64-bit arithmetic', async (t) => {
  const sizes = fc.integer({ min: 1, max: LAYER_BYTES_MAX });
  await fc.assert(
    fc.property(fc.uint8Array(), fc.nat(HASHES_MAX), sizes, (bytes, index, size) => {
      const item = Buffer.from(bytes);
      const a = murmurHash64(item, 0xc6a4a7935bd1e995n);
      const bit = BigInt.asUintN(64, a + BigInt(index) * murmurHash64(item, a)) % BigInt(8 * size);
      t.is(new ItemHash(item).bit(index, 8 * size), Number(bit));
    }),
  );
});

for (const [name, make] of Object.entries({ 'two sites': sites, 'the sides of a partition': sides })) {
  test(`${name} keep every item and the error rate`, (t) => {
    const [a, b] = make();
    const [ofA, ofB] = [items('a', 3000), items('b', 3000)];
    const added = a.run('BF.MADD', ...ofA) + b.run('BF.MADD', ...ofB);
    meet(a, b);
    for (const side of [a, b]) t.is(found(side, [...ofA, ...ofB]), 6000);
    t.is(a.run('BF.CARD'), `:${added.split(':1').length - 1}`);
    t.true(found(a, items('other', 10_000)) < 200);
  });

  test(`adding a present item outlives a concurrent deletion, for ${name}`, (t) => {
    const [a, b] = make();
    a.run('BF.INSERT', 'CAPACITY', '5000', 'ITEMS', 'tea');
    meet(a, b);
    a.run('DEL');
    t.is(b.run('BF.ADD', 'tea'), ':0');
    meet(a, b);
    t.is(a.run('BF.EXISTS', 'tea'), ':1');
    t.is(a.run('BF.INFO', 'CAPACITY'), ':5000');
  });
}

test('layers with other parameters coexist, and the largest decides the growth', (t) => {
  const [a, b] = sites();
  a.run('BF.INSERT', 'CAPACITY', '10', 'NONSCALING', 'ITEMS', 'tea');
  b.run('BF.INSERT', 'CAPACITY', '20', 'EXPANSION', '3', 'ITEMS', 'jam');
  meet(a, b);
  t.is(found(a, ['tea', 'jam']), 2);
  a.run('BF.MADD', ...items('n', 20));
  t.is(a.run('BF.INFO', 'CAPACITY'), ':90');
});

test('a filter that does not scale has no shares', (t) => {
  const [a] = sites();
  const answers = a.run('BF.INSERT', 'CAPACITY', '4', 'NONSCALING', 'ITEMS', ...items('n', 6));
  t.is(answers, ':1 :1 :1 :1 -ERR non scaling filter is full');
});
