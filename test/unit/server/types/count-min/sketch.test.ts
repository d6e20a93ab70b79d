/** Hashes, sizes and payloads equal RedisBloom's, so that a sketch can move in either direction. */
import test from 'ava';
import { NO_DOTS, RollbackLog } from '../../../../../cluster/collections/rollback-log.js';
import { newElement } from '../../../../../server/datatypes/new-element.js';
import { dimensionsFor } from '../../../../../server/types/count-min/dimensions.js';
import { canDecode, Layout } from '../../../../../server/types/count-min/elements.js';
import { murmur2 } from '../../../../../server/types/count-min/murmur2.js';
import { Sketch } from '../../../../../server/types/count-min/sketch.js';

test("the hash has SMHasher's verification value for MurmurHash2", (t) => {
  const key = Buffer.from(Array.from({ length: 256 }, (_, at) => at));
  const hashes = Buffer.alloc(4 * 256);
  for (let length = 0; length < 256; length++)
    hashes.writeUInt32LE(murmur2(key.subarray(0, length), 256 - length), 4 * length);
  t.is(murmur2(hashes, 0), 0x27864c1e);
});

test('the depth is derived in single precision', (t) => {
  t.deepEqual(dimensionsFor(0.001, 0.01), { width: 2000, depth: 7 });
  t.deepEqual(dimensionsFor(0.07, 0.06249999999), { width: 29, depth: 4 });
});

test('of sketches that were created concurrently, the largest is visible in any order', (t) => {
  const totals = [
    [9, 2],
    [4, 5],
    [5, 4],
  ].map(([width, depth]) => new Layout({ width, depth }).total(1n));
  for (const elements of [totals, totals.toReversed()])
    t.like(new Sketch(elements, new RollbackLog(NO_DOTS)).layout(), { width: 5, depth: 4 });
});

test('the rows of a concurrent collection of another type are not decoded', (t) => {
  const layout = new Layout({ width: 5, depth: 4 });
  t.true([layout.total(0n), layout.cell(19, 7)].every(canDecode));
  const foreign = [
    layout.cell(20, 7),
    new Layout({ width: 0, depth: 4 }).total(0n),
    new Layout({ width: 2 ** 31, depth: 4 }).total(0n),
    newElement(layout.cellName(0), Buffer.from('text')),
    newElement('a field', Buffer.from('7')),
    newElement(''),
  ];
  t.deepEqual(foreign.filter(canDecode), []);
});
