import test from 'ava';
import type { Timers } from '../../../../cluster/ports/timers.js';
import { HedgeQueue, LATE_MIN_US } from '../../../../cluster/quorum/hedge.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import type { Peer } from '../../../../cluster/wire/peer.js';
import { FakePeer } from '../../fake-peer.js';
import { ManualTimers } from '../storage/disk/manual-world.js';

const TICK_MS = 5;

class FakeOperation {
  lateAtMs: number | undefined;
  calls = 0;
  readonly latePeers: Peer[] = [];

  constructor(
    private readonly timers: ManualTimers,
    private readonly then: () => void = () => undefined,
  ) {}

  late(peer: Peer): void {
    this.calls++;
    this.latePeers.push(peer);
    this.lateAtMs = this.timers.elapsedMs;
    this.then();
  }
}

/** Timers that count the active intervals. */
class CountedTimers extends ManualTimers {
  running = 0;

  override every(periodMs: number, callback: () => void) {
    this.running++;
    const timer = super.every(periodMs, callback);
    let stopped = false;
    return {
      stop: () => {
        if (!stopped) this.running--;
        stopped = true;
        timer.stop();
      },
    };
  }
}

function peerWithP99(p99Ms: number): FakePeer {
  const peer = new FakePeer('1'.repeat(40) as NodeId);
  peer.p99GetUs = p99Ms * 1000;
  return peer;
}

function queueOf(timers: ManualTimers, peers: readonly FakePeer[], requestTimeoutMs = 1000): HedgeQueue {
  return new HedgeQueue(timers, timers, () => peers.map((peer) => peer.asPeer()), requestTimeoutMs);
}

test('an operation with a longer hedge delay does not hold up others', async (t) => {
  const timers = new ManualTimers();
  const [slow, fast] = [peerWithP99(400), peerWithP99(12)];
  const queue = queueOf(timers, [slow, fast]);
  const [extended, other] = [new FakeOperation(timers), new FakeOperation(timers)];
  queue.add(extended, slow.asPeer(), timers.monotonicUs(), 400_000);
  queue.add(other, fast.asPeer(), timers.monotonicUs());
  await timers.advance(1000);
  t.true((other.lateAtMs ?? Number.POSITIVE_INFINITY) <= 12 + TICK_MS, `notified after ${other.lateAtMs} ms`);
  t.true((extended.lateAtMs ?? 0) >= 400 + 24, `notified after ${extended.lateAtMs} ms`);
});

test('each operation is notified once, within a tick of its peer’s p99 latency', async (t) => {
  const timers = new CountedTimers();
  const peers = [peerWithP99(20), peerWithP99(35)];
  const queue = queueOf(timers, peers);
  const operations: { waiting: FakeOperation; sinceMs: number; peer: FakePeer }[] = [];
  for (let i = 0; i < 30; i++) {
    const waiting = new FakeOperation(timers);
    const peer = peers[i % 2] ?? peerWithP99(0);
    operations.push({ waiting, sinceMs: timers.elapsedMs, peer });
    queue.add(waiting, peer.asPeer(), timers.monotonicUs());
    await timers.advance(i % 4);
  }
  await timers.advance(100);
  for (const { waiting, sinceMs, peer } of operations) {
    const afterMs = (waiting.lateAtMs ?? Number.POSITIVE_INFINITY) - sinceMs;
    const p99Ms = peer.p99GetUs / 1000;
    t.true(afterMs >= p99Ms && afterMs <= p99Ms + TICK_MS, `notified after ${afterMs} ms, not ${p99Ms}`);
    t.deepEqual(waiting.latePeers, [peer.asPeer()]);
  }
});

test('the hedge delay has a minimum, and is capped at twice the fastest p99 and a quarter of the timeout', async (t) => {
  const lateAfterMs = async (p99Ms: number, fastestMs: number, timeoutMs: number): Promise<number> => {
    const timers = new ManualTimers();
    const [peer, fastest] = [peerWithP99(p99Ms), peerWithP99(fastestMs)];
    const waiting = new FakeOperation(timers);
    queueOf(timers, [peer, fastest], timeoutMs).add(waiting, peer.asPeer(), 0);
    await timers.advance(2_000);
    return waiting.lateAtMs ?? Number.POSITIVE_INFINITY;
  };
  t.is(await lateAfterMs(1, 1, 1000), LATE_MIN_US / 1000);
  t.is(await lateAfterMs(200, 1, 1000), LATE_MIN_US / 1000);
  t.is(await lateAfterMs(200, 20, 1000), 40);
  t.is(await lateAfterMs(200, 190, 1000), 200);
  t.is(await lateAfterMs(900, 900, 1000), 250);
  // Capped by the range of the timer wheel.
  t.is(await lateAfterMs(900, 900, 100_000), 127 * TICK_MS);
});

test('a peer that can not be reached is not the fastest', async (t) => {
  const timers = new ManualTimers();
  const [peer, unreachable] = [peerWithP99(100), peerWithP99(1)];
  unreachable.up = false;
  const waiting = new FakeOperation(timers);
  queueOf(timers, [peer, unreachable]).add(waiting, peer.asPeer(), 0);
  await timers.advance(200);
  t.is(waiting.lateAtMs, 100);
});

test('a timer runs only while something waits', async (t) => {
  const timers = new CountedTimers();
  const peer = peerWithP99(10);
  const queue = queueOf(timers, [peer]);
  t.is(timers.running, 0);
  for (let round = 0; round < 3; round++) {
    queue.add(new FakeOperation(timers), peer.asPeer(), timers.monotonicUs());
    queue.add(new FakeOperation(timers), peer.asPeer(), timers.monotonicUs());
    t.is(timers.running, 1);
    await timers.advance(30);
    t.is(timers.running, 0);
  }
  queue.add(new FakeOperation(timers), peer.asPeer(), timers.monotonicUs());
  queue.stop();
  t.is(timers.running, 0);
});

test('after a local stall, hedging waits until pending responses have been read', async (t) => {
  let tick: () => void = () => undefined;
  const clock = new ManualTimers();
  const timers: Timers = {
    after: () => ({ stop: () => undefined }),
    every: (_periodMs, callback) => {
      tick = callback;
      return { stop: () => undefined };
    },
    endOfTick: () => undefined,
  };
  const peer = peerWithP99(10);
  const queue = new HedgeQueue(timers, clock, () => [peer.asPeer()], 1000);
  const waiting = new FakeOperation(clock);
  queue.add(waiting, peer.asPeer(), clock.monotonicUs());
  clock.elapsedMs += 300;
  tick();
  t.is(waiting.calls, 0);
  clock.elapsedMs += TICK_MS;
  tick();
  t.is(waiting.calls, 1);
});

test('a hedge callback may add operations, which get their own delay', async (t) => {
  const timers = new CountedTimers();
  const peer = peerWithP99(10);
  const queue = queueOf(timers, [peer]);
  const second = new FakeOperation(timers);
  const first = new FakeOperation(timers, () => queue.add(second, peer.asPeer(), timers.monotonicUs()));
  queue.add(first, peer.asPeer(), timers.monotonicUs());
  await timers.advance(100);
  t.is(first.lateAtMs, 10);
  t.is(second.lateAtMs, 20);
  t.is(timers.running, 0);
});
