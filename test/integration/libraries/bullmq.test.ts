/** Tests BullMQ with its clients connected to different nodes. */
import { spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { fileURLToPath } from 'node:url';
import test, { type ExecutionContext } from 'ava';
import { FlowProducer, type Processor, Queue, QueueEvents, Worker, type WorkerOptions } from 'bullmq';
import { Redis } from 'ioredis';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { longTest } from '../../long-test.js';
import { READY_MS } from '../processes.js';
import { cluster } from '../shared-cluster.js';
import { ROUNDS, retryInDoubt, runWithNodeKill } from './run-with-node-kill.js';

const VICTIM = 2;
const DELAY_MS = 300;
const REPEAT_MS = 100;
/** A lock duration longer than any test, so that a slow worker never loses its job. */
const LONG_MS = 600_000;
const SHORT_LOCK_MS = 10_000;
/** Interval between checks for stalled jobs. */
const CHECK_MS = 200;

function connectionTo(index: number) {
  return { connection: { port: cluster.node(index).port, maxRetriesPerRequest: null } };
}

function openQueue(t: ExecutionContext, name: string, index: number): Queue {
  const queue = new Queue(name, connectionTo(index));
  t.teardown(() => queue.close());
  return queue;
}

async function openEvents(t: ExecutionContext, name: string, index: number): Promise<QueueEvents> {
  const events = new QueueEvents(name, connectionTo(index));
  t.teardown(() => events.close());
  await events.waitUntilReady();
  return events;
}

function work(t: ExecutionContext, name: string, index: number, run: Processor, options: Partial<WorkerOptions> = {}) {
  const settings = { lockDuration: LONG_MS, stalledInterval: CHECK_MS, ...options };
  const worker = new Worker(name, run, { ...connectionTo(index), ...settings });
  worker.on('error', () => undefined);
  t.teardown(() => worker.close(true));
  return worker;
}

test.serial('BullMQ: jobs run by priority, then in FIFO order, and delayed jobs only after their delay', async (t) => {
  const queue = openQueue(t, 'order', 0);
  const events = await openEvents(t, 'order', 1);
  const late = await queue.add('late', {}, { delay: DELAY_MS });
  for (const priority of [3, 1, 2, 1]) await queue.add(`${priority}`, {}, { priority });
  await queue.addBulk(['first', 'second'].map((name) => ({ name, data: {} })));
  await queue.add('front', {}, { lifo: true });
  t.like(await openQueue(t, 'order', 1).getJobCounts(), { waiting: 3, prioritized: 4, delayed: 1 });

  const done: string[] = [];
  work(t, 'order', 2, (job) => {
    done.push(job.name);
    return Promise.resolve(`did ${job.name}`);
  });
  t.is(await late.waitUntilFinished(events), 'did late');
  const others = ['front', 'first', 'second', '1', '1', '2', '3'];
  await waitUntil('all jobs are done', READY_MS, () => done.length === 1 + others.length || done.join());
  t.deepEqual(
    done.filter((name) => name !== 'late'),
    others,
  );
  const { processedOn = 0 } = (await queue.getJob(late.id ?? '')) ?? {};
  t.true(processedOn >= late.timestamp + DELAY_MS);
});

test.serial('BullMQ: clients of other nodes receive a job’s events, and a failed job is retried', async (t) => {
  const queue = openQueue(t, 'events', 0);
  const events = await openEvents(t, 'events', 1);
  const received: string[] = [];
  events.on('progress', ({ data }) => received.push(`progress ${String(data)}`));
  events.on('failed', ({ failedReason }) => received.push(`failed: ${failedReason}`));
  events.on('completed', ({ returnvalue }) => received.push(`completed: ${JSON.stringify(returnvalue)}`));

  work(t, 'events', 2, async (job) => {
    await job.updateProgress(job.attemptsMade);
    await job.log(`try ${job.attemptsMade}`);
    if (job.attemptsMade < 2) throw new Error('not yet');
    return job.data;
  });
  const job = await queue.add('hard', { of: 'mine' }, { attempts: 3, backoff: { type: 'fixed', delay: 1 } });
  t.deepEqual(await job.waitUntilFinished(events), { of: 'mine' });
  t.deepEqual((await queue.getJobLogs(job.id ?? '')).logs, ['try 0', 'try 1', 'try 2']);
  const hopeless = await queue.add('hopeless', {});
  await t.throwsAsync(hopeless.waitUntilFinished(events), { message: 'not yet' });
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
  t.deepEqual(await queue.clean(0, 10, 'completed'), [job.id]);
});

test.serial('BullMQ: a repeatable job respects its limit and does not run while the queue is paused', async (t) => {
  const queue = openQueue(t, 'repeated', 0);
  await queue.pause();
  await queue.upsertJobScheduler('clock', { every: REPEAT_MS, limit: 3 }, { name: 'tick' });
  const ticks: string[] = [];
  const tick: Processor = ({ name }) => Promise.resolve(ticks.push(name));
  const worker = work(t, 'repeated', 1, tick, { limiter: { max: 2, duration: REPEAT_MS } });
  await worker.waitUntilReady();
  t.is(await queue.getWaitingCount(), 1);
  t.deepEqual(ticks, []);
  await queue.resume();
  await waitUntil('three ticks', READY_MS, () => ticks.length === 3 || `${ticks.length}`);
  await queue.obliterate({ force: true });
  t.is(await queue.count(), 0);
});

test.serial('BullMQ: a parent job waits for its children in another queue', async (t) => {
  const events = await openEvents(t, 'wholes', 0);
  const flows = new FlowProducer(connectionTo(1));
  t.teardown(() => flows.close());
  const parts = [1, 2, 3].map((part) => ({ name: 'part', queueName: 'parts', data: { part } }));
  const { job } = await flows.add({ name: 'whole', queueName: 'wholes', children: parts });
  work(t, 'parts', 2, ({ data }) => Promise.resolve(data.part * 10));
  work(t, 'wholes', 0, async (parent) => Object.values(await parent.getChildrenValues()).sort());
  t.deepEqual(await job.waitUntilFinished(events), [10, 20, 30]);
});

test.serial(
  'BullMQ: without a placement pattern, the node serving a busy queue claims its key prefix, and a worker on another node still gets every job',
  async (t) => {
    const queue = new Queue('busy', { ...connectionTo(0), prefix: 'jobs' });
    t.teardown(() => queue.close());
    const client = new Redis({ port: cluster.node(0).port });
    t.teardown(() => client.disconnect());
    const claims = async () => Number(/prefix_claims:(\d+)/.exec(await client.info('everything'))?.[1]);
    const before = await claims();
    const added: unknown[] = [];
    await waitUntil('the prefix is claimed', READY_MS, async () => {
      const jobs = await queue.addBulk(Array.from({ length: 8 }, () => ({ name: 'job', data: {} })));
      added.push(...jobs.map(({ id }) => id));
      return (await claims()) > before || `${added.length} jobs`;
    });
    const done: unknown[] = [];
    work(t, 'busy', 1, ({ id }) => Promise.resolve(done.push(id)), { prefix: 'jobs' });
    await waitUntil('all jobs are done', READY_MS, () => done.length >= added.length || `${done.length}`);
    t.deepEqual(done, added);
  },
);

longTest('BullMQ: another worker takes over the job of a killed worker', async (t) => {
  const queue = openQueue(t, 'orphans', 0);
  const events = await openEvents(t, 'orphans', 0);
  const job = await queue.add('orphan', { of: 'an orphan' });
  const script = fileURLToPath(new URL('./bullmq-worker.js', import.meta.url));
  const worker = spawn(process.execPath, [script, `${cluster.node(1).port}`, 'orphans'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  t.teardown(() => worker.kill('SIGKILL'));
  await once(worker.stdout, 'data');
  t.true(await job.isActive());
  worker.kill('SIGKILL');
  await once(worker, 'exit');

  work(t, 'orphans', 2, ({ data }) => Promise.resolve(data));
  t.deepEqual(await job.waitUntilFinished(events), { of: 'an orphan' });
});

longTest('BullMQ: every job completes when a node without workers is killed', async (t) => {
  // A job is rerun if its worker cannot report completion.
  const settings = { lockDuration: SHORT_LOCK_MS, maxStalledCount: 10, concurrency: 10 };
  const done = new EventEmitter();
  for (const index of [0, 1]) {
    work(t, 'through a kill', index, ({ name }) => Promise.resolve(done.emit(name)), settings);
  }
  const queue = openQueue(t, 'through a kill', 0);
  await runWithNodeKill(cluster, VICTIM, async (index) => {
    const name = `job ${index}`;
    const isDone = once(done, name);
    await retryInDoubt(() => queue.add(name, {}, { jobId: `job-${index}` }));
    await isDone;
  });
  await waitUntil(
    'all jobs are completed',
    READY_MS,
    async () => (await queue.getCompletedCount()) === ROUNDS || 'not yet',
  );
  t.like(await queue.getJobCounts(), { waiting: 0, active: 0, delayed: 0, completed: ROUNDS, failed: 0 });
});

test.serial('BullMQ: getWorkers() finds the workers of all nodes with client-list-scope cluster', async (t) => {
  const queue = openQueue(t, 'staffed', 0);
  const admin = new Redis({ port: cluster.node(0).port });
  t.teardown(async () => {
    await admin.config('SET', 'client-list-scope', 'node');
    admin.disconnect();
  });
  await admin.config('SET', 'client-list-scope', 'cluster');
  for (const index of [0, 1, 2]) work(t, 'staffed', index, () => Promise.resolve());
  await waitUntil('all workers are listed', READY_MS, async () => (await queue.getWorkers()).length === 3 || 'not yet');
  t.pass();
});
