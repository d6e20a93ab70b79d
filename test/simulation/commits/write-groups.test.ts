/**
 * Tests that rows written together appear atomically in each replica's memory, and that a transaction's rows are also
 * atomic on the disk of a killed replica.
 */
import test from 'ava';
import type { ClusterNode } from '../../../cluster/node.js';
import { BUFFER, LOG, PENDING } from '../../../cluster/storage/replica/replica.js';
import { decodeObject } from '../../../cluster/versioning/codec.js';
import { type Dot, hasSeen } from '../../../cluster/versioning/object.js';
import { longTest } from '../../long-test.js';
import { byMode } from '../../run-mode.js';
import { ScriptedCluster } from '../fixtures/scripted-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { viewOf } from '../world/disk-view.js';
import type { Machine, Tampering } from '../world/machine.js';
import { Prng } from '../world/prng.js';
import { DB } from '../world/row-name.js';

const KEYS = 8;
const KILLS = 6;
const POLLS_MAX = 12;
const LONG_BYTES = 3_000;

/** Rows written together, with the dot of each. */
interface Group {
  readonly rows: readonly { readonly key: string; readonly dot: Dot }[];
  readonly isAllOrNothing: boolean;
}

/**
 * Records every group that is written. If `isMutated` is set, replicas log the first row immediately and only buffer
 * the others.
 */
function recordGroups(groups: Group[], isMutated: boolean): Tampering {
  const seen = new Set<string>();
  return {
    node(_machine: Machine, { replica }: ClusterNode) {
      const writeTogether = replica.writeTogether.bind(replica);
      replica.writeTogether = (rows, merges, durability, waiter) => {
        const { addresses, objects, isAtomic } = rows;
        const written = addresses.map(({ key }, at) => ({ key, dot: newestDot(objects[at]) }));
        const names = written.map(({ key, dot }) => `${key} ${dot.actor} ${dot.counter}`);
        // Record a group only once. Every replica receives it, and a retry may combine it with rows of other groups.
        const isNew = names.every((name) => !seen.has(name));
        if (addresses.every(({ db }) => db === DB) && isNew) groups.push({ rows: written, isAllOrNothing: isAtomic });
        for (const name of names) seen.add(name);
        if (!isMutated || !merges) return writeTogether(rows, merges, durability, waiter);
        const ignoreResult = { stored: () => undefined };
        for (const [at, address] of addresses.entries()) {
          replica.merge(address, objects[at], at === 0 ? LOG : BUFFER, at === 0 ? waiter : ignoreResult);
        }
        return PENDING;
      };
      replica.mergeInMemory = (rows, durability, waiter) => replica.writeTogether(rows, true, durability, waiter);
    },
  };
}

function newestDot(object: Buffer): Dot {
  const [newest] = decodeObject(object).siblings;
  if (newest === undefined) throw new Error('a group writes nothing');
  return newest.dot;
}

/** Describes the groups that are only partly present. */
function tornGroups(groups: readonly Group[], recordOf: (key: string) => Buffer | null | undefined): string[] {
  const clocks = new Map<string, ReturnType<typeof decodeObject>['clock']>();
  for (let key = 0; key < KEYS; key++) {
    const record = recordOf(`${key}`);
    if (record) clocks.set(`${key}`, decodeObject(record).clock);
  }
  return groups.flatMap(({ rows }) => {
    const held = rows.filter(({ key, dot }) => hasSeen(clocks.get(key) ?? new Map(), dot));
    const isAllOrNothing = held.length === 0 || held.length === rows.length;
    return isAllOrNothing ? [] : [`${held.map(({ key }) => key)} of ${rows.map(({ key }) => key)}`];
  });
}

/**
 * Writes groups through all nodes while killing one node at a time. Returns the torn groups found and the number of
 * groups written by transactions.
 */
async function run(seed: number, durability: 'buffer' | 'log' | 'fsync', isMutated = false) {
  const random = new Prng(seed);
  const groups: Group[] = [];
  const tampering = recordGroups(groups, isMutated);
  const staged = await ScriptedCluster.begin({
    nodes: 3,
    keys: KEYS,
    sloppy: true,
    tampering,
    reconcile: 'newest',
    durability,
  });
  const { cluster } = staged;
  const found: string[] = [];
  let count = 0;
  let values = 0;
  const write = ({ node }: Machine): void => {
    const session = node?.openSession();
    if (session === undefined) return;
    const keys = new Set(Array.from({ length: random.between(2, 5) }, () => `${random.below(KEYS)}`));
    const value = Buffer.alloc(random.chance(0.3) ? LONG_BYTES : 10, `${values++} `);
    const written = { tombstone: false, expiryMs: 0, value };
    const rows = [...keys].map((key) => ({
      address: session.addressOf(DB, Buffer.from(key)),
      context: undefined,
      written,
    }));
    if (random.chance(0.3)) {
      session.putMany(rows, () => undefined);
      return;
    }
    const wanted = rows.map(({ address }) => ({ address, reads: false }));
    session.transact(
      wanted,
      (within, end) => within.putMany(rows, end),
      () => undefined,
    );
  };
  for (let kill = 0; kill < KILLS; kill++) {
    let polls = random.between(1, POLLS_MAX);
    await staged.until('some writes', () => {
      for (const machine of cluster.machines) {
        found.push(
          ...tornGroups(groups, (key) => cluster.recordInMemory(machine, key)).map((torn) => `memory: ${torn}`),
        );
        if (random.chance(0.7)) write(machine);
      }
      return --polls === 0;
    });
    const victim = random.pick(cluster.machines);
    const loss = random.pick(['process', 'power'] as const);
    victim.crash(loss);
    const view = viewOf(victim.disk);
    const atomic = groups.filter(({ isAllOrNothing }) => isAllOrNothing);
    found.push(...tornGroups(atomic, (key) => view.get(key)).map((torn) => `disk: ${torn}`));
    count += atomic.length;
    // The node is repaired key by key, not atomically, so wait for convergence before the next round.
    groups.length = 0;
    victim.start();
    await staged.settle();
  }
  return { found, count };
}

test.serial('no replica holds only part of a write group, whenever it is killed', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  for (const durability of ['buffer', 'log', 'fsync'] as const) {
    for (let seed = 1; seed <= byMode(1, 4); seed++) {
      const { found, count } = await run(seed, durability);
      t.deepEqual(found, [], `seed ${seed}, ${durability}`);
      t.true(count > 20);
    }
  }
});

longTest('detects a replica that stores the rows of a write group one by one', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  for (let seed = 1; seed <= 20; seed++) {
    const { found } = await run(seed, 'buffer', true);
    if (found.length === 0) continue;
    t.log(`seed ${seed}: ${found[0]}`);
    t.pass();
    return;
  }
  t.fail('no seed detected the mutation');
});
