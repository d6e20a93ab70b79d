import test from 'ava';
import * as fc from 'fast-check';
import { inOrder } from '../../../../../server/types/set/member-set.js';

test('a small set of 64-bit integers is sorted in ascending order', async (t) => {
  const integers = fc.uniqueArray(fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }), { maxLength: 50 });
  const run = fc.property(integers, (numbers) => {
    const ascending = numbers.toSorted((a, b) => (a < b ? -1 : 1));
    t.deepEqual(inOrder(numbers.map(String)), ascending.map(String));
  });
  await t.notThrowsAsync(fc.assert(run));
});

test('sets with non-integers or more than 512 members keep their order', (t) => {
  for (const other of ['a', '01', '-0', '+1', '1.0', '', ' 1', '9223372036854775808', '-9223372036854775809']) {
    t.deepEqual(inOrder(['5', other, '3']), ['5', other, '3']);
  }
  const many = Array.from({ length: 513 }, (_, index) => String(513 - index));
  t.is(inOrder(many), many);
});
