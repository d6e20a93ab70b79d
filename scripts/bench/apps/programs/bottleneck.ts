/** Bottleneck. All instances share one limiter, which has a concurrency limit and a reservoir. */
import Bottleneck from 'bottleneck';
import { pause } from '../../../harness/processes/wait.js';
import { INSTANCES, type Life, range } from './life.js';

const KEY = 'api';
/** Below the number of instances, so that they compete. */
const RUNNING_MAX = 4;
const JOB_MS = 1;
/**
 * Bottleneck unregisters an instance that is a second late. Since Redis 7 it cannot recover from that, because it does
 * not expect the prefix of `ERR UNKNOWN_CLIENT`. A timeout longer than the Unix time keeps all instances registered.
 */
const CLIENT_TIMEOUT_MS = 1e13;

export async function runBottleneck(life: Life): Promise<void> {
  const total = life.sizes.burst + life.sizes.backlog;
  const groups = range(INSTANCES).map((index) => {
    const connection = new Bottleneck.IORedisConnection({ client: life.connect(index) });
    connection.on('error', life.fail);
    return new Bottleneck.Group({
      id: 'calls',
      connection,
      maxConcurrent: RUNNING_MAX,
      reservoir: total,
      clientTimeout: CLIENT_TIMEOUT_MS,
    });
  });
  const limiters = groups.map((group) => group.key(KEY));
  for (const limiter of limiters) limiter.on('error', life.fail);
  await Promise.all(limiters.map((limiter) => limiter.ready()));
  let running = 0;
  const exceedsLimit = async (): Promise<boolean> => {
    const exceeds = ++running > RUNNING_MAX;
    await pause(JOB_MS);
    running--;
    return exceeds;
  };
  await life.idle();

  let done = 0;
  for (const [name, count] of Object.entries(life.sizes)) {
    done += count;
    await life.phase<object>(name, count, { overLimit: 0, done, reservoir: total - done, running: 0 }, async () => ({
      overLimit: await life.requests(count, (_, lane) => limiters[lane % INSTANCES].schedule(exceedsLimit)),
      done: await limiters[0].done(),
      reservoir: await limiters[1].currentReservoir(),
      running: await limiters[2].running(),
    }));
  }

  await life.phase('clean-up', 1, { before: [KEY], after: [] as string[] }, async () => {
    // A limiter's timers outlive it, and fail once its keys are gone.
    for (const limiter of limiters) limiter.removeAllListeners('error');
    await Promise.all(limiters.map((limiter) => limiter.disconnect()));
    const before = await groups[0].clusterKeys();
    await groups[1].deleteKey(KEY);
    return { before, after: await groups[2].clusterKeys() };
  });
}
