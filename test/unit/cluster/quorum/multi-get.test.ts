import test from 'ava';
import { encodeSameVersions, serveSameVersions } from '../../../../cluster/quorum/same-versions.js';
import { versionFingerprint } from '../../../../cluster/versioning/encoded.js';
import { addressAt } from '../../address-at.js';
import { valuesOf } from '../../fake-peer.js';
import {
  actorNamed,
  HEDGE_DELAY_MS,
  objectWith,
  partitionOfSlot,
  ScriptedNode,
  SLOT_OF_OTHERS,
  SLOT_OF_OWN,
  SLOT_OF_PEER,
} from '../../scripted-node.js';
import { PARTITIONS } from '../storage/replica/opened-replica.js';

const OLD = objectWith({ actor: actorNamed('a'), counter: 5, value: 'old' });
const NEW = objectWith({ actor: actorNamed('a'), counter: 9, value: 'new' });

/** Reads the keys as a client. The returned list gains a line per completed key, with its values or failure code. */
function get(scripted: ScriptedNode, keys: readonly string[], slots = keys.map(() => SLOT_OF_OWN)): string[] {
  const ended: string[] = [];
  const addresses = keys.map((key, at) => addressAt(partitionOfSlot(slots[at] ?? SLOT_OF_OWN), 0, key));
  scripted
    .openClient()
    .session.getMany(addresses, (at, failure, object) =>
      ended.push(`${keys[at]} ${failure?.code ?? valuesOf(object).join('|')}`),
    );
  return ended;
}

test('a multi-get sends one query to one replica for all keys, across partitions', async (t) => {
  const scripted = await ScriptedNode.open();
  scripted.hold('a', OLD);
  scripted.hold('b', NEW, SLOT_OF_PEER);
  const ended = get(scripted, ['a', 'b', 'absent'], [SLOT_OF_OWN, SLOT_OF_PEER, SLOT_OF_OWN]);
  t.deepEqual(
    scripted.peers.map(({ order }) => order),
    [['query'], []],
  );
  t.deepEqual(ended, []);
  scripted.peer(0).queries[0]?.reply(Buffer.of(1, 1, 1));
  t.deepEqual(ended, ['a old', 'b new', 'absent ']);
  t.is(scripted.node.counters.coordinated_gets, 3);
});

test('a key whose version differs on the other replica is read individually', async (t) => {
  const scripted = await ScriptedNode.open();
  scripted.hold('a', OLD);
  scripted.hold('b', OLD);
  const ended = get(scripted, ['a', 'b']);
  scripted.peer(0).queries[0]?.reply(Buffer.of(1, 0));
  t.deepEqual(ended, ['a old']);
  t.is(scripted.peer(0).gets[0]?.key, 'b');
  scripted.peer(0).gets[0]?.reply(NEW);
  t.deepEqual(ended, ['a old', 'b new']);
  t.is(scripted.node.counters.coordinated_gets, 2);
});

test('a key whose local record is overwritten during the query is read individually', async (t) => {
  const scripted = await ScriptedNode.open();
  scripted.hold('a', OLD);
  scripted.hold('b', OLD);
  const ended = get(scripted, ['a', 'b']);
  scripted.hold('b', NEW);
  scripted.peer(0).queries[0]?.reply(Buffer.of(1, 1));
  t.deepEqual(ended, ['a old']);
  t.is(scripted.peer(0).gets[0]?.key, 'b');
});

test('if the other replica fails, is late or sends an empty response, each key is read by itself', async (t) => {
  for (const fails of ['fails', 'late', 'empty'] as const) {
    const scripted = await ScriptedNode.open();
    scripted.hold('a', OLD);
    scripted.hold('b', OLD);
    const ended = get(scripted, ['a', 'b']);
    const [request] = scripted.peer(0).queries;
    t.truthy(request);
    if (fails === 'fails') request?.fail('unreachable');
    if (fails === 'empty') request?.reply(Buffer.alloc(0));
    if (fails === 'late') await scripted.advance(HEDGE_DELAY_MS + 10);
    const gets = scripted.peers.flatMap((peer) => peer.gets);
    t.deepEqual(gets.map(({ key }) => key).sort(), ['a', 'b'], fails);
    for (const each of gets) each.replySame();
    t.deepEqual(ended.sort(), ['a old', 'b old'], fails);
    if (fails === 'late') request?.reply(Buffer.of(1, 1));
    t.is(ended.length, 2);
  }
});

test('a write waits for a multi-get of its key', async (t) => {
  const scripted = await ScriptedNode.open();
  scripted.hold('a', OLD);
  const client = scripted.openClient();
  client.session.getMany([addressAt(partitionOfSlot(SLOT_OF_OWN), 0, 'a')], () => undefined);
  client.put('a', 'written');
  t.deepEqual(scripted.heldValues('a'), ['old']);
  scripted.peer(0).queries[0]?.reply(Buffer.of(1));
  t.deepEqual(scripted.heldValues('a'), ['written']);
});

test('a multi-get forwards keys for which this node is not a primary', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  get(scripted, ['here', 'there'], [SLOT_OF_OWN, SLOT_OF_OTHERS]);
  t.is(scripted.peers.flatMap(({ queries }) => queries).length, 1);
  t.is(scripted.peers.flatMap(({ forwards }) => forwards).length, 1);
});

test('a replica reports which keys it holds at the same version', async (t) => {
  const { node, hold } = await open();
  hold('a');
  const ask = (...rows: readonly [string, number][]): number[] => {
    const request = encodeSameVersions(
      rows.map(([key, fingerprint]) => ({ address: addressAt(partitionOfSlot(SLOT_OF_OWN), 0, key), fingerprint })),
    );
    let flags: number[] = [];
    const answer = serveSameVersions(node, PARTITIONS);
    answer(node.routes.placement(partitionOfSlot(SLOT_OF_OWN), 3).targets[0].id, request.subarray(1), (reply) => {
      flags = [...reply];
    });
    return flags;
  };
  const held = versionFingerprint(OLD);
  t.deepEqual(ask(['a', held], ['a', 0], ['b', 0], ['b', held]), [1, 0, 1, 0]);
  node.replica.setServes(partitionOfSlot(SLOT_OF_OWN), false);
  t.deepEqual(ask(['a', held], ['b', 0]), [0, 0]);
});

test('a truncated version query gets an empty response', async (t) => {
  const { node } = await open();
  const address = addressAt(partitionOfSlot(SLOT_OF_OWN), 0, 'key');
  const request = encodeSameVersions([{ address, fingerprint: 1 }]).subarray(1);
  const { id } = node.routes.placement(address.partition, 3).targets[0];
  for (let length = 1; length < request.length; length++) {
    serveSameVersions(node, PARTITIONS)(id, request.subarray(0, length), (reply) => t.is(reply.length, 0));
  }
});

async function open() {
  const scripted = await ScriptedNode.open();
  return { node: scripted.node, hold: (key: string) => scripted.hold(key, OLD) };
}
