/** Socket.IO on several servers, which reach each other's clients through @socket.io/redis-adapter. */
import { createAdapter, createShardedAdapter } from '@socket.io/redis-adapter';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { longTest } from '../../long-test.js';
import { READY_MS } from '../processes.js';
import { cluster } from '../shared-cluster.js';
import { joinRoom, startSocketServer } from './socket-server.js';

const VICTIM = 0;

function connect(t: ExecutionContext, index: number): Redis {
  const client = new Redis({ port: cluster.node(index).port });
  client.on('error', () => undefined);
  // Quit gracefully: when its server closes, the adapter unsubscribes without awaiting the reply.
  t.teardown(() => client.quit());
  return client;
}

/** Starts a Socket.IO server with its own connections to one node. */
function serve(t: ExecutionContext, index: number, isSharded: boolean) {
  const [publisher, subscriber] = [connect(t, index), connect(t, index)];
  const adapter = isSharded ? createShardedAdapter(publisher, subscriber) : createAdapter(publisher, subscriber);
  return startSocketServer(t, { adapter });
}

for (const isSharded of [false, true]) {
  const channels = isSharded ? 'shard channels' : 'channels';
  test.serial(
    `Socket.IO: an event emitted by one server reaches the clients of all servers, over ${channels}`,
    async (t) => {
      const servers = await Promise.all([0, 1, 2].map((index) => serve(t, index, isSharded)));
      const clients = await Promise.all(servers.map(({ port }) => joinRoom(t, port, 'room')));
      const outside = await joinRoom(t, servers[1]?.port ?? 0, 'another room');
      await waitUntil('each server sees all clients', READY_MS, async () => {
        const counts = await Promise.all(servers.map(async (server) => (await server.fetchSockets()).length));
        return counts.every((count) => count === clients.length + 1) || counts.join(' ');
      });
      for (const [index, server] of servers.entries()) server.to('room').emit('news', index);
      await waitUntil(
        'all events are received',
        READY_MS,
        async () => clients.every(({ heard }) => heard.length === 3) || 'not yet',
      );
      for (const { heard } of clients) t.deepEqual([...heard].sort(), [0, 1, 2]);
      t.deepEqual(outside.heard, []);
    },
  );
}

longTest('Socket.IO: clients receive each other’s events again after a node was killed and is back', async (t) => {
  const [first, second] = await Promise.all([serve(t, VICTIM, false), serve(t, 1, false)]);
  const { heard } = await joinRoom(t, first.port, 'room');
  /** Emits until the client receives an event. As in Redis, messages published without a subscriber are lost. */
  const untilDelivering = async (): Promise<void> => {
    const before = heard.length;
    await waitUntil('an event is received', READY_MS, async () => {
      second.to('room').emit('news', 'x');
      return heard.length > before || 'nothing yet';
    });
  };
  await untilDelivering();
  await cluster.node(VICTIM).kill();
  await waitUntil('fetchSockets no longer waits for the server on the killed node', READY_MS, async () => {
    return (await second.fetchSockets()).length === 0 || 'its socket is still listed';
  });
  await cluster.revive(VICTIM);
  await untilDelivering();
  t.pass();
});
