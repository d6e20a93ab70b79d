import test from 'ava';
import * as fc from 'fast-check';
import type { Timers } from '../../../../../cluster/ports/timers.js';
import { Distribution } from '../../../../../server/monitoring/cluster/latency-distribution.js';
import { STEP_BYTES_MAX } from '../../../../../server/monitoring/cluster/limits.js';
import {
  mergeHistory,
  type ReportedHistory,
  type ReportedStep,
} from '../../../../../server/monitoring/cluster/merge-history.js';
import { TimeSeries } from '../../../../../server/monitoring/cluster/time-series.js';
import { fullInS } from '../../../../../server/monitoring/cluster/trend.js';
import { LatencyRegistry } from '../../../../../server/monitoring/node/latency-registry.js';

const USAGE = { residentBytes: 1, cachedBytes: 1, dataBytes: 1, diskUsedBytes: 1 };
const CAPACITY = {
  memoryMaxBytes: 9,
  isBounded: false,
  evicts: false,
  diskFreeBytes: 9,
  memoryFullInS: null,
  diskFullInS: null,
};

function packed(...counts: (readonly [us: number, count: number])[]): string {
  const distribution = new Distribution();
  for (const [us, count] of counts) distribution.add(us, count);
  return distribution.packed();
}

function historyOf(...steps: ReportedStep[]): ReportedHistory {
  return { firstMs: steps[0]?.[0] ?? null, steps, calls: [['get', 5]], room: CAPACITY };
}

/** Creates a latency registry whose timer the test fires manually. */
async function openRegistry() {
  const next = { delayMs: 0, run: (): void => undefined };
  const timer = { stop: () => undefined };
  const timers: Timers = {
    every: () => timer,
    after: (delayMs, run) => {
      Object.assign(next, { delayMs, run });
      return timer;
    },
    endOfTick: () => undefined,
  };
  return { book: new LatencyRegistry(timers), next };
}

test('percentiles of packed and merged histograms are within 3 % of the exact values', async (t) => {
  const recording = (await openRegistry()).book.recorder('any');
  const values = fc.array(fc.oneof(fc.integer({ min: 1, max: 2000 }), fc.integer({ min: 1, max: 59e6 })), {
    minLength: 1,
    maxLength: 300,
  });
  await fc.assert(
    fc.property(fc.array(values, { minLength: 1, maxLength: 4 }), (nodes) => {
      const sum = new Distribution();
      for (const ofNode of nodes) {
        for (const us of ofNode) recording.record(us);
        const own = new Distribution();
        recording.forEachCurrent((us, count) => own.add(us, count));
        recording.rotate();
        sum.addPacked(own.packed());
      }
      const all = nodes.flat().sort((a, b) => a - b);
      return [50, 99].every((percent) => {
        const exact = all[Math.ceil((all.length * percent) / 100) - 1];
        return Math.abs((sum.percentile(percent) ?? 0) - exact) <= 0.03 * exact + 0.5;
      });
    }),
  );
  t.is(new Distribution().percentile(50), null);
});

test('intervals align to wall-clock boundaries, even if the timer fires early or late', async (t) => {
  const { book: registry, next } = await openRegistry();
  let nowMs = 1_003_500;
  const ends: number[] = [];
  registry.alignRotation({ nowMs: () => nowMs, monotonicUs: () => 0 }, (endMs) => ends.push(endMs));
  t.is(next.delayMs, 6500);
  for (nowMs of [1_009_999, 1_045_000, 1_050_001]) next.run();
  t.deepEqual(ends, [1_010_000, 1_020_000, 1_050_000]);
  t.is(next.delayMs, 9999);
});

test('a slow node with few calls moves the p99.9 of the cluster, and not its p99', async (t) => {
  const nodes = new Map([
    ['a', historyOf([10_000, 1, 2, 9950, packed([128, 9950])])],
    ['b', historyOf([10_000, 3, null, 50, packed([65_536, 50])], [30_000, 4, 5, 0, ''])],
  ]);
  t.deepEqual(await mergeHistory(nodes, 0, 30_000), {
    stepMs: 10_000,
    timesMs: [10_000, 20_000, 30_000],
    commands: [{ name: 'get', calls: 10 }],
    perSecond: [1000, null, 0],
    availabilityErrorsPerSecond: [null, null, null],
    clientErrorsPerSecond: [null, null, null],
    p50Us: [128, null, null],
    p99Us: [128, null, null],
    p999Us: [65_536, null, null],
    nodes: [
      { id: 'a', memoryBytes: [1, null, null], diskUsedBytes: [2, null, null], ...CAPACITY },
      { id: 'b', memoryBytes: [3, null, 4], diskUsedBytes: [null, null, 5], ...CAPACITY },
    ],
  });
  t.deepEqual((await mergeHistory(nodes, 10_000, 30_000)).timesMs, [20_000, 30_000]);
  t.deepEqual((await mergeHistory(new Map([['a', historyOf()]]), 0, 30_000)).timesMs, []);
});

test('a node keeps one hour of samples, each of bounded size', (t) => {
  const steps = new TimeSeries();
  const wide = packed(...Array.from({ length: 400 }, (_, at) => [2 ** (at / 16), 1000] as const));
  const commands = Array.from({ length: 20 }, (_, at) => ({
    name: `c${at}`,
    calls: at,
    durations: wide,
    waits: false,
  }));
  for (let step = 1; step <= 400; step++) steps.add(step * 10_000, USAGE, commands, [0, 0]);
  t.is(steps.all.length, 360);
  t.deepEqual(steps.calls()[0], ['c19', 19 * 360]);
  const loads = [...steps.all[0].commands.values()];
  t.is(loads[0].durations, wide);
  t.true(loads.map(({ durations }) => durations).join('').length <= STEP_BYTES_MAX);
  steps.add(500_000, USAGE, [], [0, 0]);
  t.is(steps.all.at(-2)?.endMs, 490_000, 'setting the clock back discards later samples');
});

test('a blocking command counts as a call but is excluded from overall latency', (t) => {
  const steps = new TimeSeries();
  steps.add(
    10_000,
    USAGE,
    [
      { name: 'get', calls: 1, durations: packed([100, 1]), waits: false },
      { name: 'wait', calls: 2, durations: packed([5e6, 2]), waits: true },
    ],
    [0, 0],
  );
  t.deepEqual(steps.all[0].all, { calls: 3, durations: packed([100, 1]) });
});

test('time until full is predicted only for steady growth', (t) => {
  const series = (length: number, value: (step: number) => number) => Array.from({ length }, (_, step) => value(step));
  t.is(
    fullInS(
      series(20, (step) => 100 * step),
      5000,
    ),
    500,
  );
  t.is(
    fullInS(
      series(360, (step) => 100 * step + 300 * (step % 5)),
      5000,
    ),
    500,
    'rising sawtooth',
  );
  t.is(
    fullInS(
      series(360, (step) => 100 * Math.max(0, step - 330)),
      5000,
    ),
    500,
    'growth started recently',
  );
  t.is(
    fullInS(
      series(19, (step) => 100 * step),
      5000,
    ),
    null,
    'too few samples',
  );
  t.is(
    fullInS(
      series(360, (step) => 300 * (step % 30)),
      5000,
    ),
    null,
    'flat sawtooth with a long period',
  );
  t.is(
    fullInS(
      series(360, (step) => 300 * (step % 7)),
      5000,
    ),
    null,
    'flat sawtooth',
  );
  t.is(
    fullInS(
      series(360, (step) => (step < 352 ? 0 : 1e6)),
      5000,
    ),
    null,
    'a single jump',
  );
  t.is(
    fullInS(
      series(360, (step) => 100 * Math.min(step, 330)),
      5000,
    ),
    null,
    'growth has stopped',
  );
  t.is(
    fullInS(
      series(360, (step) => step),
      1e9,
    ),
    null,
    'full only after years',
  );
});

test('errors are summed by cause over the nodes that report them', async (t) => {
  const nodes = new Map([
    ['a', historyOf([10_000, 1, 1, 90, '', [10, 1]])],
    ['b', historyOf([10_000, 1, 1, 90, '', [20, 4]])],
    ['older', historyOf([10_000, 1, 1, 90, ''])],
  ]);
  t.like(await mergeHistory(nodes, 0, 10_000), { availabilityErrorsPerSecond: [3], clientErrorsPerSecond: [0.5] });
});
