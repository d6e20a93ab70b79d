import test from 'ava';
import { readU64, writeU64 } from '../../../../../cluster/bytes/words.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import { countKeys, keyCountHandler } from '../../../../../cluster/services/scan/key-count.js';
import { BUFFER, type Replica } from '../../../../../cluster/storage/replica/replica.js';
import { QUERY_KIND, Queries } from '../../../../../cluster/wire/queries.js';
import { addressAt } from '../../../address-at.js';
import {
  actorNamed,
  objectWith,
  ScriptedNode,
  SLOT_OF_OTHERS,
  SLOT_OF_OWN,
  SLOT_OF_PEER,
} from '../../../scripted-node.js';
import { ManualWorld } from '../../storage/disk/manual-world.js';
import { Acknowledgement, OpenedReplica } from '../../storage/replica/opened-replica.js';

function responseOf(count: number): Buffer {
  const response = Buffer.alloc(8);
  writeU64(response, 0, count);
  return response;
}

function handleQuery(replica: Replica, query: Buffer): Buffer {
  const queries = new Queries();
  queries.on(QUERY_KIND.countKeys, keyCountHandler(replica));
  let given: Buffer = Buffer.from('no answer');
  queries.dispatch('another' as NodeId, query, (reply) => {
    given = reply;
  });
  return given;
}

function queriedPartitions(query: Buffer | undefined): number[] {
  return [0, 1, 2, 3].filter((bit) => ((query?.readUInt8(2) ?? 0) & (1 << bit)) !== 0);
}

function count(scripted: ScriptedNode, db = 0): { calls: [number, number][] } {
  const calls: [number, number][] = [];
  countKeys(scripted.node, db, (keys, missing) => calls.push([keys, missing]));
  return { calls };
}

const OBJECT = objectWith({ actor: actorNamed('a'), counter: 1, value: 'x' });

test('every partition is counted once, by the first node of its preference list', async (t) => {
  const scripted = await ScriptedNode.open();
  scripted.hold('one', OBJECT, SLOT_OF_OWN);
  scripted.hold('two', OBJECT, SLOT_OF_OWN);
  scripted.hold('not ours to count', OBJECT, SLOT_OF_PEER);
  const { calls } = count(scripted);
  const [first, second] = scripted.peers.map((peer) => peer.queries[0]);
  t.deepEqual(queriedPartitions(first?.body), [1]);
  t.deepEqual(queriedPartitions(second?.body), [2]);
  first?.reply(responseOf(10));
  t.deepEqual(calls, []);
  second?.reply(responseOf(100));
  t.deepEqual(calls, [[112, 0]]);
});

test('if a node fails, the next one counts its partitions', async (t) => {
  const scripted = await ScriptedNode.open();
  scripted.hold('mine in the end', OBJECT, SLOT_OF_PEER);
  const { calls } = count(scripted);
  const [first, second] = scripted.peers;
  first?.queries[0]?.fail('timeout');
  second?.queries[0]?.reply(responseOf(5));
  t.deepEqual(calls, [[6, 0]]);
});

test('the key count does not query nodes that are down', async (t) => {
  const alone = await ScriptedNode.open();
  for (const peer of alone.peers) peer.up = false;
  t.deepEqual(count(alone).calls, [[0, 0]]);

  const singleNode = await ScriptedNode.open({ nodes: 1 });
  t.deepEqual(count(singleNode).calls, [[0, 0]]);
});

test('peers that refuse synchronously are replaced, and the count completes once', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  scripted.hold('k', OBJECT, SLOT_OF_OTHERS);
  for (const peer of scripted.peers) peer.refusals = 9;
  t.deepEqual(count(scripted).calls, [[1, 0]]);
});

test('a malformed count response leaves its partitions missing', async (t) => {
  const scripted = await ScriptedNode.open();
  const { calls } = count(scripted);
  scripted.peer(0).queries[0]?.reply(Buffer.alloc(0));
  scripted.peer(1).queries[0]?.reply(responseOf(1));
  t.deepEqual(calls, [[1, 1]]);
});

test('a peer counts only the requested partitions and database', async (t) => {
  const scripted = await ScriptedNode.open();
  scripted.hold('a', OBJECT, SLOT_OF_OWN);
  scripted.hold('b', OBJECT, SLOT_OF_PEER);
  const countOf = (db: number, bits: number): number =>
    readU64(handleQuery(scripted.node.replica, Buffer.from([1, db, bits])), 0);
  t.is(countOf(0, 0b0001), 1);
  t.is(countOf(0, 0b0011), 2);
  t.is(countOf(0, 0b1100), 0);
  t.is(countOf(1, 0b1111), 0);
});

test('unknown or out-of-range count queries do not throw', async (t) => {
  const { node } = await ScriptedNode.open();
  t.is(handleQuery(node.replica, Buffer.alloc(0)).length, 0);
  t.is(handleQuery(node.replica, Buffer.from([99, 0, 255])).length, 0);
  t.is(handleQuery(node.replica, Buffer.from([1])).length, 0);
  t.notThrows(() => handleQuery(node.replica, Buffer.concat([Buffer.from([1, 255]), Buffer.alloc(64, 255)])));
});

test('a count includes an earlier write that waits for its key to be loaded', async (t) => {
  const before = await OpenedReplica.openWarm(new ManualWorld());
  await before.put('other', 'value');
  const { replica, world } = await OpenedReplica.open(new ManualWorld(), { disk: await before.stop(), starts: false });
  const counts: number[] = [];
  const query = (): void =>
    keyCountHandler(replica)('another' as NodeId, Buffer.of(1, 1), (reply) => counts.push(readU64(reply, 0)));
  replica.merge(addressAt(0, 1, 'new'), OBJECT, BUFFER, new Acknowledgement());
  query();
  t.deepEqual(counts, []);
  await world.timers.advance(5);
  query();
  t.deepEqual(counts, [1, 1]);
});

test("the count of a node's own partitions also includes a write that waits for its key to be loaded", async (t) => {
  const before = await OpenedReplica.openWarm(new ManualWorld());
  await before.put('other', 'value');
  const { replica, world } = await OpenedReplica.open(new ManualWorld(), { disk: await before.stop(), starts: false });
  const { node, peers } = await ScriptedNode.open();
  const counts: number[] = [];
  replica.merge(addressAt(0, 1, 'new'), OBJECT, BUFFER, new Acknowledgement());
  countKeys({ ...node, replica }, 1, (keys) => counts.push(keys));
  for (const peer of peers) peer.queries[0]?.reply(responseOf(0));
  await world.timers.advance(5);
  t.deepEqual(counts, [1]);
});
