import { setImmediate as turn } from 'node:timers/promises';
import test from 'ava';
import * as fc from 'fast-check';
import type { Keyspaces } from '../../../../../cluster/placement/keyspaces/keyspaces.js';
import { Partitioner } from '../../../../../cluster/ring/partitioner.js';
import { dataKey } from '../../../../../cluster/storage/disk/layout.js';
import type { ActorId } from '../../../../../cluster/versioning/actor.js';
import { encodeObject } from '../../../../../cluster/versioning/codec.js';
import { longTest } from '../../../../long-test.js';
import { MemoryStore } from '../../../../simulation/world/memory-store.js';
import { ManualWorld } from '../../storage/disk/manual-world.js';
import { foreignObject } from '../../storage/replica/opened-replica.js';
import { LoopNode, type LoopPeer, Traffic } from './loop-cluster.js';
import { keyspaces as someKeyspaces } from './tree-snapshots.js';

const HOSTS = ['a', 'b', 'c'];
const PARTITION_COUNT = 8;

interface ClusterOptions {
  readonly nodes?: number;
  readonly keyspaces?: Keyspaces;
  readonly exchangePeriodMs?: number;
  /** A key whose row is corrupt on the first node. */
  readonly damagedKey?: string;
}

/** A cluster in which only anti-entropy moves data. */
class ExchangeCluster {
  readonly world = new ManualWorld();
  readonly traffic = new Traffic();
  nodes: LoopNode[] = [];

  static async open(options: ClusterOptions = {}): Promise<ExchangeCluster> {
    const { nodes = 2, keyspaces = someKeyspaces, exchangePeriodMs = 0, damagedKey } = options;
    const cluster = new ExchangeCluster();
    const loop = { keyspaces, partitionCount: PARTITION_COUNT, memoryBytesMax: 16_000_000, exchangePeriodMs };
    for (const position of HOSTS.slice(0, nodes).keys()) {
      const store = new MemoryStore(cluster.world.timers);
      if (damagedKey !== undefined && position === 0) {
        const key = dataKey(new Partitioner(PARTITION_COUNT).addressOf(0, Buffer.from(damagedKey)));
        store.disk.rows.set(key.toString('latin1'), Buffer.from('damaged'));
      }
      const opened = LoopNode.open(cluster.world, store, HOSTS.slice(0, nodes), position, loop);
      cluster.nodes.push(await cluster.world.timers.until(opened));
    }
    for (const node of cluster.nodes) await cluster.until(node.replica.whenWarm());
    for (const node of cluster.nodes) node.connect(cluster.nodes, cluster.traffic);
    return cluster;
  }

  node(position: number): LoopNode {
    const node = this.nodes[position];
    if (node === undefined) throw new Error(`there is no node ${position}`);
    return node;
  }

  link(from: number, to: number): LoopPeer {
    return this.node(from).peers.get(this.node(to).id) as unknown as LoopPeer;
  }

  until<T>(promise: Promise<T>): Promise<T> {
    return this.world.timers.until(promise, 600_000);
  }

  async exchange(from = 0) {
    const { antiEntropy } = this.node(from);
    if (antiEntropy === undefined) throw new Error('the node is not connected');
    return this.until(antiEntropy.exchangeNow());
  }

  held(position: number): Promise<Map<string, string>> {
    return this.until(this.node(position).held());
  }

  /** Advances time until no write counts as recent. */
  age(): Promise<void> {
    return this.world.timers.advance(10_000);
  }
}

/** Returns a single-sibling object by the given writer. A higher `count` is newer. */
function version(writer: number, count: number, value = 'v'): Buffer {
  return foreignObject(`f${writer}00000000000001`, count, value);
}

test('identical replicas exchange only root hashes', async (t) => {
  const cluster = await ExchangeCluster.open();
  for (let i = 0; i < 500; i++)
    for (const node of cluster.nodes) await cluster.until(node.hold(`key ${i}`, version(1, i + 1)));
  await cluster.age();
  const [report] = await cluster.exchange();
  t.is(report?.fault, undefined);
  t.is(report?.partitions.size, PARTITION_COUNT);
  t.is(cluster.traffic.messages, 2);
  t.is(cluster.traffic.objects, 0);
});

test('an exchange pulls exactly the missed keys', async (t) => {
  const cluster = await ExchangeCluster.open();
  const missed = new Set([3, 77, 123, 400]);
  for (let i = 0; i < 500; i++) {
    await cluster.until(cluster.node(1).hold(`key ${i}`, version(1, i + 1)));
    if (!missed.has(i)) await cluster.until(cluster.node(0).hold(`key ${i}`, version(1, i + 1)));
  }
  await cluster.age();
  await cluster.exchange();
  t.deepEqual(await cluster.held(0), await cluster.held(1));
  t.is(cluster.traffic.objects, missed.size);
  t.is(cluster.node(0).counters.exchange_keys_pulled, missed.size);
  t.is(cluster.node(0).counters.exchange_keys_pushed, 0);
});

test('a catch-up is charged far less than a periodic exchange for scanning partitions', async (t) => {
  const charges = [];
  for (const isCatchUp of [false, true]) {
    const cluster = await ExchangeCluster.open();
    for (const node of cluster.nodes) {
      node.isCatchUp = isCatchUp;
      await cluster.until(Promise.all(Array.from({ length: 4_000 }, (_, i) => node.hold(`key ${i}`, version(1, 1)))));
    }
    await cluster.until(cluster.node(1).hold('missed', version(1, 1)));
    await cluster.age();
    await cluster.exchange();
    t.is(cluster.node(0).counters.exchange_keys_pulled, 1);
    charges.push(cluster.node(0).throttle.units + cluster.node(1).throttle.units);
  }
  t.true(charges[1] * 10 < charges[0], `${charges}`);
});

// `npm run exchange` measures this for 1,000 missed keys out of a million.
longTest('one key in a thousand that was missed costs under 1,000 bytes beyond its object', async (t) => {
  const cluster = await ExchangeCluster.open();
  const missed = 5;
  const writes: Promise<void>[] = [];
  for (let i = 0; i < 1_000 * missed; i++) {
    const key = `key:${String(i).padStart(12, '0')}`;
    writes.push(cluster.node(1).hold(key, version(1, i + 1)));
    if (i % 1_000 !== 0) writes.push(cluster.node(0).hold(key, version(1, i + 1)));
  }
  await cluster.until(Promise.all(writes));
  await cluster.age();
  await cluster.exchange();
  t.deepEqual(await cluster.held(0), await cluster.held(1));
  t.is(cluster.traffic.objects, missed);
  t.true(cluster.traffic.otherBytes < 1_000 * missed, `${cluster.traffic.otherBytes} bytes`);
});

test('the initiator of an exchange pushes keys that its peer lacks', async (t) => {
  const cluster = await ExchangeCluster.open();
  for (let i = 0; i < 50; i++) await cluster.until(cluster.node(0).hold(`key ${i}`, version(1, i + 1)));
  await cluster.age();
  await cluster.exchange();
  t.deepEqual(await cluster.held(0), await cluster.held(1));
  t.is(cluster.node(0).counters.exchange_keys_pushed, 50);
});

test('an exchange repairs a corrupt row, whichever node initiates it', async (t) => {
  for (const from of [0, 1]) {
    const cluster = await ExchangeCluster.open({ damagedKey: 'key' });
    await cluster.until(cluster.node(1).hold('key', version(1, 1)));
    await cluster.age();
    await cluster.exchange(from);
    t.deepEqual(await cluster.held(0), await cluster.held(1));
    t.is((await cluster.held(0)).size, 1);
  }
});

test('an exchange sends only the newer version, whichever node initiates it', async (t) => {
  for (const from of [0, 1]) {
    const cluster = await ExchangeCluster.open();
    await cluster.until(cluster.node(0).hold('key', version(1, 2, 'new')));
    await cluster.until(cluster.node(1).hold('key', version(1, 1, 'x'.repeat(1_000))));
    await cluster.age();
    await cluster.exchange(from);
    t.deepEqual(await cluster.held(0), await cluster.held(1));
    t.true(cluster.traffic.objectBytes < 200);
  }
});

test('concurrent versions become siblings on both sides', async (t) => {
  const cluster = await ExchangeCluster.open();
  await cluster.until(cluster.node(0).hold('key', version(1, 7)));
  await cluster.until(cluster.node(1).hold('key', version(2, 7)));
  await cluster.age();
  await cluster.exchange();
  t.deepEqual(await cluster.held(0), await cluster.held(1));
});

const differing = fc.array(
  fc.record({
    key: fc.oneof(
      fc.nat({ max: 200 }).map((i) => `key ${i}`),
      fc.nat({ max: 20 }).map((i) => `two:${i}`),
    ),
    db: fc.constantFrom(0, 5),
    writer: fc.nat({ max: 2 }),
    count: fc.integer({ min: 1, max: 5 }),
    at: fc.subarray([0, 1, 2], { minLength: 1 }),
  }),
  { maxLength: 60 },
);

test('replicas with random differences become equal by exchanges, and another exchange finds nothing to send', async (t) => {
  await fc.assert(
    fc.property(differing, async (writes) => {
      const cluster = await ExchangeCluster.open({ nodes: 2 });
      for (const { key, db, writer, count, at } of writes) {
        // A writer's n-th write has the same value on every node.
        const object = version(writer, count, `value ${count}`);
        for (const position of at) if (position < 2) await cluster.until(cluster.node(position).hold(key, object, db));
      }
      await cluster.age();
      await cluster.exchange(0);
      await cluster.exchange(1);
      if (JSON.stringify([...(await cluster.held(0))]) !== JSON.stringify([...(await cluster.held(1))])) return false;
      const { objects } = cluster.traffic;
      const [report] = await cluster.exchange();
      return report?.fault === undefined && cluster.traffic.objects === objects;
    }),
    { numRuns: 40 },
  );
  t.pass();
});

test('with N smaller than the cluster a key goes to its primaries only', async (t) => {
  const cluster = await ExchangeCluster.open({ nodes: 3 });
  for (let i = 0; i < 60; i++)
    for (const node of [cluster.node(0)]) await cluster.until(node.hold(`two:${i}`, version(1, i + 1)));
  await cluster.age();
  for (const from of [0, 1, 2]) await cluster.exchange(from);
  const routes = cluster.node(0).membership.ring();
  for (const position of [1, 2]) {
    const node = cluster.node(position);
    for (const name of (await cluster.held(position)).keys()) {
      const partition = node.partitionOf(name.slice(2));
      t.true(routes.preferenceList(partition).slice(0, 2).includes(node.id));
    }
  }
});

test('recent writes are left for a later exchange', async (t) => {
  const cluster = await ExchangeCluster.open();
  const counter = cluster.world.clock.nowMs() * 1000;
  await cluster.until(cluster.node(0).hold('key', version(1, counter)));
  await cluster.exchange();
  t.is(cluster.traffic.objects, 0);
  await cluster.age();
  await cluster.exchange();
  t.deepEqual(await cluster.held(0), await cluster.held(1));
});

test('a difference that is gone on the second check causes no scan', async (t) => {
  const cluster = await ExchangeCluster.open();
  await cluster.until(cluster.node(0).hold('key', version(1, 1)));
  await cluster.age();
  const exchanged = cluster.node(0).antiEntropy?.exchangeNow() ?? Promise.resolve([]);
  await cluster.world.timers.advance(100);
  await cluster.until(cluster.node(1).hold('key', version(1, 1)));
  await cluster.until(exchanged);
  t.is(cluster.traffic.objects, 0);
  // A request and a response each for roots, inner nodes, leaves and the leaf recheck.
  t.is(cluster.traffic.messages, 8);
});

test('an exchange aborts if the peer dies, and the next one completes the repair', async (t) => {
  const cluster = await ExchangeCluster.open();
  for (let i = 0; i < 200; i++) await cluster.until(cluster.node(1).hold(`key ${i}`, version(1, i + 1)));
  await cluster.age();
  const exchanged = cluster.node(0).antiEntropy?.exchangeNow() ?? Promise.resolve([]);
  await cluster.world.timers.advance(100);
  cluster.link(0, 1).up = false;
  const [broken] = await cluster.until(exchanged);
  t.is(broken?.fault, 'unreachable');
  t.deepEqual(await cluster.exchange(), []);
  cluster.link(0, 1).up = true;
  await cluster.exchange();
  t.deepEqual(await cluster.held(0), await cluster.held(1));
  t.is(cluster.node(0).counters.exchanges_broken_off, 1);
});

test('a store that can not be read ends the exchange on either side', async (t) => {
  for (const position of [0, 1]) {
    const cluster = await ExchangeCluster.open();
    await cluster.until(cluster.node(1).hold('key', version(1, 1)));
    await cluster.age();
    const store = cluster.node(position).store as MemoryStore;
    store.failReads = 'unreadable';
    const [report] = await cluster.exchange();
    t.is(report?.fault, position === 0 ? 'store' : 'declined');
    store.failReads = undefined;
    await cluster.exchange();
    t.deepEqual(await cluster.held(0), await cluster.held(1));
  }
});

test('a large partition is exchanged page by page', async (t) => {
  const cluster = await ExchangeCluster.open();
  for (let i = 0; i < 3_000; i++) {
    const key = `{one}${i}`;
    await cluster.until(cluster.node(i % 2).hold(key, version(1, i + 1)));
  }
  await cluster.age();
  await cluster.exchange();
  t.deepEqual(await cluster.held(0), await cluster.held(1));
  t.is((await cluster.held(0)).size, 3_000);
});

test('scheduled exchanges reach all peers', async (t) => {
  const cluster = await ExchangeCluster.open({ nodes: 3, exchangePeriodMs: 1_000 });
  await cluster.until(cluster.node(0).hold('key', version(1, 1)));
  await cluster.world.timers.advance(30_000);
  for (const position of [1, 2]) t.deepEqual(await cluster.held(position), await cluster.held(0));
  t.true(cluster.node(0).counters.exchanges > 20);
  for (const node of cluster.nodes) await cluster.until(node.close());
});

test('the anti-entropy status reports built trees, the last exchange and root hashes', async (t) => {
  const cluster = await ExchangeCluster.open();
  for (let i = 0; i < 20; i++) await cluster.until(cluster.node(1).hold(`key ${i}`, version(1, i + 1)));
  await cluster.age();
  await cluster.exchange();
  const status = cluster.node(0).antiEntropy?.status() ?? [];
  t.is(status.length, PARTITION_COUNT);
  t.true(status.every(({ built, last }) => built && last?.peer === cluster.node(1).id));
  t.is(
    status.reduce((sum, { last }) => sum + (last?.pulled ?? 0), 0),
    20,
  );
  t.is(
    status.reduce((sum, { keys }) => sum + keys, 0),
    20,
  );
  t.deepEqual(
    status.map(({ root }) => root),
    cluster
      .node(1)
      .antiEntropy?.status()
      .map(({ root }) => root),
  );
  t.is(cluster.node(0).antiEntropy?.status(status[3]?.partition).length, 1);
});

test('stopping the node ends a waiting exchange', async (t) => {
  const cluster = await ExchangeCluster.open();
  await cluster.until(cluster.node(0).hold('key', version(1, 1)));
  await cluster.age();
  const exchanged = cluster.node(0).antiEntropy?.exchangeNow() ?? Promise.resolve([]);
  await cluster.world.timers.advance(100);
  await cluster.until(cluster.node(0).close());
  const [report] = await exchanged;
  t.is(report?.fault, 'stopped');
  await turn();
});

test('an exchange transfers all siblings of an object', async (t) => {
  const cluster = await ExchangeCluster.open();
  const dots = [1, 2, 3].map((i) => ({ actor: `f${i}00000000000001` as ActorId, counter: i }));
  const object = encodeObject({
    clock: new Map(dots.map(({ actor, counter }) => [actor, counter])),
    siblings: dots.toReversed().map((dot) => ({ dot, tombstone: false, expiryMs: 0, value: Buffer.from('v') })),
  });
  await cluster.until(cluster.node(1).hold('key', object));
  await cluster.age();
  await cluster.exchange();
  t.deepEqual(await cluster.held(0), await cluster.held(1));
});
