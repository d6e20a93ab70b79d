/** Stock clients that know only the Sentinel ports. The test logs how long each takes to go on. */

import assert from 'node:assert';
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { Queue, Worker } from 'bullmq';
import { Redis } from 'ioredis';
import { createSentinel } from 'redis';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { byMode } from '../../run-mode.js';
import { READY_MS } from '../processes.js';
import { startWithSentinels } from './sentinel-cluster.js';

const PYTHON_CLIENT = fileURLToPath(
  new URL('../../../../test/integration/sentinel/python_sentinel.py', import.meta.url),
);
const RETRY_MS = 50;
const ignore = () => undefined;

test('ioredis, node-redis, redis-py and BullMQ go on after the named node is killed', async (t) => {
  const { cluster, ports, sentinels, agreedMaster } = await startWithSentinels(t, { hasDefaultTimeouts: true });
  await agreedMaster();
  const connection = { sentinels, name: 'mymaster' };
  const ioredis = new Redis(connection).on('error', ignore);
  const nodeRedis = createSentinel({ name: 'mymaster', sentinelRootNodes: sentinels }).on('error', ignore);
  const python = spawn('/usr/bin/python3', [PYTHON_CLIENT, ...ports.map(String)], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const pythonLines = createInterface(python.stdout)[Symbol.asyncIterator]();
  const processed = new Set<string | undefined>();
  const queue = new Queue('mail', { connection }).on('error', ignore);
  const worker = new Worker('mail', async () => 'sent', { connection })
    .on('error', ignore)
    .on('completed', ({ id }) => processed.add(id));
  t.teardown(async () => {
    python.kill();
    ioredis.disconnect();
    await Promise.all([nodeRedis.destroy(), queue.close(), worker.close(true)]);
  });
  await nodeRedis.connect();

  const steps: Record<string, () => Promise<unknown>> = {
    ioredis: () => ioredis.multi().incr('ioredis').sadd('clients', 'ioredis').exec(),
    'node-redis': () => nodeRedis.incr('node-redis'),
    'redis-py': async () => {
      python.stdin.write('\n');
      assert.equal((await pythonLines.next()).value, 'ok');
    },
    BullMQ: async () => {
      const { id } = await queue.add('send', {});
      await waitUntil('the job is done', READY_MS, () => processed.has(id) || 'not yet', RETRY_MS);
    },
  };
  const runSteps = (sinceMs: number) =>
    Promise.all(
      Object.entries(steps).map(async ([name, step]) => {
        await waitUntil(`${name} goes on`, READY_MS, () => step().then(() => true), RETRY_MS);
        return `${name} ${Math.round(performance.now() - sinceMs)} ms`;
      }),
    );
  await runSteps(0);
  const kills = byMode(1, 6);
  for (let kill = 0; kill < kills; kill++) {
    const master = await agreedMaster();
    const killedMs = performance.now();
    await cluster.node(master).kill();
    t.log(`node ${master} killed: ${(await runSteps(killedMs)).join(', ')}`);
    if (kill < kills - 1) await cluster.revive(master);
  }
  for (const count of await ioredis.mget('ioredis', 'node-redis', 'python')) t.true(Number(count) > kills);
  t.true((await queue.getCompletedCount()) > kills);
});
