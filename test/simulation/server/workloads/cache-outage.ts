/**
 * A cache purges tombstones while a node is absent. When the node returns, no deleted, evicted or overwritten value
 * does.
 */
import type { Machine } from '../../world/machine.js';
import { type Client, type Command, stringsOf } from '../client.js';
import type { Stage, Workload } from '../stage.js';
import { evict, isPurged } from './evicted-keys.js';
import { WRITERS } from './full-memory.js';

const SECOND_US = 1_000_000;
/** Once links are stable, this covers the inventories and several rounds of the reaper. */
const PURGE_US_MAX = 6 * SECOND_US;
const OUTAGE_US = 40 * SECOND_US;
const OUTAGES = ['crash', 'pause', 'isolation', 'brief return', 'deaf'] as const;
const SMALL_LIMIT_BYTES = 200_000;

/** The members of each set, or the only value of a string. A key whose write has failed is no longer checked. */
class Model {
  readonly values = new Map<string, Set<string>>();
  readonly #doubtful = new Set<string>();

  constructor(private readonly stage: Stage) {}

  add(count: number): string[] {
    const keys = [...this.stage.keys('string', count), ...this.stage.keys('set', count)];
    for (const key of keys) this.values.set(key, new Set());
    return keys;
  }

  async change(client: Client, key: string, mayDelete = true): Promise<void> {
    const { random } = this.stage;
    const held = this.values.get(key) ?? new Set();
    const send = async (...command: Command): Promise<unknown> => {
      const reply = await client.call(...command);
      if (reply.error !== undefined) this.#doubtful.add(key);
      return reply.value;
    };
    const names = Array.from({ length: random.between(1, 6) }, () => `m${random.below(12)}`);
    const action = mayDelete ? random.pick(['write', 'write', 'remove', 'delete', 'expire', 'evict']) : 'write';
    if (action === 'write' && key.includes('string')) {
      const value = this.stage.unique('v');
      await send('SET', key, value);
      this.values.set(key, new Set([value]));
    } else if (action === 'write') {
      await send('SADD', key, ...names);
      for (const name of names) held.add(name);
    } else if (action === 'remove' && key.includes('set')) {
      await send('SREM', key, ...names);
      for (const name of names) held.delete(name);
    } else {
      if (action === 'evict') evict(this.stage, key, client.machine);
      else await (action === 'expire' ? send('PEXPIRE', key, 1) : send(random.pick(['DEL', 'UNLINK']), key));
      await this.stage.sleep(SECOND_US / 2);
      if (action !== 'evict' || (await send('EXISTS', key)) === 0) held.clear();
    }
  }

  async check(): Promise<void> {
    for (const [key, held] of this.values) {
      if (this.#doubtful.has(key)) continue;
      for (const machine of this.stage.cluster.small.machines) {
        const { value, error } = await this.stage.callAt(machine, [key.includes('set') ? 'SMEMBERS' : 'GET', key]);
        const [found, expected] = [stringsOf([value ?? []].flat()), [...held]].map((items) => `${items.sort()}`);
        if (found !== expected)
          this.stage.report(`wrong value after an outage: ${key} is [${error ?? found}], not [${expected}]`);
      }
    }
  }
}

/** Returns the function that ends the outage. */
function takeAway(stage: Stage, victim: Machine, kind: (typeof OUTAGES)[number]): () => Promise<void> | void {
  const { network, machines } = stage.cluster.small.cluster;
  stage.cluster.small.trace.line(victim.host, `outage: ${kind}`);
  if (kind === 'crash') {
    victim.crash('process');
    return () => victim.start();
  }
  if (kind === 'pause') {
    const endUs = stage.nowUs + OUTAGE_US;
    victim.freeze(OUTAGE_US);
    return () => stage.sleep(Math.max(0, endUs - stage.nowUs));
  }
  for (const { host } of machines.filter((machine) => machine !== victim)) {
    network.drop(host, victim.host, 4 * OUTAGE_US);
    if (kind !== 'deaf') network.drop(victim.host, host, 4 * OUTAGE_US);
  }
  return () => network.heal();
}

/** Writes several times the limit. Only an error for lack of a quorum is excused, and the data must stay bounded. */
async function overfill(stage: Stage, client: Client, others: readonly Machine[]): Promise<void> {
  const replicas = others.flatMap(({ node }) => node?.replica ?? []);
  for (const replica of replicas) replica.setMemoryLimit(SMALL_LIMIT_BYTES);
  const write = stage.random.pick(WRITERS);
  const count = (400 * others.length) / stage.configuration.keyspace.n;
  for (let at = 0; at < count; at++) {
    await write(client, ['SET', stage.unique('filler').padEnd(2_000, '.'), 'v']);
    await stage.sleep(20_000);
  }
  const isBounded = (): boolean => replicas.every(({ space }) => space.bytes < 2 * SMALL_LIMIT_BYTES);
  await stage.until(isBounded, PURGE_US_MAX);
  if (!isBounded()) stage.report(`tombstones pile up during an outage: ${replicas.map(({ space }) => space.bytes)}`);
}

async function isProbePurged(stage: Stage, client: Client): Promise<boolean> {
  const key = stage.unique('{probe}');
  await client.call('SET', key, 'v');
  await client.call('DEL', key);
  await stage.until(() => isPurged(stage, key), PURGE_US_MAX);
  return isPurged(stage, key);
}

async function playOutage(stage: Stage): Promise<void> {
  const { random, cluster } = stage;
  const { machines } = cluster.small;
  const victim = random.pick(machines);
  const others = machines.filter((machine) => machine !== victim);
  const client = await stage.connect(others);
  const model = new Model(stage);
  const churn = async (keys: readonly string[], steps: number): Promise<void> => {
    for (let step = 0; step < steps; step++) await model.change(client, random.pick(keys));
  };
  const keys = model.add(3);
  for (const key of keys) await model.change(client, key, false);
  await churn(keys, 4);
  stage.excuses = ({ error = '' }) => !/^(?:OOM|IOERR) /.test(error);
  const kind = random.pick(OUTAGES);
  let end = takeAway(stage, victim, kind);
  await stage.sleep(random.below(6 * SECOND_US));
  keys.push(...model.add(2));
  await churn(keys, 10);
  await stage.sleep(5 * SECOND_US);
  // The first tombstone in a partition may only start its inventories.
  const isPurging = (await isProbePurged(stage, client)) || (await isProbePurged(stage, client));
  if (!isPurging) stage.report('no tombstone is purged during an outage');
  const fresh = model.add(2);
  for (const key of fresh) await model.change(client, key, false);
  if (kind === 'brief return') {
    await end();
    await stage.sleep(random.below(2_500_000));
    end = takeAway(stage, victim, kind);
    await stage.sleep(5 * SECOND_US);
  }
  await churn([...keys, ...fresh, ...fresh], 16);
  await stage.sleep(random.below(4 * SECOND_US));
  if (kind !== 'pause' && random.chance(0.25)) {
    for (const [key, held] of model.values) if ((await client.call('DEL', key)).error === undefined) held.clear();
    await overfill(stage, client, others);
  }
  await end();
  await stage.until(() => cluster.isHealthy);
  await cluster.repair();
  await stage.sleep(5 * SECOND_US);
  stage.excuses = undefined;
  await model.check();
}

export function cacheOutage(stage: Stage): Workload {
  return {
    async prepare() {
      for (const machine of stage.cluster.small.machines)
        await stage.callAt(machine, ['CONFIG', 'SET', 'maxmemory', '64mb', 'maxmemory-policy', 'allkeys-lru']);
      await playOutage(stage);
    },
    step: (client) => client.call('PING'),
  };
}
