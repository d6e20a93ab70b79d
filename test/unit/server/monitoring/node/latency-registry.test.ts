import test from 'ava';
import * as fc from 'fast-check';
import type { Histogram } from 'hdr-histogram-js';
import type { Timer, Timers } from '../../../../../cluster/ports/timers.js';
import { buildHistogram } from '../../../../../server/monitoring/node/latency-recording.js';
import { LatencyRegistry } from '../../../../../server/monitoring/node/latency-registry.js';
import {
  INTERVAL_COUNT,
  INTERVAL_MS,
  LATENCY_US_MAX,
  RECORDINGS_MAX,
} from '../../../../../server/monitoring/node/limits.js';

/** Fake timers whose periodic callback the test fires manually. */
class Ticks implements Timers {
  periodMs = 0;
  isStopped = false;
  #callback: () => void = () => undefined;

  every(periodMs: number, callback: () => void): Timer {
    this.periodMs = periodMs;
    this.#callback = callback;
    return {
      stop: () => {
        this.isStopped = true;
      },
    };
  }

  after(): Timer {
    throw new Error('not expected');
  }

  endOfTick(): void {
    throw new Error('not expected');
  }

  tick(times = 1): void {
    for (let i = 0; i < times; i++) this.#callback();
  }
}

async function open(): Promise<{ book: LatencyRegistry; ticks: Ticks }> {
  const ticks = new Ticks();
  return { book: new LatencyRegistry(ticks), ticks };
}

test('percentiles are accurate to 1 %', async (t) => {
  const { book: registry } = await open();
  const recorder = registry.recorder('store write');
  for (let us = 1; us <= 10_000; us++) recorder.record(us);
  const [entry] = registry.entries('', [50, 99, 99.9, 100]);
  t.is(entry?.lifetime.count, 10_000);
  [5000, 9900, 9990, 10_000].forEach((expected, at) => {
    const found = entry?.lifetime.percentilesUs[at] ?? 0;
    t.true(Math.abs(found - expected) <= expected / 100, `${found} is not close to ${expected}`);
  });
  t.is(entry?.lifetime.meanUs, 5000.5);
  t.is(entry?.lastMinute.meanUs, 5000.5);
});

test('percentiles stay correct when a value is recorded more than 2^32 times', async (t) => {
  const { book: registry, ticks } = await open();
  const histogram = Object.getPrototypeOf(buildHistogram(32)) as Histogram;
  const { recordValue } = histogram;
  // Count each sample 2^31 times to simulate hours of traffic.
  histogram.recordValue = function (us: number): void {
    this.recordValueWithCount(us, 2 ** 31);
  };
  const recorder = registry.recorder('command get');
  for (const us of [50, 50, 50, 50, 5000]) {
    recorder.record(us);
    ticks.tick();
  }
  histogram.recordValue = recordValue;
  const [entry] = registry.entries('', [50, 99]);
  t.is(entry?.lifetime.count, 5 * 2 ** 31);
  t.deepEqual(entry?.lifetime.percentilesUs, entry?.lastMinute.percentilesUs);
  t.is(entry?.lifetime.percentilesUs[0], 50);
});

test('a summary is cached until its samples or the requested percentiles change', async (t) => {
  const { book: registry, ticks } = await open();
  const [changing, idle] = [registry.recorder('changing'), registry.recorder('resting')];
  changing.record(10);
  idle.record(20);
  const entriesNow = (percentiles = [50, 99]) => {
    const [first, second] = registry.entries('', percentiles);
    if (first === undefined || second === undefined) throw new Error('expected entries for both recorders');
    return { first, second };
  };
  const before = entriesNow();
  changing.record(30);
  const then = entriesNow();
  t.is(then.second.lifetime, before.second.lifetime);
  t.is(then.second.lastMinute, before.second.lastMinute);
  t.like(then.first.lifetime, { count: 2, meanUs: 20, maxUs: 30 });
  t.is(entriesNow([100]).second.lifetime.percentilesUs.length, 1);
  ticks.tick(INTERVAL_COUNT);
  const later = entriesNow();
  t.is(later.second.lastMinute.count, 0);
  t.like(later.second.lifetime, { count: 1, meanUs: 20 });
  changing.record(40);
  t.like(entriesNow().first.lastMinute, { count: 1, meanUs: 40 });
  idle.reset();
  idle.record(60);
  t.like(entriesNow().second.lifetime, { count: 1, meanUs: 60 });
});

test('old samples leave the last-minute window but stay in the lifetime totals', async (t) => {
  const { book: registry, ticks } = await open();
  t.is(ticks.periodMs, INTERVAL_MS);
  const recorder = registry.recorder('peer a');
  recorder.record(100);
  ticks.tick();
  recorder.record(1000);
  ticks.tick(INTERVAL_COUNT - 2);
  t.is(registry.entries('', [])[0]?.lastMinute.count, 2);
  ticks.tick();
  const [later] = registry.entries('', [100]);
  t.is(later?.lastMinute.count, 1);
  t.true((later?.lastMinute.percentilesUs[0] ?? 0) >= 1000);
  ticks.tick();
  const [last] = registry.entries('', []);
  t.is(last?.lastMinute.count, 0);
  t.is(last?.lifetime.count, 2);
});

test('for any sequence of samples and ticks, lifetime counts all samples and last-minute the last six intervals', async (t) => {
  const { book: registry, ticks } = await open();
  let name = 0;
  await fc.assert(
    fc.property(fc.array(fc.nat({ max: 5 }), { maxLength: 30 }), (perInterval) => {
      const recorder = registry.recorder(`run ${name++ % 50}`);
      recorder.reset();
      for (const [at, count] of perInterval.entries()) {
        if (at > 0) ticks.tick();
        for (let i = 0; i < count; i++) recorder.record(10 * (i + 1));
      }
      const prefix = `run ${(name - 1) % 50}`;
      const entry = registry.entries(prefix, []).find((candidate) => candidate.name === prefix);
      const sum = (counts: readonly number[]) => counts.reduce((total, count) => total + count, 0);
      t.is(entry?.lifetime.count ?? 0, sum(perInterval));
      t.is(entry?.lastMinute.count ?? 0, sum(perInterval.slice(-INTERVAL_COUNT)));
    }),
    { numRuns: 50 },
  );
});

test('out-of-range samples are clamped, not dropped', async (t) => {
  const { book: registry } = await open();
  const recorder = registry.recorder('x');
  for (const us of [-5, 0, 0.4, 1.9, LATENCY_US_MAX * 10, Number.POSITIVE_INFINITY, Number.NaN]) recorder.record(us);
  const [entry] = registry.entries('', [100]);
  t.is(entry?.lifetime.count, 7);
  t.is(entry?.lifetime.maxUs, LATENCY_US_MAX);
});

test('cumulative counts use power-of-two buckets and omit empty ones', async (t) => {
  const { book: registry } = await open();
  const recorder = registry.recorder('command get');
  for (const us of [0, 1, 2, 3, 4, 5, 8, 9, 1000, 1024, LATENCY_US_MAX]) recorder.record(us);
  t.deepEqual(recorder.cumulativeCounts(), [
    { upToUs: 1, count: 2 },
    { upToUs: 2, count: 3 },
    { upToUs: 4, count: 5 },
    { upToUs: 8, count: 7 },
    { upToUs: 16, count: 8 },
    { upToUs: 1024, count: 10 },
    { upToUs: 2 ** 26, count: 11 },
  ]);
});

test('a reset clears all samples, and recording continues', async (t) => {
  const { book: registry, ticks } = await open();
  const recorder = registry.recorder('a');
  recorder.record(5);
  ticks.tick();
  recorder.record(5);
  registry.reset();
  t.deepEqual(registry.entries('', []), []);
  t.deepEqual(recorder.cumulativeCounts(), []);
  recorder.record(7);
  t.is(registry.entries('', [])[0]?.lifetime.count, 1);
  t.is(registry.entries('', [])[0]?.lastMinute.count, 1);
});

test('each name has one recorder, and entries are filtered by prefix', async (t) => {
  const { book: registry } = await open();
  t.is(registry.recorder('command get'), registry.recorder('command get'));
  t.is(registry.find('command set'), undefined);
  registry.recorder('command set').record(1);
  registry.recorder('command get').record(1);
  registry.recorder('store read').record(1);
  t.deepEqual(
    registry.entries('command ', []).map(({ name }) => name),
    ['command get', 'command set'],
  );
});

test('names beyond the limit share one recorder', async (t) => {
  const { book: registry } = await open();
  for (let i = 0; i < RECORDINGS_MAX; i++) registry.recorder(`name ${i}`);
  t.is(registry.recorder('one more'), registry.recorder('and another'));
  t.not(registry.recorder('name 1'), registry.recorder('one more'));
});

test('latency registries are independent of each other', async (t) => {
  const opened = await Promise.all(Array.from({ length: 4 }, open));
  for (const { book: registry } of opened) registry.recorder('a').record(5);
  for (const { book: registry } of opened) t.is(registry.entries('', [50])[0]?.lifetime.percentilesUs[0], 5);
});

test('closing a latency registry stops its timer', async (t) => {
  const { book: registry, ticks } = await open();
  registry.close();
  t.true(ticks.isStopped);
});
