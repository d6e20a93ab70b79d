import test from 'ava';
import { LOAD_POLL_PEERS_MAX } from '../../../../cluster/background/limits.js';
import { encodeLoad, IDLE_LOAD, type NodeLoad } from '../../../../cluster/background/node-load.js';
import { loadQueryHandler, PeerLoads } from '../../../../cluster/membership/peer-loads.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import type { Peer, ReplyHandler } from '../../../../cluster/wire/peer.js';
import { QUERY_KIND } from '../../../../cluster/wire/queries.js';

/** A fake peer with a preset response. */
class ScriptedPeer {
  isReachable = true;
  requests: Buffer[] = [];
  /** Returned synchronously. If undefined, the query stays pending. */
  answer: Buffer | undefined;
  #waiting: ReplyHandler | undefined;

  constructor(readonly id: NodeId) {}

  reachable(): boolean {
    return this.isReachable;
  }

  query(handler: ReplyHandler, body: Buffer): void {
    this.requests.push(body);
    if (this.answer !== undefined) handler.forwardReplied(this as unknown as Peer, this.answer);
    else this.#waiting = handler;
  }

  fail(): void {
    this.#waiting?.failed(this as unknown as Peer, 'timeout');
  }
}

function setUp() {
  const clock = { us: 0, nowMs: () => 0, monotonicUs: () => clock.us };
  const peers = ['b', 'c'].map((id) => new ScriptedPeer(id as NodeId));
  const loads = new PeerLoads(clock, new Map(peers.map((peer) => [peer.id, peer as unknown as Peer])));
  const [b, c] = peers;
  if (b === undefined || c === undefined) throw new Error('two peers');
  return { clock, loads, b, c };
}

const nextTick = () => new Promise((resolve) => setImmediate(resolve));
const busy: NodeLoad = { isBusy: true, pressure: 0.5, isMinuteOnTarget: true };

test('the worst reported peer load is kept for three seconds', async (t) => {
  const { clock, loads, b, c } = setUp();
  b.answer = encodeLoad(busy);
  c.answer = encodeLoad({ ...IDLE_LOAD, pressure: 2 });
  t.deepEqual(loads.worst(), IDLE_LOAD);
  loads.poll();
  await nextTick();
  t.deepEqual(b.requests, [Buffer.of(QUERY_KIND.load)]);
  t.deepEqual(loads.worst(), { isBusy: true, pressure: 2, isMinuteOnTarget: true });
  clock.us = 3_000_001;
  t.deepEqual(loads.worst(), IDLE_LOAD);
});

test('a peer that is unreachable or does not support load queries counts as idle', async (t) => {
  const { loads, b, c } = setUp();
  b.answer = Buffer.alloc(0);
  c.isReachable = false;
  loads.poll();
  await nextTick();
  t.deepEqual(loads.worst(), IDLE_LOAD);
  t.is(c.requests.length, 0);
});

test('a peer is not polled while a load query to it is pending', async (t) => {
  const { loads, b } = setUp();
  loads.poll();
  loads.poll();
  t.is(b.requests.length, 1);
  b.fail();
  await nextTick();
  b.answer = encodeLoad(busy);
  loads.poll();
  await nextTick();
  t.deepEqual(loads.worst(), busy);
});

test('a load query returns the current load', (t) => {
  let load = IDLE_LOAD;
  const answer = loadQueryHandler(() => load);
  load = busy;
  answer('b' as NodeId, Buffer.alloc(0), (reply) => t.deepEqual(reply, encodeLoad(busy)));
});

test('load polling rotates through a large set of peers', (t) => {
  const clock = { us: 0, nowMs: () => 0, monotonicUs: () => clock.us };
  const peers = Array.from({ length: 40 }, (_, i) => new ScriptedPeer(`n${i}` as NodeId));
  for (const peer of peers) peer.answer = encodeLoad(IDLE_LOAD);
  const loads = new PeerLoads(clock, new Map(peers.map((peer) => [peer.id, peer as unknown as Peer])));
  loads.poll();
  t.is(peers.filter(({ requests }) => requests.length > 0).length, LOAD_POLL_PEERS_MAX);
  loads.poll();
  loads.poll();
  t.true(peers.every(({ requests }) => requests.length > 0));
});
