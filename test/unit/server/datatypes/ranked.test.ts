import test from 'ava';
import fc from 'fast-check';
import {
  firstPosition,
  outerPosition,
  positionBetween,
  positionWithin,
} from '../../../../server/datatypes/list-positions.js';
import { Ranked } from '../../../../server/datatypes/ranked.js';
import { byMode } from '../../../run-mode.js';

test('items are found by their rank, whatever comes and goes', (t) => {
  const step = fc.record({ rank: fc.nat(5_000), inserts: fc.boolean(), item: fc.nat() });
  fc.assert(
    fc.property(fc.array(fc.nat(), { maxLength: 3_000 }), fc.array(step, { maxLength: 200 }), (first, steps) => {
      const model = [...first];
      const ranked = new Ranked(first);
      for (const { rank, inserts, item } of steps) {
        const at = rank % (model.length + 1);
        if (inserts) {
          model.splice(at, 0, item);
          ranked.insert(at, item);
        } else {
          t.is(ranked.remove(at), model.splice(at, 1)[0]);
        }
      }
      t.is(ranked.size, model.length);
      t.deepEqual([...ranked], model);
      const middle = model.length >> 1;
      t.is(ranked.at(middle), model[middle]);
      t.deepEqual([...ranked.from(middle)], model.slice(middle));
      t.deepEqual([...ranked.from(middle, true)], model.slice(0, middle + 1).reverse());
    }),
    { numRuns: byMode(15, 60) },
  );
});

test('many items are as quickly found as few', (t) => {
  const ranked = new Ranked<number>();
  for (let i = 0; i < 50_000; i++) ranked.insert(ranked.size, i);
  for (let i = 1; i <= 50_000; i++) ranked.insert(0, -i);
  t.is(
    ranked.rankOf((item) => item < 0),
    50_000,
  );
  t.is(ranked.at(75_000), 25_000);
});

test('places of a list are in its order, wherever something is inserted', (t) => {
  fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(), fc.nat(3)), { minLength: 1, maxLength: 300 }), (steps) => {
      const places = [firstPosition(1)];
      for (const [writer, [rank, how]] of steps.entries()) {
        const [first = '', last = ''] = [places[0], places.at(-1)];
        if (how === 0) places.unshift(...placesWithin(outerPosition(first, true, writer), 1 + (rank % 3), writer));
        else if (how === 1) places.push(...placesWithin(outerPosition(last, false, writer), 1 + (rank % 3), writer));
        else if (places.length > 1) {
          const at = 1 + (rank % (places.length - 1));
          places.splice(at, 0, positionBetween(places[at - 1] as string, places[at] as string, writer));
        }
      }
      t.deepEqual([...places].sort(), places);
      t.is(new Set(places).size, places.length);
    }),
  );
});

test('places stay short where thousands are inserted before or behind one element', (t) => {
  const [before, behind] = [firstPosition(0), outerPosition(firstPosition(0), false, 0)];
  let longest = 0;
  let next = behind;
  for (let writer = 1; writer < 5_000; writer++) {
    next = positionBetween(before, next, writer);
    longest = Math.max(longest, next.length);
  }
  let previous = before;
  for (let writer = 5_000; writer < 10_000; writer++) {
    previous = positionBetween(previous, next, writer);
    longest = Math.max(longest, previous.length);
  }
  t.true(longest <= 40, `${longest} bytes`);
});

function placesWithin(place: string, count: number, writer: number): string[] {
  return count === 1 ? [place] : Array.from({ length: count }, (_, index) => positionWithin(place, index, writer));
}
