import test from 'ava';
import { LiveServer } from '../../commands/live-server.js';

const live = await LiveServer.start();
test.after.always(() => live.stop());

const TOO_LONG = '-ERR the reply would be over 268435456 bytes long\r\n';

test('a small request that repeats a large element beyond the reply size limit is rejected', async (t) => {
  const client = await live.connect();
  const long = 'x'.repeat(60_000);
  await client.ask(`HSET hash a ${long}`);
  await client.ask(`SADD set ${long}`);
  await client.ask(`ZADD sorted 1 ${long}`);
  t.is(await client.ask(`HMGET hash ${'a '.repeat(5_000)}`), TOO_LONG);
  t.is(await client.ask('HRANDFIELD hash -5000 WITHVALUES'), TOO_LONG);
  t.is(await client.ask('SRANDMEMBER set -5000'), TOO_LONG);
  t.is(await client.ask('ZRANDMEMBER sorted -5000'), TOO_LONG);
  t.is((await client.ask('HRANDFIELD hash -2 WITHVALUES')).split(long).length, 3);
});
