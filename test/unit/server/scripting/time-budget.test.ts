import test from 'ava';
import { FIRST_SLICE_US, TimeBudget } from '../../../../server/scripting/time-budget.js';

test('a script pauses after a slice of CPU time, not of wall-clock time', (t) => {
  let [nowUs, usedUs] = [0, 0];
  const after = (budget: TimeBudget, passedUs: number, workedUs: number): string | undefined => {
    nowUs += passedUs;
    usedUs += workedUs;
    return budget.next('can pause');
  };
  const begin = (): TimeBudget =>
    new TimeBudget(
      { monotonicUs: () => nowUs },
      () => usedUs,
      FIRST_SLICE_US,
      () => true,
    );
  const half = FIRST_SLICE_US / 2;
  const working = begin();
  t.deepEqual([after(working, half, half), after(working, half, half)], [undefined, 'pause']);
  const waiting = begin();
  t.deepEqual([after(waiting, 100 * half, 10), after(waiting, 100 * half, 10)], [undefined, undefined]);
  t.is(after(waiting, half, half), 'pause');
});
