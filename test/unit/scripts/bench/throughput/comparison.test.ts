import test from 'ava';
import {
  type Comparison,
  comparisonOf,
  comparisonTable,
  spreadOf,
} from '../../../../../scripts/bench/throughput/comparison.js';
import type { Run } from '../../../../../scripts/bench/throughput/rounds.js';

function run(operationsPerSecond: number, cpuUs: number | undefined): Run {
  return { operationsPerSecond, p50Ms: 1, p99Ms: 2, cpuUs };
}

const COMPARISON: Comparison = {
  contender: 'buffer3',
  load: 'plain',
  test: 'SET',
  // All three servers were slow in the second round.
  revision: [run(10_000, 100), run(5_000, 100), run(10_000, 100)],
  present: [run(12_000, 80), run(5_500, 90), run(11_000, 85)],
  redis: [run(100_000, 10), run(50_000, 10), run(100_000, 10)],
};

test('ratios are computed per round, and their spread across rounds', (t) => {
  const rates = spreadOf(COMPARISON, (one) => one.operationsPerSecond);
  t.deepEqual(rates, { median: 1.1, min: 1.1, max: 1.2 });
  t.deepEqual(
    spreadOf(COMPARISON, (one) => one.cpuUs),
    { median: 0.85, min: 0.8, max: 0.9 },
  );
});

test('a round with a missing measurement yields no ratio', (t) => {
  const revision = [run(1, undefined), run(1, 50)];
  const present = [run(1, 10), run(1, 100)];
  t.deepEqual(
    spreadOf({ revision, present }, (one) => one.cpuUs),
    { median: 2, min: 2, max: 2 },
  );
  t.is(
    spreadOf({ revision: [run(1, undefined)], present }, (one) => one.cpuUs),
    undefined,
  );
});

test('the comparison table shows both revisions, their ratio with its spread, and their ratios to Redis', (t) => {
  const [header = '', , row = ''] = comparisonTable([COMPARISON], 'abc1234').split('\n');
  t.regex(header, /abc1234 ops\/s +now +now\/abc1234 +least–most +abc1234 CPU µs +now +now\/abc1234 +least–most/);
  t.regex(row, /^buffer3 +plain +SET +10,000 +11,000 +1\.100 +1\.100–1\.200 +100\.0 +85\.0 +0\.850 +0\.800–0\.900/);
  t.regex(row, / 2\.00 +2\.00 +100,000 +10\.0 +2\.00 +0\.10 +0\.11$/);
});

test('the comparison table shows ? for unknown CPU time', (t) => {
  const unknown = [run(10_000, undefined)];
  const row = comparisonTable([{ ...COMPARISON, revision: unknown, present: unknown }], 'old').split('\n')[2] ?? '';
  t.regex(row, / 1\.000–1\.000 +\? +\? +\? +2\.00/);
});

test('comparisonOf looks up runs by server name', (t) => {
  const runs = new Map([
    ['revision', [run(1, 1)]],
    ['present', [run(2, 2)]],
    ['redis-server', [run(3, 3)]],
  ]);
  const { revision, present, redis } = comparisonOf('single', { load: 'plain', test: 'GET', runs });
  t.deepEqual([revision[0]?.cpuUs, present[0]?.cpuUs, redis[0]?.cpuUs], [1, 2, 3]);
});
