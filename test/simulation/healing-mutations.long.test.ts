/**
 * As `mutations.test.ts`, for what can only be broken in the class itself: one at a time, in a process of its own, so that
 * no other run meets the broken class.
 */
import test, { type ExecutionContext } from 'ava';
import { MerkleForest } from '../../cluster/repair/anti-entropy/merkle-forest.js';
import { LocalReaping } from '../../cluster/repair/tombstones/local-reaping.js';
import { ROUND_DROP, ROUND_DROP_YOUNG } from '../../cluster/repair/tombstones/reap-request.js';
import { BUSY_MS } from './busy.js';
import { FORGETFUL, USUAL } from './draw.js';
import { type Broken, findViolation } from './find-violation.js';

test.serial('a tree that is not updated is found out', async (t) => {
  t.timeout(BUSY_MS);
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

/** Whoever is asked agrees with what the first primary wants to forget. */
function agreeToAll(t: ExecutionContext): void {
  const { runRound } = LocalReaping.prototype;
  LocalReaping.prototype.runRound = async function (round, partition, candidates) {
    if (round === ROUND_DROP || round === ROUND_DROP_YOUNG) await runRound.call(this, round, partition, candidates);
    return candidates.map(() => true);
  };
  t.teardown(() => Object.assign(LocalReaping.prototype, { runRound }));
}

const FORGOTTEN_TOO_SOON: Broken = {
  nodes: 3,
  durability: 'fsync',
  faults: ['isolate', 'stall', 'partition'],
  workload: { keys: 60, readPercent: 5 },
  exchangePeriodMs: 10_000,
  readsRepair: false,
};

test.serial(
  'a reaper that does not mind what the other primaries hold is found to bring deleted values back',
  async (t) => {
    t.timeout(BUSY_MS);
    agreeToAll(t);
    t.truthy(await findViolation(t, { ...FORGOTTEN_TOO_SOON, times: FORGETFUL, firstSeed: 7_003 }, /^resurrection/));
  },
);

test.serial('a cache that does not mind what others hold is found to bring evicted values back', async (t) => {
  t.timeout(BUSY_MS);
  agreeToAll(t);
  t.truthy(
    await findViolation(t, { ...FORGOTTEN_TOO_SOON, times: USUAL, evicts: true, firstSeed: 7_034 }, /^resurrection/),
  );
});
