/**
 * Tests client-side caching. A client on each node caches reads until they are invalidated, while links break and nodes
 * stall and crash. After the faults end, no cache may hold a stale value.
 */
import test from 'ava';
import type { ClusterNode } from '../../../cluster/node.js';
import { versionFingerprint } from '../../../cluster/versioning/encoded.js';
import { byMode } from '../../run-mode.js';
import { SmallCluster, STRICT_ROW } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import type { Machine } from '../world/machine.js';
import { Prng } from '../world/prng.js';
import { DB } from '../world/row-name.js';

const FIRST_SEED = 300;
const SEEDS = byMode(1, 3);
const STEPS = byMode(4_000, 12_000);
const STEP_US = 1_000;
const KEYS = 20;
const FAULT_ONE_IN = 400;
const FAULT_US_MAX = 2_000_000;
/**
 * From this step on, one node is isolated long enough for its peers to drop its invalidation subscription. The
 * isolation outlasts all writes.
 */
const ISOLATE_AT_STEP = 1_000;
const ISOLATION_US = STEPS * STEP_US;
const SETTLE_US = 20_000_000;

/** One client's cache. It stores version fingerprints instead of values. */
class Cache {
  readonly cached = new Map<string, number>();
  #isTracking = false;
  #changes = 0;
  readonly #changedAt = new Map<string, number>();
  #allChangedAt = 0;

  constructor(readonly node: ClusterNode) {
    const subscribed = node.tracking.begin({
      written: (name) => {
        this.cached.delete(name);
        this.#changedAt.set(name, ++this.#changes);
        return false;
      },
      allWritten: () => {
        this.cached.clear();
        this.#allChangedAt = ++this.#changes;
      },
    });
    void subscribed.then(() => {
      this.#isTracking = true;
    });
  }

  /** Reads from the node on a cache miss. Returns true on a hit. */
  get(name: string): boolean {
    const isCached = this.cached.has(name);
    if (!isCached) this.read(name);
    return isCached;
  }

  read(name: string, done: (version: number | undefined) => void = () => undefined): void {
    if (!this.#isTracking) return;
    const began = this.#changes;
    const session = this.node.openSession();
    this.node.tracking.register([name]);
    session.get(session.addressOf(DB, Buffer.from(name)), undefined, (_state, failure, object) => {
      const version = object === undefined ? 0 : versionFingerprint(object);
      const isStale = Math.max(this.#allChangedAt, this.#changedAt.get(name) ?? 0) > began;
      if (failure === undefined && !isStale) this.cached.set(name, version);
      done(failure === undefined ? version : undefined);
    });
  }
}

/** Returns the cache for the machine's current process. A restart disconnects the client, so it gets an empty cache. */
function cacheOf(caches: Map<Machine, Cache>, machine: Machine): Cache | undefined {
  const { node } = machine;
  const before = caches.get(machine);
  if (node === undefined || before?.node === node) return node && before;
  const cache = new Cache(node);
  caches.set(machine, cache);
  return cache;
}

function injectFault({ cluster, scheduler }: SmallCluster, random: Prng): void {
  const machine = random.pick(cluster.machines);
  const other = random.pick(cluster.machines);
  const durationUs = random.below(FAULT_US_MAX);
  const kind = random.below(3);
  if (kind === 0) machine.freeze(durationUs);
  else if (kind === 1 && machine !== other) cluster.network.drop(machine.host, other.host, durationUs);
  else if (kind === 2) {
    machine.crash('process');
    scheduler.after(durationUs, undefined, () => machine.start());
  }
}

function isolate({ cluster }: SmallCluster, machine: Machine): void {
  for (const { host } of cluster.machines) {
    if (host === machine.host) continue;
    cluster.network.drop(machine.host, host, ISOLATION_US);
    cluster.network.drop(host, machine.host, ISOLATION_US);
  }
}

/** If `isolatesNode` is set, the only fault is that one node is isolated until the end. */
async function run(seed: number, isolatesNode: boolean): Promise<{ old: string[]; hits: number }> {
  const random = new Prng(seed);
  const small = new SmallCluster({ nodes: 4, random: random.fork(), keyspaces: [STRICT_ROW], jitterUs: 3_000 });
  const { cluster, scheduler } = small;
  await small.open();
  const caches = new Map<Machine, Cache>();
  let hits = 0;
  for (let step = 0; step < STEPS; step++) {
    const cache = cacheOf(caches, random.pick(cluster.machines));
    const name = `key ${random.below(KEYS)}`;
    if (random.chance(0.05)) {
      const session = cache?.node.openSession();
      const value = { tombstone: false, expiryMs: 0, value: Buffer.from(`${step}`) };
      session?.put(session.addressOf(DB, Buffer.from(name)), undefined, value, undefined, () => undefined);
    } else {
      if (cache?.get(name) === true) hits++;
    }
    const [isolated] = cluster.machines;
    if (isolatesNode && step === ISOLATE_AT_STEP && isolated !== undefined) isolate(small, isolated);
    if (!isolatesNode && random.below(FAULT_ONE_IN) === 0) injectFault(small, random);
    await scheduler.run(scheduler.nowUs + STEP_US);
  }
  await small.recover(SETTLE_US);
  // Trigger read repair, which spreads unacknowledged writes that reached only one replica.
  for (let key = 0; key < KEYS; key++) {
    const session = cluster.machines[0]?.node?.openSession();
    session?.get(session.addressOf(DB, Buffer.from(`key ${key}`)), undefined, () => undefined);
  }
  await scheduler.run(scheduler.nowUs + SETTLE_US);
  const stale: string[] = [];
  for (const machine of cluster.machines) {
    const cache = cacheOf(caches, machine);
    if (cache === undefined) continue;
    for (const [name, version] of [...cache.cached]) {
      cache.read(name, (now) => {
        if (now !== version) stale.push(`seed ${seed}: ${machine.host} has an old version of ${name}`);
      });
    }
  }
  await scheduler.run(scheduler.nowUs + SETTLE_US);
  return { old: stale, hits };
}

test('no client cache keeps a stale value when links break and nodes stall or crash', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    for (const isolatesNode of [false, true]) {
      const { old: stale, hits } = await run(seed, isolatesNode);
      t.deepEqual(stale, []);
      t.true(hits > 0);
    }
  }
});
