import test from 'ava';
import * as fc from 'fast-check';
import { bitAt, countBits, findBit } from '../../../../../server/commands/bits/bit-search.js';

/** Buffers at every alignment, with runs of 0x00 and 0xff that the search skips a word at a time. */
const values = fc
  .tuple(
    fc.nat({ max: 3 }),
    fc.array(fc.oneof(fc.constantFrom(0, 0xff), fc.nat({ max: 255 })), { minLength: 1, maxLength: 30 }),
  )
  .map(([before, bytes]) => Buffer.from([...Array.from({ length: before }, () => 0), ...bytes]).subarray(before));
const inValue = values.chain((value) =>
  fc
    .tuple(fc.nat({ max: value.length * 8 - 1 }), fc.nat({ max: value.length * 8 - 1 }))
    .map(([a, b]) => ({ value, range: { first: Math.min(a, b), last: Math.max(a, b) } })),
);

function digitsOf(value: Buffer): string {
  return [...value].map((byte) => byte.toString(2).padStart(8, '0')).join('');
}

test('bitAt counts from the most significant bit and returns 0 past the end', async (t) => {
  await fc.assert(
    fc.property(values, (value) => {
      const digits = digitsOf(value);
      t.is([...digits].map((_, offset) => bitAt(value, offset)).join(''), digits);
    }),
  );
  t.is(bitAt(Buffer.from([0xff]), 8), 0);
  t.is(bitAt(Buffer.from([0xff]), 2 ** 32 - 1), 0);
});

test('countBits counts the set bits in a range', async (t) => {
  await fc.assert(
    fc.property(inValue, ({ value, range }) => {
      const digits = digitsOf(value).slice(range.first, range.last + 1);
      t.is(countBits(value, range), digits.replaceAll('0', '').length);
    }),
  );
});

test('findBit returns the first matching bit in a range', async (t) => {
  await fc.assert(
    fc.property(inValue, fc.constantFrom(0, 1), ({ value, range }, bit) => {
      const at = digitsOf(value).indexOf(`${bit}`, range.first);
      t.is(findBit(value, bit, range), at > range.last ? -1 : at);
    }),
  );
});
