/** Mutation tests for the flush checks: disabling any rule of the flush protocol must be detected. */
import test from 'ava';
import { Watermarks } from '../../../cluster/storage/counts/watermarks.js';
import { longTest } from '../../long-test.js';
import { byMode } from '../../run-mode.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { findViolation, type MutationOptions } from './find-violation.js';
import { simulate } from './simulation.js';

const FLUSHES: MutationOptions = {
  faults: ['flush', 'kill', 'isolate'],
  nodes: 4,
  durability: 'log',
  workload: { keys: 4, readPercent: 5 },
};

test.serial('flushes keep their guarantees while nodes are down or partitioned', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  for (let seed = 7_000; seed < 7_000 + byMode(1, 4); seed++) {
    const { violations } = await simulate({ seed, durationMs: 5_000, isElastic: false, ...FLUSHES });
    t.deepEqual(violations, []);
  }
});

longTest('detects nodes that do not exchange database state when they connect', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const tampering: MutationOptions['tampering'] = {
    node(_machine, { databases }) {
      databases.greet = () => undefined;
    },
  };
  t.truthy(
    await findViolation(
      t,
      { ...FLUSHES, tampering, firstSeed: 7_002 },
      /^(no agreement about databases|no convergence)/,
    ),
  );
});

longTest('detects a replica that accepts flushed data from its peers', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const { isFlushed, survivorsOf } = Watermarks.prototype;
  let isMerging = false;
  Watermarks.prototype.isFlushed = function (db, object) {
    return !isMerging && isFlushed.call(this, db, object);
  };
  Watermarks.prototype.survivorsOf = function (db, object) {
    return isMerging ? object : survivorsOf.call(this, db, object);
  };
  const tampering: MutationOptions['tampering'] = {
    node(_machine, { replica }) {
      const merge = replica.merge.bind(replica);
      replica.merge = (...write) => {
        isMerging = true;
        const answer = merge(...write);
        isMerging = false;
        return answer;
      };
    },
  };
  try {
    // An isolated node later receives data from before a flush. With many keys, some of it is never overwritten.
    const workload = { keys: 60, readPercent: 5 };
    const often: MutationOptions = { ...FLUSHES, faults: ['flush', 'isolate'], workload, tampering, firstSeed: 7_014 };
    t.truthy(await findViolation(t, often, /^(outlived a flush|no convergence)/));
  } finally {
    Object.assign(Watermarks.prototype, { isFlushed, survivorsOf });
  }
});

longTest('detects a flush watermark that is below earlier acknowledged writes', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const tampering: MutationOptions['tampering'] = {
    node(_machine, { replica }) {
      const flushUpTo = replica.flushUpTo.bind(replica);
      replica.flushUpTo = (db, counter) => flushUpTo(db, counter - 10_000_000);
    },
  };
  t.truthy(await findViolation(t, { ...FLUSHES, tampering, firstSeed: 7_003 }, /^outlived a flush/));
});

longTest('detects a node that keeps minting dots below the flush watermark', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const tampering: MutationOptions['tampering'] = {
    node(_machine, { databases, replica }) {
      // Raise the watermark in the replica only, without advancing the node's clock.
      const { flush } = databases;
      databases.flush = async (dbs) => {
        const upTo = await flush.call(databases, dbs);
        if (typeof upTo === 'number') for (const db of dbs) replica.flushUpTo(db, upTo + 5_000_000);
        return upTo;
      };
    },
  };
  t.truthy(
    await findViolation(t, { ...FLUSHES, tampering, firstSeed: 7_001 }, /^(lost write|stale read|no convergence)/),
  );
});
