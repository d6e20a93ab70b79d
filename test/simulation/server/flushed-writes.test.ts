/** A write that depends on a flushed value is stored nowhere. */
import test from 'ava';
import { Commit } from '../../../cluster/executor/commit.js';
import { KeyReader } from '../../../cluster/executor/key-reader.js';
import { SEED } from '../../run-mode.js';
import { ROW } from '../small-cluster.js';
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
