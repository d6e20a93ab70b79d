/**
 * Nodes come and go, without other faults. So a get must find every write that was acknowledged before it began,
 * whichever node is asked (R + W > N). Clients read back their writes at once and through other nodes, while replicas
 * receive them at very different times.
 */
import test from 'ava';
import type { Placement } from '../../cluster/placement/placement.js';
import { longTest } from '../long-test.js';
import { byMode, sampledVariants } from '../run-mode.js';
import { BUSY_MS } from './busy.js';
import { USUAL } from './draw.js';
import { type Broken, findViolation } from './find-violation.js';
import { simulate } from './simulation.js';

const FIRST_SEED = 7_000;
const SEEDS = byMode(1, 4);

const ORDERLY: Broken = {
  isElastic: true,
  uneven: true,
  nodes: 4,
  durability: 'fsync',
  times: USUAL,
  pace: 0.25,
  faults: ['join', 'leave'],
  workload: { keys: 4, readPercent: 50 },
  readsRepair: false,
  durationMs: 24_000,
};

/** With R = N and W = 1, a put ends when the coordinator and the receivers have it. */
const ONE_WRITTEN: Broken = { ...ORDERLY, keyspaces: (rows) => rows.map((row) => ({ ...row, r: row.n, w: 1 })) };

for (const [name, orderly] of sampledVariants(Object.entries({ ORDERLY, ONE_WRITTEN }), 2)) {
  test.serial(`reads are fresh while partitions move: ${name}`, async (t) => {
    t.timeout(BUSY_MS);
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      const { violations } = await simulate({ seed, durationMs: 24_000, ...orderly });
      t.deepEqual(violations, []);
    }
  });
}

/** Ignores that the partition is moving: only the primaries are written to. */
function withoutBeside({ targets, written, n, ...rest }: Placement): Placement {
  const left = targets.filter((_, place) => place < n || place >= written);
  const ownPosition = left.findIndex(({ peer }) => peer === undefined);
  return { ...rest, targets: left, n, receivers: 0, retiring: 0, written: n, ownPosition, isOwn: rest.isPrimary };
}

longTest(
  'puts that go to those alone that a coordinator takes for the primaries are found to be missed by reads',
  async (t) => {
    t.timeout(BUSY_MS);
    const broken: Broken = {
      ...ONE_WRITTEN,
      firstSeed: 7_007,
      tampering: {
        node(_machine, { routes }) {
          const placement = routes.placement.bind(routes);
          routes.placement = (partition, n) => withoutBeside(placement(partition, n));
        },
      },
    };
    t.truthy(await findViolation(t, broken, /^stale read/));
  },
);
