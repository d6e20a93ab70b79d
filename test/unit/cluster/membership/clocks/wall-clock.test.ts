import test from 'ava';
import { ADVANCES_KEPT } from '../../../../../cluster/membership/clocks/limits.js';
import { WallClock } from '../../../../../cluster/membership/clocks/wall-clock.js';
import { wallSpanMs } from '../../../../../cluster/ports/clock.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';

const START_MS = 1_700_000_000_000;
const MINUTE_MS = 60_000;
const YEAR_MS = 365 * 24 * 60 * MINUTE_MS;

/** A node whose system clock is off by `skewMs`. */
class Node {
  #us = 0;
  readonly clock: WallClock;

  constructor(public skewMs = 0) {
    this.clock = new WallClock({ nowMs: () => this.trueMs + this.skewMs, monotonicUs: () => this.#us });
  }

  get trueMs(): number {
    return START_MS + Math.floor(this.#us / 1000);
  }

  /** The node's corrected time minus the true time. */
  get errorMs(): number {
    return this.clock.nowMs() - this.trueMs;
  }

  advance(ms: number): void {
    this.#us += ms * 1000;
  }

  /**
   * Adds a sample from peer `name`, whose clock is off by `skewMs`. The request takes `thereMs` and the response
   * `backMs`.
   */
  sample(name: string, skewMs: number, thereMs = 1, backMs = 1): void {
    const sentUs = this.#us;
    this.advance(thereMs);
    const wallUs = (this.trueMs + skewMs) * 1000;
    this.advance(backMs);
    this.clock.addSample(name as NodeId, wallUs, sentUs);
  }
}

test('a single node follows its system clock, even when it is stepped', (t) => {
  const node = new Node(700);
  t.is(node.errorMs, 700);
  node.skewMs = -10 * MINUTE_MS;
  t.is(node.errorMs, 700, 'until the next check');
  node.clock.check();
  t.is(node.errorMs, -10 * MINUTE_MS);
  t.is(node.clock.verdict, 'right');
});

for (const skewMs of [10 * MINUTE_MS, -10 * MINUTE_MS, 10 * YEAR_MS, -10 * YEAR_MS]) {
  test(`a clock that is ${skewMs / MINUTE_MS} minutes off is outvoted by two peers that agree`, (t) => {
    const node = new Node(skewMs);
    node.sample('b', 30);
    t.is(node.clock.verdict, 'undecided');
    t.is(node.errorMs, skewMs, 'one against one');
    node.sample('c', -20);
    t.true(Math.abs(node.errorMs) < 50);
    t.is(node.clock.verdict, 'wrong');
    t.is(Math.round(node.clock.machineAheadMs / 1000), skewMs / 1000);

    node.skewMs = 10;
    node.clock.check();
    t.is(node.errorMs, 10);
    t.is(node.clock.verdict, 'right');
  });
}

test('a clock step is ignored if the peers disagree with it', (t) => {
  const node = new Node();
  node.sample('b', 0);
  node.sample('c', 0);
  node.skewMs = YEAR_MS;
  node.clock.check();
  t.true(Math.abs(node.errorMs) < 5);
  t.is(node.clock.verdict, 'wrong');
});

test('a node follows stepped clocks once they are the majority', (t) => {
  const node = new Node();
  for (const name of ['b', 'c']) node.sample(name, 0);
  node.sample('b', -10 * MINUTE_MS);
  t.true(Math.abs(node.errorMs) < 5);
  node.skewMs = -10 * MINUTE_MS;
  node.clock.check();
  t.true(Math.abs(node.errorMs + 10 * MINUTE_MS) < 5);
  node.sample('c', -10 * MINUTE_MS);
  t.is(node.clock.verdict, 'right');
});

test('a wrong clock stays overruled while the peers are down', (t) => {
  const node = new Node(YEAR_MS);
  node.sample('b', 0);
  node.sample('c', 0);
  node.advance(10 * MINUTE_MS);
  node.clock.check();
  t.true(Math.abs(node.errorMs) < 5);
  node.skewMs = 0;
  node.clock.check();
  t.is(node.clock.verdict, 'right');
  t.is(node.errorMs, 0);
});

test('stale clock samples do not outvote a correct clock', (t) => {
  const node = new Node();
  node.sample('b', 0);
  node.sample('c', 0);
  node.advance(10 * MINUTE_MS);
  // Simulates a suspend, during which the monotonic clock stops.
  node.skewMs = 60 * MINUTE_MS;
  node.clock.check();
  t.is(node.errorMs, 60 * MINUTE_MS);
});

test('asymmetric latency does not mark a clock as wrong', (t) => {
  const node = new Node();
  for (const name of ['b', 'c']) {
    node.sample(name, 0);
    node.sample(name, 0, 1, 3_000);
  }
  t.is(node.clock.verdict, 'right');
  t.true(Math.abs(node.clock.aheadMs('b' as NodeId) ?? Number.NaN) < 5);
});

test('the time used to free expired keys needs a peer’s confirmation, also after a clock step', (t) => {
  const alone = new Node();
  t.is(alone.clock.confirmed.nowMs(), START_MS);
  const node = new Node(YEAR_MS);
  node.clock.expectPeers();
  t.is(node.clock.confirmed.nowMs(), 0);
  node.sample('b', 0);
  t.is(node.clock.confirmed.nowMs(), 0, 'one against one');
  node.sample('c', 0);
  t.is(node.clock.confirmed.nowMs(), node.clock.nowMs());
  node.skewMs = 0;
  node.clock.check();
  node.advance(10 * MINUTE_MS);
  node.clock.check();
  t.true(node.clock.confirmed.nowMs() > 0, 'the peers agreed before they went down');
  node.skewMs = YEAR_MS;
  node.clock.check();
  t.is(node.clock.confirmed.nowMs(), 0);
});

test('the clock of a removed peer no longer counts', (t) => {
  const node = new Node();
  node.sample('b', YEAR_MS);
  t.is(node.clock.verdict, 'undecided');
  node.clock.removePeer('b' as NodeId);
  node.clock.check();
  t.is(node.clock.verdict, 'right');
  t.is(node.clock.aheadMs('b' as NodeId), undefined);
});

test('a span of real time includes the advances within it, and never too few of many', (t) => {
  const node = new Node();
  const { clock } = node;
  t.is(wallSpanMs(clock, 50), 50);
  for (let count = 1; count <= 2 * ADVANCES_KEPT; count++) {
    clock.advance(count * MINUTE_MS);
    node.advance(10);
  }
  t.is(wallSpanMs(clock, 5), 5);
  t.is(wallSpanMs(clock, 25), 25 + 2 * MINUTE_MS);
  t.is(clock.advancedWithinMs(10 * (ADVANCES_KEPT + 1)), clock.advancedMs);
});
