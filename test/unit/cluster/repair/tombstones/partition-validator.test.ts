import test from 'ava';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { STORAGE_KIND, storageKey } from '../../../../../cluster/storage/disk/layout.js';
import { versionFingerprint } from '../../../../../cluster/versioning/encoded.js';
import { QUERY_KIND } from '../../../../../cluster/wire/queries.js';
import { addressAt } from '../../../address-at.js';
import { PARTITIONS } from '../../storage/replica/opened-replica.js';
import { GRACE_MS, objectOf, partitionOfKey, ReapingCluster, type ReapingClusterOptions } from './reaping-cluster.js';

const PAST_GRACE_MS = 2 * GRACE_MS;
const NOT_SERVED = 'not served';

/** Opens a cluster in which every node holds the keys "deleted" and "kept", and only node 0 holds "alone". */
async function openCluster(options: ReapingClusterOptions = {}): Promise<ReapingCluster> {
  const cluster = await ReapingCluster.open(options);
  const old = objectOf({ writtenMs: cluster.world.clock.nowMs(), value: 'old' });
  await cluster.hold('deleted', old);
  await cluster.hold('kept', old);
  await cluster.hold('alone', old, [0]);
  return cluster;
}

/**
 * Skips past the grace period, then makes the given nodes reap one key and write another. A node misses a reaping like
 * this if it was restored from an old data directory or was not a primary of the key.
 */
async function reapPastGrace(cluster: ReapingCluster, positions: readonly number[]): Promise<void> {
  cluster.skip(PAST_GRACE_MS);
  for (const position of positions) {
    const { replica } = cluster.node(position).opened;
    for (let partition = 0; partition < PARTITIONS; partition++) {
      await cluster.world.timers.until(cluster.node(position).reapTimes.record(partition as Partition));
    }
    const held = cluster.node(position).opened.peek('deleted');
    const fingerprint = held ? versionFingerprint(held) : 0;
    replica.drop(addressAt(partitionOfKey('deleted'), 0, 'deleted'), fingerprint, { stored: () => undefined });
  }
  await cluster.hold('{kept}new', objectOf({ writtenMs: cluster.world.clock.nowMs(), value: 'new' }), positions);
}

test('a node that was down too long adopts its peers’ data and resurrects no reaped key', async (t) => {
  const cluster = await openCluster();
  const { timers } = cluster.world;
  await cluster.node(0).stop();
  await reapPastGrace(cluster, [1, 2]);
  await cluster.node(0).start();
  t.deepEqual(await cluster.node(0).read('kept'), NOT_SERVED, 'not served before validation');
  t.is(cluster.node(0).validator?.pendingCount, new Set(['deleted', 'kept', 'alone'].map(partitionOfKey)).size);
  await timers.advance(5_000);
  t.deepEqual(await cluster.readAll('deleted'), [[], [], []]);
  t.deepEqual(await cluster.node(0).read('kept'), ['old']);
  t.deepEqual(await cluster.node(0).read('{kept}new'), ['new']);
  t.deepEqual(await cluster.node(0).read('alone'), [], 'a key that only this node held is discarded');
  t.is(cluster.node(0).validator?.pendingCount, 0);
  t.is(cluster.node(0).countQuarantined(), 0);
  t.is(cluster.node(0).opened.identity.quarantine, undefined);
  const lines = cluster.world.log.lines.map(({ message }) => message);
  t.true(lines.some((line) => line.startsWith('this node was down for longer than the tombstone grace period')));
  t.true(lines.some((line) => line.startsWith('validation finished')));
});

test('a node that was down for less than the grace period keeps its data', async (t) => {
  const cluster = await openCluster();
  await cluster.node(0).stop('crash');
  cluster.skip(GRACE_MS - 1_000);
  await cluster.node(0).start();
  t.deepEqual(await cluster.node(0).read('alone'), ['old']);
});

test('a cluster that was shut down entirely restarts with its data intact', async (t) => {
  const cluster = await openCluster();
  for (const node of cluster.nodes) await node.stop();
  cluster.skip(PAST_GRACE_MS);
  await cluster.node(0).start();
  await cluster.world.timers.advance(10_000);
  t.deepEqual(await cluster.node(0).read('kept'), NOT_SERVED, 'its data directory may be an old backup');
  await cluster.node(1).start();
  await cluster.world.timers.advance(2_000);
  for (const position of [0, 1]) t.deepEqual(await cluster.node(position).read('kept'), ['old'], 'without the third');
  cluster.skip(3_600_000);
  await cluster.node(2).start();
  await cluster.world.timers.advance(100);
  t.deepEqual(await cluster.readAll('kept'), [['old'], ['old'], ['old']]);
  t.deepEqual(await cluster.readAll('deleted'), [['old'], ['old'], ['old']]);
  t.deepEqual(await cluster.node(0).read('alone'), ['old']);
  for (const node of cluster.nodes) t.is(node.countQuarantined(), 0);
});

test('a node that was down for days keeps its data, because its peers cannot reap without it', async (t) => {
  const cluster = await openCluster();
  await cluster.hold('late', objectOf({ writtenMs: cluster.world.clock.nowMs(), value: 'late' }), [2]);
  await cluster.node(2).stop();
  cluster.skip(PAST_GRACE_MS);
  await cluster.hold('deleted', objectOf({ writtenMs: cluster.world.clock.nowMs() }), [0, 1]);
  cluster.skip(PAST_GRACE_MS);
  await cluster.world.timers.until(cluster.reapers().scan());
  t.true(cluster.node(0).holds('deleted') && cluster.node(1).holds('deleted'));
  await cluster.node(2).start();
  await cluster.world.timers.advance(100);
  t.deepEqual(await cluster.node(2).read('kept'), ['old']);
  t.deepEqual(await cluster.node(2).read('late'), ['late'], 'a key that only this node holds survives');
});

test('staggered starts and restarts after a full shutdown lose no data', async (t) => {
  const cluster = await openCluster();
  for (const node of cluster.nodes) await node.stop();
  cluster.skip(PAST_GRACE_MS);
  for (const position of [1, 2]) await cluster.node(position).start();
  // Node 0 is up, but its throttle blocks validation.
  await cluster.node(0).start();
  cluster.node(0).throttle.refuse = true;
  await cluster.world.timers.advance(5_000);
  t.deepEqual(await cluster.node(1).read('kept'), ['old']);
  for (const position of [1, 2]) {
    await cluster.node(position).stop('crash');
    await cluster.node(position).start();
  }
  cluster.node(0).throttle.refuse = false;
  await cluster.world.timers.advance(5_000);
  t.deepEqual(await cluster.node(0).read('alone'), ['old']);
});

test('a node that returns long after the rest of a stopped cluster keeps its data', async (t) => {
  const cluster = await openCluster();
  for (const node of cluster.nodes) await node.stop();
  cluster.skip(PAST_GRACE_MS);
  for (const position of [1, 2]) await cluster.node(position).start();
  await cluster.world.timers.advance(5_000);
  cluster.skip(PAST_GRACE_MS);
  await cluster.node(0).start();
  cluster.node(0).throttle.refuse = true;
  await cluster.world.timers.advance(5_000);
  t.deepEqual(await cluster.node(1).read('kept'), ['old']);
  cluster.node(0).throttle.refuse = false;
  await cluster.world.timers.advance(5_000);
  t.deepEqual(await cluster.node(0).read('alone'), ['old']);
});

test('without reachable peers, unvalidated data is neither discarded nor served, even after a restart', async (t) => {
  const cluster = await openCluster();
  await cluster.node(0).stop();
  await reapPastGrace(cluster, [1, 2]);
  for (const position of [1, 2]) cluster.node(position).up = false;
  for (const how of ['orderly', 'crash'] as const) {
    await cluster.node(0).start();
    await cluster.world.timers.advance(120_000);
    t.deepEqual(await cluster.node(0).read('kept'), NOT_SERVED);
    t.is(cluster.node(0).countQuarantined(), 0, 'without writes, no rows are quarantined');
    await cluster.node(0).stop(how);
  }
  const waiting = cluster.world.log.lines.filter(({ message }) => message.startsWith('partitions are not served yet'));
  t.true(waiting.length >= 2 && waiting.length <= 6, 'logged periodically');
  await cluster.node(0).start();
  cluster.node(2).up = true;
  await cluster.world.timers.advance(5_000);
  t.deepEqual(await cluster.node(0).read('kept'), ['old']);
  t.deepEqual(await cluster.node(0).read('deleted'), []);
});

test('peers with wiped disks do not invalidate rows that may be the last copy', async (t) => {
  const cluster = await openCluster();
  for (const node of cluster.nodes) await node.stop();
  cluster.node(1).disk = undefined;
  cluster.node(2).disk = undefined;
  cluster.skip(PAST_GRACE_MS);
  await cluster.node(1).start();
  cluster.skip(PAST_GRACE_MS);
  await cluster.node(0).start();
  await cluster.world.timers.advance(5_000);
  t.deepEqual(await cluster.node(0).read('kept'), NOT_SERVED, 'the third may have it');
  await cluster.node(2).start();
  await cluster.world.timers.advance(5_000);
  t.deepEqual(await cluster.node(0).read('kept'), ['old']);
});

test('one peer that stayed up suffices as a source, and a peer that was also down is not used', async (t) => {
  const cluster = await openCluster();
  for (const position of [0, 1]) await cluster.node(position).stop();
  await reapPastGrace(cluster, [2]);
  for (const position of [0, 1]) await cluster.node(position).start();
  await cluster.world.timers.advance(5_000);
  t.deepEqual(await cluster.readAll('kept'), [['old'], ['old'], ['old']]);
  t.deepEqual(await cluster.readAll('deleted'), [[], [], []]);
});

test('writes that arrive during quarantine are kept', async (t) => {
  for (const lastUp of [true, false]) {
    const cluster = await openCluster();
    for (const node of cluster.nodes) if (node.position < 2 || !lastUp) await node.stop();
    cluster.skip(PAST_GRACE_MS);
    await cluster.node(0).start();
    const writtenMs = cluster.world.clock.nowMs();
    cluster.node(0).opened.merge('kept', objectOf({ writtenMs, value: 'newer', actor: 'ff00000000000009' }));
    for (const position of [1, 2]) if (position === 1 || !lastUp) await cluster.node(position).start();
    await cluster.world.timers.advance(5_000);
    t.deepEqual(await cluster.node(0).read('kept'), ['newer', 'old'], 'the writes are concurrent');
  }
});

test('a crash during quarantine or validation loses no data and serves none too early', async (t) => {
  for (let ms = 0; ms < 40; ms++) {
    const cluster = await openCluster();
    for (const node of cluster.nodes) await node.stop();
    cluster.skip(PAST_GRACE_MS);
    for (const position of [1, 2]) await cluster.node(position).start();
    const node = cluster.node(0);
    await node.start();
    await cluster.world.timers.advance(980 + ms);
    await node.stop('crash');
    await node.start();
    await cluster.world.timers.advance(5_000);
    t.deepEqual(await cluster.readAll('kept'), [['old'], ['old'], ['old']]);
    t.deepEqual(await node.read('alone'), ['old']);
  }
});

test('a node that stops again before validation merges its old rows with new writes', async (t) => {
  const cluster = await openCluster({ keyspaces: [{ w: 1 }] });
  for (const node of cluster.nodes) await node.stop();
  cluster.skip(PAST_GRACE_MS);
  await cluster.node(0).start();
  const writtenMs = cluster.world.clock.nowMs();
  await cluster.hold('kept', objectOf({ writtenMs, value: 'newer', actor: 'ff00000000000009' }), [0]);
  await cluster.hold('late', objectOf({ writtenMs, value: 'late' }), [0]);
  await cluster.world.timers.advance(5_000);
  await cluster.node(0).stop();
  cluster.skip(PAST_GRACE_MS);
  for (const node of cluster.nodes) await node.start();
  await cluster.world.timers.advance(5_000);
  t.deepEqual(await cluster.node(0).read('kept'), ['newer', 'old']);
  t.deepEqual(await cluster.node(0).read('late'), ['late']);
  t.deepEqual(await cluster.node(0).read('alone'), ['old']);
});

test('validation keeps keys whose only primary is this node', async (t) => {
  const cluster = await openCluster({ keyspaces: [{ n: 3 }, { prefix: 'mine:', n: 1 }] });
  await cluster.hold('mine:k', objectOf({ writtenMs: cluster.world.clock.nowMs(), value: 'v' }), [0]);
  await cluster.node(0).stop();
  await reapPastGrace(cluster, [1, 2]);
  await cluster.node(0).start();
  await cluster.world.timers.advance(5_000);
  t.deepEqual(await cluster.node(0).read('mine:k'), ['v']);
  t.deepEqual(await cluster.node(0).read('deleted'), []);
});

test('a fallback that was down too long discards its rows', async (t) => {
  const cluster = await openCluster({ nodes: 4 });
  await cluster.hold('held', objectOf({ writtenMs: cluster.world.clock.nowMs(), value: 'v' }), [3]);
  await cluster.node(3).stop();
  await reapPastGrace(cluster, [0, 1, 2]);
  await cluster.node(3).start();
  await cluster.world.timers.advance(5_000);
  t.deepEqual(await cluster.node(3).read('held'), []);
  t.deepEqual(await cluster.node(3).read('kept'), [], 'it pulls no keys that it does not own');
  t.is(cluster.node(3).countQuarantined(), 0);
});

test('validation pulls a large partition completely, page by page', async (t) => {
  const cluster = await openCluster({ memoryBytesMax: 50_000_000 });
  await cluster.node(0).stop();
  await reapPastGrace(cluster, [1, 2]);
  const writtenMs = cluster.world.clock.nowMs();
  const source = cluster.node(1).opened;
  for (let i = 0; i < 1_200; i++) source.merge(`{a}${i}`, objectOf({ writtenMs, value: `${i}` }));
  for (let i = 0; i < 8; i++) source.merge(`{a}large${i}`, objectOf({ writtenMs, value: 'x'.repeat(300_000) }));
  await cluster.world.timers.advance(500);
  cluster.node(2).up = false;
  const disk = cluster.node(0).disk;
  disk?.rows.set(
    storageKey(STORAGE_KIND.aside, partitionOfKey('{a}'), 0, '{a}old').toString('latin1'),
    Buffer.concat([objectOf({ writtenMs: 1, value: 'gone' }), Buffer.alloc(8)]),
  );
  await cluster.node(0).start();
  await cluster.world.timers.advance(20_000);
  t.is((await cluster.node(0).read('{a}1199')).length, 1);
  for (let i = 0; i < 1_200; i++) t.deepEqual(await cluster.node(0).read(`{a}${i}`), [`${i}`]);
  for (let i = 0; i < 8; i++) t.is((await cluster.node(0).read(`{a}large${i}`))[0]?.length, 300_000);
  t.deepEqual(await cluster.node(0).read('{a}old'), []);
});

test('validation is retried if the source stops responding', async (t) => {
  const cluster = await openCluster();
  await cluster.node(0).stop();
  await reapPastGrace(cluster, [1, 2]);
  cluster.node(2).up = false;
  cluster.node(1).beforeResponse = (body) => {
    cluster.node(1).dropsResponses = body[0] === QUERY_KIND.pull;
  };
  await cluster.node(0).start();
  await cluster.world.timers.advance(1_500);
  t.true((cluster.node(0).validator?.pendingCount ?? 0) > 0);
  t.true(cluster.node(0).countQuarantined() > 0);
  cluster.node(1).beforeResponse = undefined;
  cluster.node(1).dropsResponses = false;
  await cluster.world.timers.advance(5_000);
  t.deepEqual(await cluster.node(0).read('kept'), ['old']);
  t.is(cluster.node(0).countQuarantined(), 0);
});

test('a store failure delays validation', async (t) => {
  const cluster = await openCluster();
  await cluster.node(0).stop();
  await reapPastGrace(cluster, [1, 2]);
  await cluster.node(0).start();
  const { store } = cluster.node(0).opened;
  store.failWrites = 'no space';
  await cluster.world.timers.advance(3_000);
  t.true((cluster.node(0).validator?.pendingCount ?? 0) > 0);
  t.deepEqual(await cluster.node(0).read('kept'), NOT_SERVED);
  store.failWrites = undefined;
  await cluster.world.timers.advance(30_000);
  t.deepEqual(await cluster.node(0).read('kept'), ['old']);
  t.is(cluster.node(0).countQuarantined(), 0);
});
