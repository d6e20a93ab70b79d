/**
 * Mutation tests, which show that every check of the simulator can fail. Each injects one bug into the simulated nodes,
 * and the matching check must detect it within a few seeds. Without a mutation, the same seeds pass.
 */
import test from 'ava';
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import type { Store } from '../../../cluster/ports/store.js';
import { STORAGE_KIND } from '../../../cluster/storage/disk/layout.js';
import { STORED } from '../../../cluster/storage/replica/replica.js';
import { decodeObject, encodeObject } from '../../../cluster/versioning/codec.js';
import type { VersionedObject } from '../../../cluster/versioning/object.js';
import { byMode } from '../../run-mode.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import type { Machine, Tampering } from '../world/machine.js';
import { Prng } from '../world/prng.js';
import { findViolation, type MutationOptions } from './find-violation.js';
import { type SimulationOptions, simulate } from './simulation.js';

const FIRST_SEED = 7_000;
const DURATION_MS = 5_000;

const DATA_KINDS: readonly number[] = [STORAGE_KIND.data, STORAGE_KIND.tombstone, STORAGE_KIND.journal];

/**
 * Many keys and few reads, so that a write lost with a buffer is not repaired before its key is written again
 * elsewhere.
 */
const QUIET_KEYS_AND_KILLS: MutationOptions = {
  durability: 'buffer',
  faults: ['kill'],
  workload: { keys: 60, readPercent: 5 },
  nodes: 3,
  durationMs: 20_000,
};

function detects(title: string, broken: MutationOptions, expected: RegExp): void {
  test.serial(title, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    t.truthy(await findViolation(t, broken, expected));
  });
}

/** Applies `change` to every object that a replica receives from other nodes. */
function corruptMerges(change: (object: VersionedObject) => VersionedObject): Tampering {
  return {
    node(_machine, { replica }) {
      const merge = replica.merge.bind(replica);
      replica.merge = (address, object, durability, waiter) =>
        merge(address, encodeObject(change(decodeObject(object))), durability, waiter);
    },
  };
}

function quorums(change: Partial<KeyspaceRow>): SimulationOptions['keyspaces'] {
  return (rows) => rows.map((row) => ({ ...row, ...change }));
}

detects(
  'detects lost writes when the store acknowledges without writing',
  {
    ...QUIET_KEYS_AND_KILLS,
    durability: 'log',
    // All three nodes must lose the same key.
    firstSeed: 7_007,
    tampering: {
      store(_machine, store) {
        const write: Store['write'] = store.write.bind(store);
        store.write = (writes, sync, done) => {
          write(
            writes.filter(({ key }) => !DATA_KINDS.includes(key.readUInt8(0))),
            sync,
            done,
          );
        };
        return store;
      },
    },
  },
  /^lost write/,
);

detects(
  'detects lost writes when a merge keeps only the newest sibling',
  { tampering: corruptMerges(({ clock, siblings }) => ({ clock, siblings: siblings.slice(0, 1) })) },
  /^lost write/,
);

detects(
  'detects divergence or resurrection when a merge drops the clock entries of superseded writes',
  {
    tampering: corruptMerges(({ clock, siblings }) => ({
      clock: new Map([...clock].filter(([actor]) => siblings.some(({ dot }) => dot.actor === actor))),
      siblings,
    })),
  },
  /^(resurrection|no convergence)/,
);

detects(
  'detects lost writes when an actor id is reused after a crash',
  {
    ...QUIET_KEYS_AND_KILLS,
    firstSeed: 7_014,
    tampering: {
      world: (machine, world) => ({
        ...world,
        random: {
          ...world.random,
          bytes: (count) => (count === 6 ? fixedIncarnationId(machine) : world.random.bytes(count)),
        },
      }),
    },
  },
  /^lost write/,
);

detects(
  'detects lost writes when an actor id is reused after a disk loss',
  {
    durability: 'fsync',
    faults: ['empty'],
    firstSeed: 7_001,
    workload: { keys: 60, readPercent: 5 },
    nodes: 3,
    durationMs: 20_000,
    tampering: {
      world: (machine, world) => ({
        ...world,
        random: {
          ...world.random,
          bytes: (count) => (count === 6 ? fixedIncarnationId(machine) : world.random.bytes(count)),
        },
      }),
    },
  },
  /^lost write/,
);

const HINTS_ONLY: MutationOptions = {
  isElastic: false,
  nodes: 3,
  faults: ['stop'],
  exchangePeriodMs: 0,
  readsRepair: false,
  gentle: true,
};

test.serial('hinted handoff alone brings restarted nodes up to date', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  // Skip the first seed. There a node stops before writing an increment that the leader delegated to it, so the write
  // is unacknowledged and has no hint.
  for (let seed = FIRST_SEED + 1; seed <= FIRST_SEED + byMode(1, 5); seed++) {
    const { violations } = await simulate({ seed, durationMs: DURATION_MS, ...HINTS_ONLY });
    t.deepEqual(violations, []);
  }
});

detects(
  'detects divergence when hints are dropped',
  {
    ...HINTS_ONLY,
    firstSeed: 7_088,
    tampering: {
      node(_machine, { hints }) {
        hints.keep = () => STORED;
      },
    },
  },
  /^no convergence/,
);

detects(
  'detects lost writes when the write quorum is one too small',
  { ...QUIET_KEYS_AND_KILLS, keyspaces: quorums({ w: 1 }), firstSeed: 7_029 },
  /^lost write/,
);

detects(
  'detects stale reads when the write quorum is one too small',
  { firstSeed: 7_012, durability: 'fsync', keyspaces: quorums({ w: 1, r: 2 }) },
  /^stale read/,
);

detects(
  'detects stale reads when the read quorum is one too small',
  { firstSeed: 7_012, durability: 'fsync', keyspaces: quorums({ w: 2, r: 1 }) },
  /^stale read/,
);

detects(
  'detects divergence when a replica acknowledges without storing',
  {
    tampering: {
      node(machine, { replica }) {
        if (machine.host === 'n2') replica.merge = () => STORED;
      },
    },
  },
  /^no convergence/,
);

detects(
  'detects a replica that corrupts values',
  {
    tampering: corruptMerges(({ clock, siblings }) => ({
      clock,
      siblings: siblings.map((sibling) => ({ ...sibling, value: Buffer.from(sibling.value.toString().toUpperCase()) })),
    })),
  },
  /^invention/,
);

detects(
  'detects a replica that never completes some writes',
  {
    tampering: {
      node(_machine, { replica }) {
        let stores = 0;
        const store = replica.store.bind(replica);
        replica.store = (address, record, durability, waiter) => {
          const notified = ++stores % 10 === 0 ? { stored: () => undefined } : waiter;
          return store(address, record, durability, notified);
        };
      },
    },
    durability: 'fsync-one',
  },
  /^no answer/,
);

test.serial('the mutation seeds pass without a mutation', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  for (let seed = FIRST_SEED; seed < FIRST_SEED + byMode(1, 10); seed++) {
    const { violations } = await simulate({ seed, durationMs: DURATION_MS, isElastic: false });
    t.deepEqual(violations, []);
  }
});

/**
 * Returns the same incarnation id for every start of a machine, which makes it reuse actor ids (forbidden by decision
 * 4).
 */
function fixedIncarnationId({ host }: Machine): Buffer {
  return new Prng(Number(host.slice(1))).bytes(6);
}

detects(
  'detects a wrong sum when increments are applied twice',
  {
    tampering: {
      node(_machine, node) {
        const open = node.openSession.bind(node);
        node.openSession = () => {
          const session = open();
          const modify = session.modify.bind(session);
          session.modify = (address, change, state, done) => {
            if (change.kind === 'increment') modify(address, change, undefined, () => undefined);
            modify(address, change, state, done);
          };
          return session;
        };
      },
    },
  },
  /^wrong sum/,
);
