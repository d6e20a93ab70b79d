import test from 'ava';
import { WallClock } from '../../../../../cluster/membership/clocks/wall-clock.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';

const START_MS = 1_700_000_000_000;
const MINUTE_MS = 60_000;
const YEAR_MS = 365 * 24 * 60 * MINUTE_MS;

/** A node whose machine's clock is off by `offMs`, and what others tell it. */
class Node {
  #us = 0;
  readonly clock: WallClock;

  constructor(public offMs = 0) {
    this.clock = new WallClock({ nowMs: () => this.trueMs + this.offMs, monotonicUs: () => this.#us });
  }

  get trueMs(): number {
    return START_MS + Math.floor(this.#us / 1000);
  }

  /** How far what the node goes by is from the true time. */
  get errorMs(): number {
    return this.clock.nowMs() - this.trueMs;
  }

  pass(ms: number): void {
    this.#us += ms * 1000;
  }

  /** Node `name`, whose clock is off by `offMs`, answers a question on the way of which it took `thereMs` and `backMs`. */
  hear(name: string, offMs: number, thereMs = 1, backMs = 1): void {
    const askedUs = this.#us;
    this.pass(thereMs);
    const wallUs = (this.trueMs + offMs) * 1000;
    this.pass(backMs);
    this.clock.addSample(name as NodeId, wallUs, askedUs);
  }
}

test('a node alone goes by its own clock, also when that is set', (t) => {
  const node = new Node(700);
  t.is(node.errorMs, 700);
  node.offMs = -10 * MINUTE_MS;
  t.is(node.errorMs, 700, 'until it has looked');
  node.clock.check();
  t.is(node.errorMs, -10 * MINUTE_MS);
  t.is(node.clock.verdict, 'right');
});

for (const offMs of [10 * MINUTE_MS, -10 * MINUTE_MS, 10 * YEAR_MS, -10 * YEAR_MS]) {
  test(`a clock that is ${offMs / MINUTE_MS} minutes off is not gone by where two others agree`, (t) => {
    const node = new Node(offMs);
    node.hear('b', 30);
    t.is(node.clock.verdict, 'undecided');
    t.is(node.errorMs, offMs, 'one against one');
    node.hear('c', -20);
    t.true(Math.abs(node.errorMs) < 50);
    t.is(node.clock.verdict, 'wrong');
    t.is(Math.round(node.clock.machineAheadMs / 1000), offMs / 1000);

    node.offMs = 10;
    node.clock.check();
    t.is(node.errorMs, 10);
    t.is(node.clock.verdict, 'right');
  });
}

test('a clock that is set while the node runs shows only where it is then right', (t) => {
  const node = new Node();
  node.hear('b', 0);
  node.hear('c', 0);
  node.offMs = YEAR_MS;
  node.clock.check();
  t.true(Math.abs(node.errorMs) < 5);
  t.is(node.clock.verdict, 'wrong');
});

test('clocks that are set one after the other take the node with them once they are most', (t) => {
  const node = new Node();
  for (const name of ['b', 'c']) node.hear(name, 0);
  node.hear('b', -10 * MINUTE_MS);
  t.true(Math.abs(node.errorMs) < 5);
  node.offMs = -10 * MINUTE_MS;
  node.clock.check();
  t.true(Math.abs(node.errorMs + 10 * MINUTE_MS) < 5);
  node.hear('c', -10 * MINUTE_MS);
  t.is(node.clock.verdict, 'right');
});

test('a wrong clock is not gone by while the others are away, nor after that', (t) => {
  const node = new Node(YEAR_MS);
  node.hear('b', 0);
  node.hear('c', 0);
  node.pass(10 * MINUTE_MS);
  node.clock.check();
  t.true(Math.abs(node.errorMs) < 5);
  node.offMs = 0;
  node.clock.check();
  t.is(node.clock.verdict, 'right');
  t.is(node.errorMs, 0);
});

test('what others told long ago does not outvote a clock that is right', (t) => {
  const node = new Node();
  node.hear('b', 0);
  node.hear('c', 0);
  node.pass(10 * MINUTE_MS);
  // As after the machine was suspended, which the monotonic clock does not count.
  node.offMs = 60 * MINUTE_MS;
  node.clock.check();
  t.is(node.errorMs, 60 * MINUTE_MS);
});

test('an answer that took long, on one way, does not make a clock wrong', (t) => {
  const node = new Node();
  for (const name of ['b', 'c']) {
    node.hear(name, 0);
    node.hear(name, 0, 1, 3_000);
  }
  t.is(node.clock.verdict, 'right');
  t.true(Math.abs(node.clock.aheadMs('b' as NodeId) ?? Number.NaN) < 5);
});

test('nothing is let go of as expired before another node agrees to the time, nor after the clock of a node alone was set', (t) => {
  const alone = new Node();
  t.is(alone.clock.confirmed.nowMs(), START_MS);
  const node = new Node(YEAR_MS);
  node.clock.expectPeers();
  t.is(node.clock.confirmed.nowMs(), 0);
  node.hear('b', 0);
  t.is(node.clock.confirmed.nowMs(), 0, 'one against one');
  node.hear('c', 0);
  t.is(node.clock.confirmed.nowMs(), node.clock.nowMs());
  node.offMs = 0;
  node.clock.check();
  node.pass(10 * MINUTE_MS);
  node.clock.check();
  t.true(node.clock.confirmed.nowMs() > 0, 'the others agreed before they went away');
  node.offMs = YEAR_MS;
  node.clock.check();
  t.is(node.clock.confirmed.nowMs(), 0);
});

test('a node that has left the cluster has no say', (t) => {
  const node = new Node();
  node.hear('b', YEAR_MS);
  t.is(node.clock.verdict, 'undecided');
  node.clock.removePeer('b' as NodeId);
  node.clock.check();
  t.is(node.clock.verdict, 'right');
  t.is(node.clock.aheadMs('b' as NodeId), undefined);
});
