/** Tests Bull with its clients connected to different nodes. */
import { spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { fileURLToPath } from 'node:url';
import test, { type ExecutionContext } from 'ava';
import Queue, { type Job, type QueueOptions } from 'bull';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { READY_MS } from '../processes.js';
import { cluster } from '../shared-cluster.js';
import { ROUNDS, retryInDoubt, runWithNodeKill } from './run-with-node-kill.js';

const VICTIM = 2;
const DELAY_MS = 300;
const REPEAT_MS = 100;
/** A lock duration longer than any test, so that a slow worker never loses its job. */
const LONG_MS = 600_000;
const SHORT_LOCK_MS = 10_000;
/**
 * Interval between checks for stalled jobs, in the tests that need them. Bull locks a job only after it has taken it,
 * so two checks in between make the job run twice, also on Redis.
 */
const CHECK_MS = 200;

function open(t: ExecutionContext, name: string, index: number, options: QueueOptions = {}): Queue.Queue {
  const settings = { lockDuration: LONG_MS, stalledInterval: LONG_MS };
  const queue = new Queue(name, { redis: { port: cluster.node(index).port }, settings, ...options });
  t.teardown(() => queue.close(true));
  return queue;
}

test.serial('Bull: jobs run by priority, then in FIFO order, and delayed jobs only after their delay', async (t) => {
  const queue = open(t, 'order', 0);
  const late = await queue.add('late', {}, { delay: DELAY_MS });
  for (const priority of [3, 1, 2, 1]) await queue.add(`${priority}`, {}, { priority });
  await queue.add('front', {}, { lifo: true });
  t.like(await open(t, 'order', 1).getJobCounts(), { waiting: 5, delayed: 1 });

  const done: string[] = [];
  void open(t, 'order', 2).process('*', (job: Job) => {
    done.push(job.name);
    return Promise.resolve(`did ${job.name}`);
  });
  t.is(await late.finished(), 'did late');
  const others = ['front', '1', '1', '2', '3'];
  await waitUntil('all jobs are done', READY_MS, () => done.length === 1 + others.length || done.join());
  t.deepEqual(
    done.filter((name) => name !== 'late'),
    others,
  );
  const { processedOn = 0 } = (await queue.getJob(late.id)) ?? {};
  t.true(processedOn >= late.timestamp + DELAY_MS);
});

test.serial('Bull: clients of other nodes receive a job’s events, and a failed job is retried', async (t) => {
  const [queue, listener] = [open(t, 'events', 0), open(t, 'events', 1)];
  const received: string[] = [];
  listener.on('global:progress', (_, progress) => received.push(`progress ${progress}`));
  listener.on('global:failed', (_, reason) => received.push(`failed: ${reason}`));
  listener.on('global:completed', (_, result) => received.push(`completed: ${result}`));
  await listener.isReady();

  void open(t, 'events', 2).process(async (job: Job) => {
    await job.progress(job.attemptsMade);
    await job.log(`try ${job.attemptsMade}`);
    if (job.attemptsMade < 2) throw new Error('not yet');
    return job.data;
  });
  const job = await queue.add({ of: 'mine' }, { attempts: 3, backoff: { type: 'fixed', delay: 1 } });
  t.deepEqual(await job.finished(), { of: 'mine' });
  t.deepEqual((await queue.getJobLogs(job.id)).logs, ['try 0', 'try 1', 'try 2']);
  const hopeless = await queue.add({}, { attempts: 1 });
  await t.throwsAsync(hopeless.finished(), { message: 'not yet' });
  await waitUntil('all events are received', READY_MS, () => received.length === 6 || received.join());
  t.deepEqual(received, [
    'progress 0',
    'progress 1',
    'progress 2',
    'completed: {"of":"mine"}',
    'progress 0',
    'failed: not yet',
  ]);
  t.deepEqual(
    (await queue.getFailed()).map(({ id }) => id),
    [hopeless.id],
  );
  t.deepEqual(await queue.clean(0, 'completed'), [job.id]);
});

test.serial('Bull: a repeatable job respects its limit and does not run while the queue is paused', async (t) => {
  const queue = open(t, 'repeated', 0, { limiter: { max: 2, duration: REPEAT_MS } });
  await queue.pause();
  await queue.add('tick', {}, { repeat: { every: REPEAT_MS, limit: 3 } });
  const ticks: number[] = [];
  const worker = open(t, 'repeated', 1, { limiter: { max: 2, duration: REPEAT_MS } });
  void worker.process('*', (job: Job) => Promise.resolve(ticks.push(job.timestamp)));
  await waitUntil('the first tick is due', READY_MS, async () => (await queue.getPausedCount()) === 1 || 'not yet');
  t.deepEqual(ticks, []);
  await queue.resume();
  await waitUntil('three ticks', READY_MS, () => ticks.length === 3 || `${ticks.length}`);
  await queue.obliterate({ force: true });
  t.is(await queue.count(), 0);
});

test.serial('Bull: another worker takes over the job of a killed worker', async (t) => {
  const queue = open(t, 'orphans', 0);
  const job = await queue.add({ of: 'an orphan' });
  const script = fileURLToPath(new URL('./bull-worker.js', import.meta.url));
  const worker = spawn(process.execPath, [script, `${cluster.node(1).port}`, 'orphans'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  t.teardown(() => worker.kill('SIGKILL'));
  await once(worker.stdout, 'data');
  t.true(await job.isActive());
  worker.kill('SIGKILL');
  await once(worker, 'exit');

  const settings = { lockDuration: LONG_MS, stalledInterval: CHECK_MS };
  void open(t, 'orphans', 2, { settings }).process((taken: Job) => Promise.resolve(taken.data));
  t.deepEqual(await job.finished(), { of: 'an orphan' });
});

test.serial('Bull: every job completes when a node without workers is killed', async (t) => {
  // A job is rerun if its worker cannot report completion.
  const settings = { lockDuration: SHORT_LOCK_MS, stalledInterval: CHECK_MS, maxStalledCount: 10 };
  const done = new EventEmitter();
  for (const index of [0, 1]) {
    void open(t, 'through a kill', index, { settings }).process('*', 10, (job: Job) => {
      done.emit(job.name);
      return Promise.resolve();
    });
  }
  const queue = open(t, 'through a kill', 0);
  await queue.isReady();
  await runWithNodeKill(cluster, VICTIM, async (index) => {
    const name = `job ${index}`;
    const isDone = once(done, name);
    await retryInDoubt(() => queue.add(name, {}, { jobId: name }));
    await isDone;
  });
  const counts = { waiting: 0, active: 0, delayed: 0, completed: ROUNDS, failed: 0 };
  await waitUntil(
    'all jobs are completed',
    READY_MS,
    async () => (await queue.getCompletedCount()) === ROUNDS || 'not yet',
  );
  t.like(await queue.getJobCounts(), counts);
});
