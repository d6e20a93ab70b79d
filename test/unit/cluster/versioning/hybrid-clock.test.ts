import test from 'ava';
import * as fc from 'fast-check';
import { COUNTER_MAX, COUNTERS_PER_MS, HybridClock } from '../../../../cluster/versioning/hybrid-clock.js';

const HOUR_MS = 3_600_000;
const YEAR_MS = 365 * 24 * HOUR_MS;
const START_MS = 1_700_000_000_000;

/** Fake system clocks. `advance` moves both; assigning `ms` steps only the wall clock. */
function machine(aheadMs = 0) {
  return {
    us: 0,
    ms: START_MS + aheadMs,
    nowMs(): number {
      return this.ms;
    },
    monotonicUs(): number {
      return this.us;
    },
    advance(ms: number): void {
      this.us += ms * 1000;
      this.ms += ms;
    },
  };
}

const step = fc.oneof(
  fc.record({ kind: fc.constant('next' as const), amount: fc.constant(0) }),
  fc.record({ kind: fc.constant('pass' as const), amount: fc.integer({ min: 0, max: 2_000 }) }),
  fc.record({ kind: fc.constant('set' as const), amount: fc.integer({ min: -YEAR_MS, max: YEAR_MS }) }),
  fc.record({ kind: fc.constant('observe' as const), amount: fc.integer({ min: -5_000, max: YEAR_MS }) }),
);

test('counters strictly increase and exceed all observed ones, regardless of the wall clock', async (t) => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), fc.integer({ min: 0, max: 2_000_000_000 }), (steps, floor) => {
      const host = machine();
      const clock = new HybridClock(host, { floor });
      let highest = floor;
      for (const { kind, amount } of steps) {
        if (kind === 'pass') host.advance(amount);
        else if (kind === 'set') host.ms += amount;
        else if (kind === 'observe') {
          const counter = Math.max(0, clock.last + amount);
          clock.observe(counter);
          highest = Math.max(highest, counter);
        } else {
          const counter = clock.next();
          t.true(counter > highest && Number.isSafeInteger(counter));
          highest = counter;
        }
        t.is(clock.last, highest);
      }
    }),
  );
  t.pass();
});

test('a counter is the wall time at startup plus the elapsed monotonic time, in µs', (t) => {
  const host = machine();
  const clock = new HybridClock(host, { floor: 0 });
  t.is(clock.next(), START_MS * COUNTERS_PER_MS);
  t.is(clock.next(), START_MS * COUNTERS_PER_MS + 2);
  host.ms -= 10 * YEAR_MS;
  host.advance(1);
  t.is(clock.next(), (START_MS + 1) * COUNTERS_PER_MS);
});

test('after two nodes synchronize, the later write has the higher counter despite years of clock skew', (t) => {
  for (const aheadMs of [YEAR_MS, -YEAR_MS, 40]) {
    const [a, b] = [machine(aheadMs), machine()];
    const [ahead, behind] = [new HybridClock(a, { floor: 0 }), new HybridClock(b, { floor: 0 })];
    ahead.follow(behind.nowUs(), behind.leaps);
    behind.follow(ahead.nowUs(), ahead.leaps);
    let last = 0;
    for (let i = 0; i < 100; i++) {
      const counter = [ahead, behind][i % 2]?.next() ?? 0;
      t.true(counter > last);
      last = counter;
      for (const host of [a, b]) host.advance(1);
    }
  }
});

test('ageMs stays correct after the clock leaps years ahead to follow a peer', (t) => {
  const host = machine();
  const clock = new HybridClock(host, { floor: 0 });
  const old = clock.next();
  host.advance(HOUR_MS);
  const young = clock.next();
  host.advance(1_000);
  clock.observe(clock.nowUs() + 3 * YEAR_MS * COUNTERS_PER_MS);
  t.is(Math.round(clock.ageMs(young)), 1_000);
  host.advance(5_000);
  t.is(Math.round(clock.ageMs(young)), 6_000);
  t.is(Math.round(clock.ageMs(old)), HOUR_MS + 6_000);
  const foreign = clock.last - YEAR_MS * COUNTERS_PER_MS;
  t.is(Math.round(clock.ageMs(foreign)), 5_000, 'a counter inside the leap is aged from the time of the leap');
});

test('the skew to a peer with a slower clock does not count as elapsed time', (t) => {
  const host = machine(3 * YEAR_MS);
  const clock = new HybridClock(host, { floor: 0 });
  const other = new HybridClock(machine(), { floor: 0 });
  const theirs = other.next();
  t.true(clock.ageMs(theirs) > 2 * YEAR_MS);
  clock.follow(other.nowUs(), []);
  t.is(Math.round(clock.ageMs(theirs)), 0);
});

test('merging clock leaps is order-independent, idempotent and bounded', async (t) => {
  const leap = fc.tuple(fc.nat(1_000), fc.nat(100)).map(([from, length]) => ({ from, to: from + length }));
  await fc.assert(
    fc.property(fc.array(leap, { maxLength: 12 }), (leaps) => {
      const [one, other] = [0, 1].map(() => new HybridClock(machine(), { floor: 0 }));
      one?.follow(one.nowUs(), leaps);
      for (const each of [...leaps].reverse()) other?.follow(other.nowUs(), [each, each]);
      t.deepEqual(one?.leaps, other?.leaps);
      t.true((one?.leaps.length ?? 0) <= 12);
    }),
  );
});

test('an out-of-range time is ignored, whether from a peer or from the wall clock', (t) => {
  const clock = new HybridClock(machine(), { floor: 0 });
  clock.observe(COUNTER_MAX + 1);
  clock.follow(COUNTER_MAX + 1, []);
  t.is(clock.next(), START_MS * COUNTERS_PER_MS);
  const absurd = new HybridClock(machine(300 * YEAR_MS), { floor: 0 });
  t.true(absurd.next() < COUNTER_MAX);
});

test('sub-second jumps, such as those of a flush, do not accumulate', (t) => {
  const host = machine();
  const clock = new HybridClock(host, { floor: 0 });
  for (let i = 0; i < 100; i++) clock.observe(clock.nowUs() + 500_000);
  host.advance(600);
  t.is(clock.next(), (START_MS + 600) * COUNTERS_PER_MS);
  t.deepEqual(clock.leaps, []);
});

test('any number of advances, of any size, adds to ages on the wall clock only', (t) => {
  let us = 0;
  const clock = new HybridClock({ nowMs: () => 1_000_000, monotonicUs: () => us }, { floor: 0 });
  const counter = clock.next();
  let advancedMs = 0;
  for (let step = 1; step <= 100; step++) {
    const ms = step % 2 === 0 ? 86_400_000 : 900;
    us += 1000;
    advancedMs += ms;
    clock.advanceTo(clock.nowUs() + ms * 1000);
    t.true(clock.ageMs(counter) > 0 && clock.ageMs(counter) <= step);
    t.is(clock.wallAgeMs(counter), step + advancedMs);
  }
});
