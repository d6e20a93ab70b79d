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
import { AGE_MS, objectOf, partitionOfKey, ReapingCluster } from './reaping-cluster.js';

const PRIMARIES = [0, 1, 2];
const FALLBACK = 3;

/** Opens four nodes. The first three are the primaries of every key, and the first one reaps. */
async function open(
  isOn = () => true,
  cutOff: ReadonlySet<number> = new Set(),
  handingOff: ReadonlySet<number> = new Set(),
) {
  const cluster = await ReapingCluster.open({ nodes: 4 });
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
      node.reapTimes,
      AGE_MS,
      {
        isAllowed: () => !cutOff.has(node.position),
        isHandingOff: () => handingOff.has(node.position),
        isLocked: () => false,
        sync: sharedSync(node.opened.store, () => node.clock.nowMs()),
      },
    );
    node.queries.on(QUERY_KIND.reap, local.answer);
    const rounds = new ReapingRounds(routes, node.keyspaces, local, { has: () => true });
    new EarlyReaper(cluster.world, replica, node.keyspaces, rounds, node.throttle, isOn).start();
  }
  return cluster;
}

/** Returns the key's values on a node that restarts after a power loss. */
async function readAfterPowerLoss(cluster: ReapingCluster, position: number, key: string): Promise<string[]> {
  const disk = cluster.node(position).opened.store.crash('power');
  const opened = await OpenedReplica.openWarm(cluster.world, { disk });
  return valuesOf(await opened.get(key));
}

const rounds = (cluster: ReapingCluster, count: number) => cluster.world.timers.advance(count * EARLY_ROUND_MS + 50);

test('with eviction on, a tombstone is reaped within seconds once all primaries hold it', async (t) => {
  const cluster = await open();
  const deleted = objectOf({ writtenMs: cluster.world.clock.nowMs() });
  await cluster.hold('k', deleted, [0, 1]);
  await cluster.hold('live', objectOf({ writtenMs: 1, value: 'v' }), PRIMARIES);
  await rounds(cluster, 4);
  t.deepEqual(cluster.holders('k'), [0, 1], 'one primary lacks the tombstone');
  await cluster.hold('k', deleted, [2]);
  await rounds(cluster, 3);
  t.deepEqual(cluster.holders('k'), []);
  t.deepEqual(cluster.holders('live'), PRIMARIES);
});

test('early reaping waits while a fallback holds the key or is unreachable', async (t) => {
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

test('early reaping waits while any two nodes are disconnected', async (t) => {
  const cutOff = new Set([2, FALLBACK]);
  const cluster = await open(() => true, cutOff);
  await cluster.hold('k', objectOf({ writtenMs: cluster.world.clock.nowMs() }), PRIMARIES);
  await rounds(cluster, 4);
  t.deepEqual(cluster.holders('k'), PRIMARIES);
  cutOff.clear();
  await rounds(cluster, 4);
  t.deepEqual(cluster.holders('k'), []);
});

test('with eviction off, tombstones stay for the grace period and leave memory when idle', async (t) => {
  const cluster = await open(() => false);
  const writtenMs = cluster.world.clock.nowMs();
  await cluster.hold('k', objectOf({ writtenMs }), PRIMARIES);
  await cluster.hold('used', objectOf({ writtenMs }), PRIMARIES);
  await cluster.hold('live', objectOf({ writtenMs, value: 'v' }), PRIMARIES);
  const { opened } = cluster.node(0);
  const cached = () =>
    ['k', 'used', 'live'].filter((key) => opened.replica.space.isCached(addressAt(partitionOfKey(key), 0, key)));
  await rounds(cluster, 10);
  t.deepEqual(cached(), ['k', 'used', 'live']);
  for (let second = 0; second < 200; second++) {
    await cluster.world.timers.advance(1_000);
    await opened.get('used');
  }
  t.deepEqual(cached(), ['used', 'live']);
  t.deepEqual(valuesOf(await opened.get('k')), ['†']);
});

test('early reaping waits while a handoff is in flight', async (t) => {
  const handingOff = new Set([FALLBACK]);
  const cluster = await open(undefined, undefined, handingOff);
  await cluster.hold('k', objectOf({ writtenMs: cluster.world.clock.nowMs() }), PRIMARIES);
  await rounds(cluster, 4);
  t.deepEqual(cluster.holders('k'), PRIMARIES);
  handingOff.clear();
  await rounds(cluster, 3);
  t.deepEqual(cluster.holders('k'), []);
});

for (const position of PRIMARIES) {
  test(`a power loss at primary ${position} does not resurrect a value after early reaping`, async (t) => {
    const cluster = await open();
    const nowMs = cluster.world.clock.nowMs();
    await cluster.hold('k', objectOf({ writtenMs: nowMs - 5, value: 'old' }), PRIMARIES);
    const { store } = cluster.node(position).opened;
    await cluster.world.timers.until(syncStore(store, nowMs));
    await cluster.hold('k', objectOf({ writtenMs: nowMs }), PRIMARIES);
    await rounds(cluster, 4);
    t.deepEqual(cluster.holders('k'), []);
    t.deepEqual(
      await readAfterPowerLoss(cluster, position, 'k'),
      ['†'],
      'the tombstone is back and will be reaped again',
    );
  });
}

test('a power loss at a fallback does not resurrect a value after early reaping', async (t) => {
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
  t.deepEqual(await readAfterPowerLoss(cluster, FALLBACK, 'k'), []);
});

test('a primary does not confirm a tombstone that is only in memory', async (t) => {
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

test('early reaping waits while a primary cannot write', async (t) => {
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

/** Stores `count` element tombstones on the given nodes. */
function deleteElements(cluster: ReapingCluster, count: number, positions: readonly number[]): void {
  const deleted = objectOf({ writtenMs: cluster.world.clock.nowMs() });
  const owner = addressAt(partitionOfKey('hash'), 0, 'hash');
  for (const position of positions) {
    const { replica } = cluster.node(position).opened;
    for (let i = 0; i < count; i++) replica.merge(owner.element(`f${i}`), deleted, BUFFER, { stored: () => undefined });
  }
}

test('with eviction off, many element tombstones leave memory well before a regular checkpoint', async (t) => {
  const cluster = await open(() => false);
  const { replica } = cluster.node(0).opened;
  replica.setMemoryLimit(64 * 1024 * 1024);
  deleteElements(cluster, 10_000, [0]);
  t.is(replica.stats().entries, 10_000);
  await rounds(cluster, 50);
  t.is(replica.stats().entries, 0);
  t.is(replica.counts.dead([partitionOfKey('hash')]), 10_000);
});

test('early reaping loads tombstones that have left memory from the store', async (t) => {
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
