import test from 'ava';
import { LiveServer } from '../live-server.js';

test('a cluster refuses to replicate from its own nodes, under any address', async (t) => {
  const [own, other] = await LiveServer.startCluster(2);
  t.teardown(() => Promise.all([own.stop(), other.stop()]));
  const client = await own.connect();
  for (const address of [`127.0.0.1 ${own.port}`, `localhost ${own.port}`, `127.0.0.1 ${other.port}`]) {
    t.regex(await client.ask(`REPLICAOF ${address} REPLACE`), /^-ERR this address belongs to this cluster/);
    t.regex(await client.ask(`DYNAMO FOLLOW BEGIN ${address}`), /^-ERR this address belongs to this cluster/);
  }
  t.is(await client.ask('SET key value'), '+OK\r\n');
});
