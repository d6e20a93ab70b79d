import test from 'ava';
import type { QuorumDependencies } from '../../../../cluster/quorum/dependencies.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import { DeferredReplies, fetchReplies, isPendingHandle } from '../../../../cluster/routing/deferred-replies.js';
import { decodeReply, type ForwardedReply } from '../../../../cluster/routing/forward-message.js';
import type { Peer, QueryHandler } from '../../../../cluster/wire/peer.js';

const timers = {
  after: () => ({ stop: () => undefined }),
  every: () => ({ stop: () => undefined }),
  endOfTick: () => undefined,
};

test('a deferred reply is kept until it is fetched', (t) => {
  const deferred = new DeferredReplies(timers, 'ab'.repeat(20) as NodeId);
  const sent: ForwardedReply[] = [];
  const reply = deferred.defer((first) => sent.push(first));
  const [first] = sent;
  t.true(first?.content?.kind === 'handle' && isPendingHandle(first.content.bytes));
  const id = 1;
  t.deepEqual([...deferred.chunk(id, 0)], [0]);
  t.deepEqual([...deferred.chunk(id, 0)], [0]);
  const answers = {
    failure: undefined,
    applied: false,
    content: { kind: 'value' as const, bytes: Buffer.from('answers') },
    object: undefined,
  };
  reply(answers);
  t.deepEqual(decodeReply(deferred.chunk(id, 0)), answers);
  t.is(deferred.chunk(id, 0).length, 0);
  t.is(sent.length, 1);
});

test('a slow reply is fetched through the relay if the leader has no direct link', async (t) => {
  const leader = { id: 'ab'.repeat(20), reachable: () => false } as unknown as Peer;
  const kept = new DeferredReplies(timers, leader.id);
  const handles: (Buffer | undefined)[] = [];
  const reply = {
    failure: undefined,
    applied: false,
    content: { kind: 'value' as const, bytes: Buffer.from('answers') },
    object: undefined,
  };
  kept.defer(({ content }) => handles.push(content?.bytes))(reply);
  const relay = { query: (handler: QueryHandler) => handler.forwardReplied(leader, Buffer.of(0, ...kept.chunk(1, 0))) };
  const node = { leaders: { via: () => relay }, world: { timers } } as unknown as QuorumDependencies;
  const fetched = handles[0] && (await fetchReplies(handles[0], leader, node));
  t.deepEqual(fetched && decodeReply(fetched), reply);
});
