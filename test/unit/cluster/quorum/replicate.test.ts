import test from 'ava';
import type { ClientPut } from '../../../../cluster/executor/keys.js';
import type { Failure } from '../../../../cluster/failure.js';
import { replicate } from '../../../../cluster/quorum/replicate.js';
import type { RowPut } from '../../../../cluster/quorum/row-put.js';
import type { ObjectBytes } from '../../../../cluster/versioning/codec.js';
import type { VersionVector } from '../../../../cluster/versioning/object.js';
import { addressAt } from '../../address-at.js';
import { valuesOf } from '../../fake-peer.js';
import {
  partitionOfSlot,
  ScriptedNode,
  SLOT_OF_OTHERS,
  SLOT_OF_OWN,
  SLOT_OF_PEER,
  SLOT_OF_TWO_OTHERS,
} from '../../scripted-node.js';

const EMPTY_CONTEXT: VersionVector = new Map();

function row(key: string, value: string, slot = SLOT_OF_OWN): ClientPut {
  const written = { tombstone: false, expiryMs: 0, value: Buffer.from(value) };
  return { address: addressAt(partitionOfSlot(slot), 0, key), context: undefined, written };
}

/** Writes the rows as a client. On completion, the returned list holds the failure code or 'done'. */
function put(scripted: ScriptedNode, ...rows: readonly ClientPut[]): string[] {
  const ended: string[] = [];
  const { session } = scripted.openClient();
  session.putMany(rows, (failure) => ended.push(failure?.code ?? 'done'));
  return ended;
}

test('a multi-row write sends one request per replica and completes after W acknowledgements', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: { w: 3 } });
  const ended = put(scripted, row('a', '1'), row('b', '2', SLOT_OF_PEER), row('c', '3', SLOT_OF_TWO_OTHERS));
  t.deepEqual(scripted.heldValues('a'), ['1']);
  t.deepEqual(scripted.heldValues('b', SLOT_OF_PEER), ['2']);
  for (const peer of scripted.peers) {
    t.deepEqual(peer.order, ['together']);
    t.deepEqual(peer.groups[0]?.texts(), ['a=1', 'b=2', 'c=3']);
  }
  scripted.peer(0).groups[0]?.reply();
  t.deepEqual(ended, []);
  scripted.peer(1).groups[0]?.reply();
  t.deepEqual(ended, ['done']);
});

test('rows with different replica sets are sent separately', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  put(scripted, row('a', '1'), row('b', '2', SLOT_OF_TWO_OTHERS), row('c', '3'), row('d', '4', SLOT_OF_TWO_OTHERS));
  const texts = scripted.peers.map((peer) => peer.groups.map((group) => group.texts()));
  t.deepEqual(texts, [
    [['a=1', 'c=3']],
    [
      ['a=1', 'c=3'],
      ['b=2', 'd=4'],
    ],
    [['b=2', 'd=4']],
  ]);
});

test('local rows count towards W once their batch has the requested durability', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: { durability: 'log' }, storeLatencyMs: 10 });
  const ended = put(scripted, row('a', '1'), row('b', '2'));
  t.is(scripted.peer(0).groups[0]?.durability, 1);
  scripted.peer(0).groups[0]?.reply();
  await scripted.advance(5);
  t.deepEqual(ended, []);
  await scripted.advance(20);
  t.deepEqual(ended, ['done']);
});

test('rows for a primary that is down go to a fallback, or are hinted if there is none', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4, keyspace: { w: 3 } });
  scripted.peer(0).up = false;
  const ended = put(scripted, row('a', '1'), row('b', '2'));
  t.is(scripted.peer(1).groups[0]?.hintedFor, undefined);
  t.is(scripted.peer(2).groups[0]?.hintedFor, scripted.peer(0).id);
  t.deepEqual(scripted.peer(2).groups[0]?.texts(), ['a=1', 'b=2']);
  for (const peer of scripted.peers) peer.groups[0]?.reply();
  t.deepEqual(ended, ['done']);

  const alone = await ScriptedNode.open();
  alone.peer(0).up = false;
  const done = put(alone, row('a', '1'), row('b', '2'));
  alone.peer(1).groups[0]?.reply();
  t.deepEqual(done, ['done']);
  t.deepEqual(
    alone.hints.kept,
    ['a', 'b'].map((key) => `${alone.peer(0).id} 0 ${key}`),
  );
});

test('without enough nodes nothing is written', async (t) => {
  const scripted = await ScriptedNode.open();
  for (const peer of scripted.peers) peer.up = false;
  t.deepEqual(put(scripted, row('a', '1'), row('b', '2')), ['WriteQuorumNotMet']);
  t.deepEqual([scripted.held('a'), scripted.held('b')], [null, null]);
});

test('while a partition moves, its receiver gets the rows too', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  scripted.heldBy('own', 1, 2);
  const ended = put(scripted, row('a', '1'), row('b', '2'));
  for (const peer of scripted.peers) t.deepEqual(peer.groups[0]?.texts(), ['a=1', 'b=2']);
  scripted.peer(1).groups[0]?.reply();
  t.deepEqual(ended, []);
  scripted.peer(0).groups[0]?.reply();
  t.deepEqual(ended, ['done']);
});

test('if one row must be refused, none is written', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 1 });
  const long = { tombstone: false, expiryMs: 0, value: Buffer.alloc(600_000) };
  const rows: RowPut[] = [
    { address: row('a', '').address, context: undefined, written: [long] },
    { address: row('b', '').address, context: undefined, written: [long, long] },
  ];
  const ended: (Failure | undefined)[] = [];
  replicate(scripted.node, rows, {}, (failure) => ended.push(failure));
  t.is(ended[0]?.code, 'Refused');
  t.deepEqual([scripted.held('a'), scripted.held('b')], [null, null]);
});

test('replicate honours contexts, creates siblings and returns the stored objects', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 1 });
  put(scripted, row('b', 'old'));
  const { address, written } = row('a', '1');
  const held: string[][] = [];
  const kept: (readonly ObjectBytes[])[] = [];
  const rows = [
    { address, context: undefined, written: [written, { ...written, value: Buffer.from('2') }] },
    { address: row('b', '').address, context: EMPTY_CONTEXT, written: [written] },
  ];
  replicate(scripted.node, rows, {}, (failure, objects) => {
    t.is(failure, undefined);
    held.push(...objects.map(valuesOf));
    kept.push(objects);
  });
  t.deepEqual(held, [
    ['2', '1'],
    ['1', 'old'],
  ]);
  put(scripted, row('a', 'new'));
  t.deepEqual(kept[0]?.map(valuesOf), held, 'later writes do not change it');
});

test('a key that is given twice has its last value', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 1 });
  t.deepEqual(put(scripted, row('a', '1'), row('b', '2'), row('a', '3')), ['done']);
  t.deepEqual([scripted.heldValues('a'), scripted.heldValues('b')], [['3'], ['2']]);
});

test('remote rows with too few reachable nodes fail without a write attempt', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  for (const peer of scripted.peers) peer.up = false;
  const ended: (Failure | undefined)[] = [];
  const rows = [row('a', '1', SLOT_OF_OTHERS), row('b', '2', SLOT_OF_OTHERS)];
  scripted.openClient().session.putMany(rows, (failure) => ended.push(failure));
  await scripted.advance(0);
  t.is(ended.length, 1);
  t.like(ended[0], { code: 'WriteQuorumNotMet', attempted: false });
});

test('a multi-row write loads its keys first, and later reads see all rows', async (t) => {
  const before = await ScriptedNode.open({ nodes: 1 });
  put(before, row('a', 'old'), row('b', 'old'));
  const disk = await before.opened.stop(before.node.hybridClock.last);
  const scripted = await ScriptedNode.open({ disk, cold: true, keyspace: { r: 1, w: 1 } });
  const client = scripted.openClient();
  const ended: string[] = [];
  client.session.putMany([row('a', '1'), row('b', '2')], () => ended.push('put'));
  client.get('a');
  client.get('b');
  t.deepEqual(client.outcomes, []);
  await scripted.advance(20);
  t.deepEqual(ended, ['put']);
  t.deepEqual(
    client.outcomes.map(({ values }) => values),
    [['1'], ['2']],
  );
  t.deepEqual(scripted.peer(0).order, ['together']);
});

test('a multi-row write waits for the client’s earlier requests on its keys', async (t) => {
  const scripted = await ScriptedNode.open();
  const client = scripted.openClient();
  client.get('a');
  client.session.putMany([row('a', '1'), row('b', '2')], () => undefined);
  t.deepEqual([scripted.held('a'), scripted.held('b')], [null, null]);
  for (const peer of scripted.peers) for (const get of peer.gets) get.replySame();
  await scripted.advance(0);
  t.deepEqual([scripted.heldValues('a'), scripted.heldValues('b')], [['1'], ['2']]);
  t.deepEqual(client.last().values, []);
});

test('rows are forwarded if the local store fails before any is sent', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: { durability: 'log' } });
  scripted.opened.store.diskSpace.isLow = true;
  const ended = put(scripted, row('a', '1'), row('b', '2'));
  await scripted.advance(1);
  t.is(scripted.peer(0).groups.length, 0);
  t.is(scripted.peers.flatMap((peer) => peer.forwards).length, 2);
  t.deepEqual(ended, []);
});

test('remote rows are forwarded, and later requests wait for them', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  const ended: (Failure | undefined)[] = [];
  client.session.putMany([row('a', '1'), row('b', '2', SLOT_OF_OTHERS)], (failure) => ended.push(failure));
  client.put('b', '3');
  await scripted.advance(0);
  const forwards = scripted.peers.flatMap((peer) => peer.forwards);
  t.is(forwards.length, 1);
  for (const peer of scripted.peers) for (const sent of peer.puts) sent.reply();
  t.deepEqual(ended, []);
  forwards[0]?.fail('refused');
  t.is(scripted.peers.flatMap((peer) => peer.forwards).length, 2, 'the next node is asked');
});
