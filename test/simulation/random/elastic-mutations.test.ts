/**
 * Mutation tests for rebalancing (see `mutations.long.test.ts`). Each injected bug that loses data of a moving
 * partition must be detected within a few seeds.
 */
import test from 'ava';
import { type ElasticMembership, isElastic } from '../../../cluster/membership/membership.js';
import type { ClusterNode } from '../../../cluster/node.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import type { WriteWaiter } from '../../../cluster/storage/replica/replica.js';
import { versionFingerprint } from '../../../cluster/versioning/encoded.js';
import { longTest } from '../../long-test.js';
import { byMode } from '../../run-mode.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import type { Tampering } from '../world/machine.js';
import { putAsFallback, putAsPrimary } from './displaced-primaries.js';
import { findViolation, type MutationOptions } from './find-violation.js';
import { simulate } from './simulation.js';

const FIRST_SEED = 7_000;
const IGNORE_RESULT: WriteWaiter = { stored: () => undefined };

const MOVES: MutationOptions = {
  isElastic: true,
  nodes: 4,
  durability: 'fsync',
  gentle: true,
  pace: 1,
  faults: ['join', 'leave'],
  workload: { keys: 60, readPercent: 5 },
  durationMs: 6_000,
};

/** Old owners die instead of handing off their data, and neither anti-entropy nor read repair fills the gaps. */
const LOSSES: MutationOptions = {
  ...MOVES,
  faults: ['forget', 'replace', 'join'],
  exchangePeriodMs: 0,
  readsRepair: false,
};

/**
 * After each membership change, calls `act` for every partition and N, with whether this node should hold it and
 * whether it does.
 */
function afterChanges(
  node: ClusterNode,
  act: (membership: ElasticMembership, partition: Partition, n: number, isWanted: boolean, holds: boolean) => void,
): void {
  const { membership } = node;
  if (!isElastic(membership)) return;
  const ns = new Set(node.keyspaces.rows().map(({ n }) => n));
  membership.onChange(() => {
    if (membership.state() !== 'member') return;
    const ring = membership.ring();
    for (let i = 0; i < ring.partitionCount; i++) {
      const partition = i as Partition;
      const list = ring.preferenceList(partition);
      for (const n of ns) {
        const isWanted = list.slice(0, n).includes(membership.self.id);
        act(membership, partition, n, isWanted, membership.holds(membership.self.id, partition, n));
      }
    }
  });
}

for (const [name, moves] of Object.entries({ MOVES, LOSSES })) {
  longTest(`the rebalancing seeds pass without a mutation: ${name}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    for (let seed = FIRST_SEED; seed < FIRST_SEED + byMode(1, 3); seed++) {
      const { violations } = await simulate({ seed, durationMs: 5_000, ...moves });
      t.deepEqual(violations, []);
    }
  });
}

longTest('detects a new owner that declares a partition without having fetched it', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const broken: MutationOptions = {
    ...LOSSES,
    tampering: {
      node: (_machine, node) =>
        afterChanges(node, (membership, partition, n, isWanted, holds) => {
          if (isWanted && !holds) void membership.declare([{ partition, n, holds: true }]);
        }),
    },
  };
  t.truthy(await findViolation(t, broken, /^(no convergence|lost write)/));
});

longTest('detects lost writes when a former owner drops a partition without handing it off', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const broken: MutationOptions = {
    ...MOVES,
    firstSeed: 7_001,
    tampering: {
      node: (_machine, node) =>
        afterChanges(node, (membership, partition, n, isWanted, holds) => {
          if (isWanted || !holds) return;
          void membership.declare([{ partition, n, holds: false }]);
          void node.replica.scans.scanPartition(partition, (rows) => {
            for (const { address, record } of rows)
              node.replica.drop(address, versionFingerprint(record), IGNORE_RESULT);
            return true;
          });
        }),
    },
  };
  t.truthy(await findViolation(t, broken, /^lost write/));
});

longTest('detects puts that are not sent to the node receiving a partition', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const broken: MutationOptions = {
    ...LOSSES,
    firstSeed: 7_003,
    tampering: {
      node(_machine, { routes }) {
        const placement = routes.placement.bind(routes);
        routes.placement = (partition, n) => {
          const placed = placement(partition, n);
          const targets = placed.targets.filter(
            (_, position) => position < placed.n || position >= placed.n + placed.receivers,
          );
          return { ...placed, targets, receivers: 0, written: placed.written - placed.receivers };
        };
      },
    },
  };
  t.truthy(await findViolation(t, broken, /^no convergence/));
});

/** Mutation: a node mints all dots with its first actor id, instead of taking a new one after data has moved away. */
const ONE_ACTOR: Tampering = {
  node(_machine, { replica }) {
    const minting = replica.mintingActor.bind(replica);
    let first: Buffer | undefined;
    replica.mintingActor = (object) => {
      first ??= minting(object);
      return first;
    };
  },
};

test.serial('no write is lost when a node is the fallback for a key that was moved away from it', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const { again, lost } = await putAsFallback({});
  t.true(again > 0);
  t.deepEqual(lost, []);
});

longTest('detects lost writes when an actor id is reused for a key that was moved away', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const { again, lost } = await putAsFallback(ONE_ACTOR);
  t.is(lost.length, again);
});

longTest(
  'reusing an actor id is harmless for a partition that moves back, since its rows arrive before any write',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    for (const tampering of [{}, ONE_ACTOR]) {
      const { again, lost } = await putAsPrimary(tampering);
      t.true(again > 0);
      t.deepEqual(lost, []);
    }
  },
);
