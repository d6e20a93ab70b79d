/** Tests the order and the cost of blocking pops from several lists, which Celery uses for priorities. */
import test from 'ava';
import { SEED } from '../../run-mode.js';
import { onHealthyCluster } from './healthy-cluster.js';

const KEYS = ['urgent', 'high', 'normal', 'low'];

test.serial(
  'a worker pops from its first non-empty list, and reads no other while the first has a backlog',
  async (t) => {
    await onHealthyCluster(5, SEED, async (stage) => {
      const { cluster, random } = stage;
      const [producer, worker] = [await stage.connect(), await stage.connect()];
      const jobCount = (): number =>
        cluster.small.machines.reduce((sum, { node }) => sum + (node?.counters.coordinated_modifies ?? 0), 0);
      const lists = KEYS.map((): string[] => []);
      let wasFirst = false;
      for (let round = 0; round < 200; round++) {
        while (lists.flat().length === 0 || random.below(3) === 0) {
          const [at, element] = [random.pick([0, 0, 1, 2, 3]), stage.unique('job')];
          lists[at].push(element);
          await producer.call('LPUSH', KEYS[at], element);
        }
        const [at, before] = [lists.findIndex(({ length }) => length > 0), jobCount()];
        t.deepEqual((await worker.call('BRPOP', ...KEYS, 1)).value, [KEYS[at], lists[at].shift()]);
        if (at === 0) t.is(jobCount() - before, wasFirst ? 1 : KEYS.length + 1);
        wasFirst = at === 0;
      }
    });
  },
);
