import test from 'ava';
import { encodeReapRequest, ROUND_DROP } from '../../../../../cluster/repair/tombstones/reap-request.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';
import { versionFingerprint } from '../../../../../cluster/versioning/encoded.js';
import { QUERY_KIND } from '../../../../../cluster/wire/queries.js';
import { longTest } from '../../../../long-test.js';
import { addressAt } from '../../../address-at.js';
import { ManualWorld } from '../../storage/disk/manual-world.js';
import { AGE_MS, objectOf, partitionOfKey, ReapingCluster } from './reaping-cluster.js';

const OTHER_ACTOR = 'ff00000000000009';

/** Returns a timestamp old enough for reaping. */
function longAgo({ clock }: ManualWorld): number {
  return clock.nowMs() - AGE_MS - 1;
}

test('a tombstone that is old and on all primaries is reaped from all', async (t) => {
  const cluster = await ReapingCluster.open();
  await cluster.hold('k', objectOf({ writtenMs: longAgo(cluster.world) }));
  await cluster.hold('young', objectOf({ writtenMs: cluster.world.clock.nowMs() }));
  await cluster.hold('live', objectOf({ writtenMs: longAgo(cluster.world), value: 'v' }));
  const reaper = cluster.reapers();
  t.is(reaper.stats().tombstonesPending, 2);
  await cluster.world.timers.until(reaper.scan());
  t.deepEqual(cluster.holders('k'), []);
  t.deepEqual(cluster.holders('young'), [0, 1, 2]);
  t.deepEqual(cluster.holders('live'), [0, 1, 2]);
  for (const { opened, counters } of cluster.nodes) {
    t.deepEqual([opened.count(), opened.countDead()], [1, 1]);
    t.is(counters.reaped_keys, 1);
  }
  const { tombstonesPending, lastScanMs } = reaper.stats();
  t.is(tombstonesPending, 1);
  t.true(lastScanMs > 0);
});

test('an expired value is reaped without being accessed', async (t) => {
  const cluster = await ReapingCluster.open();
  const oldMs = longAgo(cluster.world);
  await cluster.hold('old', objectOf({ writtenMs: oldMs, value: 'v', expiryMs: oldMs }));
  await cluster.hold('young', objectOf({ writtenMs: oldMs, value: 'v', expiryMs: oldMs + AGE_MS / 2 }));
  const reaper = cluster.reapers();
  await cluster.world.timers.until(reaper.scan());
  t.deepEqual(cluster.holders('old'), []);
  t.deepEqual(cluster.holders('young'), [0, 1, 2]);
  t.is(reaper.stats().expiredPending, 2, 'as the scan found them');
  await cluster.world.timers.until(reaper.scan());
  t.is(reaper.stats().expiredPending, 1);
  t.is(cluster.node(0).opened.count(), 0, 'the expired row does not count as a key');
});

for (const position of [1, 2]) {
  test(`nothing is reaped while primary ${position} can not be reached`, async (t) => {
    const cluster = await ReapingCluster.open();
    await cluster.hold('k', objectOf({ writtenMs: longAgo(cluster.world) }));
    cluster.node(position).up = false;
    const reaper = cluster.reapers();
    await cluster.world.timers.until(reaper.scan());
    t.deepEqual(cluster.holders('k'), [0, 1, 2]);
    cluster.node(position).up = true;
    await cluster.world.timers.until(reaper.scan());
    t.deepEqual(cluster.holders('k'), []);
  });

  test(`nothing is reaped while primary ${position} holds an older value, or nothing`, async (t) => {
    const cluster = await ReapingCluster.open();
    const oldMs = longAgo(cluster.world);
    const tombstone = objectOf({ writtenMs: oldMs });
    const others = [0, 1, 2].filter((other) => other !== position);
    await cluster.hold('stale', tombstone, others);
    await cluster.hold('stale', objectOf({ writtenMs: oldMs - 5, value: 'v' }), [position]);
    await cluster.hold('missed', tombstone, others);
    const reaper = cluster.reapers();
    await cluster.world.timers.until(reaper.scan());
    t.deepEqual(cluster.holders('stale'), [0, 1, 2]);
    t.deepEqual(cluster.holders('missed'), others);
    await cluster.hold('stale', tombstone);
    await cluster.hold('missed', tombstone);
    await cluster.world.timers.until(reaper.scan());
    t.deepEqual(cluster.holders('stale'), []);
    t.deepEqual(cluster.holders('missed'), []);
  });

  test(`primary ${position} judges the age by its own clock`, async (t) => {
    const cluster = await ReapingCluster.open();
    await cluster.hold('k', objectOf({ writtenMs: longAgo(cluster.world) }));
    cluster.node(position).skewMs = -10_000;
    const reaper = cluster.reapers();
    await cluster.world.timers.until(reaper.scan());
    t.deepEqual(cluster.holders('k'), [0, 1, 2]);
  });
}

test('only the first primary starts reaping, and fallbacks are asked once and keep their rows', async (t) => {
  const cluster = await ReapingCluster.open({ nodes: 4 });
  await cluster.hold('k', objectOf({ writtenMs: longAgo(cluster.world) }));
  const [first, second] = cluster.nodes.map((node) => node.reaper());
  let queryCount = 0;
  cluster.node(3).beforeResponse = () => queryCount++;
  await cluster.world.timers.until(second?.scan() ?? Promise.reject());
  t.deepEqual(cluster.holders('k'), [0, 1, 2, 3]);
  t.is(cluster.node(1).throttle.units, 0);
  await cluster.world.timers.until(first?.scan() ?? Promise.reject());
  t.deepEqual(cluster.holders('k'), [3]);
  t.is(queryCount, 1);
});

test('a partition is not reaped while any primary knows that it is moving', async (t) => {
  // Node 3 holds a partition that one of the primaries has yet to receive, or has just received.
  for (const holders of [[1, 2, 3], [0, 1, 3], [0, 1, 2, 3], []]) {
    for (const knownTo of [[0, 1, 2], [1], [2]]) {
      const cluster = await ReapingCluster.open({ nodes: 4 });
      await cluster.hold('k', objectOf({ writtenMs: longAgo(cluster.world) }));
      const reaper = cluster.reapers();
      for (const position of knownTo) cluster.node(position).setHolders(holders);
      await cluster.world.timers.until(reaper.scan());
      t.deepEqual(cluster.holders('k'), [0, 1, 2, 3], `holders ${holders} known to ${knownTo}`);
      for (const position of knownTo) cluster.node(position).setHolders([0, 1, 2]);
      await cluster.world.timers.until(reaper.scan());
      t.deepEqual(cluster.holders('k'), [3]);
    }
  }
});

test('reaping uses the primaries of each keyspace', async (t) => {
  const cluster = await ReapingCluster.open({
    nodes: 4,
    keyspaces: [{ n: 3 }, { prefix: 'one:', n: 1 }, { prefix: 'all:', n: 4 }],
  });
  const tombstone = objectOf({ writtenMs: longAgo(cluster.world) });
  for (const key of ['k', 'one:k', 'all:k']) await cluster.hold(key, tombstone);
  cluster.node(3).up = false;
  const reaper = cluster.reapers();
  await cluster.world.timers.until(reaper.scan());
  t.deepEqual(cluster.holders('k'), [3]);
  t.deepEqual(cluster.holders('one:k'), [1, 2, 3], 'the other nodes are not its primaries');
  t.deepEqual(cluster.holders('all:k'), [0, 1, 2, 3]);
});

test('a write between the reaping rounds survives', async (t) => {
  const cluster = await ReapingCluster.open();
  const oldMs = longAgo(cluster.world);
  await cluster.hold('k', objectOf({ writtenMs: oldMs }));
  const reaper = cluster.reapers();
  const newer = objectOf(
    { writtenMs: oldMs },
    { writtenMs: cluster.world.clock.nowMs(), value: 'new', actor: OTHER_ACTOR },
  );
  cluster.node(2).beforeResponse = (body) => {
    if (body[1] === ROUND_DROP) for (const { opened } of cluster.nodes) opened.merge('k', newer);
  };
  await cluster.world.timers.until(reaper.scan());
  t.deepEqual(cluster.holders('k').at(-1), 2);
  t.true(cluster.node(0).holds('k'));
});

test('the reaper keeps its local tombstone for the next scan if a drop is not acknowledged', async (t) => {
  const cluster = await ReapingCluster.open();
  const tombstone = objectOf({ writtenMs: longAgo(cluster.world) });
  await cluster.hold('k', tombstone);
  const reaper = cluster.reapers();
  const lossy = cluster.node(2);
  lossy.beforeResponse = (body) => {
    lossy.dropsResponses = body[1] === ROUND_DROP;
  };
  await cluster.world.timers.until(reaper.scan());
  t.deepEqual(cluster.holders('k'), [0]);
  lossy.dropsResponses = false;
  lossy.beforeResponse = undefined;
  await cluster.hold('k', tombstone);
  await cluster.world.timers.until(reaper.scan());
  t.deepEqual(cluster.holders('k'), []);
});

test('a replica that does not serve reads blocks reaping', async (t) => {
  for (const position of [0, 1]) {
    const cluster = await ReapingCluster.open();
    await cluster.hold('k', objectOf({ writtenMs: longAgo(cluster.world) }));
    const reaper = cluster.reapers();
    const { replica } = cluster.node(position).opened;
    replica.setServes(partitionOfKey('k'), false);
    await cluster.world.timers.until(reaper.scan());
    t.deepEqual(cluster.holders('k'), [0, 1, 2]);
    replica.setServes(partitionOfKey('k'), true);
    await cluster.world.timers.until(reaper.scan());
    t.deepEqual(cluster.holders('k'), []);
  }
});

test('a drop request is rejected if the version differs or the tombstone is too young', async (t) => {
  const cluster = await ReapingCluster.open();
  const young = objectOf({ writtenMs: cluster.world.clock.nowMs() });
  const old = objectOf({ writtenMs: longAgo(cluster.world) });
  await cluster.hold('young', young);
  await cluster.hold('old', old);
  cluster.reapers();
  const { queries } = cluster.node(1);
  const dropping = async (key: string, fingerprint: number): Promise<number[]> => {
    const candidates = [{ address: addressAt(partitionOfKey(key), 0, key), fingerprint }];
    const body = encodeReapRequest({ round: ROUND_DROP, partition: partitionOfKey(key), candidates });
    const answer = new Promise<Buffer>((resolve) =>
      queries.dispatch(cluster.node(0).id, Buffer.concat([Buffer.of(QUERY_KIND.reap), body]), resolve),
    );
    return [...(await cluster.world.timers.until(answer))];
  };
  t.deepEqual(await dropping('young', versionFingerprint(young)), [0]);
  t.deepEqual(await dropping('old', versionFingerprint(young)), [0]);
  t.deepEqual(await dropping('absent', 0), [0]);
  t.deepEqual(await dropping('old', versionFingerprint(old)), [1]);
});

test('a malformed reap request gets an empty response', async (t) => {
  const cluster = await ReapingCluster.open();
  cluster.reapers();
  const candidates = [{ address: addressAt(0, 0, 'k'), fingerprint: 1 }];
  const bodies = [
    Buffer.alloc(0),
    encodeReapRequest({ round: 9, partition: 0 as Partition, candidates }),
    encodeReapRequest({ round: 1, partition: 999 as Partition, candidates }),
    encodeReapRequest({ round: 1, partition: 0 as Partition, candidates }).subarray(0, -1),
  ];
  for (const body of bodies) {
    cluster
      .node(1)
      .queries.dispatch(cluster.node(0).id, Buffer.concat([Buffer.of(QUERY_KIND.reap), body]), (reply) =>
        t.is(reply.length, 0),
      );
  }
  t.plan(bodies.length);
});

test('tombstones that are only on disk are reaped', async (t) => {
  const world = new ManualWorld();
  const before = await ReapingCluster.open({ world });
  const keys = Array.from({ length: 300 }, (_, i) => `key ${i}`);
  for (const key of keys)
    for (const { opened } of before.nodes) opened.merge(key, objectOf({ writtenMs: longAgo(world) }));
  await world.timers.advance(1000);
  const disks = [];
  for (const { opened } of before.nodes) disks.push(await opened.stop());
  const cluster = await ReapingCluster.open({ world, disks, memoryBytesMax: 4000 });
  t.true(cluster.node(1).opened.replica.stats().entries < 50);
  await world.timers.until(cluster.reapers().scan());
  for (const { opened, counters } of cluster.nodes) {
    t.is(opened.countDead(), 0);
    t.is(counters.reaped_keys, 300);
  }
});

test('a reaper scan is throttled and ends when the node stops', async (t) => {
  const cluster = await ReapingCluster.open();
  for (let i = 0; i < 20; i++) cluster.node(0).opened.merge(`k${i}`, objectOf({ writtenMs: longAgo(cluster.world) }));
  await cluster.world.timers.advance(100);
  const reaper = cluster.reapers();
  const { throttle } = cluster.node(0);
  await cluster.world.timers.until(reaper.scan());
  t.is(throttle.units, 8, 'a page and a batch in each of four partitions');
  throttle.refuse = true;
  await cluster.world.timers.until(reaper.scan());
  t.is(cluster.node(0).opened.countDead(), 20);
});

longTest('reaper scans repeat until stopped, even after a store failure', async (t) => {
  const cluster = await ReapingCluster.open();
  const { timers, log } = cluster.world;
  const reaper = cluster.reapers();
  await cluster.hold('k', objectOf({ writtenMs: longAgo(cluster.world) }));
  const { store } = cluster.node(0).opened;
  store.failReads = 'bad sector';
  reaper.start();
  await timers.advance(3_600_001);
  t.true(log.errors().includes('the reaper could not read the store'));
  t.deepEqual(cluster.holders('k'), [0, 1, 2]);
  store.failReads = undefined;
  await timers.advance(3_600_001);
  t.deepEqual(cluster.holders('k'), []);
  await timers.until(reaper.stop());
  const { lastScanMs } = reaper.stats();
  await timers.advance(7_200_000);
  t.is(reaper.stats().lastScanMs, lastScanMs);
});

test('reaping starts no new epoch, which would grow the clocks of large collections', async (t) => {
  const cluster = await ReapingCluster.open();
  const actors = cluster.nodes.map(({ opened }) => opened.identity.actor);
  await cluster.hold('k', objectOf({ writtenMs: longAgo(cluster.world) }));
  await cluster.world.timers.until(cluster.reapers().scan());
  for (const { opened, position } of cluster.nodes) t.is(opened.putKnown('k', 'again').actor, actors[position]);
});
