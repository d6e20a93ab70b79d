import test from 'ava';
import * as fc from 'fast-check';
import { median, medianRun } from '../../../../../scripts/bench/throughput/median.js';

test('the median is the middle value, or the mean of the two middle values', (t) => {
  t.is(median([9, 1, 5]), 5);
  t.is(median([4, 1, 3, 100]), 3.5);
});

test('as many values lie below the median as above it', async (t) => {
  await fc.assert(
    fc.property(fc.array(fc.integer(), { minLength: 1 }), (values) => {
      const middle = median(values);
      const below = values.filter((value) => value < middle).length;
      const above = values.filter((value) => value > middle).length;
      return below <= values.length / 2 && above <= values.length / 2;
    }),
  );
  t.pass();
});

test('the median of an empty list throws', (t) => {
  t.throws(() => median([]));
});

test('medianRun takes the median of each metric and ignores missing values', (t) => {
  const rounds = [
    { operationsPerSecond: 10, p50Ms: 3, p99Ms: 7, cpuUs: 40 },
    { operationsPerSecond: 30, p50Ms: 1, p99Ms: 9, cpuUs: undefined },
    { operationsPerSecond: 20, p50Ms: 2, p99Ms: 8, cpuUs: 60 },
  ];
  t.deepEqual(medianRun(rounds), { operationsPerSecond: 20, p50Ms: 2, p99Ms: 8, cpuUs: 50 });
});
