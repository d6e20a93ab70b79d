/** `cartwheel/ioredis` stops using a node that it can reach, but the other nodes cannot. */
import test from 'ava';
import { pause, waitUntil } from '../../../scripts/harness/processes/wait.js';
import { ROUTES_AGE_MS_MAX } from '../../../server/client/ioredis/limits.js';
import { READY_MS, TestCluster } from '../processes.js';
import { connect, keyAt, untilDirect, VERSIONS } from './clients.js';

const [, [, Client]] = VERSIONS;

test('an isolated leader fails at most one of the commands of a slow client, and none after a pause', async (t) => {
  const cluster = await TestCluster.start({ hasDefaultTimeouts: true, args: ['--enable-debug-command', 'yes'] });
  t.teardown(() => cluster.close());
  const { ports } = cluster;
  const [port] = ports;
  const key = await keyAt(ports[1], 'isolated');
  const [idle, slow] = [connect(t, Client, { port }), connect(t, Client, { port })];
  for (const client of [idle, slow]) await untilDirect(client, ports);
  await cluster.dropTraffic([cluster.node(1)], READY_MS);
  const aged = pause(ROUTES_AGE_MS_MAX);

  await slow.incr(key).catch(() => undefined);
  await t.notThrowsAsync(slow.incr(key));

  const other = connect(t, Client, { port });
  await waitUntil('the key has a new leader', READY_MS, () => other.incr(key).then(() => true as const, String));
  await aged;
  await t.notThrowsAsync(idle.incr(key));
});
