/** Fifty workers, each with its own connection, that are blocked in `BRPOP` when their jobs arrive. */
import { pause } from '../../../harness/processes/wait.js';
import { JobTally, NO_FAULTS } from './job-tally.js';
import { CONCURRENCY, INSTANCES, type Life, range, until } from './life.js';

const [PLAIN, HIGH, LOW] = ['queue:plain', 'queue:high', 'queue:low'];
const STOP = 'stop';
const PUSH_JOBS_MAX = 10_000;

export async function runBrpop(life: Life): Promise<void> {
  const { burst, backlog } = life.sizes;
  const tally = new JobTally(CONCURRENCY);
  const [producers, workers] = [INSTANCES, CONCURRENCY].map((count) =>
    range(count).map((index) => life.connect(index)),
  );
  await Promise.all([...producers, ...workers].map((client) => client.ping()));

  /** Returns the function that stops the workers. */
  const startWorkers = (...keys: string[]): (() => Promise<unknown>) => {
    const loops = workers.map(async (worker) => {
      for (;;) {
        const popped = await worker.brpop(keys, 0);
        if (popped === null) throw new Error('BRPOP without a timeout has timed out');
        if (popped[1] === STOP) return;
        tally.record(Number(popped[1]));
        life.progress();
      }
    });
    return () => Promise.all([producers[0].lpush(keys[0], ...workers.map(() => STOP)), ...loops]);
  };
  const push = async (key: string, ids: number[]): Promise<void> => {
    while (ids.length > 0) await producers[0].lpush(key, ...ids.splice(0, PUSH_JOBS_MAX));
  };
  const drain = (name: string, jobs: number, produce: () => Promise<unknown>): Promise<void> =>
    life.phase(name, jobs, NO_FAULTS, async () => {
      await produce();
      await until(() => tally.isComplete);
      return tally.takeFaults();
    });

  const stopPlain = startWorkers(PLAIN);
  await life.idle();
  await drain('burst', burst, () =>
    life.requests(burst, (index) => producers[index % INSTANCES].lpush(PLAIN, ...tally.create('low', 1))),
  );
  await pause(life.settings.idleMs);
  await drain('backlog', backlog, () => push(PLAIN, tally.create('low', backlog)));
  await stopPlain();

  const stopPrioritized = startWorkers(HIGH, LOW);
  await pause(life.settings.idleMs);
  await drain('priorities', backlog, async () => {
    await push(HIGH, tally.create('high', Math.ceil(backlog / 2)));
    await push(LOW, tally.create('low', Math.floor(backlog / 2)));
  });
  await life.phase('clean-up', CONCURRENCY, { lists: 0, ...NO_FAULTS }, async () => {
    await stopPrioritized();
    return { lists: await producers[1].exists(PLAIN, HIGH, LOW), ...tally.takeFaults() };
  });
}
