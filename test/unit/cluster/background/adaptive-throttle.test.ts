import test from 'ava';
import { AdaptiveThrottle } from '../../../../cluster/background/adaptive-throttle.js';
import { IDLE_LOAD, type NodeLoad } from '../../../../cluster/background/node-load.js';
import type { RateOptions } from '../../../../cluster/background/rate-controller.js';
import type { BackgroundWork } from '../../../../cluster/background/throttle.js';
import { ManualWorld } from '../storage/disk/manual-world.js';

const OPTIONS: RateOptions = { targetMs: 20, rateMin: 500, rateMax: 50_000 };
const REQUEST_TIMEOUT_MS = 1000;
const SLICE_KEYS = 50;

/** A throttle with a configurable foreground get rate and endless background work. */
class Bench {
  readonly world = new ManualWorld();
  readonly throttle: AdaptiveThrottle;
  dirtyShare = 0;
  peers: NodeLoad = IDLE_LOAD;
  polls = 0;
  getUs = 1_000;
  getsPerSecond = 0;
  /** Latency added to each get, in µs, per key/s of background work. */
  usPerKey = 0;
  readonly recorded: number[] = [];
  readonly #recorder;

  constructor(options: Partial<RateOptions> = {}) {
    this.throttle = new AdaptiveThrottle(
      this.world,
      { ...OPTIONS, ...options },
      REQUEST_TIMEOUT_MS,
      { poll: () => this.polls++, worst: () => this.peers },
      () => this.dirtyShare,
    );
    this.#recorder = this.throttle.wrapRecorder({ record: (us) => this.recorded.push(us) });
  }

  /** Requests slices until the throttle stops. */
  async work(kind: BackgroundWork, units = SLICE_KEYS): Promise<void> {
    while (await this.throttle.admit(kind, units));
  }

  admitted(kind: BackgroundWork): number {
    return this.throttle.stats().admitted.get(kind) ?? 0;
  }

  /** Advances time by `seconds`. Returns the admitted rate of `kind` in keys/s. */
  async run(seconds: number, kind: BackgroundWork): Promise<number> {
    const before = this.admitted(kind);
    for (let step = 0; step < seconds * 20; step++) {
      const us = this.getUs + this.usPerKey * this.throttle.stats().rate;
      for (let i = 0; i < this.getsPerSecond / 20; i++) this.#recorder.record(us);
      await this.world.timers.advance(50);
    }
    return (this.admitted(kind) - before) / seconds;
  }
}

test('each slice runs in a separate, later tick', async (t) => {
  const { throttle, world } = new Bench();
  await world.timers.advance(10);
  let ran = 0;
  const run = (go: boolean) => {
    if (go) ran++;
  };
  void throttle.admit('hints', 1).then(run);
  void throttle.admit('hints', 1).then(run);
  await Promise.resolve();
  t.is(ran, 0);
  await world.timers.advance(0);
  t.is(ran, 2);
  throttle.stop();
});

test('`copies` work is throttled only under client load', async (t) => {
  const bench = new Bench();
  const { throttle } = bench;
  for (let left = 1000; left > 0; left--) t.true(await throttle.admit('copies', SLICE_KEYS));
  bench.getsPerSecond = 1_000;
  bench.getUs = 50_000;
  await bench.run(1, 'copies');
  const work = bench.work('copies');
  await bench.run(10, 'copies');
  t.is(throttle.stats().rate, OPTIONS.rateMin);
  const rate = await bench.run(20, 'copies');
  t.true(rate > 480 && rate < 520, `${rate}`);
  throttle.stop();
  await work;
});

test('latency samples age out after a minute even while the idle throttle does not tick', async (t) => {
  const bench = new Bench();
  bench.getsPerSecond = 100;
  await bench.run(5, 'hints');
  bench.getsPerSecond = 0;
  const { throttle, world } = bench;
  t.true((throttle.stats().recentP99Us ?? 0) >= 1_000);
  await world.timers.advance(10_000);
  t.is(throttle.stats().recentP99Us, undefined);
  t.true((throttle.stats().minuteP99Us ?? 0) >= 1_000);
  await world.timers.advance(60_000);
  t.is(throttle.stats().minuteP99Us, undefined);
  t.deepEqual(throttle.load(), IDLE_LOAD);
  throttle.stop();
});

test('without client load, background work reaches but does not exceed the maximum rate', async (t) => {
  const bench = new Bench({ rateMax: 2_000 });
  const work = bench.work('exchange');
  const rate = await bench.run(10, 'exchange');
  t.true(rate > 1_900 && rate <= 2_000 + SLICE_KEYS, `${rate}`);
  bench.throttle.stop();
  await work;
});

test('client latency above the target slows background work to the minimum rate, but no further', async (t) => {
  const bench = new Bench();
  bench.getsPerSecond = 1_000;
  bench.getUs = 50_000;
  const work = bench.work('exchange');
  await bench.run(10, 'exchange');
  const rate = await bench.run(20, 'exchange');
  t.true(rate > 480 && rate < 520, `${rate}`);
  t.is(bench.throttle.stats().rate, OPTIONS.rateMin);
  bench.throttle.stop();
  await work;
});

test('the minimum rate also applies to slices larger than one second of work', async (t) => {
  const bench = new Bench();
  bench.getsPerSecond = 1_000;
  bench.getUs = 50_000;
  const work = bench.work('transfer', 2_000);
  await bench.run(20, 'transfer');
  const rate = await bench.run(40, 'transfer');
  t.true(rate > 400 && rate < 600, `${rate}`);
  bench.throttle.stop();
  await work;
});

test('background work finds the rate at which the foreground stays below its target', async (t) => {
  const bench = new Bench();
  bench.getsPerSecond = 1_000;
  // At 5,000 keys a second the p99 is at its target of 20 ms.
  bench.usPerKey = 3.8;
  const work = bench.work('hints');
  await bench.run(60, 'hints');
  const rate = await bench.run(60, 'hints');
  t.true(rate > 2_500 && rate < 5_000, `${rate}`);
  t.true((bench.throttle.stats().minuteP99Us ?? 0) <= 20_000);
  bench.throttle.stop();
  await work;
});

test('the background rate recovers as soon as client load ends', async (t) => {
  const bench = new Bench();
  bench.getsPerSecond = 1_000;
  bench.getUs = 50_000;
  const work = bench.work('exchange');
  await bench.run(10, 'exchange');
  bench.getsPerSecond = 0;
  await bench.run(6, 'exchange');
  t.is(bench.throttle.stats().rate, OPTIONS.rateMax);
  bench.throttle.stop();
  await work;
});

test('the automatic target follows client latency measured without background work', async (t) => {
  const bench = new Bench({ targetMs: 0 });
  bench.getsPerSecond = 1_000;
  bench.getUs = 30_000;
  await bench.run(10, 'exchange');
  const work = bench.work('exchange');
  await bench.run(60, 'exchange');
  t.true(bench.throttle.stats().targetUs >= 45_000);
  t.true(bench.throttle.stats().rate > 5 * OPTIONS.rateMin);
  bench.throttle.stop();
  await work;
});

test('the automatic target is found even if background work never pauses', async (t) => {
  const bench = new Bench({ targetMs: 0 });
  bench.getsPerSecond = 1_000;
  bench.getUs = 30_000;
  const work = bench.work('exchange');
  await bench.run(60, 'exchange');
  t.true(bench.throttle.stats().targetUs >= 45_000);
  bench.throttle.stop();
  await work;
});

test('the throttle ignores gets and puts that timed out', async (t) => {
  const bench = new Bench();
  bench.getsPerSecond = 1_000;
  bench.getUs = REQUEST_TIMEOUT_MS * 1000;
  await bench.run(5, 'hints');
  t.is(bench.throttle.stats().recentP99Us, undefined);
  t.is(bench.recorded.length, 5_000);
  bench.throttle.stop();
});

test('a few slow gets per second are enough to throttle background work', async (t) => {
  const bench = new Bench();
  bench.getsPerSecond = 20;
  bench.getUs = 50_000;
  const work = bench.work('hints');
  await bench.run(20, 'hints');
  t.is(bench.throttle.stats().rate, OPTIONS.rateMin);
  bench.throttle.stop();
  await work;
});

test('kinds of work share the rate equally, regardless of slice size', async (t) => {
  const bench = new Bench({ rateMax: 5_000 });
  const works = [bench.work('hints', 100), bench.work('exchange', 10), bench.work('reaping', 3)];
  await bench.run(20, 'hints');
  const keys = (['hints', 'exchange', 'reaping'] as const).map((kind) => bench.admitted(kind));
  t.true(Math.max(...keys) - Math.min(...keys) <= 200, `${keys}`);
  bench.throttle.stop();
  await Promise.all(works);
});

test('unwritten bytes hold background work back', async (t) => {
  const bench = new Bench();
  bench.dirtyShare = 0.9;
  const work = bench.work('transfer');
  await bench.run(20, 'transfer');
  t.is(bench.throttle.stats().rate, OPTIONS.rateMin);
  bench.throttle.stop();
  await work;
});

test('stopping the throttle denies all waiting and future slices', async (t) => {
  const { throttle, world } = new Bench();
  const admissions = [throttle.admit('hints', 1_000_000), throttle.admit('exchange', 10), throttle.admit('hints', 10)];
  await world.timers.advance(100);
  throttle.stop();
  t.deepEqual(await Promise.all(admissions), [true, false, false]);
  t.false(await throttle.admit('reaping', 1));
});

test('peer load is polled only while background work runs', async (t) => {
  const bench = new Bench();
  await bench.run(10, 'hints');
  t.is(bench.polls, 0);
  bench.peers = { isBusy: true, pressure: 3, isMinuteOnTarget: false };
  const work = bench.work('hints');
  await bench.run(10, 'hints');
  t.is(bench.polls, 10);
  t.is(bench.throttle.stats().rate, OPTIONS.rateMin);
  bench.throttle.stop();
  await work;
});

test('peer load is polled as soon as background work begins', async (t) => {
  for (const restS of [0, 0.5, 1, 10.25]) {
    const bench = new Bench();
    await bench.run(restS, 'hints');
    const work = bench.work('hints');
    await bench.run(0.3, 'hints');
    t.is(bench.polls, 1, `after ${restS} s`);
    bench.throttle.stop();
    await work;
  }
});

test('the automatic target falls with client latency even if background work never pauses', async (t) => {
  const bench = new Bench({ targetMs: 0 });
  bench.getsPerSecond = 1_000;
  bench.getUs = 30_000;
  await bench.run(10, 'exchange');
  const work = bench.work('exchange');
  await bench.run(40, 'exchange');
  t.true(bench.throttle.stats().targetUs >= 45_000);
  bench.getUs = 2_000;
  await bench.run(120, 'exchange');
  t.true(bench.throttle.stats().targetUs <= 10_000);
  bench.throttle.stop();
  await work;
});

test('writes pay for twice their cleanup, which leaves the rate to other work', async (t) => {
  const bench = new Bench({ rateMax: 500 });
  const writesPerMs = 40;
  bench.throttle.creditWrites('reaping', () => writesPerMs * bench.world.timers.elapsedMs);
  void bench.work('reaping');
  void bench.work('hints');
  const rate = await bench.run(10, 'reaping');
  t.true(rate > 9_000 && rate <= 10_500, `${rate}`);
  t.true((await bench.run(10, 'hints')) >= 240);
  bench.throttle.stop();
});

test('an hour of writes leaves only a few seconds of credit', async (t) => {
  const bench = new Bench({ rateMin: 1, rateMax: 1 });
  const unitsPerSecond = 250;
  bench.throttle.creditWrites('reaping', () => bench.world.timers.elapsedMs);
  await bench.world.timers.advance(3_600_000);
  void bench.work('reaping');
  const seconds = (await bench.run(1, 'reaping')) / unitsPerSecond;
  t.true(seconds > 4 && seconds < 7, `${seconds}`);
  bench.throttle.stop();
});
