/** Runs workloads that keep removing what they add, at a fixed rate, and checks that their cost does not grow with age. */
import { Queue, Worker } from 'bullmq';
import type { Redis } from 'ioredis';
import { cpuTimeUs } from '../../harness/processes/cpu-time.js';
import { pause } from '../../harness/processes/wait.js';
import { residentMb, SizedCluster } from './cluster.js';

/** The run has this many periods. The last is compared with the second. */
const PERIODS = 6;
const GROWTH_MAX = 1.5;
const TICK_MS = 20;
const SAMPLE_MS = 1_000;
const LIMITED_USERS = 4;
const WINDOW_MS = 60_000;
const STREAM_LENGTH = 5_000;
const SESSION_SECONDS = 60;
const VALUE = 'v'.repeat(200);

type Operation = (client: Redis, number: number) => Promise<unknown>;

const limitRate: Operation = async (client, number) => {
  const [key, nowMs] = [`limit:${number % LIMITED_USERS}`, Date.now()];
  const member = `${Math.imul(number, 2654435761) >>> 0}`;
  const job = client
    .multi()
    .zremrangebyscore(key, 0, nowMs - WINDOW_MS)
    .zadd(key, nowMs, member)
    .zcard(key)
    .pexpire(key, WINDOW_MS);
  for (const [error] of (await job.exec()) ?? []) if (error !== null) throw error;
};
const appendEvent: Operation = (client) => client.xadd('events', 'MAXLEN', '~', STREAM_LENGTH, '*', 'data', VALUE);
const openSession: Operation = (client, number) => client.set(`session:${number}`, VALUE, 'EX', SESSION_SECONDS);

/** `rate` is per second, for each of the four workloads. Returns whether no operation failed and no cost grew too much. */
export async function runSoak(minutes: number, rate: number): Promise<boolean> {
  const cluster = await SizedCluster.start();
  const { nodes } = cluster;
  const clients = nodes.map((node) => cluster.connect(node));
  const connectionTo = (at: number) => ({
    connection: { host: '127.0.0.1', port: nodes[at].port, maxRetriesPerRequest: null },
  });
  const queue = new Queue('mail', connectionTo(0));
  const worker = new Worker('mail', async () => undefined, { ...connectionTo(1), concurrency: 4 });
  let [done, failed, started] = [0, 0, 0];
  const fail = (error: unknown): void => {
    if (failed++ === 0) console.log(`first failure: ${error}`);
  };
  worker.on('completed', () => done++).on('error', fail);
  const startMs = performance.now();
  const timer = setInterval(() => {
    for (; started < ((performance.now() - startMs) * rate) / 1000; started++) {
      queue.add('send', { to: started }, { removeOnComplete: true }).catch(fail);
      for (const operation of [limitRate, appendEvent, openSession])
        operation(clients[started % clients.length], started).then(() => done++, fail);
    }
  }, TICK_MS);

  const cpuUs = (): number => cpuTimeUs(nodes.flatMap(({ pid }) => pid ?? [])) ?? Number.NaN;
  const periods: { readonly mb: number; readonly us: number }[] = [];
  for (let period = 1; period <= PERIODS; period++) {
    const before = { cpuUs: cpuUs(), done };
    let mb = 0;
    while (performance.now() - startMs < (period * minutes * 60_000) / PERIODS) {
      await pause(SAMPLE_MS);
      mb = Math.max(mb, ...nodes.map((node) => residentMb(node, 'VmRSS')));
    }
    const us = Math.round((cpuUs() - before.cpuUs) / (done - before.done));
    periods.push({ mb, us });
    console.log(
      `to minute ${(period * minutes) / PERIODS}: ${done - before.done} operations, ${us} µs of CPU each, highest RSS ${mb} MB`,
    );
  }
  clearInterval(timer);
  const failures = failed;
  await worker.close();
  await queue.close();
  await cluster.stop();
  const [rss, cpu] = (['mb', 'us'] as const).map((field) => periods[PERIODS - 1][field] / periods[1][field]);
  console.log(
    `growth: RSS ${rss.toFixed(2)}, CPU ${cpu.toFixed(2)}, allowed ${GROWTH_MAX}; ${failures} operations failed`,
  );
  return failures === 0 && rss <= GROWTH_MAX && cpu <= GROWTH_MAX;
}
