/**
 * Nodes join and leave with no other faults, so with R + W > N a get through any node must see every write acknowledged
 * before it began. Clients read their writes back immediately through other nodes, under high network jitter.
 */
import test from 'ava';
import type { Placement } from '../../../cluster/placement/placement.js';
import { longTest } from '../../long-test.js';
import { byMode, sampledVariants } from '../../run-mode.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { findViolation, type MutationOptions } from './find-violation.js';
import { DEFAULT_TIMES } from './random-config.js';
import { simulate } from './simulation.js';

const FIRST_SEED = 7_000;
const SEEDS = byMode(1, 2);

const ORDERLY: MutationOptions = {
  isElastic: true,
  uneven: true,
  nodes: 4,
  durability: 'fsync',
  times: DEFAULT_TIMES,
  pace: 0.25,
  faults: ['join', 'leave'],
  workload: { keys: 4, readPercent: 50 },
  readsRepair: false,
  durationMs: 24_000,
};

/** With R = N and W = 1, a put is acknowledged once the coordinator and the nodes receiving the partition have it. */
const ONE_WRITTEN: MutationOptions = {
  ...ORDERLY,
  keyspaces: (rows) => rows.map((row) => ({ ...row, r: row.n, w: 1 })),
};

for (const [name, orderly] of sampledVariants(Object.entries({ ORDERLY, ONE_WRITTEN }), 2)) {
  test.serial(`reads are fresh while partitions move: ${name}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      const { violations } = await simulate({ seed, durationMs: 24_000, ...orderly });
      t.deepEqual(violations, []);
    }
  });
}

/** Mutation: ignores that the partition is moving and writes only to the primaries. */
function primariesOnly({ targets, written, n, ...rest }: Placement): Placement {
  const left = targets.filter((_, position) => position < n || position >= written);
  const ownPosition = left.findIndex(({ peer }) => peer === undefined);
  return { ...rest, targets: left, n, receivers: 0, retiring: 0, written: n, ownPosition, isOwn: rest.isPrimary };
}

longTest(
  'detects stale reads when puts during rebalancing go only to the primaries known to the coordinator',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const broken: MutationOptions = {
      ...ONE_WRITTEN,
      firstSeed: 7_007,
      tampering: {
        node(_machine, { routes }) {
          const placement = routes.placement.bind(routes);
          routes.placement = (partition, n) => primariesOnly(placement(partition, n));
        },
      },
    };
    t.truthy(await findViolation(t, broken, /^stale read/));
  },
);
