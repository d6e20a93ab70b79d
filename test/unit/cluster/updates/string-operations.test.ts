import test from 'ava';
import * as fc from 'fast-check';
import type { OperationUpdate } from '../../../../cluster/updates/operation.js';
import { OPERATE } from '../../../../cluster/updates/operations.js';
import {
  appendUpdate,
  GETDEL_UPDATE,
  setBitUpdate,
  setRangeUpdate,
} from '../../../../cluster/updates/string-operations.js';
import { NEVER_WRITTEN } from '../../../../cluster/versioning/object.js';
import { updateEnv } from './update-env.js';

const values = fc.option(
  fc.uint8Array({ maxLength: 20 }).map((bytes) => Buffer.from(bytes)),
  { nil: undefined },
);
const added = fc.uint8Array({ minLength: 1, maxLength: 10 }).map((bytes) => Buffer.from(bytes));

const env = updateEnv(0);

/** Applies the operation and returns the resulting value and the reply, decoded as latin1. */
function outcomeOf(value: Buffer | undefined, operation: OperationUpdate) {
  const before = value && Buffer.from(value);
  const live = value === undefined ? [] : [{ dot: NEVER_WRITTEN, tombstone: false, expiryMs: 0, value }];
  const outcome = OPERATE.apply({ siblings: live, values: live, live }, operation, env);
  if (value !== undefined && before?.equals(value) !== true) throw new Error('the old value was changed');
  const { previous, refusal, written } = outcome;
  const [only] = written ?? [{ tombstone: value === undefined, value }];
  const held = only?.tombstone ? undefined : only?.value;
  return { refusal, held, answer: previous?.toString('latin1'), written };
}

test('APPEND concatenates and returns the length, also for empty values', async (t) => {
  await fc.assert(
    fc.property(values, fc.oneof(added, fc.constant(Buffer.alloc(0))), (value, end) => {
      const { held, answer } = outcomeOf(value, appendUpdate(end, 30));
      t.deepEqual(held, Buffer.concat([value ?? Buffer.alloc(0), end]));
      t.is(answer, `${held?.length}`);
    }),
  );
});

test('APPEND is allowed up to the size limit and rejected beyond it', (t) => {
  const value = Buffer.from('abc');
  const append = (bytesMax: number) => outcomeOf(value, appendUpdate(Buffer.from('de'), bytesMax));
  t.is(append(5).answer, '5');
  t.is(append(4).refusal, 'value would be 5 bytes long; at most 4 are allowed');
});

test('SETRANGE overwrites, and pads with zeros if it starts past the end', async (t) => {
  await fc.assert(
    fc.property(values, fc.nat({ max: 30 }), added, (value, offset, patch) => {
      const { held, answer } = outcomeOf(value, setRangeUpdate(offset, patch));
      const before = value ?? Buffer.alloc(0);
      const gap = Buffer.alloc(Math.max(0, offset - before.length));
      t.deepEqual(
        held,
        Buffer.concat([before.subarray(0, offset), gap, patch, before.subarray(offset + patch.length)]),
      );
      t.is(answer, `${held?.length}`);
    }),
  );
});

test('SETBIT sets one bit, returns the old bit and extends the value as needed', async (t) => {
  await fc.assert(
    fc.property(values, fc.nat({ max: 250 }), fc.constantFrom(0, 1), (value, offset, bit) => {
      const { held = Buffer.alloc(0), answer } = outcomeOf(value, setBitUpdate(offset, bit === 1 ? 1 : 0));
      const length = Math.max(value?.length ?? 0, Math.floor(offset / 8) + 1);
      const digits = [...(value ?? []), ...Buffer.alloc(length - (value?.length ?? 0))]
        .map((byte) => byte.toString(2).padStart(8, '0'))
        .join('');
      t.is(answer, digits[offset]);
      const after = [...held].map((byte) => byte.toString(2).padStart(8, '0')).join('');
      t.is(after, `${digits.slice(0, offset)}${bit}${digits.slice(offset + 1)}`);
    }),
  );
});

test('a no-op string update writes nothing', (t) => {
  const value = Buffer.from([0x80]);
  t.is(outcomeOf(value, setBitUpdate(0, 1)).written, undefined);
  t.is(outcomeOf(value, appendUpdate(Buffer.alloc(0), 9)).written, undefined);
  t.like(outcomeOf(undefined, GETDEL_UPDATE), { written: undefined, answer: undefined });
});

test('SETBIT to 0 beyond the end still makes the value longer, as in Redis', (t) => {
  t.deepEqual(outcomeOf(undefined, setBitUpdate(9, 0)).held, Buffer.alloc(2));
});
