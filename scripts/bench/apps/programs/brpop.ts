/**
 * Fifty workers, each with its own connection, that are blocked in `BRPOP`, `BRPOPLPUSH` or `XREADGROUP` when their
 * jobs arrive.
 */
import type { Redis } from 'ioredis';
import { pause } from '../../../harness/processes/wait.js';
import { JobTally, NO_FAULTS } from './job-tally.js';
import { CONCURRENCY, INSTANCES, type Life, range, until } from './life.js';

const [PLAIN, HIGH, LOW] = ['queue:plain', 'queue:high', 'queue:low'];
const [WORKING, STREAM, GROUP] = ['queue:working', 'queue:stream', 'workers'];
const STOP = 'stop';
const PUSH_JOBS_MAX = 10_000;

/** Waits for a job and returns its id. */
type Take = (worker: Redis, index: number) => Promise<string | undefined>;

const popFrom =
  (...keys: string[]): Take =>
  async (worker) =>
    (await worker.brpop(keys, 0))?.[1];

const moveAndRemove: Take = async (worker) => {
  const id = await worker.brpoplpush(PLAIN, WORKING, 0);
  return id !== null && (await worker.lrem(WORKING, 1, id)) === 1 ? id : undefined;
};

const readAndAcknowledge: Take = async (worker, index) => {
  const reply = await worker.xreadgroup(
    'GROUP',
    GROUP,
    `worker${index}`,
    'COUNT',
    1,
    'BLOCK',
    0,
    'STREAMS',
    STREAM,
    '>',
  );
  const [[, [[entry, [, id]]]]] = reply as [string, [string, string[]][]][];
  return (await worker.xack(STREAM, GROUP, entry)) === 1 ? id : undefined;
};

export async function runBrpop(life: Life): Promise<void> {
  const { burst, backlog } = life.sizes;
  const tally = new JobTally(CONCURRENCY);
  const [producers, workers] = [INSTANCES, CONCURRENCY].map((count) =>
    range(count).map((index) => life.connect(index)),
  );
  await Promise.all([...producers, ...workers].map((client) => client.ping()));

  const push = async (key: string, ids: (number | string)[]): Promise<void> => {
    if (key === STREAM) await Promise.all(ids.map((id) => producers[0].xadd(key, '*', 'job', id)));
    else while (ids.length > 0) await producers[0].lpush(key, ...ids.splice(0, PUSH_JOBS_MAX));
  };
  /** Returns the function that stops the workers, through `key`. */
  const startWorkers = (key: string, take: Take): (() => Promise<unknown>) => {
    const loops = workers.map(async (worker, index) => {
      for (;;) {
        const id = await take(worker, index);
        if (id === undefined) throw new Error('a wait without a timeout has ended, or its job has vanished');
        if (id === STOP) return;
        tally.record(Number(id));
        life.progress();
      }
    });
    const stops = workers.map(() => STOP);
    return () => Promise.all([push(key, stops), ...loops]);
  };
  const drain = (name: string, jobs: number, produce: () => Promise<unknown>): Promise<void> =>
    life.phase(name, jobs, NO_FAULTS, async () => {
      await produce();
      await until(() => tally.isComplete);
      return tally.takeFaults();
    });

  const stopPlain = startWorkers(PLAIN, popFrom(PLAIN));
  await life.idle();
  await drain('burst', burst, () =>
    life.requests(burst, (index) => producers[index % INSTANCES].lpush(PLAIN, ...tally.create('low', 1))),
  );
  await pause(life.settings.idleMs);
  await drain('backlog', backlog, () => push(PLAIN, tally.create('low', backlog)));
  await stopPlain();

  await producers[0].xgroup('CREATE', STREAM, GROUP, '$', 'MKSTREAM');
  for (const [name, key, take] of [
    ['moves', PLAIN, moveAndRemove],
    ['group', STREAM, readAndAcknowledge],
  ] as const) {
    const stop = startWorkers(key, take);
    await pause(life.settings.idleMs);
    const jobs = Math.ceil(backlog / 4);
    await drain(name, jobs, () => push(key, tally.create('low', jobs)));
    await stop();
  }

  const stopPrioritized = startWorkers(HIGH, popFrom(HIGH, LOW));
  await pause(life.settings.idleMs);
  await drain('priorities', backlog, async () => {
    await push(HIGH, tally.create('high', Math.ceil(backlog / 2)));
    await push(LOW, tally.create('low', Math.floor(backlog / 2)));
  });
  await life.phase('clean-up', CONCURRENCY, { lists: 0, ...NO_FAULTS }, async () => {
    await stopPrioritized();
    return { lists: await producers[1].exists(PLAIN, HIGH, LOW, WORKING), ...tally.takeFaults() };
  });
}
