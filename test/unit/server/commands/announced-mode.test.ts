/** Returns the mode reported by INFO, the mode reported by HELLO, and `cluster_enabled`. */
import test from 'ava';
import { bulk, LiveServer } from './live-server.js';

async function announcedBy(server: LiveServer): Promise<readonly (string | undefined)[]> {
  const client = await server.connect();
  const info = await client.ask('INFO');
  const hello = await client.ask('HELLO');
  return [
    /\r\nredis_mode:(\w+)\r/.exec(info)?.[1],
    ['cluster', 'standalone'].find((mode) => hello.includes(bulk('mode') + bulk(mode))),
    /\r\ncluster_enabled:(\d)\r/.exec(info)?.[1],
  ];
}

test('a single node announces standalone mode but still serves cluster clients', async (t) => {
  const server = await LiveServer.start();
  t.teardown(() => server.stop());
  t.deepEqual(await announcedBy(server), ['standalone', 'standalone', '1']);
  const client = await server.connect();
  t.true((await client.ask('CLUSTER SLOTS')).startsWith('*1\r\n*3\r\n:0\r\n:16383\r\n'));
  t.true((await client.ask('CLUSTER INFO')).includes('cluster_state:ok'));
  await client.ask('CONFIG SET announce-mode cluster');
  t.deepEqual(await announcedBy(server), ['cluster', 'cluster', '1']);
});

test('several nodes announce cluster mode unless announce-mode overrides it', async (t) => {
  const nodes = await LiveServer.startCluster(2);
  for (const node of nodes) t.teardown(() => node.stop());
  const [first] = nodes;
  if (first === undefined) return t.fail();
  t.deepEqual(await announcedBy(first), ['cluster', 'cluster', '1']);
  const client = await first.connect();
  await client.ask('CONFIG SET announce-mode standalone');
  t.deepEqual(await announcedBy(first), ['standalone', 'standalone', '1']);
});

test('announce-version sets the version in INFO and HELLO', async (t) => {
  const server = await LiveServer.start();
  t.teardown(() => server.stop());
  const client = await server.connect();
  const versions = async () => [
    /\r\nredis_version:(\S+)\r/.exec(await client.ask('INFO'))?.[1],
    /\r\nversion\r\n\$\d+\r\n(\S+)\r/.exec(await client.ask('HELLO'))?.[1],
  ];
  t.deepEqual(await versions(), ['8.8.0', '8.8.0']);
  t.regex(await client.ask('CONFIG SET announce-version 7.4'), /^-ERR/);
  t.is(await client.ask('CONFIG SET announce-version 7.4.0'), '+OK\r\n');
  t.deepEqual(await versions(), ['7.4.0', '7.4.0']);
});
