import test from 'ava';
import { KeyReader } from '../../../../cluster/executor/key-reader.js';
import { RENEW_MS } from '../../../../cluster/executor/limits.js';
import { onLongWork } from '../../../../cluster/ports/long-work.js';
import { BatchSender } from '../../../../cluster/quorum/batches/batch-sender.js';
import { IntentLog } from '../../../../cluster/quorum/batches/intent-log.js';
import { Grants } from '../../../../cluster/remote-locks/grants.js';
import { GRANT_MS_MAX, UNLOCK_RETRY_MS } from '../../../../cluster/remote-locks/limits.js';
import { LockClient } from '../../../../cluster/remote-locks/lock-client.js';
import type { Update } from '../../../../cluster/updates/update.js';
import { joinBytes } from '../../../../cluster/versioning/encoded.js';
import { QUERY_KIND } from '../../../../cluster/wire/queries.js';
import { addressAt } from '../../address-at.js';
import { FakePeers } from '../../fake-peer.js';
import { actorNamed, objectWith, ScriptedNode } from '../../scripted-node.js';

const SET: Update = {
  kind: 'set',
  condition: 'present',
  keepExpiry: false,
  expiryMs: 0,
  value: Buffer.from('changed'),
  context: undefined,
  returnsPrevious: false,
};

const ADDRESS = addressAt(0, 0, 'k');
const OLD = objectWith({ actor: actorNamed('a'), counter: 5, value: 'old' });

/** Opens a leader that grants locks to batches running on peer 0. */
async function open() {
  const scripted = await ScriptedNode.open({ readsQuorum: true });
  const { core, membership, node: quorum, peers } = scripted;
  const { large, strict, verdicts } = core;
  const { table } = core.routing;
  const reader = new KeyReader(quorum, large);
  const features = { has: () => true };
  const sender = new BatchSender(quorum, membership.self.id, features, new IntentLog(quorum, scripted.opened.store));
  const witness = { fence: async () => undefined, isFenced: () => false };
  const grants = new Grants({ quorum, table, large, strict, reader, verdicts }, new FakePeers(peers), sender, witness);
  const client = new LockClient(quorum, grants, membership.self.id, features);
  const answerReads = (): Promise<void> => {
    for (const peer of peers) peer.replySameToReads();
    return scripted.advance(0);
  };
  return { scripted, table, reader, grants, client, answerReads, owner: scripted.peer(0).id };
}

test('an update queued behind a remotely written batch reads the key again', async (t) => {
  const { scripted, grants, answerReads, owner } = await open();
  scripted.hold('k', OLD);
  const readCount = () =>
    scripted.peers.flatMap(({ gets, queries }) => [
      ...gets,
      ...queries.filter(({ body }) => body[0] === QUERY_KIND.sameVersions),
    ]).length;
  scripted.openClient().modify('k', SET);
  await scripted.advance(0);
  const granted = grants.lock('take', owner, 1, [{ address: ADDRESS, reads: true }], 1);
  scripted.openClient().modify('k', SET);
  for (let reads = 1; reads <= 2; reads++) {
    t.is(readCount(), reads);
    await answerReads();
    await scripted.answerRecords();
  }
  t.like(await granted, { keys: [{ address: ADDRESS }] });
  t.is(readCount(), 2);
  await grants.abandon(owner, 1);
  await scripted.advance(0);
  t.is(readCount(), 3);
});

test('a batch keeps its locks as long as it renews them', async (t) => {
  const { scripted, grants, owner } = await open();
  await grants.lock('take', owner, 1, [{ address: ADDRESS, reads: false }], 1);
  for (let ms = 0; ms < 2 * GRANT_MS_MAX; ms += RENEW_MS) {
    t.true(await grants.renew(owner, 1));
    await scripted.advance(RENEW_MS);
  }
  const queryCount = () => scripted.peers.flatMap(({ queries }) => queries).length;
  t.is(queryCount(), 0);
  await scripted.advance(2 * GRANT_MS_MAX);
  t.true(queryCount() > 0);
  grants.stop();
});

test('a lock release is resent until the peer responds', async (t) => {
  const { scripted, client } = await open();
  const peer = scripted.peer(0);
  client.unlock(peer.asPeer(), 1, false);
  await scripted.advance(0);
  t.is(peer.queries.length, 1);
  peer.queries[0]?.fail('unreachable');
  await scripted.advance(UNLOCK_RETRY_MS);
  t.is(peer.queries.length, 2);
  t.deepEqual(peer.queries[1]?.body, peer.queries[0]?.body);
  peer.queries[1]?.reply(Buffer.of(0));
  await scripted.advance(2 * UNLOCK_RETRY_MS);
  t.is(peer.queries.length, 2);
});

test('a key that was unlocked while it was read is not resolved for the batch', async (t) => {
  const { scripted, reader, grants, answerReads, owner } = await open();
  const values = ['b', 'a'].map((name) => ({ actor: actorNamed(name), counter: 5, value: name }));
  scripted.hold('k', joinBytes(objectWith(values[0]), objectWith(values[1])));
  let resolved = 0;
  const resolve = reader.resolve.bind(reader);
  reader.resolve = (...given) => {
    resolved++;
    return resolve(...given);
  };
  for (const id of [1, 2]) {
    const granted = grants.lock('take', owner, id, [{ address: ADDRESS, reads: true }], 1);
    if (id === 1) grants.unlock(owner, id);
    await answerReads();
    t.is((await granted) === undefined, id === 1);
    t.is(resolved, id - 1);
  }
  grants.stop();
});

test('a leader announces long work for as long as a batch holds very many of its locks', async (t) => {
  const { grants, owner } = await open();
  const announced: (() => boolean)[] = [];
  t.teardown(onLongWork((_ms, isDone) => isDone && announced.push(isDone)));
  const step = (name: string) =>
    Array.from({ length: 16_000 }, (_, at) => ({ address: addressAt(0, 0, `${name}${at}`), reads: false }));
  await grants.lock('take', owner, 1, step('a'), 1);
  t.is(announced.length, 0);
  await grants.lock('next', owner, 1, step('b'), 2);
  t.is(announced.length, 1);
  t.false(announced[0]());
  grants.unlock(owner, 1);
  t.true(announced[0]());
  grants.stop();
});
