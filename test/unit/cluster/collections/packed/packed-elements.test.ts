import assert from 'node:assert/strict';
import test from 'ava';
import * as fc from 'fast-check';
import { PackedElements } from '../../../../../cluster/collections/packed/packed-elements.js';
import { PackedMap } from '../../../../../cluster/collections/packed/packed-map.js';
import type { ActorId } from '../../../../../cluster/versioning/actor.js';
import type { Element } from '../../../../../cluster/versioning/collection.js';
import { longTest } from '../../../../long-test.js';
import { byMode } from '../../../../run-mode.js';
import { addToSums } from '../../versioning/format-10-writers.js';

const keyOfValue = (value: Buffer): number => value[0] ?? -1;
const nameOf = (number: number): string =>
  `${String(number).padStart(7, '0')}${'\xff\0'.repeat(number % 97 === 0 ? 80 : 0)}`;

/** Builds an element whose length, expiry and sums vary with `salt`. */
function elementOf(number: number, salt: number): Element {
  const dot = { actor: (salt % 200).toString(16).padStart(16, '0') as ActorId, counter: 2 ** 50 + salt };
  const length = salt % 499 === 0 ? 40_000 : salt % 150;
  const element = {
    name: nameOf(number),
    value: Buffer.alloc(length, salt % 7),
    dot,
    expiryMs: salt % 3 === 0 ? salt : 0,
  };
  return salt % 11 === 0 ? { ...element, sums: addToSums('hash', undefined, String(salt), dot) } : element;
}

function textOf({ name, value, dot, expiryMs, sums }: Element): string {
  return JSON.stringify([name, value.length, value[0], value.at(-1), dot, expiryMs, [...(sums?.totals ?? [])]]);
}

function restored(saved: PackedElements, empty: PackedElements): PackedElements {
  for (const piece of saved.pieces(50_000)) empty.restore(piece);
  assert.equal(empty.records.bytes, saved.records.bytes);
  return empty;
}

/** A batch of puts or deletes in ascending, descending or scattered order. */
const anyBatch = fc.record({
  from: fc.nat(4000),
  count: fc.nat(2500),
  step: fc.constantFrom(1, -1, 2, 7919),
  puts: fc.boolean(),
  salt: fc.nat(10_000),
});

for (const [order, keyOfName] of [
  ['names', () => 0],
  ['keys that repeat', (name: string) => Number.parseInt(name, 10) % 13],
] as const) {
  test(`packed elements ordered by ${order} and by value are found by name and rank after puts, deletes and restores`, async (t) => {
    const run = fc.property(fc.array(anyBatch, { minLength: 2, maxLength: 10 }), (batches) => {
      let packed = new PackedElements(keyOfName, keyOfValue);
      const model = new Map<string, Element>();
      for (const { from, count, step, puts, salt } of batches) {
        for (let at = 0; at < count; at++) {
          const element = elementOf((from + 5000 + at * step) % 5000, salt + at);
          if (puts) {
            packed.put(element);
            model.set(element.name, element);
          } else {
            packed.delete(element.name);
            model.delete(element.name);
          }
        }
        if (salt % 2 === 0) packed = restored(packed, new PackedElements(keyOfName, keyOfValue));
        const sorted = (keyOf: (element: Element) => number): Element[] =>
          [...model.values()].sort((a, b) => keyOf(a) - keyOf(b) || (a.name < b.name ? -1 : 1));
        const [byName, byValue] = [sorted(({ name }) => keyOfName(name)), sorted(({ value }) => keyOfValue(value))];
        t.is([...packed.from(0)].map(textOf).join(), byName.map(textOf).join());
        const backwards = packed.byValue.from(model.size - 1, true, (pointer) => packed.records.name(pointer));
        t.is([...backwards].reverse().join(), byValue.map(({ name }) => name).join());
        const isAtRank = ({ name }: Element, rank: number): boolean => {
          packed.order.seekRank(rank);
          return packed.records.name(packed.order.pointer) === name && packed.has(name) && packed.order.rank === rank;
        };
        t.true(byName.every(isAtRank));
        packed.byValue.seekBy((key) => key < 3);
        t.is(packed.byValue.rank, byValue.filter(({ value }) => keyOfValue(value) < 3).length);
      }
    });
    await t.notThrowsAsync(fc.assert(run, { numRuns: byMode(6, 25) }));
  });
}

longTest('a member of a large sorted set uses less memory than in Redis, even after many rewrites', (t) => {
  const packed = new PackedElements(
    (name) => Math.imul(Number(name.slice(7)), 2_654_435_761),
    (value) => value.readDoubleLE(0),
  );
  const members = 50_000;
  const write = (number: number, round: number): void => {
    const value = Buffer.alloc(8);
    value.writeDoubleLE(Math.sin(number + round));
    packed.put({ ...elementOf(0, 1), name: `member:${number}`, value });
  };
  for (let number = 0; number < members; number++) write(number, 0);
  t.true(packed.bytes / members < 90, `${packed.bytes / members}`);
  const first = packed.get('member:0')?.value;
  for (let round = 1; round < 4 * members; round++) write(Math.floor(Math.abs(Math.sin(round)) * 1e9) % members, round);
  t.true(packed.bytes / members < 113, `${packed.bytes / members}`);
  // A value returned earlier has not been overwritten.
  t.is(first?.readDoubleLE(0), 0);
  for (let number = 100; number < members; number++) packed.delete(`member:${number}`);
  t.true(packed.bytes < 300_000, `${packed.bytes}`);
});

test('the memory of a packed queue depends only on its current contents', (t) => {
  const packed = new PackedElements();
  for (let number = 0; number < 100_000; number++) {
    packed.put(elementOf(number, 50));
    if (number >= 100) packed.delete(nameOf(number - 100));
  }
  t.is(packed.size, 100);
  t.true(packed.bytes < 100_000, `${packed.bytes}`);
});

test('PackedMap behaves like a Map', async (t) => {
  const step = fc.tuple(fc.nat(20).map(String), fc.option(fc.string({ unit: 'binary-ascii' })));
  const run = fc.property(fc.array(step, { minLength: 50, maxLength: 200 }), (steps) => {
    const map = new PackedMap<string>({
      unpackedMax: 3,
      unpackedBytes: 1,
      pack: (text) => Buffer.from(text),
      unpack: String,
    });
    const model = new Map<string, string>();
    for (const [name, value] of steps) {
      for (const each of [map, model]) void (value === null ? each.delete(name) : each.set(name, value));
    }
    return (
      map.size >= model.size && map.size <= model.size + 3 && steps.every(([name]) => map.get(name) === model.get(name))
    );
  });
  await t.notThrowsAsync(fc.assert(run));
});
