/** A write that depends on a flushed value is stored nowhere. */
import assert from 'node:assert/strict';
import test from 'ava';
import { Commit } from '../../../cluster/executor/commit.js';
import { KeyReader } from '../../../cluster/executor/key-reader.js';
import type { Keys } from '../../../cluster/executor/keys.js';
import { toRead } from '../../../cluster/executor/locked-key.js';
import { AHEAD_MS } from '../../../cluster/replicated-config/databases/limits.js';
import { COUNTERS_PER_MS } from '../../../cluster/versioning/hybrid-clock.js';
import { SEED } from '../../run-mode.js';
import { call } from '../fixtures/connection.js';
import { ROW } from '../fixtures/small-cluster.js';
import type { Machine } from '../world/machine.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';

/** Each calls `flush` once, at that point of the next job. */
const MOMENTS: Record<string, (flush: () => void) => void> = {
  'between its read and its run': (flush) => {
    const { resolve } = KeyReader.prototype;
    KeyReader.prototype.resolve = function (...args) {
      KeyReader.prototype.resolve = resolve;
      return resolve.apply(this, args).finally(flush);
    };
  },
  'between its run and its commit': (flush) => {
    const { start } = Commit.prototype;
    Commit.prototype.start = function () {
      Commit.prototype.start = start;
      flush();
      start.call(this);
    };
  },
};

for (const [moment, schedule] of Object.entries(MOMENTS)) {
  test.serial(`SET XX does not bring back a key that is flushed ${moment}`, async (t) => {
    const play = async (stage: Stage): Promise<void> => {
      const { cluster, machines } = stage.cluster.small;
      const [leader, origin] = cluster.primariesOf('k', 3);
      await stage.callAt(origin, ['SET', 'k', 'old']);
      await stage.sleep(100_000);
      const counter = leader.node?.hybridClock.next() ?? 0;
      schedule(() => {
        for (const { node } of machines) node?.replica.flushUpTo(0, counter);
      });
      t.is((await stage.callAt(origin, ['SET', 'k', 'new', 'XX'])).error, undefined);
      for (const machine of machines) t.is((await stage.callAt(machine, ['EXISTS', 'k'])).value, 0);
    };
    await onHealthyCluster(3, SEED, play, { ...ROW, r: 3, w: 1 });
  });
}

const REWRITE =
  "for _, key in ipairs(KEYS) do local old = redis.call('get', key) if old then redis.call('set', key, old) end end";

for (const first of ['origin', 'leader'] as const) {
  test.serial(`a script brings back no value if its ${first} is the first to learn of a flush`, async (t) => {
    await onHealthyCluster(3, SEED, async (stage) => {
      const { machines } = stage.cluster.small;
      const [origin, ...leaders] = machines;
      const names = Array.from({ length: 100 }, (_, at) => `k${at}`);
      const keys = leaders.map((leader) => names.find((name) => stage.leaderOf(name) === leader) ?? '');
      for (const key of keys) await stage.callAt(origin, ['SET', key, 'old']);
      await stage.sleep(100_000);
      const counter = (origin.node?.hybridClock.next() ?? 0) + AHEAD_MS * COUNTERS_PER_MS;
      const flush = ({ node }: Machine): void => {
        node?.hybridClock.observe(counter);
        node?.replica.flushUpTo(0, counter);
      };
      flush(first === 'origin' ? origin : leaders[0]);
      const reply = stage.callAt(origin, ['EVAL', REWRITE, 2, ...keys]);
      await stage.sleep(50_000);
      for (const machine of machines) flush(machine);
      t.is((await reply).error, undefined);
      t.is((await stage.callAt(origin, ['EXISTS', ...keys])).value, 0);
    });
  });
}

test.serial('a script does not copy a flushed value to a key that it first uses after the flush', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const [, origin] = stage.cluster.small.cluster.primariesOf('k', 3);
    const session = origin.node?.openSession();
    assert(session !== undefined);
    await stage.callAt(origin, ['HSET', 'k', 'f', 'old']);
    let flushed: Promise<unknown> | undefined;
    const copy = async (tx: Keys): Promise<void> => {
      const exists = await call(tx, 'HEXISTS', 'k', 'f');
      flushed ??= stage.callAt(origin, ['FLUSHALL']);
      await flushed;
      if (exists === ':1') await call(tx, 'HSET', '{k}copy', 'f', 'old');
    };
    const failure = await new Promise((resolve) => {
      const keys = [toRead(session.addressOf(0, Buffer.from('k')))];
      session.transact(keys, (tx, end) => (tx.requireOwnBatch() ? void copy(tx).then(end) : end()), resolve, true);
    });
    t.is(failure, undefined);
    t.is((await stage.callAt(origin, ['EXISTS', 'k', '{k}copy'])).value, 0);
  });
});
