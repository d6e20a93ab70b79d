import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import test from 'ava';
import { Redis } from 'ioredis';
import { createSentinel } from 'redis';
import { removeDir } from '../../../scripts/harness/processes/remove-dir.js';
import { infoField, sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { dirOf, READY_MS } from '../processes.js';
import { startWithSentinels } from './sentinel-cluster.js';

const ignore = () => undefined;

test.serial(
  'a master that stalls becomes a writable replica, and an isolated Sentinel sends clients to the next',
  async (t) => {
    const args = ['--enable-debug-command', 'yes', '--peer-timeout-ms', '4000'];
    const { cluster, ports, sentinels, agreedMaster } = await startWithSentinels(t, { args });
    const first = await agreedMaster();
    const former = cluster.node(first);
    const subscriber = new Redis(ports[(first + 1) % 3]).on('error', ignore);
    t.teardown(() => subscriber.disconnect());
    const events = new Set<string>();
    await subscriber.on('pmessage', (_pattern, channel) => events.add(channel)).psubscribe('*');

    former.signal('SIGSTOP');
    const second = await agreedMaster(first);
    former.signal('SIGCONT');
    t.is(await agreedMaster(), second);
    await subscriber.ping();
    t.deepEqual([...events].sort(), ['+sdown', '+slave', '+switch-master', '-sdown']);
    t.deepEqual(await sendCommand(cluster.ports[second], 'ROLE'), ['master', 0, []]);
    t.deepEqual(await sendCommand(former.port, 'ROLE'), ['slave', '127.0.0.1', cluster.ports[second], 'connected', 0]);
    const informed = new Redis(former.port, '127.0.0.1');
    t.teardown(() => informed.disconnect());
    await informed.cluster('SLOTS');
    t.deepEqual(await informed.role(), ['master', 0, []]);
    t.is(await infoField(former.port, 'replication', 'role'), 'master');
    t.is(await sendCommand(former.port, 'SET', 'key', 'value'), 'OK');
    const replica = new Redis({ sentinels, name: 'mymaster', role: 'slave', enableReadyCheck: false }).on(
      'error',
      ignore,
    );
    t.teardown(() => replica.disconnect());
    t.is(await replica.get('key'), 'value');
    t.not(replica.stream.remotePort, cluster.ports[second]);

    await cluster.dropTraffic([former], READY_MS);
    await waitUntil('the Sentinel hangs up', READY_MS, () =>
      sendCommand(ports[first], 'PING').then(String, () => true),
    );
    await agreedMaster(first);
    const sentinelRootNodes = [sentinels[first], sentinels[second]];
    const client = createSentinel({ name: 'mymaster', sentinelRootNodes }).on('error', ignore);
    t.teardown(() => client.destroy());
    await client.connect();
    t.is(await client.get('key'), 'value');
  },
);

test.serial('a node that refills an empty disk is not named, even if all others drain', async (t) => {
  // The long delay holds the refill back.
  const args = ['--transfer-settle-ms', '1h', '--shutdown-drain-ms', '10m'];
  const { cluster, ports, agreedMaster } = await startWithSentinels(t, { args });
  const emptied = await agreedMaster();
  await cluster.node(emptied).kill();
  removeDir(dirOf(cluster.node(emptied)));
  await cluster.revive(emptied);
  const ask = () => sendCommand(ports[emptied], 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster').then(String);
  await waitUntil('the node refills', READY_MS, async () => {
    const status = String(await sendCommand(cluster.ports[emptied], 'DYNAMO', 'STATUS'));
    return status.includes('is refilling') || status;
  });
  const excluded = [emptied];
  while (excluded.length < ports.length) {
    const master = await agreedMaster(...excluded);
    await waitUntil(
      'it names the master',
      READY_MS,
      async () => (await ask()).endsWith(`,${cluster.ports[master]}`) || 'no',
    );
    cluster.node(master).signal('SIGTERM');
    excluded.push(master);
  }
  await waitUntil('its Sentinel hangs up', READY_MS, () => ask().catch(() => true));
  t.is(await sendCommand(cluster.ports[emptied], 'PING'), 'PONG');
});

test.serial('after a crash, `+switch-master` spares an ioredis client that is looking up the master', async (t) => {
  const { cluster, sentinels, agreedMaster } = await startWithSentinels(t);
  const first = await agreedMaster();
  const survivor = sentinels[(first + 1) % 3];
  // This Sentinel never answers, so a lookup lasts until the test closes its connection.
  const silent = createServer().listen(0, '127.0.0.1');
  t.teardown(() => void silent.close());
  await once(silent, 'listening');
  silent.once('connection', (subscription) => subscription.destroy());
  const client = new Redis({
    name: 'mymaster',
    sentinels: [sentinels[first], { host: '127.0.0.1', port: (silent.address() as AddressInfo).port }, survivor],
    failoverDetector: true,
    sentinelReconnectStrategy: () => null,
    retryStrategy: () => 0,
  }).on('error', ignore);
  const [asking, plain] = [new Redis(survivor), new Redis(survivor)];
  t.teardown(() => {
    for (const each of [client, asking, plain]) each.disconnect();
  });
  await once(client, 'failoverSubscribed');
  await asking.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', 'mymaster');
  const notified = new Set<Redis>();
  for (const each of [asking, plain]) await each.on('message', () => notified.add(each)).subscribe('+switch-master');

  const lookup = new Promise<Socket>((resolve) => silent.once('connection', resolve));
  await cluster.node(first).kill();
  await waitUntil('the event is published', READY_MS, () => notified.has(asking) || 'not yet');
  await plain.ping();
  (await lookup).destroy();
  silent.close();
  t.is(await client.incr('key'), 1);
  await waitUntil('the delayed event is published', READY_MS, () => notified.has(plain) || 'not yet');
});

test.serial('node-redis leaves a master that fails between its lookup and its subscription', async (t) => {
  const { cluster, ports, agreedMaster } = await startWithSentinels(t, { args: ['--enable-debug-command', 'yes'] });
  const first = await agreedMaster();
  const proxy = createServer((socket) => {
    const survivor = connect(ports[(first + 1) % 3], '127.0.0.1');
    survivor.on('error', ignore).pipe(socket).on('error', ignore);
    socket.on('data', async (chunk) => {
      if (/psubscribe/i.test(`${chunk}`)) {
        await cluster.dropTraffic([cluster.node(first)], 2 * READY_MS);
        await agreedMaster(first);
      }
      survivor.write(chunk);
    });
  }).listen(0, '127.0.0.1');
  t.teardown(() => void proxy.close());
  await once(proxy, 'listening');
  const sentinelRootNodes = [{ host: '127.0.0.1', port: (proxy.address() as AddressInfo).port }];
  const client = createSentinel({ name: 'mymaster', sentinelRootNodes }).on('error', ignore);
  t.teardown(() => client.destroy());
  await client.connect();

  const port = cluster.ports[await agreedMaster(first)];
  await waitUntil('the client moves', READY_MS, () => client.getMasterNode()?.port === port || 'not yet');
  t.is(await client.incr('key'), 1);
});
