import test from 'ava';
import type { QuorumDependencies } from '../../../../cluster/quorum/dependencies.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import { decodeReply, type ForwardedReply } from '../../../../cluster/routing/forwarded.js';
import { comeLater, fetchAnswers, LongAnswers } from '../../../../cluster/routing/long-answers.js';
import type { Peer, QueryHandler } from '../../../../cluster/wire/peer.js';

const timers = {
  after: () => ({ stop: () => undefined }),
  every: () => ({ stop: () => undefined }),
  endOfTurn: () => undefined,
};

test('a reply that comes later is kept until it is fetched', (t) => {
  const own = new LongAnswers(timers, 'ab'.repeat(20) as NodeId);
  const told: ForwardedReply[] = [];
  const reply = own.later((first) => told.push(first));
  const [first] = told;
  t.true(first?.previous !== undefined && comeLater(first.previous));
  const id = 1;
  t.deepEqual([...own.piece(id, 0)], [0]);
  t.deepEqual([...own.piece(id, 0)], [0]);
  const answers = { failure: undefined, applied: false, previous: Buffer.from('answers'), object: undefined };
  reply(answers);
  t.deepEqual(decodeReply(own.piece(id, 0)), answers);
  t.is(own.piece(id, 0).length, 0);
  t.is(told.length, 1);
});

test('a slow reply is fetched through the relay if the leader has no direct link', async (t) => {
  const leader = { id: 'ab'.repeat(20), reachable: () => false } as unknown as Peer;
  const kept = new LongAnswers(timers, leader.id);
  const marks: (Buffer | undefined)[] = [];
  const reply = { failure: undefined, applied: false, previous: Buffer.from('answers'), object: undefined };
  kept.later(({ previous }) => marks.push(previous))(reply);
  const relay = { query: (handler: QueryHandler) => handler.forwardReplied(leader, Buffer.of(0, ...kept.piece(1, 0))) };
  const node = { leads: { via: () => relay }, world: { timers } } as unknown as QuorumDependencies;
  const fetched = marks[0] && (await fetchAnswers(marks[0], leader, node));
  t.deepEqual(fetched && decodeReply(fetched), reply);
});
