/** Tests the order and the cost of blocking on several keys, which Celery uses for priorities. */
import test from 'ava';
import { SEED } from '../../run-mode.js';
import { onHealthyCluster } from './healthy-cluster.js';
import type { Stage } from './stage.js';

const KEYS = ['urgent', 'high', 'normal', 'low'];

function jobCount({ cluster }: Stage): number {
  return cluster.small.machines.reduce((sum, { node }) => sum + (node?.counters.coordinated_modifies ?? 0), 0);
}

test.serial(
  'a worker pops from its first non-empty list, and reads no later one while that has a backlog',
  async (t) => {
    await onHealthyCluster(5, SEED, async (stage) => {
      const { random } = stage;
      const [producer, worker] = [await stage.connect(), await stage.connect()];
      const lists = KEYS.map((): string[] => []);
      let last = -1;
      for (let round = 0; round < 200; round++) {
        while (lists.flat().length === 0 || random.below(3) === 0) {
          const [at, element] = [random.pick([0, 0, 1, 2, 3]), stage.unique('job')];
          lists[at].push(element);
          await producer.call('LPUSH', KEYS[at], element);
        }
        const [at, before] = [lists.findIndex(({ length }) => length > 0), jobCount(stage)];
        t.deepEqual((await worker.call('BRPOP', ...KEYS, 1)).value, [KEYS[at], lists[at].shift()]);
        if (at === last) t.is(jobCount(stage) - before, at + 1);
        else t.true(jobCount(stage) - before <= KEYS.length + 1);
        last = at;
      }
    });
  },
);

test.serial('an idle worker blocks again without a job, and reads only the keys before the one that wakes it', (t) =>
  onHealthyCluster(3, SEED, async (stage) => {
    const [producer, worker] = [await stage.connect(), await stage.connect()];
    for (const key of KEYS) await producer.call('LLEN', key);
    await worker.call('BRPOP', ...KEYS, 0.01);
    for (let round = 0; round < 20; round++) {
      const [at, before] = [stage.random.below(KEYS.length), jobCount(stage)];
      const popped = worker.call('BRPOP', ...KEYS, 0);
      await stage.sleep(50_000);
      t.is(jobCount(stage), before);
      await producer.call('LPUSH', KEYS[at], 'job');
      t.deepEqual((await popped).value, [KEYS[at], 'job']);
      t.is(jobCount(stage) - before, 1 + at + 1);
    }
    await producer.call('SET', KEYS[1], 'text');
    t.regex((await worker.call('BRPOP', ...KEYS, 0)).error ?? '', /^WRONGTYPE/);
    stage.cluster.small.violations.length = 0;
  }),
);

test.serial('a blocked reader of two streams gets the earlier entry, however late one of its reads is', async (t) => {
  await onHealthyCluster(3, SEED, async (stage) => {
    const { machines, network } = stage.cluster.small.cluster;
    const keyAt = (at: number): string => {
      for (let key = stage.unique('s'); ; key = stage.unique('s')) if (stage.leaderOf(key) === machines[at]) return key;
    };
    const [reader, producer] = [await stage.connect([machines[0]]), await stage.connect([machines[1]])];
    for (let delayUs = 0; delayUs < 4_000; delayUs += 100) {
      const [first, second] = [keyAt(1), keyAt(2)];
      for (const key of [first, second]) await producer.call('XADD', key, '*', 'f', 'old');
      const read = reader.call('XREAD', 'BLOCK', 0, 'STREAMS', first, second, '$', '$');
      await stage.sleep(delayUs);
      network.stall(machines[0].host, machines[2].host, 30_000);
      await stage.sleep(10_000);
      await producer.call('XADD', first, '*', 'f', 'earlier');
      await producer.call('XADD', second, '*', 'f', 'later');
      // If the stall has delayed the lookup of `$`, the reader is not blocked yet.
      await stage.sleep(50_000);
      await producer.call('XADD', first, '*', 'f', 'earlier');
      t.regex(JSON.stringify((await read).value), /earlier/);
    }
  });
});
