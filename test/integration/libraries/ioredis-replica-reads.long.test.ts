/** Tests the ioredis cluster client with replica reads, which go to the masters because no replicas are listed. */
import test, { type ExecutionContext } from 'ava';
import { Cluster } from 'ioredis';
import { sampledVariants } from '../../run-mode.js';
import { cluster } from '../shared-cluster.js';
import { runWithNodeKill } from './run-with-node-kill.js';

const VICTIM = 2;
const MANY = 100;

function open(t: ExecutionContext, scaleReads: 'master' | 'slave' | 'all'): Cluster {
  const client = new Cluster(
    cluster.ports.map((port) => ({ host: '127.0.0.1', port })),
    { scaleReads },
  );
  client.on('error', (error: Error) => t.fail(error.message));
  t.teardown(() => client.disconnect());
  return client;
}

for (const scaleReads of sampledVariants(['slave', 'all'] as const, 2)) {
  test.serial(`ioredis: reads with scaleReads '${scaleReads}' see earlier writes`, async (t) => {
    const client = open(t, scaleReads);
    for (let index = 0; index < MANY; index++) {
      const key = `${scaleReads}:${index}`;
      t.is(await client.set(key, index), 'OK');
      t.is(await client.get(key), `${index}`);
      t.is(await client.incr(key), index + 1);
      t.is(await client.strlen(key), `${index + 1}`.length);
      t.is(await client.exists(key), 1);
      t.is(await client.del(key), 1);
      t.is(await client.get(key), null);
    }
  });

  test.serial(
    `ioredis: reads with scaleReads '${scaleReads}' keep working while a node is killed and restarted`,
    async (t) => {
      const client = open(t, scaleReads);
      await runWithNodeKill(cluster, VICTIM, async (index) => {
        const key = `kept:${scaleReads}:${index}`;
        await client.set(key, index, 'PX', 1_000_000);
        t.is(await client.get(key), `${index}`);
        t.true((await client.pttl(key)) > 0);
      });
    },
  );
}

test.serial('ioredis: a cluster client sees every node as the master of some slots', async (t) => {
  const client = open(t, 'master');
  await client.ping();
  t.is(client.nodes('master').length, cluster.nodes.length);
  t.is(client.nodes('all').length, cluster.nodes.length);
  t.deepEqual(await client.cluster('KEYSLOT', '{a}b'), 15495);
});
