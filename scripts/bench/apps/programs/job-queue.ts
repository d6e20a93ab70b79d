/** The life of a job queue with two priorities, for any library. */
import { JobTally, NO_FAULTS, type Priority } from './job-tally.js';
import { CONCURRENCY, INSTANCES, type Life, until } from './life.js';

const BULK_JOBS = 100;

export interface JobQueue {
  /** Starts workers that together hold at most `CONCURRENCY` jobs, and that call `onJob` during each. */
  start(onJob: (id: number) => void): Promise<void>;
  enqueue(instance: number, priority: Priority, ids: readonly number[]): Promise<unknown>;
  /** Makes jobs wait before `onJob`, as if a service that they need were down. Returns the function that ends this. */
  hold(): () => void;
  /** Removes the unattended jobs, and returns their number before and after. */
  discard(): Promise<unknown>;
}

export async function runJobQueue(life: Life, queue: JobQueue): Promise<void> {
  const { burst, backlog } = life.sizes;
  const tally = new JobTally(CONCURRENCY);
  const fill = async (priority: Priority, count: number): Promise<void> => {
    for (let left = count, bulk = 0; left > 0; left -= BULK_JOBS, bulk++) {
      await queue.enqueue(bulk % INSTANCES, priority, tally.create(priority, Math.min(left, BULK_JOBS)));
      life.progress();
    }
  };
  await queue.start((id) => {
    tally.record(id);
    life.progress();
  });
  await life.idle();

  await life.phase('burst', burst, NO_FAULTS, async () => {
    await life.requests(burst, (index) => queue.enqueue(index % INSTANCES, 'low', tally.create('low', 1)));
    await until(() => tally.isComplete);
    return tally.takeFaults();
  });

  const resume = queue.hold();
  await life.phase('fill', backlog, undefined, async () => {
    await fill('low', Math.floor(backlog / 2));
    await fill('high', Math.ceil(backlog / 2));
  });
  await life.phase('backlog', backlog, NO_FAULTS, async () => {
    resume();
    await until(() => tally.isComplete);
    return tally.takeFaults(CONCURRENCY);
  });

  await fill('unattended', backlog);
  await life.phase<object>('clean-up', backlog, { waiting: [backlog, 0], ...NO_FAULTS }, async () => ({
    waiting: await queue.discard(),
    ...tally.takeFaults(),
  }));
}
