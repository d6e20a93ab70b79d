import test from 'ava';
import fc from 'fast-check';
import { COUNTER_MAX, COUNTERS_PER_MS, HybridClock } from '../../../../cluster/versioning/hybrid-clock.js';

const HOUR_MS = 3_600_000;
const YEAR_MS = 365 * 24 * HOUR_MS;
const START_MS = 1_700_000_000_000;

/** A machine's clocks: `pass` lets time go by, `ms` is what the wall clock shows and may be set. */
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
    pass(ms: number): void {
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

test('counters rise strictly, whatever the wall clock does, and stay ahead of all that was observed', (t) => {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), fc.integer({ min: 0, max: 2_000_000_000 }), (steps, floor) => {
      const own = machine();
      const clock = new HybridClock(own, { floor });
      let highest = floor;
      for (const { kind, amount } of steps) {
        if (kind === 'pass') own.pass(amount);
        else if (kind === 'set') own.ms += amount;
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

test('a counter is the time in µs, from the wall clock on as it was at the start', (t) => {
  const own = machine();
  const clock = new HybridClock(own, { floor: 0 });
  t.is(clock.next(), START_MS * COUNTERS_PER_MS);
  t.is(clock.next(), START_MS * COUNTERS_PER_MS + 2);
  own.ms -= 10 * YEAR_MS;
  own.pass(1);
  t.is(clock.next(), (START_MS + 1) * COUNTERS_PER_MS);
});

test('of two nodes whose clocks are years apart the one that writes later has the higher counter once they have met', (t) => {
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
      for (const own of [a, b]) own.pass(1);
    }
  }
});

test('what was written is as old as it is, though the node has followed others over years', (t) => {
  const own = machine();
  const clock = new HybridClock(own, { floor: 0 });
  const old = clock.next();
  own.pass(HOUR_MS);
  const young = clock.next();
  own.pass(1_000);
  clock.observe(clock.nowUs() + 3 * YEAR_MS * COUNTERS_PER_MS);
  t.is(Math.round(clock.ageMs(young)), 1_000);
  own.pass(5_000);
  t.is(Math.round(clock.ageMs(young)), 6_000);
  t.is(Math.round(clock.ageMs(old)), HOUR_MS + 6_000);
  const foreign = clock.last - YEAR_MS * COUNTERS_PER_MS;
  t.is(Math.round(clock.ageMs(foreign)), 5_000, 'what the others wrote before counts from when they met');
});

test('a node that meets one whose clock is behind knows that no time has passed between the two', (t) => {
  const own = machine(3 * YEAR_MS);
  const clock = new HybridClock(own, { floor: 0 });
  const other = new HybridClock(machine(), { floor: 0 });
  const theirs = other.next();
  t.true(clock.ageMs(theirs) > 2 * YEAR_MS);
  clock.follow(other.nowUs(), []);
  t.is(Math.round(clock.ageMs(theirs)), 0);
});

test('leaps are the same whoever tells them, how often and in which order, and few', (t) => {
  const leap = fc.tuple(fc.nat(1_000), fc.nat(100)).map(([from, length]) => ({ from, to: from + length }));
  fc.assert(
    fc.property(fc.array(leap, { maxLength: 12 }), (leaps) => {
      const [one, other] = [0, 1].map(() => new HybridClock(machine(), { floor: 0 }));
      one?.follow(one.nowUs(), leaps);
      for (const each of [...leaps].reverse()) other?.follow(other.nowUs(), [each, each]);
      t.deepEqual(one?.leaps, other?.leaps);
      t.true((one?.leaps.length ?? 0) <= 12);
    }),
  );
});

test('an impossible counter is not followed, and a clock that shows one is not begun with', (t) => {
  const clock = new HybridClock(machine(), { floor: 0 });
  clock.observe(COUNTER_MAX + 1);
  clock.follow(COUNTER_MAX + 1, []);
  t.is(clock.next(), START_MS * COUNTERS_PER_MS);
  const absurd = new HybridClock(machine(300 * YEAR_MS), { floor: 0 });
  t.true(absurd.next() < COUNTER_MAX);
});

test('a step that is shorter than a second, as that of a flush, does not carry the clock away', (t) => {
  const own = machine();
  const clock = new HybridClock(own, { floor: 0 });
  for (let i = 0; i < 100; i++) clock.observe(clock.nowUs() + 500_000);
  own.pass(600);
  t.is(clock.next(), (START_MS + 600) * COUNTERS_PER_MS);
  t.deepEqual(clock.leaps, []);
});
