/**
 * Clients at each node keep what they have read until they hear that it may have changed, while links break and nodes freeze and die.
 * When all is calm again, none may have an old value.
 */
import test from 'ava';
import type { ClusterNode } from '../../cluster/node.js';
import { versionFingerprint } from '../../cluster/versioning/encoded.js';
import { byMode } from '../run-mode.js';
import { BUSY_MS } from './busy.js';
import type { Machine } from './machine.js';
import { Prng } from './prng.js';
import { DB } from './row-name.js';
import { SmallCluster, STRICT_ROW } from './small-cluster.js';

const FIRST_SEED = 300;
const SEEDS = byMode(1, 3);
const STEPS = 12_000;
const STEP_US = 1_000;
const KEYS = 20;
const TROUBLE_ONE_IN = 400;
const TROUBLE_US = 2_000_000;
/** From then on one node sees no other, for so long that they forget that it wants to hear from them. Nothing is written later. */
const ALONE_FROM_STEP = 1_000;
const ALONE_US = STEPS * STEP_US;
const SETTLE_US = 20_000_000;

/** What one client has read: it keeps the versions. */
class Cache {
  readonly kept = new Map<string, number>();
  #hears = false;
  #changes = 0;
  readonly #changedAt = new Map<string, number>();
  #allChangedAt = 0;

  constructor(readonly node: ClusterNode) {
    const heard = node.tracking.begin({
      written: (name) => {
        this.kept.delete(name);
        this.#changedAt.set(name, ++this.#changes);
      },
      allWritten: () => {
        this.kept.clear();
        this.#allChangedAt = ++this.#changes;
      },
    });
    void heard.then(() => {
      this.#hears = true;
    });
  }

  /** Asks the node only for what is not kept. Returns whether it is. */
  get(name: string): boolean {
    const isKept = this.kept.has(name);
    if (!isKept) this.read(name);
    return isKept;
  }

  read(name: string, done: (version: number | undefined) => void = () => undefined): void {
    if (!this.#hears) return;
    const began = this.#changes;
    const session = this.node.openSession();
    session.get(session.addressOf(DB, Buffer.from(name)), undefined, (_state, failure, object) => {
      const version = object === undefined ? 0 : versionFingerprint(object);
      const isOld = Math.max(this.#allChangedAt, this.#changedAt.get(name) ?? 0) > began;
      if (failure === undefined && !isOld) this.kept.set(name, version);
      done(failure === undefined ? version : undefined);
    });
  }
}

/** The cache of a machine's present process. The clients of the last one are gone, and so is theirs. */
function cacheOf(caches: Map<Machine, Cache>, machine: Machine): Cache | undefined {
  const { node } = machine;
  const before = caches.get(machine);
  if (node === undefined || before?.node === node) return node && before;
  const cache = new Cache(node);
  caches.set(machine, cache);
  return cache;
}

function trouble({ cluster, scheduler }: SmallCluster, chance: Prng): void {
  const machine = chance.pick(cluster.machines);
  const other = chance.pick(cluster.machines);
  const durationUs = chance.below(TROUBLE_US);
  const kind = chance.below(3);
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
    cluster.network.drop(machine.host, host, ALONE_US);
    cluster.network.drop(host, machine.host, ALONE_US);
  }
}

/** `staysAlone`: the only trouble is that one node is cut off until the end. */
async function run(seed: number, staysAlone: boolean): Promise<{ old: string[]; hits: number }> {
  const chance = new Prng(seed);
  const small = new SmallCluster({ nodes: 4, random: chance.fork(), keyspaces: [STRICT_ROW], jitterUs: 3_000 });
  const { cluster, scheduler } = small;
  await small.open();
  const caches = new Map<Machine, Cache>();
  let hits = 0;
  for (let step = 0; step < STEPS; step++) {
    const cache = cacheOf(caches, chance.pick(cluster.machines));
    const name = `key ${chance.below(KEYS)}`;
    if (chance.chance(0.05)) {
      const session = cache?.node.openSession();
      const value = { tombstone: false, expiryMs: 0, value: Buffer.from(`${step}`) };
      session?.put(session.addressOf(DB, Buffer.from(name)), undefined, value, undefined, () => undefined);
    } else {
      if (cache?.get(name) === true) hits++;
    }
    const [lonely] = cluster.machines;
    if (staysAlone && step === ALONE_FROM_STEP && lonely !== undefined) isolate(small, lonely);
    if (!staysAlone && chance.below(TROUBLE_ONE_IN) === 0) trouble(small, chance);
    await scheduler.run(scheduler.nowUs + STEP_US);
  }
  await small.calm(SETTLE_US);
  // These reads bring what only one replica has to the others: a write that was not acknowledged.
  for (let key = 0; key < KEYS; key++) {
    const session = cluster.machines[0]?.node?.openSession();
    session?.get(session.addressOf(DB, Buffer.from(`key ${key}`)), undefined, () => undefined);
  }
  await scheduler.run(scheduler.nowUs + SETTLE_US);
  const old: string[] = [];
  for (const machine of cluster.machines) {
    const cache = cacheOf(caches, machine);
    if (cache === undefined) continue;
    for (const [name, version] of [...cache.kept]) {
      cache.read(name, (now) => {
        if (now !== version) old.push(`seed ${seed}: ${machine.host} has an old version of ${name}`);
      });
    }
  }
  await scheduler.run(scheduler.nowUs + SETTLE_US);
  return { old, hits };
}

test('no client keeps an old value when links break, and nodes freeze and die', async (t) => {
  t.timeout(BUSY_MS);
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    for (const staysAlone of [false, true]) {
      const { old, hits } = await run(seed, staysAlone);
      t.deepEqual(old, []);
      t.true(hits > 0);
    }
  }
});
