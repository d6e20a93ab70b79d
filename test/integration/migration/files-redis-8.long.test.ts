/** Field TTLs, arrays, released entries and idempotency state go through a real Redis 8.8 and back. */
import { join } from 'node:path';
import test from 'ava';
import { NODE_PROGRAM, nodeFlags } from '../../../scripts/harness/processes/node-start.js';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { RedisProcess } from '../../commands/redis-process.js';
import { SEED } from '../../run-mode.js';
import { runProgram, TestCluster } from '../processes.js';
import { RandomWriter } from './random-writer.js';

test(`Redis 8.8 loads all of a backup, and its dump is imported exactly (seed ${SEED})`, async (t) => {
  const program = process.env.REDIS_8_SERVER;
  if (program === undefined) throw new Error('REDIS_8_SERVER must name the redis-server of Redis 8.8');
  const redis = await RedisProcess.start(['--enable-debug-command', 'yes'], program);
  t.teardown(() => redis.stop());
  const cluster = await TestCluster.start();
  t.teardown(() => cluster.close());
  const [port] = cluster.ports;
  const succeeds = async (...words: string[]): Promise<void> => {
    const run = await runProgram(process.execPath, [...nodeFlags(), NODE_PROGRAM, ...words, '-p', port]);
    t.is(run.code, 0, `${words[0]}: ${run.output}${run.errorOutput}`);
  };
  await new RandomWriter(port, { seed: SEED, redis8: true, arrays: true }).write(3000);
  await sendCommand(port, 'XGROUP', 'CREATE', 'orders', 'group', '0', 'MKSTREAM');
  await sendCommand(port, 'XCFGSET', 'orders', 'IDMP-DURATION', '3600');
  const add = (at: number) => sendCommand(at, 'XADD', 'orders', 'IDMP', 'producer', 'order', '*', 'f', 'v');
  const id = String(await add(port));
  await sendCommand(port, 'XREADGROUP', 'GROUP', 'group', 'worker', 'STREAMS', 'orders', '>');
  await sendCommand(port, 'XNACK', 'orders', 'group', 'FAIL', 'IDS', '1', id);
  const consumers = (at: number) => sendCommand(at, 'XINFO', 'CONSUMERS', 'orders', 'group') as Promise<unknown[]>;

  const [, dir] = (await sendCommand(redis.port, 'CONFIG', 'GET', 'dir')) as string[];
  const file = join(dir, 'dump.rdb');
  await succeeds('backup', file);
  await sendCommand(redis.port, 'DEBUG', 'RELOAD', 'NOSAVE');
  await succeeds('verify', `redis://127.0.0.1:${redis.port}`);
  t.deepEqual([await add(redis.port), (await consumers(redis.port)).length], [id, 1]);

  await sendCommand(redis.port, 'SAVE');
  await sendCommand(port, 'FLUSHALL');
  await succeeds('import', file);
  await succeeds('verify', `redis://127.0.0.1:${redis.port}`);
  t.deepEqual([await add(port), (await consumers(port)).length], [id, 1]);
});
