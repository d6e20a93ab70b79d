/**
 * Stock clients with the settings of the manual. Each asks the master's own Sentinel first, which is the worst case.
 */

import assert from 'node:assert';
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import test, { type ExecutionContext } from 'ava';
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { createSentinel } from 'redis';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil, within } from '../../../scripts/harness/processes/wait.js';
import { longTest } from '../../long-test.js';
import { byMode } from '../../run-mode.js';
import { READY_MS, type TestCluster } from '../processes.js';
import { startWithSentinels } from './sentinel-cluster.js';

type Step = () => Promise<unknown>;
type Action = (cluster: TestCluster, index: number) => unknown;

const SOURCES = new URL('../../../../test/integration/sentinel/', import.meta.url);
const RETRY_MS = 50;
const ignore = () => undefined;

const FAULTS: Record<string, readonly [begin: Action, end: Action]> = {
  'is killed': [(cluster, index) => cluster.node(index).kill(), (cluster, index) => cluster.revive(index)],
  stalls: [
    (cluster, index) => cluster.node(index).signal('SIGSTOP'),
    (cluster, index) => cluster.node(index).signal('SIGCONT'),
  ],
  'is isolated': [
    (cluster, index) => cluster.dropTraffic([cluster.node(index)], 2 * READY_MS),
    (cluster, index) => cluster.dropTraffic([cluster.node(index)], 0),
  ],
};

function scriptStep(t: ExecutionContext, program: string, script: string, ports: readonly number[]): Step {
  const args = [fileURLToPath(new URL(script, SOURCES)), ...ports.map(String)];
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  t.teardown(() => void child.kill());
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return async () => {
    child.stdin.write('\n');
    assert.equal((await lines.next()).value, 'ok');
  };
}

/** Returns a step for each client, which increments the key with the client's name. */
async function connectClients(t: ExecutionContext, ports: readonly number[]): Promise<Record<string, Step>> {
  const sentinels = ports.map((port) => ({ host: '127.0.0.1', port }));
  const settings = { sentinels, name: 'mymaster', failoverDetector: true, sentinelCommandTimeout: 2000 };
  // The failover detector outlives BullMQ's `close`, and would keep this process alive by reconnecting.
  const connection = { ...settings, sentinelReconnectStrategy: () => null };
  const ioredis = new Redis(connection).on('error', ignore);
  const nodeRedis = createSentinel({
    name: 'mymaster',
    sentinelRootNodes: sentinels,
    sentinelClientOptions: { pingInterval: 1000, socket: { socketTimeout: 2000 } },
    replicaPoolSize: 1,
  }).on('error', ignore);
  const processed = new Set<string | undefined>();
  const queue = new Queue('mail', { connection }).on('error', ignore);
  const worker = new Worker('mail', () => ioredis.incr('BullMQ'), { connection })
    .on('error', ignore)
    .on('completed', ({ id }) => processed.add(id));
  t.teardown(async () => {
    ioredis.disconnect();
    await Promise.all([nodeRedis.destroy(), queue.close(), worker.close(true)]);
  });
  await nodeRedis.connect();
  return {
    ioredis: () => ioredis.incr('ioredis'),
    'node-redis': async () => assert((await nodeRedis.incr('node-redis')) <= Number(await nodeRedis.get('node-redis'))),
    'redis-py': scriptStep(t, '/usr/bin/python3', 'python_sentinel.py', ports),
    Predis: scriptStep(t, '/usr/bin/php', 'predis_sentinel.php', ports),
    BullMQ: async () => {
      const { id } = await queue.add('send', {}, { attempts: 10 });
      await waitUntil('the job is done', READY_MS, () => processed.has(id) || 'not yet', RETRY_MS);
    },
  };
}

/** Retries each step until it succeeds. Returns the times taken. */
async function runSteps(steps: Record<string, Step>): Promise<string> {
  const startMs = performance.now();
  const times = Object.entries(steps).map(async ([name, step]) => {
    const attempt = async () =>
      (await within(
        step().then(() => true as const),
        READY_MS,
      )) ?? 'it hangs';
    await waitUntil(`${name} goes on`, READY_MS, attempt, RETRY_MS);
    return `${name} ${Math.round(performance.now() - startMs)} ms`;
  });
  return (await Promise.all(times)).join(', ');
}

for (const [fault, [begin, end]] of Object.entries(FAULTS)) {
  test.serial(`Sentinel clients go on when the master ${fault}, and when it returns`, async (t) => {
    const args = ['--enable-debug-command', 'yes'];
    const { cluster, ports, agreedMaster } = await startWithSentinels(t, { hasDefaultTimeouts: true, args });
    const rules = ['on', '>secret', '~*', '+get', '+incr', '+role'];
    await sendCommand(cluster.ports[await agreedMaster()], 'ACL', 'SETUSER', 'app', ...rules);
    const steps = await connectClients(t, [...new Set([ports[await agreedMaster()], ...ports])]);
    await runSteps(steps);
    const rounds = byMode(1, 3);
    for (let round = 0; round < rounds; round++) {
      const master = await agreedMaster();
      await begin(cluster, master);
      t.log(await runSteps(steps));
      await agreedMaster(master);
      await end(cluster, master);
      await runSteps(steps);
    }
    const reader = new Redis(cluster.ports[await agreedMaster()]);
    t.teardown(() => reader.disconnect());
    for (const name of Object.keys(steps)) t.true(Number(await reader.get(name)) > 2 * rounds, name);
  });
}

longTest('a supervised Celery worker goes on when a stalled master resumes', async (t) => {
  const { cluster, ports, agreedMaster } = await startWithSentinels(t, { hasDefaultTimeouts: true });
  const master = await agreedMaster();
  const steps = { Celery: scriptStep(t, '/usr/bin/python3', 'celery_sentinel.py', ports) };
  await runSteps(steps);
  cluster.node(master).signal('SIGSTOP');
  const next = await agreedMaster(master);
  cluster.node(master).signal('SIGCONT');
  t.is(await agreedMaster(), next);
  await t.notThrowsAsync(runSteps(steps));
});
