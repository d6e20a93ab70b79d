import test from 'ava';
import { UpdateJob } from '../../../../cluster/executor/jobs.js';
import { mayHaveWritten } from '../../../../cluster/quorum/outcome.js';
import { encodeReply } from '../../../../cluster/routing/forward-message.js';
import { appendUpdate } from '../../../../cluster/updates/string-operations.js';
import type { Update } from '../../../../cluster/updates/update.js';
import { decodeObject } from '../../../../cluster/versioning/codec.js';
import { longTest } from '../../../long-test.js';
import { addressAt } from '../../address-at.js';
import { valuesOf } from '../../fake-peer.js';
import { actorNamed, counterAt, objectWith, partitionOfSlot, ScriptedNode, SLOT_OF_OWN } from '../../scripted-node.js';

const ALONE = { n: 1, r: 1, w: 1 } as const;

function setIf(condition: 'always' | 'absent' | 'present', value: string, returnsPrevious = false): Update {
  const plain = { keepExpiry: false, expiryMs: 0, context: undefined, returnsPrevious } as const;
  return { kind: 'set', condition, value: Buffer.from(value), ...plain };
}

const DELETE: Update = { kind: 'delete', context: undefined };

test('an update is evaluated on a quorum read and supersedes it', async (t) => {
  const scripted = await ScriptedNode.open({ readsQuorum: true });
  const client = scripted.openClient();
  client.modify('k', setIf('absent', 'mine', true));
  await scripted.advance(0);
  scripted.peer(0).gets[0]?.reply(objectWith({ actor: actorNamed('a'), counter: 5, value: 'theirs' }));
  await scripted.advance(0);
  t.like(client.last(), { failure: undefined, applied: false, previous: 'theirs', values: ['theirs'] });

  client.modify('other', setIf('present', 'mine', true));
  await scripted.advance(0);
  const theirs = { actor: actorNamed('b'), counter: counterAt(scripted.world, 1_000), value: 'theirs' };
  scripted.peer(0).gets[1]?.reply(objectWith(theirs));
  await scripted.advance(0);
  const [sent] = scripted.records().filter(({ key }) => key === 'other');
  t.deepEqual(valuesOf(sent?.object), ['mine']);
  t.is(decodeObject(sent?.object ?? Buffer.alloc(0)).clock.get(theirs.actor), theirs.counter);
  sent?.reply();
  await scripted.advance(0);
  t.like(client.last(), { failure: undefined, applied: true, previous: 'theirs', values: ['mine'] });
});

test('of two NX sets of one key one takes effect', async (t) => {
  const scripted = await ScriptedNode.open({ readsQuorum: true });
  const [first, second] = [scripted.openClient(), scripted.openClient()];
  first.modify('k', setIf('absent', 'first', true));
  second.modify('k', setIf('absent', 'second', true));
  await scripted.advance(0);
  t.deepEqual(
    scripted.peers.map(({ gets }) => gets.length),
    [1, 0],
    'the second waits',
  );
  scripted.peer(0).gets[0]?.replySame();
  await scripted.advance(0);
  await scripted.answerRecords();
  for (const peer of scripted.peers) peer.replySameToReads();
  await scripted.advance(0);
  t.like(first.last(), { applied: true });
  t.like(second.last(), { applied: false, previous: 'first', failure: undefined });
  t.deepEqual(scripted.heldValues('k'), ['first']);
});

test('an update whose read fails unblocks the next one', async (t) => {
  const scripted = await ScriptedNode.open({ readsQuorum: true });
  const client = scripted.openClient();
  client.modify('k', DELETE, 'one');
  await scripted.advance(0);
  scripted.openClient().modify('k', DELETE, 'two');
  await scripted.advance(0);
  for (const peer of scripted.peers) peer.gets[0]?.fail('timeout');
  await scripted.advance(0);
  t.like(client.last(), { applied: false, failure: { code: 'ReadQuorumNotMet', answered: 1, needed: 2 } });
  t.is(scripted.peer(0).gets.length, 2);
});

test('an update whose write fails is not reported as applied', async (t) => {
  const scripted = await ScriptedNode.open({ readsQuorum: true });
  const client = scripted.openClient();
  scripted.hold('k', objectWith({ actor: actorNamed('a'), counter: 5, value: 'x' }));
  client.modify('k', DELETE);
  await scripted.advance(0);
  scripted.peer(0).gets[0]?.replySame();
  await scripted.advance(0);
  await scripted.answerRecords('store failed');
  for (let ms = 0; ms < 60_000 && client.outcomes.length === 0; ms += 100) {
    for (const put of scripted.peers.flatMap(({ puts }) => puts)) if (!put.isAnswered) put.fail('timeout');
    await scripted.advance(100);
  }
  const { applied, failure } = client.last();
  t.true(applied === false && failure !== undefined && mayHaveWritten(failure));
});

test('an update is not stored if the replicas reject its leader', async (t) => {
  const scripted = await ScriptedNode.open({ readsQuorum: true });
  const client = scripted.openClient();
  client.modify('k', setIf('absent', 'mine'));
  await scripted.advance(0);
  scripted.peer(0).gets[0]?.replySame();
  await scripted.advance(0);
  t.true(scripted.records().length > 0);
  await scripted.answerRecords('ineligible');
  t.deepEqual([client.outcomes, scripted.heldValues('k')], [[], []]);
  // A plain put needs no leader.
  client.put('other', 'value');
  t.is(scripted.peer(1).puts.at(-1)?.durability, 0);
});

test('a no-op update sends no put', async (t) => {
  const scripted = await ScriptedNode.open({ readsQuorum: true });
  const client = scripted.openClient();
  client.modify('k', DELETE);
  await scripted.advance(0);
  scripted.peer(0).gets[0]?.replySame();
  await scripted.advance(0);
  t.like(client.last(), { applied: false, failure: undefined, previous: undefined, object: undefined });
  t.deepEqual(
    scripted.peers.map(({ order }) => order),
    [['get'], []],
  );
});

test('updates of the same key in two databases do not block each other', async (t) => {
  const scripted = await ScriptedNode.open({ readsQuorum: true });
  const client = scripted.openClient();
  let ended = 0;
  for (const db of [0, 1])
    client.session.modify(addressAt(partitionOfSlot(SLOT_OF_OWN), db, 'k'), DELETE, undefined, () => ended++);
  await scripted.advance(0);
  for (const peer of scripted.peers) peer.replySameToReads();
  await scripted.advance(0);
  t.is(ended, 2);
});

test('an update sees a sibling that arrived during its quorum read', async (t) => {
  const scripted = await ScriptedNode.open({ readsQuorum: true });
  const client = scripted.openClient();
  client.modify('k', setIf('absent', 'mine', true));
  await scripted.advance(0);
  scripted.hold('k', objectWith({ actor: actorNamed('a'), counter: 5, value: 'arrived' }));
  scripted.peer(0).gets[0]?.replySame();
  await scripted.advance(0);
  t.like(client.last(), { applied: false, previous: 'arrived' });
});

test('an update reloads a record that was evicted during its quorum read', async (t) => {
  const before = await ScriptedNode.open({ keyspace: { ...ALONE, durability: 'log' }, nodes: 1 });
  const disk = await before.opened.stop(before.node.hybridClock.last);

  const scripted = await ScriptedNode.open({
    disk,
    readsQuorum: true,
    memoryBytesMax: 20_000,
    keyspace: { durability: 'log' },
  });
  const client = scripted.openClient();
  client.modify('k', setIf('absent', 'mine', true));
  await scripted.advance(5);
  // During the quorum read, another coordinator's write arrives and is evicted from memory.
  scripted.hold('k', objectWith({ actor: actorNamed('a'), counter: 5, value: 'arrived' }));
  await scripted.opened.world.timers.until(scripted.node.replica.flush());
  for (let i = 0; i < 40; i++) {
    const value = 'x'.repeat(2_000);
    scripted.hold(`filler${i}`, objectWith({ actor: actorNamed('b'), counter: 5, value }));
    await scripted.opened.world.timers.until(scripted.node.replica.flush());
  }
  const { loads } = scripted.node.replica.stats();
  for (const peer of scripted.peers) for (const request of peer.gets) if (!request.isAnswered) request.replySame();
  await scripted.advance(20);
  t.is(scripted.node.replica.stats().loads, loads + 1, 'the record was no longer in memory');
  t.like(client.last(), { applied: false, previous: 'arrived' });
  t.deepEqual(scripted.records(), []);
});

test('an update that cannot reload its key unlocks it and is forwarded to the next leader', async (t) => {
  const scripted = await ScriptedNode.open({ cold: true });
  scripted.opened.store.failReads = 'bad block';
  const client = scripted.openClient();
  client.modify('k', DELETE);
  await scripted.advance(5);
  for (const peer of scripted.peers)
    peer.gets[0]?.reply(objectWith({ actor: actorNamed('a'), counter: 5, value: 'x' }));
  await scripted.advance(5);
  t.deepEqual(
    scripted.peers.map(({ forwards }) => forwards.length),
    [1, 0],
  );
  t.true(scripted.core.routing.table.isFree(addressAt(partitionOfSlot(SLOT_OF_OWN), 0, 'k').name));
  const done = { failure: undefined, applied: true, content: undefined, object: undefined };
  scripted.peer(0).forwards[0]?.reply(encodeReply(done));
  await scripted.advance(0);
  t.like(client.last(), { applied: true, failure: undefined });
});

longTest('20,000 updates of one key by one client apply in order', async (t) => {
  const scripted = await ScriptedNode.open({ nodes: 1, keyspace: ALONE });
  const client = scripted.openClient();
  for (let i = 0; i < 20_000; i++) client.modify('k', setIf('always', `v${i}`), `${i}`);
  await scripted.advance(10);
  t.deepEqual(
    client.ended(),
    Array.from({ length: 20_000 }, (_, i) => `${i}`),
  );
  t.deepEqual(valuesOf(scripted.node.replica.peek(addressAt(partitionOfSlot(SLOT_OF_OWN), 0, 'k'))), ['v19999']);
});

/** Submits an update that an earlier leader may have applied. Appends its `applied` result to `replies`. */
function retry(scripted: ScriptedNode, change: Update, ranSince: number | undefined, replies: boolean[]): void {
  const address = addressAt(partitionOfSlot(SLOT_OF_OWN), 0, 'k');
  const job = new UpdateJob(address, change, undefined, (_state, _failure, applied) => replies.push(applied));
  job.ranSince = ranSince;
  scripted.core.routing.executor.submit(job, address);
}

test('a retried update that finds its own value counts as applied once W replicas have it', async (t) => {
  const scripted = await ScriptedNode.open({ readsQuorum: true });
  const replies: boolean[] = [];
  const counter = counterAt(scripted.world);
  scripted.hold('k', objectWith({ actor: actorNamed('a'), counter, value: 'mine' }));
  retry(scripted, setIf('absent', 'mine'), undefined, replies);
  await scripted.advance(0);
  for (const peer of scripted.peers) for (const request of peer.gets) if (!request.isAnswered) request.replySame();
  await scripted.advance(0);
  t.deepEqual(replies, [false]);
  retry(scripted, setIf('present', 'mine'), counter - 1, replies);
  await scripted.advance(0);
  for (const peer of scripted.peers) for (const request of peer.gets) if (!request.isAnswered) request.replySame();
  await scripted.advance(0);
  t.deepEqual(replies, [false]);
  await scripted.answerRecords();
  t.deepEqual(replies, [false, true]);
});

test('a retried update does not mistake an earlier write for its own', async (t) => {
  const scripted = await ScriptedNode.open({ readsQuorum: true });
  const replies: boolean[] = [];
  const counter = counterAt(scripted.world);
  scripted.hold('k', objectWith({ actor: actorNamed('a'), counter, tombstone: true }));
  retry(scripted, DELETE, counter, replies);
  await scripted.advance(0);
  for (const peer of scripted.peers) for (const request of peer.gets) if (!request.isAnswered) request.replySame();
  await scripted.advance(0);
  t.deepEqual(replies, [false]);
});

test('an update returns the correct previous value even if the next update overwrites it immediately', async (t) => {
  const alone = { ...ALONE, durability: 'log' } as const;
  const before = await ScriptedNode.open({ keyspace: alone, nodes: 1 });
  before.openClient().put('k', 'first');
  await before.advance(5);
  const disk = await before.opened.stop();

  const scripted = await ScriptedNode.open({ disk, keyspace: alone, nodes: 1, cold: true });
  const refused = scripted.openClient();
  const next = scripted.openClient();
  refused.modify('k', { ...setIf('absent', 'other'), returnsPrevious: true } as Update);
  next.modify('k', { ...setIf('present', 'later'), returnsPrevious: true } as Update);
  await scripted.advance(20);
  t.like(refused.last(), { applied: false, previous: 'first' });
  t.like(next.last(), { applied: true, previous: 'first' });
  t.deepEqual(scripted.heldValues('k'), ['later']);
});

const incr: Update = { kind: 'increment', by: { units: 2n, scale: 0 }, isFloat: false };

test('without a read quorum, a caught-up leader accepts increments but no other update', async (t) => {
  const scripted = await ScriptedNode.open({ readsQuorum: true });
  const client = scripted.openClient();
  client.modify('k', incr);
  await scripted.advance(0);
  for (const peer of [0, 1]) scripted.peer(peer).gets[0]?.fail('timeout');
  await scripted.advance(0);
  await scripted.answerRecords();
  t.like(client.last(), { failure: undefined, applied: true, previous: '2' });
  client.modify('k', setIf('present', 'x'));
  await scripted.advance(0);
  for (const peer of [0, 1]) scripted.peer(peer).gets[1]?.fail('timeout');
  await scripted.advance(0);
  t.is(client.last().failure?.code, 'ReadQuorumNotMet');
});

test('updates of one tick share a record, and later ones wait for a read that starts after their arrival', async (t) => {
  const scripted = await ScriptedNode.open({ readsQuorum: true });
  const append = appendUpdate(Buffer.from('+'), 100);
  const [first, second, late] = [0, 1, 2].map(() => scripted.openClient());
  for (const client of [first, second]) client.modify('k', append);
  await scripted.advance(0);
  late.modify('k', append);
  await scripted.advance(0);
  t.is(scripted.peer(0).gets.length, 1);
  const theirs = { actor: actorNamed('b'), counter: counterAt(scripted.world, 1_000), value: 'theirs' };
  scripted.peer(0).gets[0]?.reply(objectWith(theirs));
  await scripted.advance(0);
  t.deepEqual(valuesOf(scripted.records()[0].object), ['theirs++']);
  await scripted.answerRecords();
  t.is(scripted.peers.flatMap(({ gets }) => gets).length, 2);
  for (const peer of scripted.peers) peer.replySameToReads();
  await scripted.advance(0);
  await scripted.answerRecords();
  t.deepEqual(
    [first, second, late].map((client) => client.last().values),
    [['theirs+'], ['theirs++'], ['theirs+++']],
  );
});

test('queued increments share one record, and each returns its own result', async (t) => {
  const scripted = await ScriptedNode.open();
  const clients = [0, 1, 2, 3].map(() => scripted.openClient());
  for (const client of clients) client.modify('k', incr);
  await scripted.advance(0);
  await scripted.answerRecords();
  t.deepEqual(
    scripted.peers.map(({ order }) => order),
    [['query'], ['query']],
  );
  t.deepEqual(
    clients.map((client) => client.last().previous),
    ['2', '4', '6', '8'],
  );
});
