/** Tests the address that a node announces to cluster clients. */
import test from 'ava';
import { Cluster } from 'ioredis';
import { bulk, LiveServer } from '../live-server.js';

const ANYWHERE = { bind: ['*'] };

test('a node that does not know its address announces an empty one, as in Redis', async (t) => {
  const server = await LiveServer.start(ANYWHERE);
  t.teardown(() => server.stop());
  const client = await server.connect();
  const id = /[\da-f]{40}/.exec(await client.ask('CLUSTER MYID'))?.[0] ?? '';
  t.true((await client.ask('CLUSTER SLOTS')).includes(`*4\r\n${bulk('')}:`));
  t.true((await client.ask('CLUSTER NODES')).includes(`${id} :`));
  t.true((await client.ask('CLUSTER SHARDS')).includes(bulk('ip') + bulk('') + bulk('endpoint') + bulk('')));
});

test('the ioredis cluster client works with a node that does not know its address', async (t) => {
  const [server] = await LiveServer.startCluster(1, ANYWHERE);
  t.teardown(() => server?.stop());
  const client = new Cluster([{ host: 'localhost', port: server?.port ?? 0 }]);
  t.teardown(() => client.disconnect());
  t.is(await client.set('a', '1'), 'OK');
});

test('a node announces announce-host, or else its only bind address', async (t) => {
  for (const given of [{}, { ...ANYWHERE, announceHost: '127.0.0.1' }]) {
    const server = await LiveServer.start(given);
    t.teardown(() => server.stop());
    t.true((await (await server.connect()).ask('CLUSTER SLOTS')).includes(bulk('127.0.0.1')));
  }
});
