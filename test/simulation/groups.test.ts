/**
 * What is written together is in the memory of each replica as a whole or not at all. So is what a transaction has written on
 * the disk of one that is killed.
 */
import test from 'ava';
import type { ClusterNode } from '../../cluster/node.js';
import { BUFFER, LOG, PENDING } from '../../cluster/storage/replica/replica.js';
import { decodeObject } from '../../cluster/versioning/codec.js';
import { type Dot, hasSeen } from '../../cluster/versioning/object.js';
import { longTest } from '../long-test.js';
import { byMode } from '../run-mode.js';
import { BUSY_MS } from './busy.js';
import { viewOf } from './disk-view.js';
import type { Machine, Tampering } from './machine.js';
import { Prng } from './prng.js';
import { DB } from './row-name.js';
import { Staged } from './staged.js';

const KEYS = 8;
const KILLS = 6;
const LOOKS_MAX = 12;
const LONG_BYTES = 3_000;

/** A dot for each key that was written. */
interface Group {
  readonly rows: readonly { readonly key: string; readonly dot: Dot }[];
  readonly isWhole: boolean;
}

/** Notes all groups that are written. `breaks`: replicas write the first row at once, and the others with a flush. */
function watching(groups: Group[], breaks: boolean): Tampering {
  const seen = new Set<string>();
  return {
    node(_machine: Machine, { replica }: ClusterNode) {
      const writeTogether = replica.writeTogether.bind(replica);
      replica.writeTogether = (rows, merges, durability, waiter) => {
        const { addresses, objects, isAtomic } = rows;
        const written = addresses.map(({ key }, at) => ({ key, dot: newestDot(objects[at]) }));
        const names = written.map(({ key, dot }) => `${key} ${dot.actor} ${dot.counter}`);
        // Each replica gets it. What is tried again later may have rows of other groups, too.
        const isNew = names.every((name) => !seen.has(name));
        if (addresses.every(({ db }) => db === DB) && isNew) groups.push({ rows: written, isWhole: isAtomic });
        for (const name of names) seen.add(name);
        if (!breaks || !merges) return writeTogether(rows, merges, durability, waiter);
        const unheard = { stored: () => undefined };
        for (const [at, address] of addresses.entries()) {
          replica.merge(address, objects[at], at === 0 ? LOG : BUFFER, at === 0 ? waiter : unheard);
        }
        return PENDING;
      };
    },
  };
}

function newestDot(object: Buffer): Dot {
  const [newest] = decodeObject(object).siblings;
  if (newest === undefined) throw new Error('a group writes nothing');
  return newest.dot;
}

/** The groups of which some rows are there, and others not. */
function halves(groups: readonly Group[], recordOf: (key: string) => Buffer | null | undefined): string[] {
  const clocks = new Map<string, ReturnType<typeof decodeObject>['clock']>();
  for (let key = 0; key < KEYS; key++) {
    const record = recordOf(`${key}`);
    if (record) clocks.set(`${key}`, decodeObject(record).clock);
  }
  return groups.flatMap(({ rows }) => {
    const held = rows.filter(({ key, dot }) => hasSeen(clocks.get(key) ?? new Map(), dot));
    const isWhole = held.length === 0 || held.length === rows.length;
    return isWhole ? [] : [`${held.map(({ key }) => key)} of ${rows.map(({ key }) => key)}`];
  });
}

/** Writes groups at all nodes, and kills one after the other. Gives what was found, and how many groups transactions wrote. */
async function run(seed: number, durability: 'buffer' | 'log' | 'fsync', breaks = false) {
  const random = new Prng(seed);
  const groups: Group[] = [];
  const tampering = watching(groups, breaks);
  const staged = await Staged.begin({ nodes: 3, keys: KEYS, sloppy: true, tampering, reconcile: 'newest', durability });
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
    let looks = random.between(1, LOOKS_MAX);
    await staged.until('some writes', () => {
      for (const machine of cluster.machines) {
        found.push(...halves(groups, (key) => cluster.recordInMemory(machine, key)).map((half) => `memory: ${half}`));
        if (random.chance(0.7)) write(machine);
      }
      return --looks === 0;
    });
    const victim = random.pick(cluster.machines);
    const loss = random.pick(['process', 'power'] as const);
    victim.crash(loss);
    const view = viewOf(victim.disk);
    const whole = groups.filter(({ isWhole }) => isWhole);
    found.push(...halves(whole, (key) => view.get(key)).map((half) => `disk: ${half}`));
    count += whole.length;
    // What it has missed is brought to it key by key, so the next kill waits until all are equal.
    groups.length = 0;
    victim.start();
    await staged.settle();
  }
  return { found, count };
}

test.serial('no replica ever holds half of what was written together, whenever it is killed', async (t) => {
  t.timeout(BUSY_MS);
  for (const durability of ['buffer', 'log', 'fsync'] as const) {
    for (let seed = 1; seed <= byMode(1, 4); seed++) {
      const { found, count } = await run(seed, durability);
      t.deepEqual(found, [], `seed ${seed}, ${durability}`);
      t.true(count > 20);
    }
  }
});

longTest('a replica that stores such rows one by one is found', async (t) => {
  t.timeout(BUSY_MS);
  for (let seed = 1; seed <= 20; seed++) {
    const { found } = await run(seed, 'buffer', true);
    if (found.length === 0) continue;
    t.log(`seed ${seed}: ${found[0]}`);
    t.pass();
    return;
  }
  t.fail('no seed shows it');
});
