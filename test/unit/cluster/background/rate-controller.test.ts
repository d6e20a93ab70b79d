import test from 'ava';
import fc from 'fast-check';
import {
  COOLDOWN_TICKS,
  PROBE_PERIOD_TICKS,
  PROBE_TICKS,
  QUIET_OPERATIONS,
} from '../../../../cluster/background/limits.js';
import { IDLE_LOAD } from '../../../../cluster/background/node-load.js';
import { type Measurements, RateController, type RateOptions } from '../../../../cluster/background/rate-controller.js';

const OPTIONS: RateOptions = { targetMs: 20, rateMin: 500, rateMax: 50_000 };

/** A busy node whose foreground is at ease, and whose background work uses what it is given. */
const EASY: Measurements = {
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
const IDLE: Measurements = { ...EASY, operations: 0, recentP99Us: undefined, minuteP99Us: undefined };
const PRESSED: Measurements = { ...EASY, recentP99Us: 40_000 };

/** The pace of work that has long been alone. */
function paceAlone(options = OPTIONS): RateController {
  const pace = new RateController(options);
  while (pace.rate < options.rateMax) pace.tick(IDLE);
  return pace;
}

/** A pace that a foreground has found to bear `rate` or more. */
function paceAt(rate: number, options = OPTIONS): RateController {
  const pace = paceAlone(options);
  while (pace.rate < rate || pace.rate === options.rateMax) pace.tick(EASY);
  for (let i = 0; i < COOLDOWN_TICKS; i++) pace.tick(EASY);
  return pace;
}

test('a node without clients goes at full speed', (t) => {
  const pace = new RateController(OPTIONS);
  for (let i = 0; i < 100; i++) pace.tick(IDLE);
  t.is(pace.rate, 50_000);
  t.is(pace.share, 1);
});

test('a foreground that appears finds the lowest rate, and it grows by a tenth a second', (t) => {
  const pace = paceAlone();
  t.true(pace.tick(EASY));
  t.is(pace.rate, 500);
  for (let i = 0; i < COOLDOWN_TICKS; i++) pace.tick(EASY);
  for (let i = 0; i < 40; i++) t.false(pace.tick(EASY));
  t.true(Math.abs(pace.rate - 500 * 1.1 ** 10) < 1);
});

test('the rate shrinks when the p99 is over the target, and recovers when it is not', (t) => {
  const pace = paceAt(10_000);
  const before = pace.rate;
  t.true(pace.tick(PRESSED));
  t.true(pace.rate < before / 2);
  const low = pace.rate;
  for (let i = 0; i < COOLDOWN_TICKS + 40; i++) pace.tick(EASY);
  t.true(pace.rate > low * 2);
});

test('near the target it shrinks a little, below that it holds', (t) => {
  const pace = paceAt(10_000);
  const before = pace.rate;
  pace.tick({ ...EASY, recentP99Us: 17_000 });
  t.is(pace.rate, before);
  pace.tick({ ...EASY, recentP99Us: 20_000 });
  t.true(Math.abs(pace.rate - before * 0.9) < 1);
});

test('after a step down what is measured has time to show it', (t) => {
  const pace = paceAt(10_000);
  pace.tick(PRESSED);
  const { rate } = pace;
  for (let i = 0; i < COOLDOWN_TICKS; i++) t.false(pace.tick(PRESSED));
  t.is(pace.rate, rate);
  t.true(pace.tick(PRESSED));
});

test('while the last minute breaks the target nothing grows', (t) => {
  const pace = paceAt(10_000);
  const { rate } = pace;
  for (let i = 0; i < 100; i++) pace.tick({ ...EASY, minuteP99Us: 30_000 });
  t.is(pace.rate, rate);
});

test('a rate that nobody uses does not grow', (t) => {
  const pace = paceAt(10_000);
  const { rate } = pace;
  for (let i = 0; i < 100; i++) pace.tick({ ...EASY, usedShare: 0.1 });
  t.is(pace.rate, rate);
});

test('late timers and unwritten bytes shrink the rate without any foreground', (t) => {
  for (const sight of [
    { ...IDLE, loopDelayUs: 60_000 },
    { ...IDLE, dirtyShare: 0.5 },
  ]) {
    const pace = paceAlone();
    t.true(pace.tick(sight));
    t.true(pace.rate < OPTIONS.rateMax);
    for (let i = 0; i < 30; i++) pace.tick(IDLE);
    t.is(pace.rate, OPTIONS.rateMax);
  }
});

test('when the clients have gone full speed is back within two seconds, and they find what they bore before', (t) => {
  const pace = paceAt(2_000);
  const borne = pace.rate;
  for (let i = 0; i < 8; i++) pace.tick(IDLE);
  t.is(pace.rate, OPTIONS.rateMax);
  pace.tick(EASY);
  t.true(Math.abs(pace.rate - borne) <= borne * 0.1);
});

test('work that begins goes no faster than clients have borne, as nobody has told yet whether there are any', (t) => {
  const pace = new RateController(OPTIONS);
  t.is(pace.rate, OPTIONS.rateMin);
  for (let i = 0; i < 10; i++) pace.tick(IDLE);
  t.is(pace.rate, OPTIONS.rateMax);
  for (let i = 0; i < 10; i++) pace.tick({ ...IDLE, isWorking: false });
  t.is(pace.rate, OPTIONS.rateMin);
});

test('without a target the foreground alone sets it, within bounds', (t) => {
  const pace = new RateController({ ...OPTIONS, targetMs: 0 });
  for (const [baselineP99Us, targetUs] of [
    [undefined, 5_000],
    [1_000, 5_000],
    [20_000, 30_000],
    [900_000, 100_000],
  ] as const) {
    pace.tick({ ...EASY, baselineP99Us });
    t.is(pace.targetUs, targetUs);
  }
});

test('a node without clients spares those of its peers', (t) => {
  const pace = paceAlone();
  const peers = { isBusy: true, pressure: 0.1, isMinuteOnTarget: true };
  pace.tick({ ...IDLE, peers });
  t.is(pace.rate, OPTIONS.rateMin);
  for (let i = 0; i < 80; i++) pace.tick({ ...IDLE, peers });
  const borne = pace.rate;
  t.true(borne > 2 * OPTIONS.rateMin);
  for (let i = 0; i < 20; i++) pace.tick({ ...IDLE, peers: { ...peers, isMinuteOnTarget: false } });
  t.is(pace.rate, borne);
  pace.tick({ ...IDLE, peers: { ...peers, pressure: 1.8 } });
  t.true(Math.abs(pace.rate - borne / 2) < 1);
});

test('its strain tells peers of its clients, and how near the target they are', (t) => {
  const pace = new RateController(OPTIONS);
  pace.tick(IDLE);
  t.deepEqual(pace.load, { isBusy: false, pressure: 0.025, isMinuteOnTarget: true });
  pace.tick({ ...PRESSED, minuteP99Us: 30_000 });
  t.deepEqual(pace.load, { isBusy: true, pressure: 2, isMinuteOnTarget: false });
});

test('without a target it looks now and then what the foreground has alone, and goes on as before', (t) => {
  const pace = paceAt(10_000, { ...OPTIONS, targetMs: 0 });
  const easy = { ...EASY, recentP99Us: 4_000, usedShare: 0 };
  const rates: number[] = [];
  let looks = 0;
  for (let i = 0; i < 2 * (PROBE_PERIOD_TICKS + PROBE_TICKS + 1); i++) {
    if (pace.tick(easy)) looks++;
    rates.push(pace.rate);
  }
  t.is(looks, 2);
  t.is(rates.filter((rate) => rate === OPTIONS.rateMin).length, 2 * PROBE_TICKS);
  t.is(new Set(rates).size, 2);
});

test('the rate stays within its bounds, whatever is seen', (t) => {
  const us = fc.option(fc.integer({ min: 0, max: 2 ** 31 }), { nil: undefined });
  const sight = fc.record({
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
  fc.assert(
    fc.property(fc.array(sight, { maxLength: 200 }), fc.constantFrom(0, 20), (sights, targetMs) => {
      const pace = new RateController({ ...OPTIONS, targetMs });
      for (const each of sights) {
        pace.tick(each);
        t.true(pace.rate >= OPTIONS.rateMin && pace.rate <= OPTIONS.rateMax);
      }
    }),
  );
});
