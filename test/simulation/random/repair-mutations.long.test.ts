/**
 * Mutation tests for repair and reaping (see `mutations.long.test.ts`). They patch class prototypes, so they run
 * serially in their own process.
 */
import test, { type ExecutionContext } from 'ava';
import { MerkleForest } from '../../../cluster/repair/anti-entropy/merkle-forest.js';
import { LocalReaping } from '../../../cluster/repair/tombstones/local-reaping.js';
import { ROUND_DROP, ROUND_DROP_YOUNG } from '../../../cluster/repair/tombstones/reap-request.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { findViolation, type MutationOptions } from './find-violation.js';
import { DEFAULT_TIMES, SHORT_GRACE } from './random-config.js';

test.serial('detects a Merkle tree that misses updates', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const { changed } = MerkleForest.prototype;
  let changes = 0;
  MerkleForest.prototype.changed = function (key, before, after) {
    if (++changes % 5 > 0) changed.call(this, key, before, after);
  };
  t.teardown(() => {
    MerkleForest.prototype.changed = changed;
  });
  t.truthy(await findViolation(t, { faults: ['isolate'], readsRepair: false }, /^stale tree|^no convergence/));
});

/** Mutation: every replica approves all tombstones that the first primary proposes to reap. */
function agreeToAll(t: ExecutionContext): void {
  const { runRound } = LocalReaping.prototype;
  LocalReaping.prototype.runRound = async function (round, partition, candidates) {
    if (round === ROUND_DROP || round === ROUND_DROP_YOUNG) await runRound.call(this, round, partition, candidates);
    return candidates.map(() => true);
  };
  t.teardown(() => Object.assign(LocalReaping.prototype, { runRound }));
}

const EARLY_REAPING: MutationOptions = {
  nodes: 3,
  durability: 'fsync',
  faults: ['isolate', 'stall', 'partition'],
  workload: { keys: 60, readPercent: 5 },
  exchangePeriodMs: 10_000,
  readsRepair: false,
};

test.serial('detects resurrected values when the reaper ignores what other primaries hold', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  agreeToAll(t);
  t.truthy(await findViolation(t, { ...EARLY_REAPING, times: SHORT_GRACE, firstSeed: 7_072 }, /^resurrection/));
});

test.serial(
  'detects resurrected values when evicted keys are reaped regardless of what other primaries hold',
  async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    agreeToAll(t);
    t.truthy(
      await findViolation(
        t,
        { ...EARLY_REAPING, times: DEFAULT_TIMES, evicts: true, firstSeed: 7_143 },
        /^resurrection/,
      ),
    );
  },
);
