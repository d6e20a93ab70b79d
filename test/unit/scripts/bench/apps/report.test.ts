import test from 'ava';
import type { Outcome } from '../../../../../scripts/bench/apps/application-run.js';
import { hasPassed, type Result, resultTable } from '../../../../../scripts/bench/apps/report.js';

const STALLED: Outcome = { phases: [], failure: { kind: 'stalled', message: 'in backlog' } };

function took(seconds: number, mismatch?: string): Outcome {
  return {
    phases: [{ name: 'backlog', operations: 1000, seconds, cpuUs: seconds * 1e5, clientCpuUs: 7000, mismatch }],
  };
}

function results(...rounds: Outcome[][]): Result[] {
  const series = ['Redis', 'old', 'new'].map((target, index) => ({
    target,
    isBaseline: target === 'old',
    outcomes: rounds[index],
  }));
  return [{ application: 'queue', nodeCount: 3, series }];
}

test('the table of applications shows medians and ratios, and marks a problem in any round', (t) => {
  const cells = (...old: Outcome[]) =>
    resultTable(results([took(1)], old, [took(9), took(4), took(3)]))
      .split('\n')[2]
      .split(/ {2,}/)
      .slice(2);
  t.deepEqual(cells(took(2), took(2, '1 instead of 0')), [
    '1,000 (100)',
    'WRONG 500 (200)',
    '250 (400)',
    '0.25 (4)',
    '0.5 (2)',
  ]);
  t.deepEqual(cells(STALLED), ['1,000 (100)', 'STALLED', '250 (400)', '0.25 (4)']);
  t.is(cells(took(2), STALLED)[1], 'STALLED 500 (200)');
});

test('only a baseline may stall or give a wrong result', (t) => {
  const good = [took(1)];
  for (const problem of [STALLED, took(1, '1 instead of 0')]) {
    const bad = [...good, problem];
    t.true(hasPassed(results(good, bad, good)));
    t.false(hasPassed(results(bad, good, good)));
    t.false(hasPassed(results(good, good, bad)));
  }
});

test('the total CPU ratio is the median of the rounds, over the phases that both completed', (t) => {
  const life = (...seconds: number[]): Outcome => ({ phases: seconds.flatMap((each) => took(each).phases) });
  const totals = (old: Outcome[], own: Outcome[]) =>
    resultTable(results(own, old, own)).match(/^queue +1\.00 +(.*)$/m)?.[1];
  t.is(totals([life(1, 3)], [life(2, 3, 50)]), '1.25 (2 of 3 phases)');
  t.is(totals([life(1), life(2), life(4)], [life(9), life(3), life(4)]), '1.50');
  t.is(totals([STALLED], [life(1)]), '-');
});

test('the table of work shows the median counts per operation', (t) => {
  const used = (writeCalls: number): Outcome => ({
    phases: [{ ...took(1).phases[0], usage: { writeCalls, writtenBytes: 50_000, kernelUs: 4_000 } }],
  });
  const table = resultTable(results([used(500)], [took(1)], [used(9_000), used(3_000), used(2_000)]));
  t.regex(table, /^queue: backlog +0\.5 \/ 50 \/ 4 +- +3 \/ 50 \/ 4$/m);
});
