import test from 'ava';
import { decodeRequest, encodeReply, type ForwardedRequest } from '../../../../cluster/routing/forward-message.js';
import { LEADER_CHECK_MS, NO_QUORUM_WAIT_MS, RUNS_MAX } from '../../../../cluster/routing/limits.js';
import type { Update } from '../../../../cluster/updates/update.js';
import { encodeCounter } from '../../../../cluster/versioning/format-10/counter.js';
import { COUNTER } from '../../../../cluster/versioning/kinds.js';
import { addressAt } from '../../address-at.js';
import {
  actorNamed,
  counterAt,
  HEDGE_DELAY_MS,
  objectWith,
  partitionOfSlot,
  RETRY_AFTER_MS,
  ScriptedNode,
  SLOT_OF_OTHERS,
  SLOT_OF_PEER,
  SLOT_OF_TWO_OTHERS,
} from '../../scripted-node.js';
import { PARTITIONS } from '../storage/replica/opened-replica.js';

const DELETE: Update = { kind: 'delete', context: undefined };
const NOTHING = { failure: undefined, applied: false, content: undefined, object: undefined };
const OBJECT = objectWith({ actor: actorNamed('a'), counter: 5, value: 'x' });

function orders(scripted: ScriptedNode): string[][] {
  return scripted.peers.map(({ order }) => order);
}

test('the reply of the coordinator is passed to the client, including failures', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  client.get('k');
  scripted.peer(2).forwards[0]?.reply(encodeReply({ ...NOTHING, object: OBJECT }));
  t.like(client.last(), { failure: undefined, values: ['x'] });
  const failure = { code: 'WriteQuorumNotMet', answered: 1, needed: 2, attempted: true } as const;
  client.put('k', 'v');
  scripted.peer(2).forwards[1]?.reply(encodeReply({ ...NOTHING, failure }));
  t.deepEqual(client.last().failure, failure);
  t.is(scripted.node.counters.forwarded, 2);
});

test('an operation is retried transparently on the next primary when its coordinator goes down', async (t) => {
  for (const reason of ['unreachable', 'timeout'] as const) {
    const scripted = await ScriptedNode.open({ nodes: 4 });
    const client = scripted.openClient(SLOT_OF_OTHERS);
    // Raise the expected latency so that no read is hedged.
    for (const peer of scripted.peers) peer.p99GetUs = 10 * HEDGE_DELAY_MS * 1000;
    client.get('a');
    client.put('b', 'v');
    client.modify('c', DELETE);
    await scripted.advance(0);
    scripted.peer(2).up = false;
    for (const sent of scripted.peer(2).forwards) sent.fail(reason);
    t.is(
      scripted.peer(1).forwards.length,
      1,
      'a write is retried only once the first coordinator can no longer start it',
    );
    await scripted.loseReceipts();
    await scripted.advance(RETRY_AFTER_MS);
    t.deepEqual(
      scripted.peers.map(({ forwards }) => forwards.length),
      [0, 3, 3],
    );
    const retries = scripted.peer(1).forwards.map(({ body }) => decodeRequest(body, PARTITIONS));
    t.deepEqual(
      retries.map(({ kind, address }) => [kind, address.key]),
      [
        ['get', 'a'],
        ['put', 'b'],
        ['modify', 'c'],
      ],
    );
    t.like(retries[2], { isRetry: true }, 'the update is flagged as a retry because it may have been applied');
    t.like(decodeRequest(scripted.peer(2).forwards[2]?.body ?? Buffer.alloc(0), PARTITIONS), { isRetry: false });
    for (const sent of scripted.peer(1).forwards) sent.reply(encodeReply({ ...NOTHING, applied: true }));
    t.deepEqual(
      client.outcomes.map((outcome) => outcome.failure),
      [undefined, undefined, undefined],
    );
    t.is(scripted.node.counters.run_again, 3);
  }
});

test('after several coordinators time out, a get fails with ReadQuorumNotMet and a put with OutcomeUnknown', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  client.get('a');
  client.put('b', 'v');
  for (const index of [2, 1, 0]) {
    for (const sent of scripted.peer(index).forwards) sent.fail('timeout');
    await scripted.advance(RETRY_AFTER_MS);
  }
  t.deepEqual(
    client.outcomes.map(({ failure }) => failure?.code),
    ['ReadQuorumNotMet', 'OutcomeUnknown'],
  );
});

test('a write rejected for lack of a quorum is tried on the other coordinators before it fails', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4, keyspace: { sloppy: false } });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  const failure = { code: 'WriteQuorumNotMet', answered: 1, needed: 2, attempted: false } as const;
  client.put('k', 'v');
  scripted.peer(2).forwards[0]?.reply(encodeReply({ ...NOTHING, failure }));
  scripted.peer(1).forwards[0]?.reply(encodeReply(NOTHING));
  t.is(client.last().failure, undefined);
  client.put('k', 'v');
  for (const [index, at] of [
    [2, 1],
    [1, 1],
    [0, 0],
  ] as const) {
    scripted.peer(index).forwards[at]?.reply(encodeReply({ ...NOTHING, failure }));
  }
  t.deepEqual(client.last().failure, failure);
});

test('a possibly applied write keeps its first error when the retry is rejected', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  const failed = { code: 'StoreFailed', reason: 'the disk is broken' } as const;
  const busy = { code: 'Overloaded', reason: 'there is too much to do' } as const;
  client.modify('k', DELETE);
  await scripted.advance(0);
  scripted.peer(2).forwards[0]?.reply(encodeReply({ ...NOTHING, failure: failed }));
  await scripted.loseReceipts();
  scripted.peer(2).forwards[1]?.reply(encodeReply({ ...NOTHING, failure: busy }));
  t.deepEqual(client.last().failure, failed);
});

test('every attempt of an update carries the same acceptedAt, later than all replies the client has seen', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  const sentTo = (peer: number, index: number): ForwardedRequest =>
    decodeRequest(scripted.peer(peer).forwards[index]?.body ?? Buffer.alloc(0), PARTITIONS);
  const done = counterAt(scripted.world, 900);
  client.modify('k', DELETE);
  await scripted.advance(0);
  const object = objectWith({ actor: actorNamed('a'), counter: done, tombstone: true });
  scripted.peer(2).forwards[0]?.reply(encodeReply({ ...NOTHING, applied: true, object }));
  client.modify('k', DELETE);
  await scripted.advance(0);
  const first = sentTo(2, 1);
  t.true(first.kind === 'modify' && first.acceptedAt > done);
  scripted.peer(2).up = false;
  scripted.peer(2).forwards[1]?.fail('timeout');
  await scripted.loseReceipts();
  await scripted.advance(RETRY_AFTER_MS);
  t.deepEqual({ ...sentTo(1, 0), ticket: undefined }, { ...first, isRetry: true, ticket: undefined });
});

test('the outcome of a timed-out write stays unknown when other coordinators reject the retry', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4, keyspace: { sloppy: false } });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  const failure = { code: 'WriteQuorumNotMet', answered: 1, needed: 2, attempted: false } as const;
  client.put('k', 'v');
  scripted.peer(2).forwards[0]?.fail('timeout');
  await scripted.advance(RETRY_AFTER_MS);
  for (const index of [1, 0]) scripted.peer(index).forwards[0]?.reply(encodeReply({ ...NOTHING, failure }));
  t.is(client.last().failure?.code, 'OutcomeUnknown');
});

test('the outcome of an interrupted write stays unknown when the local node rejects the retry', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  for (const index of [0, 1]) scripted.peer(index).up = false;
  client.put('k', 'v');
  scripted.peer(2).up = false;
  scripted.peer(2).forwards[0]?.fail('unreachable');
  await scripted.advance(RETRY_AFTER_MS);
  t.is(client.last().failure?.code, 'OutcomeUnknown');
});

test('after StoreFailed a put moves to another node, while an update retries on its leader and reports the error', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4, keyspace: { sloppy: false } });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  const failure = { code: 'StoreFailed', reason: 'bad block' } as const;
  client.put('k', 'v');
  scripted.peer(2).forwards[0]?.reply(encodeReply({ ...NOTHING, failure }));
  scripted.peer(1).forwards[0]?.reply(encodeReply(NOTHING));
  t.is(client.last().failure, undefined);
  client.modify('other', DELETE);
  for (let run = 1; run <= RUNS_MAX; run++) {
    await scripted.advance(0);
    const sent = scripted.peer(2).forwards[run];
    t.like(decodeRequest(sent?.body ?? Buffer.alloc(0), PARTITIONS), { kind: 'modify', isRetry: run > 1 });
    sent?.reply(encodeReply({ ...NOTHING, failure }));
    await scripted.loseReceipts();
  }
  t.deepEqual(client.last().failure, failure);
  t.deepEqual([scripted.peer(0).forwards.length, scripted.peer(1).forwards.length], [0, 1]);
});

test('without a reachable primary the first reachable fallback coordinates, here this node itself', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4, keyspace: { w: 1, r: 1 } });
  for (const peer of scripted.peers) peer.up = false;
  const client = scripted.openClient(SLOT_OF_OTHERS);
  client.put('k', 'v');
  t.is(client.last().failure, undefined);
  client.get('k');
  t.deepEqual(client.last().values, ['v']);
  client.modify('k', DELETE);
  await scripted.advance(0);
  t.like(client.last(), { failure: undefined, applied: true });
  t.deepEqual(orders(scripted), [[], [], []]);
});

test('a request goes to the first reachable fallback, and to the next if that one refuses', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4, keyspace: { n: 1, w: 1, r: 1 } });
  scripted.peer(1).up = false;
  const client = scripted.openClient(SLOT_OF_TWO_OTHERS);
  client.put('k', 'v');
  t.deepEqual(orders(scripted), [[], [], ['forward']]);
  scripted.peer(2).forwards[0]?.fail('refused');
  t.is(client.last().failure, undefined);
  t.deepEqual(scripted.heldValues('k', SLOT_OF_TWO_OTHERS), ['v']);
});

test('a fallback sends its hinted object to a recovered primary before forwarding a request for the key', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4, keyspace: { w: 1, r: 1 } });
  for (const peer of scripted.peers) peer.up = false;
  const client = scripted.openClient(SLOT_OF_OTHERS);
  client.put('k', 'v');
  scripted.peer(1).up = true;
  client.get('k');
  client.get('other');
  t.deepEqual(orders(scripted), [[], ['put', 'forward', 'forward'], []]);
  t.deepEqual(scripted.peer(1).puts[0]?.values(), ['v']);
});

test('a stray replica is not sent ahead if it is old enough for its tombstone to have been reaped', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4, strayCopyMaxMs: 1000 });
  scripted.hold('k', objectWith({ actor: actorNamed('a'), counter: 5, value: 'deleted long ago' }), SLOT_OF_OTHERS);
  scripted.openClient(SLOT_OF_OTHERS).get('k');
  t.deepEqual(orders(scripted), [[], [], ['forward']]);
});

test('a write refused synchronously or asynchronously moves to the next primary', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  scripted.peer(1).refusals = 1;
  const client = scripted.openClient(SLOT_OF_OTHERS);
  client.put('k', 'v');
  scripted.peer(2).forwards[0]?.fail('refused');
  t.deepEqual(orders(scripted), [['forward'], [], ['forward']]);
  t.deepEqual(client.ended(), []);
});

test('without sloppy quorum or a reachable primary, nothing is sent or written', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4, keyspace: { sloppy: false } });
  for (const peer of scripted.peers) peer.up = false;
  const client = scripted.openClient(SLOT_OF_OTHERS);
  client.get('k');
  t.deepEqual(client.last().failure, { code: 'ReadQuorumNotMet', answered: 0, needed: 2 });
  client.put('k', 'v');
  t.deepEqual(client.last().failure, { code: 'WriteQuorumNotMet', answered: 0, needed: 2, attempted: false });
  client.modify('k', DELETE);
  t.is(client.outcomes.length, 2, 'an update waits briefly for a leader');
  await scripted.advance(NO_QUORUM_WAIT_MS);
  t.deepEqual(client.last().failure, { code: 'WriteQuorumNotMet', answered: 0, needed: 2, attempted: false });
  t.is(client.outcomes.length, 3);
  t.deepEqual(orders(scripted), [[], [], []]);
});

test('a malformed reply leaves the outcome unknown and is logged', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  client.put('k', 'v');
  scripted.peer(2).forwards[0]?.reply(Buffer.from([0, 1, 1, 255, 255, 255, 255]));
  t.is(client.last().failure?.code, 'OutcomeUnknown');
  t.is(scripted.world.log.errors().length, 1);
  client.get('k', 'the key is free again');
  t.is(scripted.peer(2).forwards.length, 2);
});

test('an update refused by the first primary is retried there, then runs locally once this node is leader', async (t) => {
  const scripted = await ScriptedNode.open({ readsQuorum: true });
  const client = scripted.openClient(SLOT_OF_PEER);
  client.modify('k', DELETE);
  client.get('k', 'held back');
  await scripted.advance(0);
  scripted.peer(0).forwards[0]?.fail('refused');
  await scripted.advance(LEADER_CHECK_MS);
  t.is(scripted.peer(0).forwards.length, 2);
  scripted.peer(0).forwards[1]?.fail('refused');
  scripted.peer(0).up = false;
  await scripted.advance(LEADER_CHECK_MS);
  t.deepEqual(client.ended(), []);
  for (const peer of scripted.peers) for (const request of peer.gets) if (!request.isAnswered) request.replySame();
  await scripted.advance(0);
  t.like(client.outcomes[0], { name: 'modify k', failure: undefined, applied: false });
  for (const peer of scripted.peers) for (const request of peer.gets) if (!request.isAnswered) request.replySame();
  await scripted.advance(0);
  t.deepEqual(client.ended(), ['modify k', 'held back']);
});

test('an update runs locally if its first primary goes down while the key is loading', async (t) => {
  const scripted = await ScriptedNode.open({ cold: true, readsQuorum: true });
  const client = scripted.openClient(SLOT_OF_PEER);
  client.modify('k', DELETE);
  scripted.peer(0).up = false;
  await scripted.advance(10);
  scripted.peer(1).gets[0]?.replySame();
  await scripted.advance(10);
  t.like(client.last(), { name: 'modify k', failure: undefined, applied: false });
  t.is(client.outcomes.length, 1);
});

test('a get with a slow coordinator is hedged to another primary, and the first reply wins', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  client.get('k');
  await scripted.advance(HEDGE_DELAY_MS + 10);
  t.deepEqual(orders(scripted), [[], [], ['forward']], 'the coordinator waits for a replica itself');
  await scripted.advance(HEDGE_DELAY_MS);
  t.deepEqual(orders(scripted), [[], ['forward'], ['forward']]);
  t.is(scripted.node.counters.hedged_reads, 1);
  scripted.peer(1).forwards[0]?.reply(encodeReply({ ...NOTHING, object: OBJECT }));
  t.deepEqual(client.last().values, ['x']);
  scripted.peer(2).forwards[0]?.reply(encodeReply(NOTHING));
  await scripted.advance(500);
  t.is(client.outcomes.length, 1);
  t.deepEqual(orders(scripted), [[], ['forward'], ['forward']]);
});

test('the hedge delay restarts when a refused get moves to another coordinator', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  scripted.openClient(SLOT_OF_OTHERS).get('k');
  await scripted.advance(HEDGE_DELAY_MS);
  scripted.peer(2).forwards[0]?.fail('refused');
  await scripted.advance(HEDGE_DELAY_MS + 10);
  t.deepEqual(orders(scripted), [[], ['forward'], ['forward']]);
  await scripted.advance(HEDGE_DELAY_MS);
  t.deepEqual(orders(scripted), [['forward'], ['forward'], ['forward']]);
  t.is(scripted.node.counters.hedged_reads, 1);
});

test('a hedged get moves to a third coordinator only after both have failed', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  client.get('k');
  await scripted.advance(2 * HEDGE_DELAY_MS + 10);
  scripted.peer(2).forwards[0]?.fail('timeout');
  t.deepEqual(orders(scripted), [[], ['forward'], ['forward']]);
  t.is(client.outcomes.length, 0);
  scripted.peer(1).forwards[0]?.fail('timeout');
  t.deepEqual(orders(scripted), [['forward'], ['forward'], ['forward']]);
  scripted.peer(0).forwards[0]?.reply(encodeReply({ ...NOTHING, object: OBJECT }));
  t.deepEqual(client.last().values, ['x']);
});

test('writes are never hedged, nor are gets without overlapping quorums', async (t) => {
  for (const keyspace of [{}, { r: 1, w: 1 }]) {
    const scripted = await ScriptedNode.open({ nodes: 4, keyspace });
    const client = scripted.openClient(SLOT_OF_OTHERS);
    client.put('a', 'v');
    client.modify('b', DELETE);
    if ('r' in keyspace) client.get('c');
    await scripted.advance(10 * HEDGE_DELAY_MS);
    t.deepEqual(scripted.peers.map(({ forwards }) => forwards.length).slice(0, 2), [0, 0]);
    t.is(scripted.node.counters.hedged_reads, 0);
  }
});

test('a get avoids a slow first primary, but an update does not', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  scripted.peer(2).getUs = 100_000;
  client.get('a');
  client.modify('b', DELETE);
  await scripted.advance(0);
  t.deepEqual(orders(scripted), [[], ['forward'], ['forward']]);
  t.deepEqual(
    scripted.peers.map(({ forwards: [sent] }) => sent && decodeRequest(sent.body, PARTITIONS).kind),
    [undefined, 'get', 'modify'],
  );
  scripted.peer(2).getUs = 300;
  client.get('c');
  t.is(scripted.peer(2).forwards.length, 2);
});

test('a put of a counter is forwarded with its kind', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const totals = new Map([[actorNamed('a'), { added: 3n, subtracted: 0n }]]);
  const value = encodeCounter({ epoch: undefined, scale: 0, base: 0n, totals, expirySetAt: 0 });
  const written = { tombstone: false, kind: COUNTER, expiryMs: 0, value };
  const address = addressAt(partitionOfSlot(SLOT_OF_OTHERS), 0, 'k');
  scripted.core.openSession().put(address, undefined, written, undefined, () => undefined);
  const [sent] = scripted.peer(2).forwards;
  t.like(decodeRequest(sent?.body ?? Buffer.alloc(0), PARTITIONS), { written });
});
