/** The other migration tests prove little unless the writer covers every type and the proxy loses no byte. */
import test from 'ava';
import { Redis } from 'ioredis';
import { FaultyProxy } from '../../../scripts/harness/faulty-proxy.js';
import { RedisProcess } from '../../commands/redis-process.js';
import { SEED } from '../../run-mode.js';
import { RandomWriter } from './random-writer.js';

test(`RandomWriter creates every type through a stalled proxy, and fails when disconnected (seed ${SEED})`, async (t) => {
  const redis = await RedisProcess.start();
  const proxy = await FaultyProxy.start(redis.port);
  const client = new Redis(redis.port);
  t.teardown(() => Promise.all([client.disconnect(), proxy.close(), redis.stop()]));
  const writer = new RandomWriter(proxy.port, { seed: SEED, databases: [0], shortTtlMs: false });

  const held = new Promise<void>((resolve) => {
    proxy.onRequest = () => resolve();
  });
  proxy.stall();
  const writing = writer.write(2000);
  await held;
  t.is(await client.dbsize(), 0);
  t.is(proxy.forwardedBytes, 0);
  proxy.resume();
  await writing;

  const keys = await client.keysBuffer('*');
  const types = new Set(await Promise.all(keys.map((key) => client.type(key))));
  t.deepEqual([...types].sort(), ['hash', 'list', 'set', 'stream', 'string', 'zset']);
  t.regex(await client.info('keyspace'), /expires=[1-9]/);

  proxy.onRequest = () => proxy.cut();
  await t.throwsAsync(writer.write(1), { message: /closed the connection|ECONNRESET/ });
});
