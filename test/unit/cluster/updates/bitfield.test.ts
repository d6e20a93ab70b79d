import test from 'ava';
import * as fc from 'fast-check';
import {
  applyBitfield,
  type BitField,
  type BitfieldStep,
  bytesNeeded,
  decodeBitfieldResults,
  readField,
} from '../../../../cluster/updates/bitfield.js';

const fields: fc.Arbitrary<BitField> = fc
  .boolean()
  .chain((signed) =>
    fc.record({ signed: fc.constant(signed), bits: fc.integer({ min: 1, max: signed ? 64 : 63 }), offset: fc.nat(90) }),
  );
const int64 = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n });
const values = fc.uint8Array({ maxLength: 16 }).map((bytes) => Buffer.from(bytes));

function step(kind: BitfieldStep['kind'], overrides: Partial<BitfieldStep> = {}): BitfieldStep {
  return { kind, signed: false, bits: 8, offset: 0, value: 0n, overflow: 'wrap', ...overrides };
}

function run(value: Buffer | undefined, ...steps: readonly BitfieldStep[]) {
  const { written, response } = applyBitfield(value, steps);
  return { written: written && [...written], results: decodeBitfieldResults(response) };
}

function digitsOf(value: Buffer): string {
  return [...value].map((byte) => byte.toString(2).padStart(8, '0')).join('');
}

test('a bit field reads the bits at its offset, and zeros past the end', async (t) => {
  await fc.assert(
    fc.property(values, fields, (value, field) => {
      const digits = digitsOf(value)
        .padEnd(400, '0')
        .slice(field.offset, field.offset + field.bits);
      const unsigned = BigInt(`0b${digits}`);
      t.is(readField(value, field), field.signed ? BigInt.asIntN(field.bits, unsigned) : unsigned);
    }),
  );
});

test('a bit field reads back what was set, and neighbouring bits are unchanged', async (t) => {
  await fc.assert(
    fc.property(values, fields, int64, (value, field, given) => {
      const set = step('set', { ...field, value: given });
      const { written, response } = applyBitfield(value, [set, step('get', field)]);
      const after = written ?? value;
      t.is(after.length, Math.max(value.length, bytesNeeded([set])));
      const wrapped = field.signed ? BigInt.asIntN(field.bits, given) : BigInt.asUintN(field.bits, given);
      t.deepEqual(decodeBitfieldResults(response), [readField(value, field), wrapped]);
      const [before, now] = [digitsOf(value).padEnd(after.length * 8, '0'), digitsOf(after)];
      t.is(now.slice(0, field.offset), before.slice(0, field.offset));
      t.is(now.slice(field.offset + field.bits), before.slice(field.offset + field.bits));
    }),
  );
});

test('an overflowing bit field increment wraps, saturates or fails', async (t) => {
  await fc.assert(
    fc.property(values, fields, int64, (value, field, increment) => {
      const before = readField(value, field);
      const max = 2n ** BigInt(field.signed ? field.bits - 1 : field.bits) - 1n;
      const min = field.signed ? -max - 1n : 0n;
      const sum = before + increment;
      const fits = sum >= min && sum <= max;
      const wrapped = field.signed ? BigInt.asIntN(field.bits, sum) : BigInt.asUintN(field.bits, sum);
      const add = (overflow: BitfieldStep['overflow']) =>
        run(value, step('incrby', { ...field, value: increment, overflow })).results;
      t.deepEqual(add('wrap'), [wrapped]);
      t.deepEqual(add('sat'), [fits ? sum : sum > max ? max : min]);
      t.deepEqual(add('fail'), [fits ? sum : undefined]);
    }),
  );
});

test('a failed BITFIELD write still extends the value, as in Redis, but a read does not', (t) => {
  const fail = step('incrby', { value: 300n, overflow: 'fail' });
  t.deepEqual(run(undefined, fail), { written: [0], results: [undefined] });
  t.deepEqual(run(undefined, step('get', { offset: 100 })), { written: undefined, results: [0n] });
  t.deepEqual(run(Buffer.of(9), step('set', { value: 9n })), { written: undefined, results: [9n] });
});

test('BITFIELD steps see the effects of earlier steps', (t) => {
  const { written, results } = run(
    Buffer.of(1),
    step('set', { offset: 8, value: 200n }),
    step('incrby', { offset: 8, value: 100n, overflow: 'sat' }),
    step('get', { bits: 16 }),
  );
  t.deepEqual(results, [0n, 255n, 0x1ffn]);
  t.deepEqual(written, [1, 255]);
});

test('setting a signed field far below its minimum saturates to the maximum, as in Redis', (t) => {
  const lowest = step('set', { signed: true, value: -(2n ** 63n), overflow: 'sat' });
  t.deepEqual(run(undefined, lowest).written, [0x7f]);
  t.deepEqual(run(undefined, { ...lowest, value: -1000n }).written, [0x80]);
});
