import test from 'ava';
import { encode } from '../../../../cluster/bytes/codecs.js';
import { SUMMARY } from '../../../../cluster/collections/summary-message.js';
import { slotOf } from '../../../../cluster/ring/slots.js';
import { LastWrites } from '../../../../cluster/routing/last-writes.js';
import { LAST_WRITES_MAX } from '../../../../cluster/routing/limits.js';
import { type WaitOptions, waitForReplicas } from '../../../../cluster/services/wait-for-replicas.js';
import { BUFFER } from '../../../../cluster/storage/replica/replica.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { encodeObject } from '../../../../cluster/versioning/codec.js';
import { LARGE } from '../../../../cluster/versioning/kinds.js';
import { encodeHeader } from '../../../../cluster/versioning/large-collection.js';
import { addressAt } from '../../address-at.js';
import { partitionOfSlot, ScriptedNode, SLOT_OF_OWN } from '../../scripted-node.js';

const NEVER_CANCELLED = () => false;
const SHORT_WAIT = { replicas: 3, timeoutMs: 100, isCancelled: NEVER_CANCELLED };

/** A key of the first partition, which the node under test coordinates. */
const KEY = Array.from({ length: 100 }, (_, number) => `k${number}`).find(
  (name) => partitionOfSlot(slotOf(Buffer.from(name))) === partitionOfSlot(SLOT_OF_OWN),
);

/** Opens a node whose session has written the key, acknowledged by both peers. */
async function written() {
  const scripted = await ScriptedNode.open({ keyspace: { r: 1 } });
  const client = scripted.openClient(slotOf(Buffer.from(KEY ?? '')));
  client.put(KEY ?? '', 'v');
  for (const peer of scripted.peers) peer.puts[0]?.reply();
  const wait = (
    replicas: number,
    timeoutMs: number,
    isCancelled = NEVER_CANCELLED,
    makeDurable?: WaitOptions['makeDurable'],
  ) => {
    const ended: { count?: unknown } = {};
    void waitForReplicas(scripted.node, client.session, { replicas, timeoutMs, isCancelled, makeDurable }).then(
      (count) => {
        ended.count = count;
      },
    );
    return ended;
  };
  return { scripted, wait };
}

test('waitForReplicas returns the count as soon as enough replicas have the write', async (t) => {
  const { scripted, wait } = await written();
  const ended = wait(3, 0);
  await scripted.advance(1);
  const [first, second] = scripted.peers.map(({ gets }) => gets[0]);
  first?.replySame();
  second?.reply(undefined);
  await scripted.advance(1);
  t.is(ended.count, undefined);
  await scripted.advance(1_000);
  t.is(scripted.peer(0).gets.length, 1, 'a replica that has the write is not polled again');
  scripted
    .peer(1)
    .gets.at(-1)
    ?.reply(scripted.held(KEY ?? '') ?? undefined);
  await scripted.advance(1);
  t.is(ended.count, 3);
});

test('on timeout, waitForReplicas counts the replicas that have the write', async (t) => {
  const { scripted, wait } = await written();
  const ended = wait(3, 100);
  await scripted.advance(1);
  scripted.peer(0).up = false;
  scripted.peer(0).gets[0]?.fail('unreachable');
  scripted.peer(1).gets[0]?.replySame();
  await scripted.advance(90);
  t.is(ended.count, undefined);
  await scripted.advance(30);
  t.is(ended.count, 2);
});

test('a replica of a large collection counts once it has the same elements as the leader', async (t) => {
  const scripted = await ScriptedNode.open({ keyspace: { r: 1 } });
  const { node, peers } = scripted;
  const slot = slotOf(Buffer.from(KEY ?? ''));
  const { session } = scripted.openClient(slot);
  const address = addressAt(partitionOfSlot(slot), 0, KEY ?? '');
  const header = {
    tombstone: false,
    expiryMs: 0,
    kind: LARGE,
    value: encodeHeader({ type: 'hash', hidden: new Map(), grownFrom: new Map() }),
  };
  session.put(address, undefined, header, undefined, () => undefined);
  for (const { puts } of peers) puts[0]?.reply();
  const dot = { actor: '0a'.repeat(8) as ActorId, counter: node.hybridClock.next() };
  const field = { dot, tombstone: false, expiryMs: 0, value: Buffer.from('v') };
  const row = encodeObject({ clock: new Map([[dot.actor, dot.counter]]), siblings: [field] });
  node.replica.merge(address.element('field'), row, BUFFER, { stored: () => undefined });
  const own = await node.replica.elements.summary(address);
  t.is(own.count, 1);
  const ended: { count?: unknown } = {};
  void waitForReplicas(node, session, { replicas: 3, timeoutMs: 0, isCancelled: NEVER_CANCELLED }).then((count) => {
    ended.count = count;
  });
  await scripted.advance(1);
  for (const { gets } of peers) gets[0]?.replySame();
  await scripted.advance(1);
  peers[0]?.queries[0]?.reply(encode(SUMMARY, own));
  peers[1]?.queries[0]?.reply(encode(SUMMARY, { count: 0, sum: 0 }));
  await scripted.advance(1);
  t.is(ended.count, undefined);
  await scripted.advance(1_000);
  for (const { gets } of peers) if (gets.at(-1)?.isAnswered === false) gets.at(-1)?.replySame();
  await scripted.advance(1);
  for (const { queries } of peers)
    if (queries.at(-1)?.isAnswered === false) queries.at(-1)?.reply(encode(SUMMARY, own));
  await scripted.advance(1);
  t.is(ended.count, 3);
});

test('when durability is required, a replica counts only if it syncs after it has the write', async (t) => {
  const { scripted, wait } = await written();
  const syncRequests: (string | undefined)[] = [];
  let isSyncing = false;
  const ended = wait(3, 0, NEVER_CANCELLED, ({ peer }) => {
    syncRequests.push(peer?.id);
    return Promise.resolve(peer?.id !== scripted.peer(1).id || isSyncing);
  });
  await scripted.advance(1);
  t.deepEqual(syncRequests, [], 'no sync before a replica is known to have the version');
  for (const { gets } of scripted.peers) gets[0]?.replySame();
  await scripted.advance(1);
  t.deepEqual(syncRequests, [undefined, scripted.peer(0).id, scripted.peer(1).id]);
  t.is(ended.count, undefined);
  isSyncing = true;
  await scripted.advance(1_000);
  scripted.peer(1).gets.at(-1)?.replySame();
  await scripted.advance(1);
  t.is(ended.count, 3);
  t.is(syncRequests.length, 4, 'a durable replica is not synced again');
});

test('waitForReplicas stops when the client disconnects', async (t) => {
  const { scripted, wait } = await written();
  const ended = wait(3, 0, () => true);
  await scripted.advance(1);
  for (const { gets } of scripted.peers) gets[0]?.reply(undefined);
  await scripted.advance(1);
  t.is(ended.count, 1);
});

test('without prior writes, waitForReplicas counts the reachable replicas', async (t) => {
  const scripted = await ScriptedNode.open();
  const { session } = scripted.openClient();
  t.is(await waitForReplicas(scripted.node, session, SHORT_WAIT), 3);
  scripted.peer(1).up = false;
  t.is(await scripted.world.timers.until(waitForReplicas(scripted.node, session, SHORT_WAIT)), 2);
});

test('LastWrites keeps only the most recently written keys, without duplicates', (t) => {
  const last = new LastWrites();
  for (let number = 0; number < 2 * LAST_WRITES_MAX; number++) {
    last.note(addressAt(0, 0, `k${number}`));
    last.note(addressAt(0, 0, `k${number}`));
  }
  const keys = last.unconfirmed(false).addresses.map(({ key }) => key);
  t.is(new Set(keys).size, LAST_WRITES_MAX);
  t.true(keys.includes(`k${LAST_WRITES_MAX}`) && keys.includes(`k${2 * LAST_WRITES_MAX - 1}`));
  last.note(addressAt(0, 1, `k${LAST_WRITES_MAX + 1}`));
  t.is(
    last.unconfirmed(false).addresses.filter(({ key }) => key === `k${LAST_WRITES_MAX + 1}`).length,
    2,
    'two databases',
  );
});

test('LastWrites skips the keys that a wait has confirmed, except the last, and a sync needs its own wait', (t) => {
  const last = new LastWrites();
  const keysOf = (mustBeSynced: boolean): string[] => last.unconfirmed(mustBeSynced).addresses.map(({ key }) => key);
  for (const key of 'abcd') last.note(addressAt(0, 0, key));
  last.unconfirmed(false).confirm(({ key }) => key !== 'b');
  t.deepEqual(keysOf(false), [...'bcd']);
  last.unconfirmed(false).confirm(() => true);
  for (const key of 'da') last.note(addressAt(0, 0, key));
  t.deepEqual(keysOf(false), [...'da']);
  t.deepEqual(keysOf(true), [...'abcd']);
  last.unconfirmed(true).confirm(() => true);
  t.deepEqual([keysOf(false), keysOf(true)], [['a'], ['a']]);
});
