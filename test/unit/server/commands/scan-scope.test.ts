/** Tools and libraries that query every master must see each key and subscriber exactly once. */
import test from 'ava';
import { Cluster, Redis } from 'ioredis';
import { createCluster } from 'redis';
import { sendCommand } from '../../../../scripts/harness/processes/send-command.js';
import { LiveServer } from './live-server.js';

const KEYS = Array.from({ length: 300 }, (_, k) => `key:${k}`).sort();

let cluster: readonly LiveServer[] = [];
let ports: readonly number[] = [];

test.before(async () => {
  // node-redis takes a second to load its commands when the first client is created. Do that now, so that it does not
  // stall the in-process nodes.
  createCluster({ rootNodes: [] });
  cluster = await LiveServer.startCluster(3);
  ports = cluster.map(({ port }) => port);
  for (const key of KEYS) await sendCommand(ports[0] ?? 0, 'SET', key, '1');
});
test.after.always(() => Promise.all(cluster.map((server) => server.stop())));

async function setScope(scope: string): Promise<void> {
  for (const port of ports) await sendCommand(port, 'CONFIG', 'SET', 'scan-scope', scope);
}

/**
 * If this process stalls for two seconds, leaders move. Their former nodes then go on reporting the keys, by design.
 * Removes one occurrence for each such node.
 */
function withoutMoved(found: string[]): string[] {
  for (const { leadership, routes } of cluster.map(({ server }) => server.node)) {
    for (const key of KEYS) {
      const { partition } = routes.partitioner.intern(0, Buffer.from(key));
      if (leadership.ledRecently(partition) && !leadership.isLeader(partition)) found.splice(found.indexOf(key), 1);
    }
  }
  return found;
}

const sumOf = (counts: readonly number[]) => counts.reduce((sum, count) => sum + count, 0);

test.serial('ioredis finds each key once at its masters, with scan-scope node', async (t) => {
  await setScope('node');
  const client = new Cluster([{ host: '127.0.0.1', port: ports[0] ?? 0 }]);
  t.teardown(() => client.disconnect());
  await client.ping();
  const found: string[] = [];
  for (const node of client.nodes('master')) {
    for await (const keys of node.scanStream({ count: 100 })) found.push(...keys);
  }
  t.deepEqual(withoutMoved(found).sort(), KEYS);
  t.is(sumOf(await Promise.all(client.nodes('master').map((node) => node.dbsize()))), KEYS.length);
});

test.serial('node-redis finds each key once at its masters, with scan-scope node', async (t) => {
  await setScope('node');
  const client = createCluster({ rootNodes: [{ socket: { host: '127.0.0.1', port: ports[0] ?? 0 } }] });
  client.on('error', () => undefined);
  await client.connect();
  t.teardown(() => client.destroy());
  const found: string[] = [];
  for (const master of client.masters) {
    const node = await client.nodeClient(master);
    for await (const keys of node.scanIterator({ COUNT: 100 })) found.push(...keys);
  }
  t.deepEqual(withoutMoved(found).sort(), KEYS);
});

test.serial('SCAN with SCOPE cluster finds all keys at one master, with scan-scope node', async (t) => {
  await setScope('node');
  const [, found] = (await sendCommand(ports[0] ?? 0, 'SCAN', '0', 'COUNT', '1000', 'SCOPE', 'cluster')) as [
    string,
    string[],
  ];
  t.deepEqual(found.sort(), KEYS);
});

test.serial('ioredis finds each subscriber once at its masters, with scan-scope node', async (t) => {
  await setScope('node');
  const client = new Cluster([{ host: '127.0.0.1', port: ports[0] ?? 0 }]);
  t.teardown(() => client.disconnect());
  const subscribers = ports.map((port) => new Redis(port));
  t.teardown(() => {
    for (const subscriber of subscribers) subscriber.disconnect();
  });
  await Promise.all(subscribers.map((subscriber, k) => subscriber.subscribe('news', `only ${k}`)));
  await Promise.all(subscribers.map((subscriber, k) => subscriber.psubscribe(`*${k}`)));
  await client.ping();
  const masters = client.nodes('master');
  const counts = await Promise.all(masters.map((node) => node.pubsub('NUMSUB', 'news')));
  t.deepEqual(counts, Array(3).fill(['news', 1]));
  const names = await Promise.all(masters.map((node) => node.pubsub('CHANNELS', 'only *')));
  t.deepEqual(names.flat().sort(), ['only 0', 'only 1', 'only 2']);
  t.deepEqual(await Promise.all(masters.map((node) => node.pubsub('NUMPAT'))), [1, 1, 1]);
  await setScope('auto');
  t.deepEqual(await sendCommand(ports[0] ?? 0, 'PUBSUB', 'NUMSUB', 'news'), ['news', 3]);
});

test.serial(
  "after a topology query, a client sees one node's keys until RESET, unless scan-scope is cluster",
  async (t) => {
    await setScope('auto');
    const client = await cluster[0]?.connect();
    const size = async () => Number((await client?.ask('DBSIZE'))?.slice(1));
    t.is(await size(), KEYS.length);
    for (const subcommand of ['SLOTS', 'SHARDS', 'NODES']) {
      await client?.ask(`CLUSTER ${subcommand}`);
      t.true((await size()) < KEYS.length / 2);
      await client?.ask('RESET');
      t.is(await size(), KEYS.length);
    }
    await client?.ask('CLUSTER NODES');
    await setScope('cluster');
    t.is(await size(), KEYS.length);
  },
);
