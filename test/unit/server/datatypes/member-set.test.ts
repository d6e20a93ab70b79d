import test from 'ava';
import fc from 'fast-check';
import { inOrder } from '../../../../server/datatypes/member-set.js';

test('few integers are in rising order, up to the ends of 64 bits', (t) => {
  const integers = fc.uniqueArray(fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }), { maxLength: 50 });
  const run = fc.property(integers, (numbers) => {
    const rising = numbers.toSorted((a, b) => (a < b ? -1 : 1));
    t.deepEqual(inOrder(numbers.map(String)), rising.map(String));
  });
  t.notThrows(() => fc.assert(run));
});

test('other members stay as they are, and so do many integers', (t) => {
  for (const other of ['a', '01', '-0', '+1', '1.0', '', ' 1', '9223372036854775808', '-9223372036854775809']) {
    t.deepEqual(inOrder(['5', other, '3']), ['5', other, '3']);
  }
  const many = Array.from({ length: 513 }, (_, index) => String(513 - index));
  t.is(inOrder(many), many);
});
