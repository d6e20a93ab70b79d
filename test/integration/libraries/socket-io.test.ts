/** Socket.IO on several servers, which reach each other's clients through @socket.io/redis-adapter. */
import { createAdapter, createShardedAdapter } from '@socket.io/redis-adapter';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { READY_MS } from '../processes.js';
import { cluster } from '../shared-cluster.js';
import { joinRoom, startSocketServer } from './socket-server.js';

const VICTIM = 0;

function connect(t: ExecutionContext, index: number): Redis {
  const client = new Redis({ port: cluster.node(index).port });
  client.on('error', () => undefined);
  // The adapter ends its subscriptions when its server closes, and waits for no answer.
  t.teardown(() => client.quit());
  return client;
}

/** A server of an app, with connections of its own to one node. */
function serve(t: ExecutionContext, index: number, isSharded: boolean) {
  const [publisher, subscriber] = [connect(t, index), connect(t, index)];
  const adapter = isSharded ? createShardedAdapter(publisher, subscriber) : createAdapter(publisher, subscriber);
  return startSocketServer(t, { adapter });
}

for (const isSharded of [false, true]) {
  const channels = isSharded ? 'shard channels' : 'channels';
  test.serial(`Socket.IO: clients of all servers hear what one of them emits, over ${channels}`, async (t) => {
    const servers = await Promise.all([0, 1, 2].map((index) => serve(t, index, isSharded)));
    const clients = await Promise.all(servers.map(({ port }) => joinRoom(t, port, 'room')));
    const outside = await joinRoom(t, servers[1]?.port ?? 0, 'another room');
    await waitUntil('each server sees all clients', READY_MS, async () => {
      const counts = await Promise.all(servers.map(async (server) => (await server.fetchSockets()).length));
      return counts.every((count) => count === clients.length + 1) || counts.join(' ');
    });
    for (const [index, server] of servers.entries()) server.to('room').emit('news', index);
    await waitUntil(
      'all are heard',
      READY_MS,
      async () => clients.every(({ heard }) => heard.length === 3) || 'not yet',
    );
    for (const { heard } of clients) t.deepEqual([...heard].sort(), [0, 1, 2]);
    t.deepEqual(outside.heard, []);
  });
}

test.serial('Socket.IO: clients receive each other’s events again after a node was killed and is back', async (t) => {
  const [first, second] = await Promise.all([serve(t, VICTIM, false), serve(t, 1, false)]);
  const { heard } = await joinRoom(t, first.port, 'room');
  /** Emits until one is heard: what is emitted while nobody listens is lost, as with Redis. */
  const isHeard = async (): Promise<void> => {
    const before = heard.length;
    await waitUntil('it is heard', READY_MS, async () => {
      second.to('room').emit('news', 'x');
      return heard.length > before || 'nothing yet';
    });
  };
  await isHeard();
  await cluster.node(VICTIM).kill();
  await waitUntil('nobody waits for the server of the dead node', READY_MS, async () => {
    return (await second.fetchSockets()).length === 0 || 'it is there';
  });
  await cluster.revive(VICTIM);
  await isHeard();
  t.pass();
});
