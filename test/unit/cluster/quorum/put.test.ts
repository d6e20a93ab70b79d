import test from 'ava';
import type { KeyspaceRow } from '../../../../cluster/placement/keyspaces/keyspaces.js';
import { decodeRequest, encodeReply } from '../../../../cluster/routing/forward-message.js';
import { dataKey, STORAGE_KIND } from '../../../../cluster/storage/disk/layout.js';
import { BUFFER, type Durability, FSYNC, LOG } from '../../../../cluster/storage/replica/replica.js';
import { decodeObject } from '../../../../cluster/versioning/codec.js';
import { addressAt } from '../../address-at.js';
import { valuesOf } from '../../fake-peer.js';
import { actorNamed, counterAt, objectWith, ScriptedNode, SLOT_OF_OTHERS } from '../../scripted-node.js';
import { PARTITIONS } from '../storage/replica/opened-replica.js';

const SIBLINGS = { reconcile: 'siblings' } as const;
const EMPTY_CONTEXT = new Map();

/** A put that bypasses the leader holds back the client's next one on its key until it has a quorum. */
async function acknowledgeLast(scripted: ScriptedNode): Promise<void> {
  scripted.peer(0).puts.at(-1)?.reply();
  await scripted.advance(0);
}

test('a put is answered when W replicas have it, and not before', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: { w: 3 } });
  const client = scripted.openClient();
  client.put('k', 'v');
  const [first, second] = scripted.peers.map((peer) => peer.puts[0]);
  t.deepEqual(first?.values(), ['v']);
  t.deepEqual(scripted.heldValues('k'), ['v']);
  t.deepEqual(client.ended(), []);
  second?.reply();
  t.deepEqual(client.ended(), []);
  first?.reply();
  t.deepEqual(client.ended(), ['put k v']);
  t.is(client.last().failure, undefined);
  t.deepEqual(client.last().values, ['v']);
});

test('the local replica counts towards W only once its batch has the requested durability', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: { durability: 'log' }, storeLatencyMs: 10 });
  const client = scripted.openClient();
  client.put('k', 'v');
  scripted.peer(0).puts[0]?.reply();
  await scripted.advance(5);
  t.deepEqual(client.ended(), []);
  await scripted.advance(20);
  t.deepEqual(client.ended(), ['put k v']);
});

test('W remote acknowledgements suffice while the local store is slow', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: { durability: 'log' }, storeLatencyMs: 10 });
  const client = scripted.openClient();
  client.put('k', 'v');
  for (const peer of scripted.peers) peer.puts[0]?.reply();
  t.deepEqual(client.ended(), ['put k v']);
  await scripted.advance(50);
  t.deepEqual(client.ended(), ['put k v']);
});

test('on a single node, a corrupt row fails reads and is replaced by a plain put', async (t) => {
  const key = dataKey(addressAt(0, 0, 'k')).toString('latin1');
  const rows = new Map([[key, Buffer.from('damaged')]]);
  const scripted = await ScriptedNode.open({ nodes: 1, disk: { rows, unsynced: [], synced: new Map(rows) } });
  const client = scripted.openClient();
  client.get('k');
  await scripted.advance(10);
  t.is(client.last().failure?.code, 'StoreFailed');
  client.put('k', 'v', EMPTY_CONTEXT);
  await scripted.advance(10);
  t.is(client.last().failure?.code, 'StoreFailed', 'the corrupt row may hold a sibling');
  client.put('k', 'v');
  client.get('k');
  await scripted.advance(10);
  t.deepEqual(client.last().values, ['v']);
});

test('a put completes once, despite later responses', async (t) => {
  const scripted = await ScriptedNode.open();
  const client = scripted.openClient();
  client.put('k', 'v');
  scripted.peer(0).puts[0]?.reply();
  scripted.peer(1).puts[0]?.fail('timeout');
  await scripted.advance(500);
  t.is(client.outcomes.length, 1);
});

test('with W = 1 the local replica suffices, but peers still receive the object', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: { w: 1 } });
  const client = scripted.openClient();
  client.put('k', 'v');
  t.deepEqual(client.ended(), ['put k v']);
  for (const peer of scripted.peers) t.deepEqual(peer.puts[0]?.values(), ['v']);
});

test('too few reachable replicas: the put fails at once and nothing is written', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: { w: 3 } });
  scripted.peer(1).up = false;
  const client = scripted.openClient();
  client.put('k', 'v');
  t.deepEqual(client.last().failure, { code: 'WriteQuorumNotMet', answered: 2, needed: 3, attempted: false });
  t.is(client.last().object, undefined);
  t.is(scripted.held('k'), null);
  t.deepEqual(scripted.peer(0).puts, []);
  t.is(scripted.node.counters.write_quorum_failures, 1);
});

test('a put is accepted while one of three primaries is down', async (t) => {
  const scripted = await ScriptedNode.open();
  scripted.peer(0).up = false;
  const client = scripted.openClient();
  client.put('k', 'v');
  scripted.peer(1).puts[0]?.reply();
  t.is(client.last().failure, undefined);
});

test('a put fails as soon as W can no longer be reached, and says that it may persist', async (t) => {
  const scripted = await ScriptedNode.open();
  const client = scripted.openClient();
  client.put('k', 'v');
  scripted.peer(0).puts[0]?.fail('timeout');
  t.deepEqual(client.ended(), []);
  scripted.peer(1).puts[0]?.reply(1);
  t.deepEqual(client.last().failure, { code: 'WriteQuorumNotMet', answered: 1, needed: 2, attempted: true });
  t.is(client.outcomes.length, 1);
});

test('synchronous rejections complete a put once, with correct counts', async (t) => {
  for (const refusing of [1, 2]) {
    const scripted = await ScriptedNode.open();
    for (const peer of scripted.peers.slice(0, refusing)) peer.refusals = 1;
    const client = scripted.openClient();
    client.put('k', 'v');
    scripted.peer(1).puts[0]?.reply();
    await scripted.advance(500);
    t.is(client.outcomes.length, 1);
    if (refusing === 1) t.is(client.last().failure, undefined);
    else t.deepEqual(client.last().failure, { code: 'WriteQuorumNotMet', answered: 0, needed: 2, attempted: true });
  }
});

const LARGE_VALUE = 'long '.repeat(20_000);

test('the buffer of a large put is reused only after all replicas respond', async (t) => {
  const scripted = await ScriptedNode.open();
  const client = scripted.openClient();
  client.put('first', LARGE_VALUE);
  const [quick, late] = scripted.peers.map((peer) => peer.puts[0]);
  quick?.reply();
  t.deepEqual(client.ended(), [`put first ${LARGE_VALUE}`]);
  client.put('second', LARGE_VALUE.toUpperCase());
  t.deepEqual(late?.values(), [LARGE_VALUE]);
  late?.reply();
  client.put('third', 'x'.repeat(LARGE_VALUE.length));
  t.deepEqual(late?.values(), ['x'.repeat(LARGE_VALUE.length)]);
  for (const key of ['first', 'second', 'third']) t.is(scripted.heldValues(key)[0]?.length, LARGE_VALUE.length);
  t.deepEqual(scripted.heldValues('first'), [LARGE_VALUE]);
});

test('the buffer of a large put is not reused if it may still be sent to a peer', async (t) => {
  const scripted = await ScriptedNode.open();
  const client = scripted.openClient();
  client.put('first', LARGE_VALUE);
  const [answered, failed] = scripted.peers.map((peer) => peer.puts[0]);
  answered?.reply();
  failed?.fail('timeout');
  client.put('second', LARGE_VALUE.toUpperCase());
  t.deepEqual(failed?.values(), [LARGE_VALUE]);
});

const DURABILITIES: readonly (readonly [KeyspaceRow['durability'], Durability])[] = [
  ['buffer', BUFFER],
  ['log', LOG],
  ['fsync-one', LOG],
  ['fsync', FSYNC],
];

for (const [durability, remote] of DURABILITIES) {
  test(`durability ${durability} requests the matching durability from each replica`, async (t) => {
    const scripted = await ScriptedNode.open({ keyspace: { durability } });
    scripted.openClient().put('k', 'v');
    for (const peer of scripted.peers) t.is(peer.puts[0]?.durability, remote);
    await scripted.advance(100);
    const synced = scripted.opened.store.disk.synced.size > 0;
    t.is(
      [...scripted.opened.store.disk.synced.keys()].some((key) => key.charCodeAt(0) === STORAGE_KIND.journal),
      durability.startsWith('fsync'),
    );
    t.true(synced);
  });
}

test('fsync-one waits for the synced batch of the coordinator, though W others have answered', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: { durability: 'fsync-one' }, storeLatencyMs: 10 });
  const client = scripted.openClient();
  client.put('k', 'v');
  for (const peer of scripted.peers) peer.puts[0]?.reply();
  t.deepEqual(client.ended(), []);
  await scripted.advance(50);
  t.deepEqual(client.ended(), ['put k v']);
  t.is(client.last().failure, undefined);
});

test('fsync-one has another replica sync the object when the store of the coordinator fails', async (t) => {
  for (const syncs of [true, false]) {
    const scripted = await ScriptedNode.open({ keyspace: { durability: 'fsync-one' } });
    scripted.opened.store.failWrites = 'disk full';
    const client = scripted.openClient();
    client.put('k', 'v');
    for (const peer of scripted.peers) peer.puts[0]?.reply();
    await scripted.advance(20);
    t.deepEqual(client.ended(), [], 'W have the object, and none has synced it');
    const [first, second] = scripted.peers.map((peer) => peer.puts[1]);
    t.deepEqual([first?.durability, first?.hintedFor, second], [FSYNC, undefined, undefined]);
    first?.fail('timeout');
    if (syncs) scripted.peer(1).puts[1]?.reply();
    else scripted.peer(1).puts[1]?.reply(1);
    t.is(client.outcomes.length, 1);
    t.is(client.last().failure?.code, syncs ? undefined : 'StoreFailed', 'the quorum is not blamed');
  }
});

test('a store that fails at the coordinator is one missing acknowledgement', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: { durability: 'log' } });
  scripted.opened.store.failWrites = 'disk full';
  const client = scripted.openClient();
  client.put('k', 'v');
  scripted.peer(0).puts[0]?.reply();
  await scripted.advance(20);
  t.deepEqual(client.ended(), []);
  scripted.peer(1).puts[0]?.reply();
  t.is(client.last().failure, undefined);
});

test('a put that fails in the local store reports the store’s error', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: { durability: 'log', n: 1, r: 1, w: 1, sloppy: false } });
  scripted.opened.store.failWrites = 'disk full';
  const client = scripted.openClient();
  client.put('k', 'v');
  await scripted.advance(20);
  t.deepEqual(client.last().failure, { code: 'StoreFailed', reason: 'disk full' });
});

test('an overloaded coordinator sends nothing, so it issues no dot that it does not store', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: SIBLINGS, memoryBytesMax: 10_000 });
  const client = scripted.openClient();
  scripted.opened.store.failWrites = 'disk full';
  client.put('first', 'x'.repeat(12_000));
  client.put('k', 'refused', EMPTY_CONTEXT);
  await scripted.advance(1);
  t.is(client.last().name, 'put k refused');
  t.is(client.last().failure?.code, 'Overloaded');
  for (const peer of scripted.peers)
    t.deepEqual(
      peer.puts.filter(({ key }) => key === 'k'),
      [],
    );
  t.is(client.outcomes.filter(({ name }) => name === 'put k refused').length, 1);
});

test('a plain put supersedes all local versions and keeps using the same actor', async (t) => {
  const scripted = await ScriptedNode.open();
  const client = scripted.openClient();
  scripted.hold('k', objectWith({ actor: actorNamed('a'), counter: 7, value: 'foreign' }));
  client.put('k', 'v1');
  client.put('k', 'v2');
  await acknowledgeLast(scripted);
  const { clock, siblings } = decodeObject(scripted.held('k') ?? Buffer.alloc(0));
  const own = scripted.opened.identity.actor;
  t.deepEqual([...clock.keys()].sort(), [actorNamed('a'), own].sort());
  t.is(siblings.length, 1);
  t.like(siblings[0], { dot: { actor: own, counter: clock.get(own) } });
  t.deepEqual(
    scripted.peer(0).puts.map((put) => put.values()),
    [['v1'], ['v2']],
  );
});

test('a put with a context leaves siblings that the context has not seen', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: SIBLINGS });
  const client = scripted.openClient();
  client.put('k', 'one', EMPTY_CONTEXT);
  const seenOne = decodeObject(scripted.held('k') ?? Buffer.alloc(0)).clock;
  client.put('k', 'two', EMPTY_CONTEXT);
  await acknowledgeLast(scripted);
  t.deepEqual(scripted.heldValues('k'), ['two', 'one']);
  client.put('k', 'three', seenOne);
  await acknowledgeLast(scripted);
  t.deepEqual(scripted.heldValues('k'), ['three', 'two']);
  t.deepEqual(
    scripted.peer(1).puts.map((put) => put.values()),
    [['one'], ['two', 'one'], ['three', 'two']],
  );
});

test('a key that must be loaded is read before it is written, and puts keep their order', async (t) => {
  const before = await ScriptedNode.open({ keyspace: { n: 1, r: 1, w: 1 } });
  before.openClient().put('k', 'old', EMPTY_CONTEXT);
  const disk = await before.opened.stop(before.node.hybridClock.last);

  const scripted = await ScriptedNode.open({ disk, cold: true, keyspace: SIBLINGS });
  const client = scripted.openClient();
  client.put('k', 'one', EMPTY_CONTEXT);
  client.put('k', 'two', EMPTY_CONTEXT);
  t.deepEqual(scripted.peer(0).puts, []);
  await scripted.advance(100);
  await acknowledgeLast(scripted);
  t.deepEqual(
    scripted.peer(0).puts.map((put) => put.values()),
    [
      ['one', 'old'],
      ['two', 'one', 'old'],
    ],
  );
});

test('puts of a locally unreadable key are forwarded in order', async (t) => {
  const scripted = await ScriptedNode.open({ cold: true });
  scripted.opened.store.failReads = 'bad block';
  const client = scripted.openClient();
  client.put('k', 'one');
  client.put('k', 'two');
  await scripted.advance(20);
  t.deepEqual(
    scripted.peers.map(({ order }) => order),
    [['forward'], []],
    'the second waits for the first',
  );
  const [first] = scripted.peer(0).forwards;
  t.like(decodeRequest(first?.body ?? Buffer.alloc(0), PARTITIONS), {
    kind: 'put',
    address: { key: 'k' },
    context: undefined,
  });
  const reply = { applied: true, content: undefined, object: undefined };
  first?.reply(encodeReply({ ...reply, failure: undefined }));
  t.like(client.last(), { name: 'put k one', failure: undefined });
  await scripted.advance(20);
  for (const peer of scripted.peers) {
    peer.forwards.at(-1)?.reply(encodeReply({ ...reply, failure: { code: 'StoreFailed', reason: 'theirs' } }));
  }
  t.like(client.last(), { name: 'put k two', failure: { code: 'StoreFailed', reason: 'bad block' } });
  t.deepEqual(
    scripted.peers.map(({ puts }) => puts),
    [[], []],
  );
});

test('after a restart the next dots are minted under a new actor', async (t) => {
  const before = await ScriptedNode.open({ keyspace: { durability: 'log' } });
  before.openClient().put('k', 'one', EMPTY_CONTEXT);
  await before.advance(50);
  const disk = before.opened.store.crash('process');

  const scripted = await ScriptedNode.open({ disk, draw: 1 });
  t.not(scripted.opened.identity.actor, before.opened.identity.actor);
  scripted.openClient().put('k', 'two');
  const { clock, siblings } = decodeObject(scripted.held('k') ?? Buffer.alloc(0));
  t.deepEqual([...clock.keys()].sort(), [before.opened.identity.actor, scripted.opened.identity.actor].sort());
  t.is(siblings[0]?.dot.actor, scripted.opened.identity.actor);
});

test('a new dot exceeds the counters of the stored object and the client’s context', async (t) => {
  const scripted = await ScriptedNode.open();
  const client = scripted.openClient();
  const ahead = counterAt(scripted.world, 5_000);
  scripted.hold('k', objectWith({ actor: actorNamed('a'), counter: ahead, value: 'x' }));
  client.put('k', 'v');
  const newest = decodeObject(scripted.held('k') ?? Buffer.alloc(0)).siblings[0];
  t.true((newest?.dot.counter ?? 0) > ahead);

  const seen = counterAt(scripted.world, 9_000);
  client.put('other', 'v', new Map([[actorNamed('b'), seen]]));
  const other = decodeObject(scripted.held('other') ?? Buffer.alloc(0)).siblings[0];
  t.true((other?.dot.counter ?? 0) > seen);
});

test('a put with a context from years in the future supersedes normally', async (t) => {
  const scripted = await ScriptedNode.open();
  const client = scripted.openClient();
  const seen = { actor: actorNamed('b'), counter: counterAt(scripted.world, 10 * 365 * 86_400_000) };
  scripted.hold('k', objectWith({ ...seen, value: 'from ten years ahead' }));
  client.put('k', 'v', new Map([[seen.actor, seen.counter]]));
  t.deepEqual(scripted.heldValues('k'), ['v']);
});

test('a put is rejected if the combined siblings would be too large', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: { ...SIBLINGS, n: 1, w: 1 }, memoryBytesMax: 50_000_000 });
  const client = scripted.openClient();
  const value = 'x'.repeat(400_000);
  for (let i = 0; i < 3; i++) client.put('k', value, EMPTY_CONTEXT);
  t.deepEqual(
    client.outcomes.map(({ failure }) => failure?.code),
    [undefined, undefined, 'Refused'],
  );
  client.put('k', value, decodeObject(scripted.held('k') ?? Buffer.alloc(0)).clock);
  t.is(client.last().failure, undefined, 'a write that merges them passes');
});

test('a put beyond the sibling limit is rejected unless it supersedes siblings', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: { ...SIBLINGS, n: 1, w: 1 }, memoryBytesMax: 50_000_000 });
  const client = scripted.openClient();
  let written = 0;
  while (written < 5_000 && client.outcomes.at(-1)?.failure === undefined) {
    client.put('k', `v${written}`, EMPTY_CONTEXT);
    written++;
  }
  t.is(client.last().failure?.code, 'Refused');
  const held = decodeObject(scripted.held('k') ?? Buffer.alloc(0));
  t.is(held.siblings.length, written - 1);
  client.put('k', 'merged', held.clock);
  t.is(client.last().failure, undefined);
  t.deepEqual(scripted.heldValues('k'), ['merged']);
});

test('a client of a node outside the preference list is served by the first reachable primary', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const client = scripted.openClient(SLOT_OF_OTHERS);
  client.put('k', 'v');
  t.deepEqual(
    scripted.peers.map(({ order }) => order),
    [[], [], ['forward']],
  );
  t.deepEqual(valuesOf(scripted.held('k', SLOT_OF_OTHERS)), []);
});
