import test from 'ava';
import { PULL_ROWS_MAX } from '../../../../../cluster/background/limits.js';
import { StoreError } from '../../../../../cluster/ports/store.js';
import { RETIRE_PERIOD_MS } from '../../../../../cluster/repair/rebalance/limits.js';
import { PENDING_PER_PART } from '../../../../../cluster/storage/replica/limits.js';
import { QUERY_KIND } from '../../../../../cluster/wire/queries.js';
import { longTest } from '../../../../long-test.js';
import { addressAt } from '../../../address-at.js';
import type { ClusterOptions } from './rebalance-cluster.js';
import { RebalanceCluster } from './rebalance-cluster.js';
import { type OpenThrottle, RETIRE_AFTER_MS, type RebalanceMachine } from './rebalance-machine.js';

async function filled(keys: number, options: ClusterOptions = {}): Promise<RebalanceCluster> {
  const cluster = await RebalanceCluster.open(options);
  await cluster.fill(keys, 'old');
  return cluster;
}

/** Calls `onPage` with the source and a running count before each page request of node `name` is served. */
function watchPages(cluster: RebalanceCluster, name: string, onPage: (source: string, count: number) => void): void {
  let count = 0;
  for (const [source, machine] of cluster.machines) {
    const link = cluster.node(name).peers.link(machine.id);
    if (link === undefined) continue;
    link.beforeQuery = (kind) => {
      if (kind === QUERY_KIND.pull) onPage(source, ++count);
    };
  }
}

function keysSent(cluster: RebalanceCluster): number {
  return [...cluster.machines.values()].reduce((sum, { counters }) => sum + counters.transfer_keys_sent, 0);
}

/** Splits a hex actor ID into its incarnation (6 bytes) and epoch. */
function parseActor(actor: string): [string, number] {
  return [actor.slice(0, 12), Number.parseInt(actor.slice(12), 16)];
}

test.serial('a joining node receives each row once, and the displaced nodes drop theirs', async (t) => {
  const cluster = await filled(300);
  const joined = await cluster.join('n3');
  await cluster.settle();
  t.deepEqual(await cluster.misplaced(), []);
  const { size } = await joined.rows();
  t.true(size > 100);
  t.is(joined.counters.transfer_keys_received, size);
  t.is(keysSent(cluster), size);
  const dropped = ['n0', 'n1', 'n2'].map((name) => cluster.node(name).counters.transfer_keys_dropped);
  t.is(
    dropped.reduce((sum, count) => sum + count, 0),
    size,
  );
  t.deepEqual(joined.rebalancer.stats(), { receiving: 0, retiring: 0, clearing: 0 });
});

test.serial('empty partitions move too', async (t) => {
  const cluster = await RebalanceCluster.open({ partitionCount: 64 });
  const joined = await cluster.join('n3');
  await cluster.settle();
  t.is(joined.counters.transfer_keys_received, 0);
  t.is(joined.counters.transfer_partitions_received, 48);
});

test.serial('a leaving node hands over all data and announces its departure', async (t) => {
  const cluster = await filled(200, { founders: 4 });
  const leaver = cluster.node('n1');
  leaver.view.leave();
  await cluster.settle();
  t.true(leaver.isGone);
  t.false(cluster.machines.has('n1'));
  t.deepEqual(await cluster.misplaced(), []);
});

test.serial('a node that leaves drops its rows without a pause, though others have newer ones', async (t) => {
  const cluster = await filled(400, { founders: 4, partitionCount: 32 });
  const { view, counters } = cluster.node('n1');
  const { size } = await cluster.node('n1').rows();
  view.leave();
  while (counters.transfer_partitions_retired < 24) await cluster.advance(100);
  await cluster.fill(400, 'new');
  while (counters.transfer_keys_dropped === 0) await cluster.advance(100);
  // Some partitions are released one round later.
  await cluster.advance(2 * RETIRE_PERIOD_MS);
  t.is(counters.transfer_keys_dropped, size);
  await cluster.settle();
  t.deepEqual(await cluster.misplaced(), []);
});

test.serial('a leaving node repeats its departure announcement until it is acknowledged and stored', async (t) => {
  const cluster = await filled(20, { founders: 4 });
  const leaver = cluster.node('n1');
  const { gone } = leaver.view;
  let attempts = 0;
  leaver.view.gone = async () => {
    attempts++;
    // Peers may receive the announcement before the disk write fails.
    if (attempts === 1) await gone.call(leaver.view);
    if (attempts === 1) throw new StoreError('the disk is full');
    return attempts > 3;
  };
  leaver.view.leave();
  await cluster.advance(60_000);
  t.is(attempts, 4);
  t.true(leaver.isGone);
});

test.serial('a leaving node eventually drops its hints for an unreachable node', async (t) => {
  const cluster = await filled(50, { founders: 4 });
  const leaver = cluster.node('n1');
  const key = [...cluster.acknowledged.keys()].find((name) => cluster.wanted(name).includes('n1')) ?? '';
  const unreachable = cluster.wanted(key).find((name) => name !== 'n1') ?? '';
  cluster.link('n1', unreachable, false);
  leaver.hints.note(cluster.memberOf(unreachable).id, addressAt(cluster.partitionOf(key), 0, key));
  leaver.view.leave();
  await cluster.advance(30_000);
  t.false(leaver.isGone, 'the other may come back');
  t.deepEqual([...(await leaver.rows()).keys()], [key]);
  await cluster.advance(60_000);
  t.true(leaver.isGone);
  t.is(leaver.counters.hints_dropped_leaving, 1);
  await cluster.settle();
  t.deepEqual(await cluster.misplaced(), []);
});

test.serial('a leaving node waits for a receiver that is down, and reports it', async (t) => {
  const cluster = await filled(50, { founders: 4 });
  const leaver = cluster.node('n1');
  const { id } = cluster.memberOf('n2');
  cluster.crash('n2');
  leaver.view.leave();
  const beganMs = cluster.world.clock.nowMs();
  await cluster.advance(120_000);
  t.false(leaver.isGone);
  const [waits, ...others] = leaver.rebalancer.transfers();
  t.deepEqual(others, []);
  t.like(waits, { direction: 'outgoing', peer: id, etaSeconds: undefined });
  t.true(Math.abs((waits?.waitsSinceMs ?? 0) - beganMs) <= 2_000);
  const logged = cluster.world.log.lines.filter(({ message }) =>
    /waiting for a node that is down.*CLUSTER FORGET/.test(message),
  );
  t.is(logged.length, 2, 'after five seconds, and a minute later');
  t.like(logged[0]?.fields, { node: id, partitions: waits?.partitionsTotal });
  await cluster.start('n2');
  await cluster.settle();
  t.true(leaver.isGone);
  t.deepEqual(await cluster.misplaced(), []);
});

test.serial('a leave completes once the awaited node is forgotten', async (t) => {
  const cluster = await filled(50, { founders: 5 });
  const leaver = cluster.node('n1');
  const { id } = cluster.memberOf('n2');
  cluster.crash('n2');
  leaver.view.leave();
  await cluster.advance(30_000);
  t.true(leaver.rebalancer.transfers().some(({ peer, waitsSinceMs }) => peer === id && waitsSinceMs !== undefined));
  leaver.view.forget(id);
  await cluster.settle();
  t.true(leaver.isGone);
  t.deepEqual(await cluster.misplaced(), []);
});

test.serial('keyspaces of N = 1 and N = 3 move side by side, each to its own nodes', async (t) => {
  const cluster = await RebalanceCluster.open({ keyspaces: [{}, { prefix: 'one:', n: 1, r: 1, w: 1 }] });
  await cluster.fill(200, 'x');
  await cluster.fill(200, 'y', 'one:');
  await cluster.join('n3');
  await cluster.settle();
  t.deepEqual(await cluster.misplaced(), []);
  cluster.node('n0').view.leave();
  await cluster.settle();
  t.deepEqual(await cluster.misplaced(), []);
});

longTest('if a source disconnects, the next one resumes from the cursor', async (t) => {
  const cluster = await filled(4_000, { partitionCount: 2 });
  const joined = await cluster.join('n3');
  let broken = '';
  watchPages(cluster, 'n3', (source, count) => {
    if (count !== 4) return;
    broken = source;
    cluster.link('n3', source, false);
  });
  await cluster.advance(10_000);
  t.not(broken, '');
  cluster.link('n3', broken, true);
  await cluster.settle();
  t.deepEqual(await cluster.misplaced(), []);
  const { size } = await joined.rows();
  t.true(joined.counters.transfer_pulls_broken_off >= 1);
  t.is(joined.counters.transfer_keys_received, size, 'no row came twice');
  t.true(keysSent(cluster) <= size + 2 * PULL_ROWS_MAX, 'only pages in flight were sent twice');
});

test.serial('a transfer resumes after its source crashes and restarts', async (t) => {
  const cluster = await filled(3_000, { partitionCount: 2 });
  const joined = await cluster.join('n3');
  let died = '';
  watchPages(cluster, 'n3', (source, count) => {
    if (count === 3) died = source;
  });
  while (died === '') await cluster.advance(50);
  cluster.crash(died);
  await cluster.advance(1_000);
  await cluster.start(died);
  await cluster.settle();
  t.deepEqual(await cluster.misplaced(), []);
  const { size } = await joined.rows();
  t.true(joined.counters.transfer_keys_received <= size + 2 * PULL_ROWS_MAX);
});

test.serial('a receiver resumes from its cursor after a crash', async (t) => {
  const cluster = await filled(4_000, { partitionCount: 2 });
  const joined = await cluster.join('n3');
  let pages = 0;
  watchPages(cluster, 'n3', (_source, count) => {
    pages = count;
  });
  while (pages < 3) await cluster.advance(1);
  cluster.crash('n3');
  await cluster.put('key 1', 'written while it was down');
  await cluster.advance(1_000);
  const back = await cluster.start('n3');
  await cluster.settle();
  t.deepEqual(await cluster.misplaced(), []);
  const { size } = await back.rows();
  const before = joined.counters.transfer_keys_received;
  t.true(before >= PULL_ROWS_MAX);
  t.true(back.counters.transfer_keys_received < size);
  // For each partition in progress, the page that was not yet stored is sent again.
  t.true(before + back.counters.transfer_keys_received <= size + 2 * PULL_ROWS_MAX);
});

test.serial('after a power loss, the cursor of a receiver is not ahead of its rows', async (t) => {
  const cluster = await filled(3_000, { partitionCount: 2 });
  await cluster.join('n3');
  let pages = 0;
  watchPages(cluster, 'n3', (_source, count) => {
    pages = count;
  });
  while (pages < 3) await cluster.advance(1);
  cluster.crash('n3', 'power');
  await cluster.start('n3');
  await cluster.settle();
  t.deepEqual(await cluster.misplaced(), []);
});

test.serial('verification finds writes that the receiver missed behind its cursor', async (t) => {
  const cluster = await filled(2_000, { partitionCount: 2 });
  await cluster.join('n3');
  let pages = 0;
  watchPages(cluster, 'n3', (_source, count) => {
    pages = count;
  });
  while (pages < 2) await cluster.advance(1);
  for (let i = 0; i < 50; i++) await cluster.putExcept(`key ${i}`, 'new', 'n3');
  for (let i = 50; i < 100; i++) await cluster.put(`key ${i}`, 'new');
  await cluster.settle();
  t.deepEqual(await cluster.misplaced(), []);
});

test.serial('two nodes can join concurrently', async (t) => {
  const cluster = await filled(300);
  await cluster.join('n3');
  await cluster.join('n4');
  await cluster.settle();
  t.deepEqual(await cluster.misplaced(), []);
});

test.serial(
  'a receiver that leaves during a transfer drops its rows and hands off those that only it holds',
  async (t) => {
    const cluster = await filled(300, { keyspaces: [{ w: 1 }] });
    const joined = await cluster.join('n3');
    await cluster.advance(900);
    const key = [...(await joined.rows()).keys()].find((name) => cluster.receiversOf(name).includes('n3')) ?? '';
    await cluster.putAt(key, 'only at the receiver', 'n3');
    joined.view.leave();
    await cluster.settle();
    t.true(joined.isGone);
    await cluster.exchangeAll();
    await cluster.advance(5_000);
    t.deepEqual(await cluster.misplaced(), []);
  },
);

test.serial('a partition that moves away and back is complete and uses a new epoch for dots', async (t) => {
  const cluster = await filled(300);
  const founders = ['n0', 'n1', 'n2'].map((name) => cluster.node(name));
  const before = founders.map(({ replica }) => replica.mintingActor(null).toString('hex'));
  await cluster.join('n3');
  await cluster.settle();
  const displaced = new Map(
    founders.map(({ view }) => [
      view.self.host,
      [...cluster.acknowledged.keys()].filter((key) => !cluster.wanted(key).includes(view.self.host)),
    ]),
  );
  await cluster.fill(300, 'new');
  cluster.node('n3').view.leave();
  await cluster.settle();
  t.deepEqual(await cluster.misplaced(), []);
  for (const [i, { replica, view, counters }] of founders.entries()) {
    const keys = displaced.get(view.self.host) ?? [];
    t.true(keys.length > 0 && counters.transfer_keys_dropped > 0);
    const [incarnation, epoch] = parseActor(before[i] ?? '');
    for (const key of keys) {
      const held = replica.peek(addressAt(cluster.partitionOf(key), 0, key));
      const actor = replica.mintingActor(held ?? null).toString('hex');
      t.is(parseActor(actor)[0], incarnation, 'same incarnation');
      t.true(parseActor(actor)[1] > epoch, 'a later epoch than before the move');
    }
  }
});

test.serial('a partition that comes back while its rows are being dropped stays', async (t) => {
  const cluster = await filled(600, { partitionCount: 4 });
  await cluster.join('n3');
  const dropped = (): number =>
    ['n0', 'n1', 'n2'].reduce((sum, name) => sum + cluster.node(name).counters.transfer_keys_dropped, 0);
  while (dropped() === 0) await cluster.advance(10);
  cluster.node('n3').view.leave();
  await cluster.settle();
  t.deepEqual(await cluster.misplaced(), []);
});

test.serial('a write to the former owner of a released partition is handed off to the primaries', async (t) => {
  const cluster = await filled(100);
  await cluster.join('n3');
  const stray = (): string | undefined =>
    ['n0', 'n1', 'n2'].find((name) => cluster.node(name).counters.transfer_partitions_retired > 0);
  while (stray() === undefined) await cluster.advance(100);
  const old = stray() ?? '';
  const key = [...(await cluster.node(old).rows()).keys()].find((name) => !cluster.wanted(name).includes(old)) ?? '';
  await cluster.putAt(key, 'stray', old);
  await cluster.settle();
  t.deepEqual(await cluster.misplaced(), []);
});

longTest('a write to the former owner during cleanup of a large partition is not lost', async (t) => {
  const cluster = await filled(6_000, {
    partitionCount: 2,
    // A pause before each step.
    throttle: ({ timers }) => ({ admit: () => new Promise((resolve) => void timers.after(1, () => resolve(true))) }),
  });
  await cluster.join('n3');
  const clearing = (): string | undefined =>
    ['n0', 'n1', 'n2'].find((name) => cluster.node(name).counters.transfer_keys_dropped > 0);
  while (clearing() === undefined) await cluster.advance(1);
  const old = clearing() ?? '';
  const left = [...(await cluster.node(old).rows()).keys()].filter((key) => !cluster.wanted(key).includes(old)).sort();
  t.true(left.length > PENDING_PER_PART);
  await cluster.putAt(left.at(-1) ?? '', 'stray', old);
  await cluster.settle();
  t.deepEqual(await cluster.misplaced(), []);
});

test.serial('a dead node is replaced: its partitions come from the primaries that are left', async (t) => {
  const cluster = await filled(300);
  cluster.crash('n1');
  const { id } = cluster.memberOf('n1');
  await cluster.start('n3');
  cluster.truth.ownership.delete(id);
  cluster.truth.change([...cluster.truth.members.filter((member) => member.id !== id), cluster.memberOf('n3')], []);
  await cluster.settle();
  t.deepEqual(await cluster.misplaced(), []);
});

test.serial('a partition that no node holds restarts empty, with a warning', async (t) => {
  const cluster = await filled(100, { keyspaces: [{ n: 1, r: 1, w: 1 }] });
  cluster.crash('n1');
  const { id } = cluster.memberOf('n1');
  const lost = [...cluster.acknowledged.keys()].filter((key) => cluster.wanted(key).includes('n1'));
  cluster.truth.ownership.delete(id);
  cluster.truth.change(
    cluster.truth.members.filter((member) => member.id !== id),
    [],
  );
  await cluster.advance(RETIRE_AFTER_MS - 1_000);
  const messages = (): string[] => cluster.world.log.lines.map(({ message }) => message);
  t.false(messages().some((line) => line.startsWith('no node holds')));
  await cluster.settle();
  t.true(messages().some((line) => line.startsWith('no node holds')));
  for (const key of lost) cluster.acknowledged.delete(key);
  t.deepEqual(await cluster.misplaced(), []);
});

test.serial('both ends report the progress of a transfer', async (t) => {
  const cluster = await filled(4_000, { partitionCount: 4 });
  const joined = await cluster.join('n3');
  let pages = 0;
  watchPages(cluster, 'n3', (_source, count) => {
    pages = count;
  });
  while (pages < 6) await cluster.advance(10);
  const incoming = joined.rebalancer.transfers();
  t.true(incoming.length > 0);
  for (const progress of incoming) t.is(progress.direction, 'incoming');
  t.is(
    incoming.reduce((sum, { keys }) => sum + keys, 0),
    joined.counters.transfer_keys_received,
  );
  t.true(incoming.some(({ keysPerSecond, bytesPerSecond }) => keysPerSecond > 0 && bytesPerSecond > keysPerSecond));
  t.true(incoming.reduce((sum, { partitionsTotal }) => sum + partitionsTotal, 0) <= 4);
  const outgoing = [...cluster.machines.values()].flatMap(({ rebalancer }) => rebalancer.transfers());
  t.true(outgoing.some(({ direction, peer, bytes }) => direction === 'outgoing' && peer === joined.id && bytes > 0));
  await cluster.settle();
  for (const { rebalancer } of cluster.machines.values()) t.deepEqual(rebalancer.transfers(), []);
});

test.serial('a store failure delays a transfer', async (t) => {
  const cluster = await filled(200);
  const joined = await cluster.join('n3');
  joined.store.failWrites = 'disk full';
  await cluster.advance(3_000);
  t.is(joined.counters.transfer_partitions_received, 0);
  joined.store.failWrites = undefined;
  await cluster.settle();
  t.deepEqual(await cluster.misplaced(), []);
});

test.serial('the throttle charges a join for each row, and a missing copy for every eighth', async (t) => {
  const rowsPerUnit = ({ counters, throttle }: RebalanceMachine): number =>
    Math.round(counters.transfer_keys_received / ((throttle as OpenThrottle).admitted.get('transfer') ?? 0));
  const cluster = await filled(1000);
  const joined = await cluster.join('n3');
  await cluster.settle();
  t.is(rowsPerUnit(joined), 1);
  cluster.crash('n3');
  await cluster.start('n4');
  cluster.truth.ownership.delete(joined.id);
  cluster.truth.change([...cluster.truth.members.filter(({ id }) => id !== joined.id), cluster.memberOf('n4')], []);
  await cluster.settle();
  t.is(rowsPerUnit(cluster.node('n4')), 8);
});

test.serial(
  'the final check of a missing copy costs less than its transfer, even if it must scan all keys',
  async (t) => {
    const cluster = await filled(2_000, { partitionCount: 2 });
    cluster.crash('n1');
    const lost = cluster.memberOf('n1').id;
    await cluster.start('n3');
    cluster.truth.ownership.delete(lost);
    cluster.truth.change([...cluster.truth.members.filter(({ id }) => id !== lost), cluster.memberOf('n3')], []);
    const { counters } = cluster.node('n3');
    while (counters.transfer_keys_received < 2_000) await cluster.advance(1);
    for (let i = 0; i < 10; i++) await cluster.putExcept(`key ${i}`, 'new', 'n3');
    await cluster.settle();
    t.true(counters.exchange_keys_pulled >= 10);
    for (const { throttle } of cluster.machines.values()) {
      t.true(((throttle as OpenThrottle).admitted.get('exchange') ?? 0) < 2_000 / 8);
    }
  },
);

test.serial('a loss is counted if the sources of a finished pull turn out to hold nothing', async (t) => {
  const cluster = await filled(100, { partitionCount: 2 });
  cluster.crash('n1');
  const lost = cluster.memberOf('n1').id;
  await cluster.start('n3');
  cluster.truth.ownership.delete(lost);
  cluster.truth.change([...cluster.truth.members.filter(({ id }) => id !== lost), cluster.memberOf('n3')], []);
  const { counters } = cluster.node('n3');
  while (counters.transfer_keys_received < 100) await cluster.advance(1);
  cluster.truth.ownership.clear();
  cluster.truth.change(cluster.truth.members, []);
  await cluster.settle();
  t.is(counters.transfer_partitions_lost, 2);
});
