import test from 'ava';
import * as fc from 'fast-check';
import {
  firstPosition,
  isPosition,
  outerPosition,
  positionAt,
  positionWithin,
} from '../../../../server/datatypes/list-positions.js';
import { Ranked } from '../../../../server/datatypes/ranked.js';
import { byMode } from '../../../run-mode.js';

test('lookups by rank stay correct after inserts and removals', async (t) => {
  const step = fc.record({ rank: fc.nat(5_000), inserts: fc.boolean(), item: fc.nat() });
  await fc.assert(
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

test('lookups by rank scale to 100,000 items', (t) => {
  const ranked = new Ranked<number>();
  for (let i = 0; i < 50_000; i++) ranked.insert(ranked.size, i);
  for (let i = 1; i <= 50_000; i++) ranked.insert(0, -i);
  t.is(
    ranked.rankOf((item) => item < 0),
    50_000,
  );
  t.is(ranked.at(75_000), 25_000);
});

test('list positions sort in list order after inserts anywhere', async (t) => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(), fc.nat(3)), { minLength: 1, maxLength: 300 }), (steps) => {
      const positions = [firstPosition(1)];
      for (const [writer, [rank, how]] of steps.entries()) {
        const [first = '', last = ''] = [positions[0], positions.at(-1)];
        if (how === 0)
          positions.unshift(...positionsWithin(outerPosition(first, true, writer), 1 + (rank % 3), writer));
        else if (how === 1)
          positions.push(...positionsWithin(outerPosition(last, false, writer), 1 + (rank % 3), writer));
        else if (positions.length > 1) {
          const at = 1 + (rank % (positions.length - 1));
          positions.splice(at, 0, positionAt(positions[at - 1] as string, positions[at] as string, writer));
        }
      }
      t.deepEqual([...positions].sort(), positions);
      t.is(new Set(positions).size, positions.length);
    }),
  );
});

test('list positions stay short after thousands of inserts next to one element', (t) => {
  const [before, after] = [firstPosition(0), outerPosition(firstPosition(0), false, 0)];
  let longest = 0;
  let next = after;
  for (let writer = 1; writer < 5_000; writer++) {
    next = positionAt(before, next, writer);
    longest = Math.max(longest, next.length);
  }
  let previous = before;
  for (let writer = 5_000; writer < 10_000; writer++) {
    previous = positionAt(previous, next, writer);
    longest = Math.max(longest, previous.length);
  }
  t.true(longest <= 40, `${longest} bytes`);
});

test('list positions stay in order when a level is full', async (t) => {
  const level = (position: number) => positionWithin('', position - 2 ** 31, 5);
  for (const [before, after] of [
    [firstPosition(0), firstPosition(0) + level(40)],
    [firstPosition(0) + level(2 ** 32 - 40), firstPosition(1)],
  ]) {
    const property = fc.property(
      fc.array(fc.boolean(), { minLength: 99, maxLength: 400 }),
      fc.nat(99),
      (turns, straight) => {
        let [low, high] = [before, after];
        for (const [writer, isLower] of turns.entries()) {
          const name = positionAt(low, high, writer);
          t.true(low < name && name < high && isPosition(name));
          if (writer < straight ? turns[0] : isLower) high = name;
          else low = name;
        }
      },
    );
    await fc.assert(property, { numRuns: 30 });
  }
});

function positionsWithin(position: string, count: number, writer: number): string[] {
  return count === 1
    ? [position]
    : Array.from({ length: count }, (_, index) => positionWithin(position, index, writer));
}
