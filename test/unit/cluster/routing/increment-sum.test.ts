import test from 'ava';
import type { Failure } from '../../../../cluster/failure.js';
import { NO_ADDRESS } from '../../../../cluster/ring/address.js';
import { IncrementSum } from '../../../../cluster/routing/increment-sum.js';
import { INCREMENTS_SUMMED_MAX } from '../../../../cluster/routing/limits.js';
import type { Update } from '../../../../cluster/updates/update.js';

function by(units: bigint, isFloat = false): Update & { kind: 'increment' } {
  return { kind: 'increment', by: { units, scale: 0 }, isFloat };
}

const IGNORE_RESULT = (): void => undefined;

test('only integers of one sign are summed, so many at a time, and no large ones', (t) => {
  const takes = (first: Update & { kind: 'increment' }, next: Update & { kind: 'increment' }): boolean =>
    new IncrementSum(NO_ADDRESS, first, IGNORE_RESULT).tryAdd(next, IGNORE_RESULT);
  t.true(takes(by(1n), by(1n)));
  t.true(takes(by(-1n), by(-2n)));
  t.false(takes(by(1n), by(-1n)));
  t.false(takes(by(-1n), by(0n)));
  t.false(takes(by(1n, true), by(1n)));
  t.false(takes(by(1n), by(1n, true)));
  t.false(takes(by(1n), by(2n ** 53n - 1n)));
  t.false(takes(by(2n ** 62n), by(1n)));
  const sum = new IncrementSum(NO_ADDRESS, by(1n), IGNORE_RESULT);
  for (let count = 1; count < INCREMENTS_SUMMED_MAX; count++) t.true(sum.tryAdd(by(1n), IGNORE_RESULT));
  t.false(sum.tryAdd(by(1n), IGNORE_RESULT));
  t.is(sum.change.by.units, BigInt(INCREMENTS_SUMMED_MAX));
});

test('a sum that may or may not have been added says so to each', (t) => {
  const heard: unknown[] = [];
  const hear = (failure: Failure | undefined): void => void heard.push(failure?.code);
  const sum = new IncrementSum(NO_ADDRESS, by(1n), hear);
  t.true(sum.tryAdd(by(1n), hear));
  t.deepEqual(sum.ended({ code: 'OutcomeUnknown', reason: 'it went away' }, undefined, undefined), []);
  t.deepEqual(heard, ['OutcomeUnknown', 'OutcomeUnknown']);
});
