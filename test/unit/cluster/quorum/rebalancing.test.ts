/**
 * Gets and puts while a partition moves. With five nodes, the preference list of SLOT_OF_OWN is the node under test,
 * then peers 0 to 3.
 */
import test from 'ava';
import { addressAt } from '../../address-at.js';
import { actorNamed, objectWith, partitionOfSlot, ScriptedNode, SLOT_OF_OWN } from '../../scripted-node.js';

const OLD = objectWith({ actor: actorNamed('a'), counter: 5, value: 'old' });
const NEW = objectWith({ actor: actorNamed('a'), counter: 9, value: 'new' });

function orders(scripted: ScriptedNode): string[][] {
  return scripted.peers.map(({ order }) => order);
}

/** Peer 0 has joined and holds nothing yet. Peer 2 still holds the partition. */
async function receiving(over: Parameters<typeof ScriptedNode.open>[0] = {}): Promise<ScriptedNode> {
  const scripted = await ScriptedNode.open({ nodes: 5, ...over });
  scripted.heldBy('own', 1, 2);
  return scripted;
}

test('a receiver is sent every put, and a put ends when W and one more have acknowledged', async (t) => {
  const scripted = await receiving();
  const client = scripted.openClient();
  client.put('k', 'v');
  t.deepEqual(orders(scripted), [['put'], ['put'], ['put'], []]);
  scripted.peer(1).puts[0]?.reply();
  t.deepEqual(client.ended(), [], 'two of four');
  scripted.peer(0).puts[0]?.reply();
  t.is(client.last().failure, undefined);
});

test('a receiver that is slow is not waited for once all others have acknowledged', async (t) => {
  const scripted = await receiving();
  const client = scripted.openClient();
  client.put('k', 'v');
  for (const index of [1, 2]) scripted.peer(index).puts[0]?.reply();
  t.is(client.last().failure, undefined);
  scripted.peer(0).puts[0]?.fail('timeout');
  t.deepEqual(scripted.hints.kept, []);
  t.deepEqual(orders(scripted)[3], []);
});

test('a receiver that dies during a put does not fail it, and gets no hint or fallback', async (t) => {
  for (const reason of ['unreachable', 'timeout', 'refused'] as const) {
    for (const first of ['receiver', 'primary'] as const) {
      const scripted = await receiving();
      const client = scripted.openClient();
      client.put('k', 'v');
      if (first === 'primary') scripted.peer(1).puts[0]?.reply();
      scripted.peer(0).up = false;
      scripted.peer(0).puts[0]?.fail(reason);
      if (first === 'receiver') scripted.peer(1).puts[0]?.reply();
      t.deepEqual(client.ended(), [], 'the other primary can still acknowledge');
      scripted.peer(2).puts[0]?.reply();
      t.is(client.last().failure, undefined);
      t.deepEqual(scripted.hints.kept, []);
      t.deepEqual(orders(scripted)[3], []);
    }
  }
});

test('W acknowledgements suffice if a receiver and a primary fail', async (t) => {
  const scripted = await receiving({ keyspace: { sloppy: false } });
  const client = scripted.openClient();
  client.put('k', 'v');
  scripted.peer(0).puts[0]?.fail('timeout');
  scripted.peer(2).puts[0]?.fail('timeout');
  t.deepEqual(client.ended(), []);
  scripted.peer(1).puts[0]?.reply();
  t.is(client.last().failure, undefined);
});

test('a receiver that can not be reached is not waited for', async (t) => {
  const scripted = await receiving();
  scripted.peer(0).up = false;
  const client = scripted.openClient();
  client.put('k', 'v');
  t.deepEqual(orders(scripted), [[], ['put'], ['put'], []]);
  scripted.peer(1).puts[0]?.reply();
  t.is(client.last().failure, undefined);
  t.deepEqual(scripted.hints.kept, []);
});

test('a receiver counts towards W only in a sloppy keyspace', async (t) => {
  for (const sloppy of [true, false]) {
    const scripted = await receiving({ keyspace: { sloppy } });
    scripted.peer(3).up = false;
    const client = scripted.openClient();
    client.put('k', 'v');
    scripted.peer(0).puts[0]?.reply();
    for (const index of [1, 2]) scripted.peer(index).puts[0]?.fail('timeout');
    t.is(client.last().failure?.code, sloppy ? undefined : 'WriteQuorumNotMet');
  }
});

test('a sloppy put succeeds with only the coordinator and a receiver', async (t) => {
  const scripted = await receiving();
  for (const index of [1, 2, 3]) scripted.peer(index).up = false;
  const client = scripted.openClient();
  client.put('k', 'v');
  scripted.peer(0).puts[0]?.reply();
  t.is(client.last().failure, undefined);
  t.deepEqual(
    scripted.hints.kept,
    [1, 2].map((index) => `${scripted.peer(index).id} 0 k`),
    'the coordinator keeps hints for the primaries',
  );
});

test('a primary that is down is replaced by a fallback, never by a receiver', async (t) => {
  const scripted = await receiving();
  scripted.peer(1).up = false;
  const client = scripted.openClient();
  client.put('k', 'v');
  t.deepEqual(orders(scripted), [['put'], [], ['put'], ['put']]);
  t.is(scripted.peer(3).puts[0]?.hintedFor, scripted.peer(1).id);
  t.is(scripted.peer(0).puts[0]?.hintedFor, undefined);
  for (const index of [0, 3]) scripted.peer(index).puts[0]?.reply();
  t.is(client.last().failure, undefined, 'the local replica, the fallback and the receiver');
});

test('a retiring holder is sent every put', async (t) => {
  const scripted = await receiving();
  scripted.heldBy('own', 0, 1, 2);
  const client = scripted.openClient();
  client.put('k', 'v');
  t.deepEqual(orders(scripted), [['put'], ['put'], ['put'], []]);
  scripted.peer(2).puts[0]?.reply();
  t.deepEqual(client.ended(), []);
  scripted.peer(0).puts[0]?.reply();
  t.is(client.last().failure, undefined);
  scripted.heldBy('own', 0, 1);
  client.put('k', 'v2');
  t.deepEqual(orders(scripted)[2], ['put'], 'it has handed over');
});

test('a retiring holder that is down or dies during a put gets a hint but no fallback', async (t) => {
  for (const dies of ['before', 'after'] as const) {
    const scripted = await ScriptedNode.open({ nodes: 5 });
    scripted.heldBy('own', 0, 1, 2);
    if (dies === 'before') scripted.peer(2).up = false;
    const client = scripted.openClient();
    client.put('k', 'v');
    scripted.peer(2).up = false;
    if (dies === 'after') scripted.peer(2).puts[0]?.fail('unreachable');
    scripted.peer(0).puts[0]?.reply();
    scripted.peer(1).puts[0]?.reply();
    t.is(client.last().failure, undefined);
    t.deepEqual(scripted.hints.kept, [`${scripted.peer(2).id} 0 k`]);
    t.deepEqual(orders(scripted)[3], []);
  }
});

test('a slow retiring holder gets no hint', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 5 });
  scripted.heldBy('own', 0, 1, 2);
  const client = scripted.openClient();
  client.put('k', 'v');
  for (const index of [0, 1]) scripted.peer(index).puts[0]?.reply();
  scripted.peer(2).puts[0]?.fail('timeout');
  t.is(client.last().failure, undefined);
  t.deepEqual(scripted.hints.kept, []);
});

test('a put needs W acknowledgements plus one per receiver and retiring holder, from any of the targets', async (t) => {
  for (const last of [0, 1, 2, 3]) {
    const scripted = await ScriptedNode.open({ nodes: 5 });
    scripted.heldBy('own', 1, 2, 3);
    const client = scripted.openClient();
    client.put('k', 'v');
    t.deepEqual(orders(scripted), [['put'], ['put'], ['put'], ['put']], 'a receiver, two primaries, one that retires');
    const early = [0, 1, 2, 3].filter((index) => index !== last);
    for (const index of early.slice(0, 2)) scripted.peer(index).puts[0]?.reply();
    t.deepEqual(client.ended(), [], 'three of five, including the local replica');
    for (const index of early.slice(2)) scripted.peer(index).puts[0]?.reply();
    t.is(client.last().failure, undefined, 'four: W = 2, and two');
  }
});

test('a get asks one more primary, and a receiver only as the first fallback', async (t) => {
  const scripted = await receiving();
  scripted.hold('k', OLD);
  const client = scripted.openClient();
  client.get('k');
  t.deepEqual(
    orders(scripted).map(({ length }) => length),
    [0, 1, 1, 0],
  );
  scripted.peer(1).gets[0]?.replySame();
  t.deepEqual(client.ended(), []);
  scripted.peer(2).gets[0]?.replySame();
  for (const index of [1, 2]) scripted.peer(index).up = false;
  client.get('k');
  t.deepEqual(orders(scripted)[0], ['get']);
  scripted.peer(0).gets[0]?.reply(NEW);
  t.deepEqual(client.last().values, ['new']);
  t.deepEqual(scripted.peer(0).puts, [], 'the receiver gets no read repair');
});

test('N, R and W are no larger than the number of nodes that hold the partition', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 3 });
  scripted.heldBy('own');
  scripted.hold('k', OLD);
  const client = scripted.openClient();
  client.get('k');
  for (const peer of scripted.peers) peer.puts[0]?.reply();
  t.deepEqual(client.last().values, ['old']);
  client.put('k', 'v');
  t.deepEqual(client.ended().length, 1);
  for (const peer of scripted.peers) peer.puts[1]?.reply();
  t.is(client.last().failure, undefined);
  for (const peer of scripted.peers) peer.up = false;
  client.put('k', 'v');
  t.is(client.last().failure, undefined, 'W is 1 while this node alone holds it');
});

test('a receiver forwards requests to a primary, and coordinates them if none is reachable', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 5 });
  scripted.heldBy(0, 1, 2);
  const client = scripted.openClient();
  client.get('k');
  t.deepEqual(orders(scripted), [['forward'], [], [], []]);
  const [forwarded] = scripted.peer(0).forwards;
  for (const index of [0, 1, 2]) scripted.peer(index).up = false;
  forwarded?.fail('refused');
  t.deepEqual(orders(scripted)[3], ['get'], 'it reads as a fallback');
  scripted.peer(3).gets[0]?.reply(undefined);
  client.put('k', 'v');
  t.is(scripted.hints.kept[0], `${scripted.peer(0).id} 0 k 0`, 'it is the fallback for the first primary');
  t.is(scripted.peer(3).puts[0]?.hintedFor, scripted.peer(1).id);
  scripted.peer(3).puts[0]?.reply();
  t.is(client.last().failure, undefined);
});

test('a receiver sends its version ahead of a forwarded request only if it has a hint for it', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 5 });
  scripted.heldBy(0, 1, 2);
  scripted.hold('k', OLD);
  const client = scripted.openClient();
  client.get('k');
  t.deepEqual(orders(scripted)[0], ['forward']);
  scripted.node.hints.note(scripted.peer(0).id, addressAt(partitionOfSlot(SLOT_OF_OWN), 0, 'k'));
  scripted.openClient().get('k');
  t.deepEqual(orders(scripted)[0], ['forward', 'put', 'forward']);
});

test('a read keeps its original replicas if the partition moves', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 5 });
  const client = scripted.openClient();
  client.get('k');
  scripted.heldBy('own', 2, 3);
  scripted.peer(0).gets[0]?.fail('timeout');
  t.deepEqual(orders(scripted), [['get'], ['get'], [], []]);
  scripted.peer(1).gets[0]?.reply(NEW);
  t.deepEqual(client.last().values, ['new']);
  t.deepEqual(scripted.heldValues('k', SLOT_OF_OWN), ['new']);
});
