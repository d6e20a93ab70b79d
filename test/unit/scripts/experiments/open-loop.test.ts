import test from 'ava';
import { burstyRate } from '../../../../scripts/experiments/figure5.js';
import { LatencyStats, msText } from '../../../../scripts/experiments/open-loop.js';

test('a bursty load triples during bursts and averages the given rate', (t) => {
  t.is(burstyRate(800, 0.5), 400);
  t.is(burstyRate(800, 1.5), 1_200);
  t.is(burstyRate(800, 2.1), 400);
});

test('LatencyStats reports the average, percentiles, errors and slow requests', (t) => {
  const stats = new LatencyStats();
  for (let i = 1; i <= 1_000; i++) stats.record(i * 100, i % 100 === 0);
  t.is(stats.errors, 10);
  t.is(stats.slow, 0);
  stats.record(100_001, false);
  t.is(stats.slow, 1);
  t.true(Math.abs(stats.averageMs - 50) < 0.5);
  t.true(Math.abs(stats.percentileMs(99) - 99) < 0.5);
  t.deepEqual([1.234, 12.34, 123.4].map(msText), ['1.23', '12.3', '123']);
});
