/** Tests several Socket.IO servers that exchange events through a stream with @socket.io/redis-streams-adapter. */
import { type AddressInfo, connect, createServer } from 'node:net';
import { createAdapter } from '@socket.io/redis-streams-adapter';
import test, { type ExecutionContext } from 'ava';
import { Cluster, Redis } from 'ioredis';
import type { Server } from 'socket.io';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { longTest } from '../../long-test.js';
import { READY_MS } from '../processes.js';
import { cluster } from '../shared-cluster.js';
import { joinRoom, type Listener, startSocketServer } from './socket-server.js';

const VICTIM = 0;
/** Longer than any test, so that a disconnected client can always recover its session. */
const DISCONNECT_MS_MAX = 600_000;
/** Timeout of the adapter's blocking XREAD. */
const BLOCK_MS = 200;
const PROBE = 'ready?';

async function untilAdaptersStopReading(): Promise<void> {
  // Adapters keep reading for up to `BLOCK_MS` after their servers close, and would reconnect forever if the nodes
  // stopped first.
  await waitUntil('no adapter is reading', READY_MS, async () => {
    const clients = await Promise.all(cluster.ports.map((port) => sendCommand(port, 'CLIENT', 'LIST')));
    return !clients.join().includes('cmd=xread') || 'a client is still in XREAD';
  });
}

type Client = Redis | Cluster;

const clientOf = (index: number): Client => new Redis({ port: cluster.node(index).port });
const clusterClientOf = (index: number): Client => new Cluster([{ port: cluster.node(index).port }]);

async function setScope(scope: string): Promise<void> {
  for (const port of cluster.ports) await sendCommand(port, 'CONFIG', 'SET', 'scan-scope', scope);
}

/** Starts a Socket.IO server. Servers with the same `app` name share a stream. */
function serve(t: ExecutionContext, app: string, client: Client) {
  client.on('error', () => undefined);
  // Quit gracefully: when its server closes, the adapter sends a command without awaiting the reply.
  t.teardown(() => client.quit());
  const names = { streamName: app, channelPrefix: app, sessionKeyPrefix: `${app}:` };
  const adapter = createAdapter(client, { ...names, blockTimeInMs: BLOCK_MS });
  return startSocketServer(t, { adapter, connectionStateRecovery: { maxDisconnectionDuration: DISCONNECT_MS_MAX } });
}

/**
 * Emits probes until the client receives one. A server receives other servers' events only after its first XREAD, which
 * it does not signal.
 */
async function untilDelivering(server: Server, { heard }: Listener): Promise<void> {
  await waitUntil('the probe is received', READY_MS, () => {
    server.to('room').emit('news', PROBE);
    return heard.includes(PROBE) || 'nothing yet';
  });
}

/** Waits until the client has received the expected number of events, then compares them. Ignores probes. */
async function assertReceives(t: ExecutionContext, { heard }: Listener, expected: readonly unknown[]): Promise<void> {
  const news = (): unknown[] => heard.filter((one) => one !== PROBE);
  await waitUntil('all events are received', READY_MS, () => news().length >= expected.length || JSON.stringify(heard));
  t.deepEqual(news(), expected);
}

for (const [app, open] of Object.entries({ 'clients of one node': clientOf, 'cluster clients': clusterClientOf })) {
  test.serial(`Socket.IO streams: servers reach each other's clients, by ${app}`, async (t) => {
    t.teardown(untilAdaptersStopReading);
    if (open === clusterClientOf) {
      await setScope('node');
      t.teardown(() => setScope('auto'));
    }
    const [first, second] = [await serve(t, app, open(0)), await serve(t, app, open(1))];
    const own = await joinRoom(t, first.port, 'room');
    const other = await joinRoom(t, second.port, 'room');
    const outside = await joinRoom(t, second.port, 'elsewhere');
    await untilDelivering(first, other);
    await untilDelivering(second, own);
    for (const news of [1, 2, 3]) first.to('room').emit('news', news);
    first.except('room').emit('news', Buffer.from([0, 255]));
    first.emit('news', 'for all');
    for (const listener of [own, other]) await assertReceives(t, listener, [1, 2, 3, 'for all']);
    await assertReceives(t, outside, [Buffer.from([0, 255]), 'for all']);
    for (const server of [first, second]) {
      await waitUntil('the server sees all clients', READY_MS, async () => {
        const { length } = await server.fetchSockets();
        return length === 3 || `${length}`;
      });
    }
  });
}

/**
 * Starts a load balancer and returns its port. It forwards new connections to `target.server`, or closes them if that
 * is undefined.
 */
async function startBalancer(t: ExecutionContext, target: { server: { port: number } | undefined }): Promise<number> {
  const balancer = createServer((incoming) => {
    incoming.on('error', () => undefined);
    if (target.server === undefined) {
      incoming.destroy();
      return;
    }
    const outgoing = connect(target.server.port, '127.0.0.1').on('error', () => incoming.destroy());
    incoming.pipe(outgoing).pipe(incoming);
  });
  await new Promise<void>((resolve) => balancer.listen(0, '127.0.0.1', resolve));
  t.teardown(() => balancer.close());
  return (balancer.address() as AddressInfo).port;
}

test.serial(
  'Socket.IO streams: a client whose server stops reconnects to another, keeps its room and receives missed events',
  async (t) => {
    t.teardown(untilAdaptersStopReading);
    const open = (index: number) => serve(t, 'recovery', clientOf(index));
    const [first, second, third] = [await open(0), await open(1), await open(2)];
    const target: Parameters<typeof startBalancer>[1] = { server: first };
    const listener = await joinRoom(t, await startBalancer(t, target), 'room');
    const witness = await joinRoom(t, third.port, 'room');
    for (const one of [listener, witness]) await untilDelivering(second, one);
    const { id } = listener.socket;
    target.server = undefined;
    await first.close();
    await waitUntil('the session is saved', READY_MS, async () => {
      const kept = await sendCommand(cluster.node(1).port, 'KEYS', 'recovery:*');
      return (Array.isArray(kept) && kept.length === 1) || 'not yet';
    });
    second.to('elsewhere').emit('news', 'not for it');
    second.to('room').emit('news', 'missed');
    // Wait until the third server has read the event. If it did so just as the client reconnects, it would deliver it
    // twice.
    await assertReceives(t, witness, ['missed']);
    target.server = third;
    await assertReceives(t, listener, ['missed']);
    t.true(listener.socket.recovered);
    t.is(listener.socket.id, id);
    second.to('room').emit('news', 'still there?');
    await assertReceives(t, listener, ['missed', 'still there?']);
  },
);

longTest(
  'Socket.IO streams: events emitted while the node of a server is down reach its clients after the node restarts',
  async (t) => {
    t.teardown(untilAdaptersStopReading);
    const [first, second] = [await serve(t, 'kill', clientOf(VICTIM)), await serve(t, 'kill', clientOf(1))];
    const listener = await joinRoom(t, first.port, 'room');
    await untilDelivering(second, listener);
    await cluster.node(VICTIM).kill();
    for (const news of [1, 2, 3]) second.to('room').emit('news', news);
    await cluster.revive(VICTIM);
    await assertReceives(t, listener, [1, 2, 3]);
    // ioredis resubscribes automatically. Closing the adapter before that finishes would cause an unhandled rejection.
    await waitUntil('the adapter has subscribed again', READY_MS, async () => {
      const clients = String(await sendCommand(cluster.node(VICTIM).port, 'CLIENT', 'LIST'));
      return clients.includes(' sub=2 ') || clients;
    });
  },
);
