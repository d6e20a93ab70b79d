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

test('only small integer increments of the same sign are summed, up to a count limit', (t) => {
  const canSum = (first: Update & { kind: 'increment' }, next: Update & { kind: 'increment' }): boolean =>
    new IncrementSum(NO_ADDRESS, first, IGNORE_RESULT).tryAdd(next, IGNORE_RESULT);
  t.true(canSum(by(1n), by(1n)));
  t.true(canSum(by(-1n), by(-2n)));
  t.false(canSum(by(1n), by(-1n)));
  t.false(canSum(by(-1n), by(0n)));
  t.false(canSum(by(1n, true), by(1n)));
  t.false(canSum(by(1n), by(1n, true)));
  t.false(canSum(by(1n), by(2n ** 53n - 1n)));
  t.false(canSum(by(2n ** 62n), by(1n)));
  const sum = new IncrementSum(NO_ADDRESS, by(1n), IGNORE_RESULT);
  for (let count = 1; count < INCREMENTS_SUMMED_MAX; count++) t.true(sum.tryAdd(by(1n), IGNORE_RESULT));
  t.false(sum.tryAdd(by(1n), IGNORE_RESULT));
  t.is(sum.change.by.units, BigInt(INCREMENTS_SUMMED_MAX));
});

test('an unknown outcome is reported to every summed increment', (t) => {
  const received: unknown[] = [];
  const onResult = (failure: Failure | undefined): void => void received.push(failure?.code);
  const sum = new IncrementSum(NO_ADDRESS, by(1n), onResult);
  t.true(sum.tryAdd(by(1n), onResult));
  t.deepEqual(sum.ended({ code: 'OutcomeUnknown', reason: 'it went away' }, undefined, undefined), []);
  t.deepEqual(received, ['OutcomeUnknown', 'OutcomeUnknown']);
});
