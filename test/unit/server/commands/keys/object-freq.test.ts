import test from 'ava';
import { LiveServer } from '../live-server.js';

test('OBJECT FREQ reports access frequency under an LFU policy even without maxmemory, as in Redis', async (t) => {
  const live = await LiveServer.start({ maxmemoryPolicy: 'allkeys-lfu' });
  t.teardown(() => live.stop());
  const client = await live.connect();
  await client.ask('SET often 1\r\nSET once 1');
  for (let reads = 0; reads < 300; reads++) await client.ask('GET often');
  const frequencyOf = async (key: string) => Number(/^:(\d+)/.exec(await client.ask(`OBJECT FREQ ${key}`))?.[1]);
  t.true((await frequencyOf('often')) > (await frequencyOf('once')));
  await client.ask('CONFIG SET maxmemory-policy allkeys-lru');
  t.regex(await client.ask('OBJECT FREQ often'), /^-ERR An LFU maxmemory policy is not selected/);
  await client.ask('CONFIG SET maxmemory-policy volatile-lfu');
  t.regex(await client.ask('OBJECT FREQ often'), /^:\d/);
});
