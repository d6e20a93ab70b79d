/** Tests a real Redis as a replica of a node, and `redis-cli --rdb`. */
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { RedisProcess } from '../../commands/redis-process.js';
import { runProgram, TestCluster } from '../processes.js';
import { connect, eventually } from './follow-to-run.js';

const HOUR_MS = 3_600_000;

let cluster: TestCluster;
let redis: RedisProcess;
let port: number;

test.before(async () => {
  [cluster, redis] = await Promise.all([
    TestCluster.start({ nodeCount: 1, args: ['--keyspace', 'cart: reconcile=siblings'] }),
    RedisProcess.start(['--enable-debug-command', 'yes']),
  ]);
  port = cluster.node(0).port;
});
test.after.always(() => Promise.all([cluster.close(), redis.stop()]));

const logHas = (pattern: RegExp): Promise<void> =>
  eventually(`the log has ${pattern}`, () => pattern.test(cluster.node(0).logTail(50)), true);

test.serial('redis-cli --rdb gets a file that Redis loads, and the node reports the data left out of it', async (t) => {
  const [ours, theirs] = [connect(t, port), connect(t, redis.port)];
  await ours.set('plain', 'x');
  await ours.call('ARSET', 'array', 0, 'x');
  await ours.call('HSETEX', 'hash', 'PX', HOUR_MS, 'FIELDS', 1, 'field', 'value');
  await ours.call('XADD', 'events', 'IDMP', 'producer', 'message', '*', 'field', 'value');
  await ours.call('XCFGSET', 'events', 'IDMP-DURATION', 86_400);
  for (const item of ['milk', 'eggs']) await ours.set('cart:1', item);
  const file = join(cluster.dir, 'dump.rdb');
  const { code, errorOutput } = await runProgram('redis-cli', ['-p', port, '--rdb', file]);
  t.is(code, 0, errorOutput);
  const [, dir = ''] = (await theirs.config('GET', 'dir')) as string[];
  await copyFile(file, join(dir, 'dump.rdb'));
  await theirs.call('DEBUG', 'RELOAD', 'NOSAVE');
  t.deepEqual((await theirs.keys('*')).sort(), ['cart:1', 'events', 'hash', 'plain']);
  await logHas(/a dump file lacks parts/);
  for (const reason of [/array/, /fields have TTLs/, /idempotency/, /siblings/])
    t.regex(cluster.node(0).logTail(50), reason);
  t.regex(await ours.info('replication'), /^last_dump_inexact_keys:4\r$/m);
});

test.serial('data that a Redis 7.0 replica cannot store is reported, and expirations are replicated', async (t) => {
  const [ours, theirs] = [connect(t, port), connect(t, redis.port)];
  await theirs.replicaof('127.0.0.1', port);
  const line = new RegExp(`^slave0:ip=127.0.0.1,port=${redis.port},state=online,.*inexact_keys=4\\r$`, 'm');
  await eventually('INFO counts the keys', async () => line.test(await ours.info('replication')), true);
  await logHas(/a replica may not have an exact copy/);

  await ours.call('COPY', 'array', 'plain', 'REPLACE');
  await eventually('the string that became an array is gone', () => theirs.exists('plain'), 0);
  await ours.call('HSETEX', 'hash', 'PX', 1000, 'FIELDS', 1, 'brief', 'value');
  await ours.set('brief', 'x', 'PX', 1000);
  await ours.hset('hash', 'late', 'value');
  await eventually('the field is gone', async () => (await theirs.hkeys('hash')).sort(), ['field', 'late']);
  // DBSIZE of a replica counts expired keys until its master deletes them.
  await eventually('the key is deleted', () => theirs.dbsize(), 3);

  await theirs.replicaof('NO', 'ONE');
  await eventually('INFO has no replica', async () => /connected_slaves:0/.test(await ours.info('replication')), true);
  t.is(await theirs.set('on its own', 1), 'OK');
});
