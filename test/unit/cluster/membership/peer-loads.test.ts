import test from 'ava';
import { LOAD_POLL_PEERS_MAX } from '../../../../cluster/background/limits.js';
import { encodeLoad, IDLE_LOAD, type NodeLoad } from '../../../../cluster/background/node-load.js';
import { loadQueryHandler, PeerLoads } from '../../../../cluster/membership/peer-loads.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import type { Peer, ReplyHandler } from '../../../../cluster/wire/peer.js';
import { QUERY_KIND } from '../../../../cluster/wire/queries.js';

/** A peer that answers as it is told. */
class ScriptedPeer {
  isReachable = true;
  questions: Buffer[] = [];
  /** What it answers at once; undefined: it keeps the asker waiting. */
  answer: Buffer | undefined;
  #waiting: ReplyHandler | undefined;

  constructor(readonly id: NodeId) {}

  reachable(): boolean {
    return this.isReachable;
  }

  query(handler: ReplyHandler, body: Buffer): void {
    this.questions.push(body);
    if (this.answer !== undefined) handler.forwardReplied(this as unknown as Peer, this.answer);
    else this.#waiting = handler;
  }

  fail(): void {
    this.#waiting?.failed(this as unknown as Peer, 'timeout');
  }
}

function party() {
  const clock = { us: 0, nowMs: () => 0, monotonicUs: () => clock.us };
  const peers = ['b', 'c'].map((id) => new ScriptedPeer(id as NodeId));
  const strains = new PeerLoads(clock, new Map(peers.map((peer) => [peer.id, peer as unknown as Peer])));
  const [b, c] = peers;
  if (b === undefined || c === undefined) throw new Error('two peers');
  return { clock, strains, b, c };
}

const settled = () => new Promise((resolve) => setImmediate(resolve));
const busy: NodeLoad = { isBusy: true, pressure: 0.5, isMinuteOnTarget: true };

test('the worst of what peers tell is known for three seconds', async (t) => {
  const { clock, strains, b, c } = party();
  b.answer = encodeLoad(busy);
  c.answer = encodeLoad({ ...IDLE_LOAD, pressure: 2 });
  t.deepEqual(strains.worst(), IDLE_LOAD);
  strains.poll();
  await settled();
  t.deepEqual(b.questions, [Buffer.of(QUERY_KIND.load)]);
  t.deepEqual(strains.worst(), { isBusy: true, pressure: 2, isMinuteOnTarget: true });
  clock.us = 3_000_001;
  t.deepEqual(strains.worst(), IDLE_LOAD);
});

test('a peer that does not know the question, or can not be reached, is no burden', async (t) => {
  const { strains, b, c } = party();
  b.answer = Buffer.alloc(0);
  c.isReachable = false;
  strains.poll();
  await settled();
  t.deepEqual(strains.worst(), IDLE_LOAD);
  t.is(c.questions.length, 0);
});

test('a peer that owes an answer is not asked again before it has failed', async (t) => {
  const { strains, b } = party();
  strains.poll();
  strains.poll();
  t.is(b.questions.length, 1);
  b.fail();
  await settled();
  b.answer = encodeLoad(busy);
  strains.poll();
  await settled();
  t.deepEqual(strains.worst(), busy);
});

test('a node answers with how it is now', (t) => {
  let strain = IDLE_LOAD;
  const answer = loadQueryHandler(() => strain);
  strain = busy;
  answer('b' as NodeId, Buffer.alloc(0), (reply) => t.deepEqual(reply, encodeLoad(busy)));
});

test('of many peers a part is asked each time, until all have had their turn', (t) => {
  const clock = { us: 0, nowMs: () => 0, monotonicUs: () => clock.us };
  const peers = Array.from({ length: 40 }, (_, i) => new ScriptedPeer(`n${i}` as NodeId));
  for (const peer of peers) peer.answer = encodeLoad(IDLE_LOAD);
  const strains = new PeerLoads(clock, new Map(peers.map((peer) => [peer.id, peer as unknown as Peer])));
  strains.poll();
  t.is(peers.filter(({ questions }) => questions.length > 0).length, LOAD_POLL_PEERS_MAX);
  strains.poll();
  strains.poll();
  t.true(peers.every(({ questions }) => questions.length > 0));
});
