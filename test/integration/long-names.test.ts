import test from 'ava';
import { Redis } from 'ioredis';
import { cluster } from './shared-cluster.js';

test.serial('a field or member that is too long for the peer protocol is refused, with its limit', async (t) => {
  const client = new Redis({ port: cluster.node(0).port });
  t.teardown(() => client.disconnect());
  const longest = 'n'.repeat(128 * 1024 - 'key'.length);
  const refusal = { message: /^ERR .* at most 131072 bytes; nothing was written/ };
  for (const add of [
    (name: string) => client.sadd('key', name),
    (name: string) => client.hset('key', name, 'v'),
    (name: string) => client.zadd('key', 1, name),
  ]) {
    await t.throwsAsync(add(`${longest}n`), refusal);
    t.is(await add(longest), 1);
    await t.throwsAsync(add(`${longest}n`), refusal);
    t.is(await client.del('key'), 1);
  }
});
