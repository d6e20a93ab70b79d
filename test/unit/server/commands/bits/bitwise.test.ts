import test from 'ava';
import * as fc from 'fast-check';
import {
  alignedCopy,
  type BitwiseOperation,
  bitwiseInto,
  bitwiseNot,
} from '../../../../../server/commands/bits/bitwise.js';

/** Buffers at every alignment, some longer than one processing chunk. */
const values = fc
  .tuple(fc.uint8Array({ maxLength: 12 }), fc.constantFrom(0, 0, 16_380, 40_000), fc.nat({ max: 3 }))
  .map(([bytes, more, from]) =>
    Buffer.concat([Buffer.alloc(more, Buffer.of(7, ...bytes)), Buffer.from(bytes)]).subarray(from),
  );
const bitwise = (operation: BitwiseOperation, a: Buffer, b: Buffer): Buffer =>
  bitwiseInto(operation, alignedCopy(a), b);
const operations = fc.constantFrom<BitwiseOperation>('and', 'or', 'xor');
const OF_BYTES: Readonly<Record<BitwiseOperation, (a: number, b: number) => number>> = {
  and: (a, b) => a & b,
  or: (a, b) => a | b,
  xor: (a, b) => a ^ b,
};

test('bitwise operations combine byte by byte and zero-pad the shorter string', async (t) => {
  await fc.assert(
    fc.property(operations, values, values, (operation, a, b) => {
      const expected = Buffer.from(
        Array.from({ length: Math.max(a.length, b.length) }, (_, at) => OF_BYTES[operation](a[at] ?? 0, b[at] ?? 0)),
      );
      t.true(bitwise(operation, a, b).equals(expected));
    }),
  );
});

test('AND, OR and XOR are commutative and associative', async (t) => {
  await fc.assert(
    fc.property(operations, values, values, values, (operation, a, b, c) => {
      const inOrder = bitwise(operation, bitwise(operation, a, b), c);
      t.true(bitwise(operation, bitwise(operation, c, b), a).equals(inOrder));
      t.true(bitwise(operation, b, bitwise(operation, a, c)).equals(inOrder));
    }),
  );
});

test('NOT is its own inverse', async (t) => {
  await fc.assert(fc.property(values, (value) => t.true(bitwiseNot(bitwiseNot(value)).equals(value))));
  t.deepEqual(bitwiseNot(Buffer.of(0, 255, 0x0f)), Buffer.of(255, 0, 0xf0));
});
