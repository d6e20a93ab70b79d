import test from 'ava';
import * as fc from 'fast-check';
import {
  COOLDOWN_TICKS,
  PROBE_PERIOD_TICKS,
  PROBE_TICKS,
  QUIET_OPERATIONS,
} from '../../../../cluster/background/limits.js';
import { IDLE_LOAD } from '../../../../cluster/background/node-load.js';
import { type Measurements, RateController, type RateOptions } from '../../../../cluster/background/rate-controller.js';

const OPTIONS: RateOptions = { targetMs: 20, rateMin: 500, rateMax: 50_000 };

/** A busy node with low client latency, whose background work uses its full allowance. */
const HEALTHY: Measurements = {
  operations: 10_000,
  recentP99Us: 5_000,
  minuteP99Us: 5_000,
  baselineP99Us: undefined,
  loopDelayUs: 500,
  dirtyShare: 0,
  isWorking: true,
  usedShare: 1,
  peers: IDLE_LOAD,
};
const IDLE: Measurements = { ...HEALTHY, operations: 0, recentP99Us: undefined, minuteP99Us: undefined };
const OVERLOADED: Measurements = { ...HEALTHY, recentP99Us: 40_000 };

/** Returns a controller that has reached the maximum rate without client load. */
function idleController(options = OPTIONS): RateController {
  const controller = new RateController(options);
  while (controller.rate < options.rateMax) controller.tick(IDLE);
  return controller;
}

/** Returns a controller that has reached at least `rate` under client load. */
function controllerAt(rate: number, options = OPTIONS): RateController {
  const controller = idleController(options);
  while (controller.rate < rate || controller.rate === options.rateMax) controller.tick(HEALTHY);
  for (let i = 0; i < COOLDOWN_TICKS; i++) controller.tick(HEALTHY);
  return controller;
}

test('a node without clients goes at full speed', (t) => {
  const controller = new RateController(OPTIONS);
  for (let i = 0; i < 100; i++) controller.tick(IDLE);
  t.is(controller.rate, 50_000);
  t.is(controller.share, 1);
});

test('when client load appears, the rate drops to the minimum and then grows by 10 % per second', (t) => {
  const controller = idleController();
  t.true(controller.tick(HEALTHY));
  t.is(controller.rate, 500);
  for (let i = 0; i < COOLDOWN_TICKS; i++) controller.tick(HEALTHY);
  for (let i = 0; i < 40; i++) t.false(controller.tick(HEALTHY));
  t.true(Math.abs(controller.rate - 500 * 1.1 ** 10) < 1);
});

test('the rate shrinks when the p99 is over the target, and recovers when it is not', (t) => {
  const controller = controllerAt(10_000);
  const before = controller.rate;
  t.true(controller.tick(OVERLOADED));
  t.true(controller.rate < before / 2);
  const low = controller.rate;
  for (let i = 0; i < COOLDOWN_TICKS + 40; i++) controller.tick(HEALTHY);
  t.true(controller.rate > low * 2);
});

test('the rate shrinks slightly at the target and holds just below it', (t) => {
  const controller = controllerAt(10_000);
  const before = controller.rate;
  controller.tick({ ...HEALTHY, recentP99Us: 17_000 });
  t.is(controller.rate, before);
  controller.tick({ ...HEALTHY, recentP99Us: 20_000 });
  t.true(Math.abs(controller.rate - before * 0.9) < 1);
});

test('a cooldown follows each rate decrease', (t) => {
  const controller = controllerAt(10_000);
  controller.tick(OVERLOADED);
  const { rate } = controller;
  for (let i = 0; i < COOLDOWN_TICKS; i++) t.false(controller.tick(OVERLOADED));
  t.is(controller.rate, rate);
  t.true(controller.tick(OVERLOADED));
});

test('the rate does not grow while the one-minute p99 exceeds the target', (t) => {
  const controller = controllerAt(10_000);
  const { rate } = controller;
  for (let i = 0; i < 100; i++) controller.tick({ ...HEALTHY, minuteP99Us: 30_000 });
  t.is(controller.rate, rate);
});

test('an unused rate does not grow', (t) => {
  const controller = controllerAt(10_000);
  const { rate } = controller;
  for (let i = 0; i < 100; i++) controller.tick({ ...HEALTHY, usedShare: 0.1 });
  t.is(controller.rate, rate);
});

test('late timers and unwritten bytes shrink the rate without any foreground', (t) => {
  for (const sample of [
    { ...IDLE, loopDelayUs: 60_000 },
    { ...IDLE, dirtyShare: 0.5 },
  ]) {
    const controller = idleController();
    t.true(controller.tick(sample));
    t.true(controller.rate < OPTIONS.rateMax);
    for (let i = 0; i < 30; i++) controller.tick(IDLE);
    t.is(controller.rate, OPTIONS.rateMax);
  }
});

test('the rate reaches the maximum within two seconds without clients, and its previous level when they return', (t) => {
  const controller = controllerAt(2_000);
  const sustained = controller.rate;
  for (let i = 0; i < 8; i++) controller.tick(IDLE);
  t.is(controller.rate, OPTIONS.rateMax);
  controller.tick(HEALTHY);
  t.true(Math.abs(controller.rate - sustained) <= sustained * 0.1);
});

test('new work starts at the rate that is safe for clients, because their load is not yet known', (t) => {
  const controller = new RateController(OPTIONS);
  t.is(controller.rate, OPTIONS.rateMin);
  for (let i = 0; i < 10; i++) controller.tick(IDLE);
  t.is(controller.rate, OPTIONS.rateMax);
  for (let i = 0; i < 10; i++) controller.tick({ ...IDLE, isWorking: false });
  t.is(controller.rate, OPTIONS.rateMin);
});

test('without a configured target, baseline latency determines it within bounds', (t) => {
  const controller = new RateController({ ...OPTIONS, targetMs: 0 });
  for (const [baselineP99Us, targetUs] of [
    [undefined, 5_000],
    [1_000, 5_000],
    [20_000, 30_000],
    [900_000, 100_000],
  ] as const) {
    controller.tick({ ...HEALTHY, baselineP99Us });
    t.is(controller.targetUs, targetUs);
  }
});

test('a node without clients slows down for the clients of its peers', (t) => {
  const controller = idleController();
  const peers = { isBusy: true, pressure: 0.1, isMinuteOnTarget: true };
  controller.tick({ ...IDLE, peers });
  t.is(controller.rate, OPTIONS.rateMin);
  for (let i = 0; i < 80; i++) controller.tick({ ...IDLE, peers });
  const sustained = controller.rate;
  t.true(sustained > 2 * OPTIONS.rateMin);
  for (let i = 0; i < 20; i++) controller.tick({ ...IDLE, peers: { ...peers, isMinuteOnTarget: false } });
  t.is(controller.rate, sustained);
  controller.tick({ ...IDLE, peers: { ...peers, pressure: 1.8 } });
  t.true(Math.abs(controller.rate - sustained / 2) < 1);
});

test('the load report says whether there are clients and how close their latency is to the target', (t) => {
  const controller = new RateController(OPTIONS);
  controller.tick(IDLE);
  t.deepEqual(controller.load, { isBusy: false, pressure: 0.025, isMinuteOnTarget: true });
  controller.tick({ ...OVERLOADED, minuteP99Us: 30_000 });
  t.deepEqual(controller.load, { isBusy: true, pressure: 2, isMinuteOnTarget: false });
});

test('without a configured target, the controller periodically probes baseline latency and then restores the rate', (t) => {
  const controller = controllerAt(10_000, { ...OPTIONS, targetMs: 0 });
  const healthy = { ...HEALTHY, recentP99Us: 4_000, usedShare: 0 };
  const rates: number[] = [];
  let probes = 0;
  for (let i = 0; i < 2 * (PROBE_PERIOD_TICKS + PROBE_TICKS + 1); i++) {
    if (controller.tick(healthy)) probes++;
    rates.push(controller.rate);
  }
  t.is(probes, 2);
  t.is(rates.filter((rate) => rate === OPTIONS.rateMin).length, 2 * PROBE_TICKS);
  t.is(new Set(rates).size, 2);
});

test('the rate stays within its bounds for any measurements', async (t) => {
  const us = fc.option(fc.integer({ min: 0, max: 2 ** 31 }), { nil: undefined });
  const sample = fc.record({
    operations: fc.integer({ min: 0, max: 2 * QUIET_OPERATIONS }),
    recentP99Us: us,
    minuteP99Us: us,
    baselineP99Us: us,
    loopDelayUs: us,
    dirtyShare: fc.double({ min: 0, max: 2, noNaN: true }),
    isWorking: fc.boolean(),
    usedShare: fc.double({ min: 0, max: 4, noNaN: true }),
    peers: fc.record({
      isBusy: fc.boolean(),
      pressure: fc.double({ min: 0, max: 1e6, noNaN: true }),
      isMinuteOnTarget: fc.boolean(),
    }),
  });
  await fc.assert(
    fc.property(fc.array(sample, { maxLength: 200 }), fc.constantFrom(0, 20), (samples, targetMs) => {
      const controller = new RateController({ ...OPTIONS, targetMs });
      for (const each of samples) {
        controller.tick(each);
        t.true(controller.rate >= OPTIONS.rateMin && controller.rate <= OPTIONS.rateMax);
      }
    }),
  );
});
