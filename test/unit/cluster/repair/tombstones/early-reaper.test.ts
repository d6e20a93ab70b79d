import test from 'ava';
import { EarlyReaper } from '../../../../../cluster/repair/tombstones/early-reaper.js';
import { EARLY_ROUND_MS } from '../../../../../cluster/repair/tombstones/limits.js';
import { LocalReaping } from '../../../../../cluster/repair/tombstones/local-reaping.js';
import { encodeReapRequest, ROUND_HELD_YOUNG } from '../../../../../cluster/repair/tombstones/reap-request.js';
import { ReapingRounds } from '../../../../../cluster/repair/tombstones/reaping-rounds.js';
import { sharedSync, syncStore } from '../../../../../cluster/storage/disk/sync-store.js';
import { BUFFER } from '../../../../../cluster/storage/replica/replica.js';
import { versionFingerprint } from '../../../../../cluster/versioning/encoded.js';
import { QUERY_KIND } from '../../../../../cluster/wire/queries.js';
import { addressAt } from '../../../address-at.js';
import { valuesOf } from '../../../fake-peer.js';
import { OpenedReplica } from '../../storage/replica/opened-replica.js';
import { AGE_MS, LittleCluster, objectOf, partitionOfKey } from './little-cluster.js';

const PRIMARIES = [0, 1, 2];
const FALLBACK = 3;

/** Four nodes, the first three of them primaries of everything; the first one reaps. */
async function open(
  isOn = () => true,
  cutOff: ReadonlySet<number> = new Set(),
  handsOver: ReadonlySet<number> = new Set(),
) {
  const cluster = await LittleCluster.open({ nodes: 4 });
  for (const node of cluster.nodes) {
    const { replica } = node.opened;
    const routes = node.routes();
    const local = new LocalReaping(
      node.clock,
      node.hybridClock,
      replica,
      routes,
      node.keyspaces,
      node.counters,
      node.forgotten,
      AGE_MS,
      {
        areLinksStable: () => !cutOff.has(node.place),
        isHandingOff: () => handsOver.has(node.place),
        sync: sharedSync(node.opened.store, () => node.clock.nowMs()),
      },
    );
    node.queries.on(QUERY_KIND.reap, local.answer);
    const rounds = new ReapingRounds(routes, node.keyspaces, local);
    new EarlyReaper(cluster.world, replica, node.keyspaces, rounds, node.governor, isOn).start();
  }
  return cluster;
}

/** What a node finds of the key when it starts after a loss of power. */
async function leftWithoutPower(cluster: LittleCluster, place: number, key: string): Promise<string[]> {
  const disk = cluster.node(place).opened.store.crash('power');
  const opened = await OpenedReplica.openWarm(cluster.world, { disk });
  return valuesOf(await opened.get(key));
}

const rounds = (cluster: LittleCluster, count: number) => cluster.world.timers.advance(count * EARLY_ROUND_MS + 50);

test('where keys are evicted a deletion is forgotten within seconds, once all primaries hold it', async (t) => {
  const cluster = await open();
  const deleted = objectOf({ writtenMs: cluster.world.clock.nowMs() });
  await cluster.hold('k', deleted, [0, 1]);
  await cluster.hold('live', objectOf({ writtenMs: 1, value: 'v' }), PRIMARIES);
  await rounds(cluster, 4);
  t.deepEqual(cluster.holders('k'), [0, 1], 'one of them has yet to hear of it');
  await cluster.hold('k', deleted, [2]);
  await rounds(cluster, 3);
  t.deepEqual(cluster.holders('k'), []);
  t.deepEqual(cluster.holders('live'), PRIMARIES);
});

test('it stays as long as any node of the cluster has something of the key, or can not be asked', async (t) => {
  const cluster = await open();
  const nowMs = cluster.world.clock.nowMs();
  const deleted = objectOf({ writtenMs: nowMs });
  await cluster.hold('k', objectOf({ writtenMs: nowMs - 5, value: 'old' }), [FALLBACK]);
  await cluster.hold('k', deleted, PRIMARIES);
  await cluster.hold('other', deleted, PRIMARIES);
  cluster.node(FALLBACK).up = false;
  await rounds(cluster, 4);
  t.deepEqual(cluster.holders('other'), PRIMARIES);
  cluster.node(FALLBACK).up = true;
  await rounds(cluster, 4);
  t.deepEqual(cluster.holders('other'), []);
  t.deepEqual(cluster.holders('k'), [...PRIMARIES, FALLBACK]);
});

test('it stays as long as two nodes do not reach each other, whoever else reaches both', async (t) => {
  const cutOff = new Set([2, FALLBACK]);
  const cluster = await open(() => true, cutOff);
  await cluster.hold('k', objectOf({ writtenMs: cluster.world.clock.nowMs() }), PRIMARIES);
  await rounds(cluster, 4);
  t.deepEqual(cluster.holders('k'), PRIMARIES);
  cutOff.clear();
  await rounds(cluster, 4);
  t.deepEqual(cluster.holders('k'), []);
});

test('where nothing is evicted deletions are left to the grace, and leave memory once nobody uses them', async (t) => {
  const cluster = await open(() => false);
  const writtenMs = cluster.world.clock.nowMs();
  await cluster.hold('k', objectOf({ writtenMs }), PRIMARIES);
  await cluster.hold('used', objectOf({ writtenMs }), PRIMARIES);
  await cluster.hold('live', objectOf({ writtenMs, value: 'v' }), PRIMARIES);
  const { opened } = cluster.node(0);
  const remembered = () =>
    ['k', 'used', 'live'].filter((key) => opened.replica.space.isCached(addressAt(partitionOfKey(key), 0, key)));
  await rounds(cluster, 10);
  t.deepEqual(remembered(), ['k', 'used', 'live']);
  for (let second = 0; second < 200; second++) {
    await cluster.world.timers.advance(1_000);
    await opened.get('used');
  }
  t.deepEqual(remembered(), ['used', 'live']);
  t.deepEqual(valuesOf(await opened.get('k')), ['†']);
});

test('it stays while a node brings the primaries a copy that it has let go of', async (t) => {
  const handsOver = new Set([FALLBACK]);
  const cluster = await open(undefined, undefined, handsOver);
  await cluster.hold('k', objectOf({ writtenMs: cluster.world.clock.nowMs() }), PRIMARIES);
  await rounds(cluster, 4);
  t.deepEqual(cluster.holders('k'), PRIMARIES);
  handsOver.clear();
  await rounds(cluster, 3);
  t.deepEqual(cluster.holders('k'), []);
});

for (const place of PRIMARIES) {
  test(`a loss of power at primary ${place} does not bring back what a forgotten deletion had replaced`, async (t) => {
    const cluster = await open();
    const nowMs = cluster.world.clock.nowMs();
    await cluster.hold('k', objectOf({ writtenMs: nowMs - 5, value: 'old' }), PRIMARIES);
    const { store } = cluster.node(place).opened;
    await cluster.world.timers.until(syncStore(store, nowMs));
    await cluster.hold('k', objectOf({ writtenMs: nowMs }), PRIMARIES);
    await rounds(cluster, 4);
    t.deepEqual(cluster.holders('k'), []);
    t.deepEqual(await leftWithoutPower(cluster, place, 'k'), ['†'], 'to be forgotten once more');
  });
}

test('nor does one at a node that held it for a primary', async (t) => {
  const cluster = await open();
  const nowMs = cluster.world.clock.nowMs();
  const old = objectOf({ writtenMs: nowMs - 5, value: 'old' });
  await cluster.hold('k', old, [FALLBACK]);
  const { replica, store } = cluster.node(FALLBACK).opened;
  await cluster.world.timers.until(syncStore(store, nowMs));
  t.true(replica.drop(addressAt(partitionOfKey('k'), 0, 'k'), versionFingerprint(old), { stored: () => undefined }));
  await cluster.hold('k', objectOf({ writtenMs: nowMs }), PRIMARIES);
  await rounds(cluster, 4);
  t.deepEqual(cluster.holders('k'), []);
  t.deepEqual(await leftWithoutPower(cluster, FALLBACK, 'k'), []);
});

test('a primary that has the deletion only in memory does not say yes: killed now, it would have an older value', async (t) => {
  const cluster = await open();
  const deleted = objectOf({ writtenMs: cluster.world.clock.nowMs() });
  const { opened, queries } = cluster.node(1);
  const partition = partitionOfKey('k');
  const candidates = [{ address: addressAt(partition, 0, 'k'), fingerprint: versionFingerprint(deleted) }];
  const body = encodeReapRequest({ round: ROUND_HELD_YOUNG, partition, candidates });
  const ask = () =>
    cluster.world.timers.until(
      new Promise<number[]>((resolve) => {
        queries.dispatch(cluster.node(0).id, Buffer.concat([Buffer.of(QUERY_KIND.reap), body]), (reply) =>
          resolve([...reply]),
        );
      }),
    );
  opened.merge('k', deleted, BUFFER);
  t.deepEqual(await ask(), [0]);
  await cluster.world.timers.advance(200);
  t.deepEqual(await ask(), [1]);
});

test('it stays while a primary can not write', async (t) => {
  const cluster = await open();
  await cluster.hold('k', objectOf({ writtenMs: cluster.world.clock.nowMs() }), PRIMARIES);
  const { store } = cluster.node(1).opened;
  store.failWrites = 'disk full';
  await rounds(cluster, 4);
  t.deepEqual(cluster.holders('k'), PRIMARIES);
  store.failWrites = undefined;
  await rounds(cluster, 4);
  t.deepEqual(cluster.holders('k'), []);
});

/** Has these nodes hold the deletions of many elements. */
function deleteElements(cluster: LittleCluster, count: number, places: readonly number[]): void {
  const deleted = objectOf({ writtenMs: cluster.world.clock.nowMs() });
  const owner = addressAt(partitionOfKey('hash'), 0, 'hash');
  for (const place of places) {
    const { replica } = cluster.node(place).opened;
    for (let i = 0; i < count; i++) replica.merge(owner.element(`f${i}`), deleted, BUFFER, { stored: () => undefined });
  }
}

test('where nothing is evicted, many deleted elements leave memory long before the journal would let them', async (t) => {
  const cluster = await open(() => false);
  const { replica } = cluster.node(0).opened;
  replica.setMemoryLimit(64 * 1024 * 1024);
  deleteElements(cluster, 10_000, [0]);
  t.is(replica.stats().entries, 10_000);
  await rounds(cluster, 50);
  t.is(replica.stats().entries, 0);
  t.is(replica.counts.dead([partitionOfKey('hash')]), 10_000);
});

test('deletions that have left memory before they could be forgotten are fetched from the store', async (t) => {
  let isOn = false;
  const cluster = await open(() => isOn);
  const { replica } = cluster.node(0).opened;
  deleteElements(cluster, 1_000, PRIMARIES);
  await rounds(cluster, 300);
  t.is(replica.stats().entries, 0);
  isOn = true;
  await rounds(cluster, 40);
  t.is(replica.counts.dead([partitionOfKey('hash')]), 0);
});
