import test from 'ava';
import { LiveServer } from './live-server.js';

test('HyperLogLog siblings from concurrent writes are merged', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  const token = (await client.ask('GET k CONTEXT')).split('\r\n')[2];
  await client.ask('PFADD k a b c');
  await client.ask('PFADD other c d e');
  const added = "return redis.call('set', KEYS[1], redis.call('get', KEYS[2]), 'context', ARGV[1])";
  t.regex(await client.ask(`EVAL "${added}" 2 k other ${token}`), /^\$/);
  t.is(await client.ask('PFCOUNT k'), ':5\r\n');
  t.is(await client.ask('PFCOUNT k nosuch'), ':5\r\n');
  await client.ask('PFMERGE merged k');
  t.is(await client.ask('PFCOUNT merged'), ':5\r\n');
  await client.ask('PFADD k f');
  t.regex(await client.ask('GET k CONTEXT'), /^\*2\r\n\$\d+\r\n[^\r]*\r\n\*1\r\n/, 'one value is left');
  t.is(await client.ask('PFCOUNT k'), ':6\r\n');
});
