/** Tests Bee-Queue with its clients connected to different nodes. */
import { spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import test, { type ExecutionContext } from 'ava';
import Queue from 'bee-queue';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { READY_MS } from '../processes.js';
import { cluster } from '../shared-cluster.js';
import { ROUNDS, retryInDoubt, runWithNodeKill } from './run-with-node-kill.js';

const VICTIM = 2;
const DELAY_MS = 300;
/** Interval between checks for stalled jobs. Workers send a heartbeat at half this interval. */
const STALL_MS = 2000;

async function open(t: ExecutionContext, name: string, index: number): Promise<Queue<string>> {
  const redis = { port: cluster.node(index).port };
  const queue = new Queue<string>(name, { redis, activateDelayedJobs: true, stallInterval: STALL_MS });
  queue.on('error', () => undefined);
  t.teardown(() => queue.close());
  return queue.ready();
}

test.serial('Bee-Queue: jobs run in FIFO order, and delayed jobs only after their delay', async (t) => {
  const queue = await open(t, 'order', 0);
  const dueMs = Date.now() + DELAY_MS;
  await queue.createJob('late').delayUntil(dueMs).save();
  for (const name of ['first', 'second', 'third']) await queue.createJob(name).save();
  const { waiting, delayed } = await (await open(t, 'order', 1)).checkHealth();
  t.is(waiting + delayed, 4);

  const done: string[] = [];
  let lateMs = 0;
  (await open(t, 'order', 2)).process(async ({ data }) => {
    done.push(data);
    if (data === 'late') lateMs = Date.now();
  });
  await waitUntil('all jobs are done', READY_MS, () => done.length === 4 || done.join());
  t.deepEqual(
    done.filter((name) => name !== 'late'),
    ['first', 'second', 'third'],
  );
  t.true(lateMs >= dueMs);
  await waitUntil('all jobs are counted', READY_MS, async () => {
    const { succeeded } = await queue.checkHealth();
    return succeeded === 4 || `${succeeded}`;
  });
});

test.serial('Bee-Queue: clients of other nodes receive a job’s events, and a failed job is retried', async (t) => {
  const [queue, listener, worker] = [
    await open(t, 'events', 0),
    await open(t, 'events', 1),
    await open(t, 'events', 2),
  ];
  const received: string[] = [];
  listener.on('job progress', (id, progress) => received.push(`${id} has done ${progress}`));
  listener.on('job retrying', (id, error) => received.push(`${id} again: ${error.message}`));
  listener.on('job failed', (id, error) => received.push(`${id} failed: ${error.message}`));
  listener.on('job succeeded', (id, result) => received.push(`${id} gave ${result}`));

  const tries = new Map<string, number>();
  worker.process(async (job) => {
    const before = tries.get(job.id) ?? 0;
    tries.set(job.id, before + 1);
    await job.reportProgress(before + 1);
    if (before < 2) throw new Error('not yet');
    return job.data;
  });
  await queue.createJob('x').setId('hard').retries(2).backoff('fixed', 10).save();
  await waitUntil('the job succeeds', READY_MS, () => received.length === 6 || received.join());
  await queue.createJob('y').setId('hopeless').save();
  await waitUntil('the job fails', READY_MS, () => received.length === 8 || received.join());
  t.deepEqual(received, [
    'hard has done 1',
    'hard again: not yet',
    'hard has done 2',
    'hard again: not yet',
    'hard has done 3',
    'hard gave x',
    'hopeless has done 1',
    'hopeless failed: not yet',
  ]);
  const [failed] = await listener.getJobs('failed', { size: 10 });
  t.is(failed?.id, 'hopeless');
  await listener.removeJob('hopeless');
  t.is<unknown, null>(await queue.getJob('hopeless'), null);
});

test.serial('Bee-Queue: another worker takes over the job of a killed worker', async (t) => {
  const queue = await open(t, 'orphans', 0);
  await queue.createJob('orphan').save();
  const script = fileURLToPath(new URL('./bee-queue-worker.js', import.meta.url));
  const first = spawn(process.execPath, [script, `${cluster.node(1).port}`, 'orphans'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  t.teardown(() => first.kill('SIGKILL'));
  await once(first.stdout, 'data');
  t.like(await queue.checkHealth(), { waiting: 0, active: 1 });
  first.kill('SIGKILL');
  await once(first, 'exit');

  const second = await open(t, 'orphans', 2);
  const done: string[] = [];
  second.process(async ({ data }) => done.push(data));
  await second.checkStalledJobs(STALL_MS);
  await waitUntil('the job is done', READY_MS, () => done.length > 0 || 'not yet');
  t.is(done[0], 'orphan');
});

test.serial('Bee-Queue: every job completes when a node without workers is killed', async (t) => {
  const done = new EventEmitter();
  for (const index of [0, 1]) {
    const worker = await open(t, 'through a kill', index);
    worker.process(10, async ({ data }) => done.emit(data));
    // A job is rerun if its worker cannot report completion.
    await worker.checkStalledJobs(STALL_MS);
  }
  const queue = await open(t, 'through a kill', 0);
  await runWithNodeKill(cluster, VICTIM, async (index) => {
    const name = `job ${index}`;
    const isDone = once(done, name);
    await retryInDoubt(() => queue.createJob(name).setId(name).save());
    await isDone;
  });
  const expected = { waiting: 0, active: 0, succeeded: ROUNDS, failed: 0, delayed: 0 };
  await waitUntil('all jobs have succeeded and none is being rerun', READY_MS, async () => {
    const { newestJob: _, ...counts } = await queue.checkHealth();
    return isDeepStrictEqual(counts, expected) || JSON.stringify(counts);
  });
  t.pass();
});
