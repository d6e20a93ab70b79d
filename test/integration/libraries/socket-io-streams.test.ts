/** Socket.IO on several servers, which read from a stream what the others emit: @socket.io/redis-streams-adapter. */
import { type AddressInfo, connect, createServer } from 'node:net';
import { createAdapter } from '@socket.io/redis-streams-adapter';
import test, { type ExecutionContext } from 'ava';
import { Cluster, Redis } from 'ioredis';
import type { Server } from 'socket.io';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import { READY_MS } from '../processes.js';
import { cluster } from '../shared-cluster.js';
import { joinRoom, type Listener, startSocketServer } from './socket-server.js';

const VICTIM = 0;
/** Longer than any test: whoever has lost its server may come back. */
const AWAY_MS = 600_000;
/** How long an adapter waits for something new before it asks again. */
const BLOCK_MS = 200;
const PROBE = 'ready?';

async function untilAdaptersStopReading(): Promise<void> {
  // Adapters read on for up to `BLOCK_MS` after their servers have closed, and would look for lost nodes without end.
  await waitUntil('nobody reads any more', READY_MS, async () => {
    const clients = await Promise.all(cluster.ports.map((port) => sendCommand(port, 'CLIENT', 'LIST')));
    return !clients.join().includes('cmd=xread') || 'somebody does';
  });
}

type Client = Redis | Cluster;

const clientOf = (index: number): Client => new Redis({ port: cluster.node(index).port });
const clusterClientOf = (index: number): Client => new Cluster([{ port: cluster.node(index).port }]);

async function setScope(scope: string): Promise<void> {
  for (const port of cluster.ports) await sendCommand(port, 'CONFIG', 'SET', 'scan-scope', scope);
}

/** A server of the app of that name. */
function serve(t: ExecutionContext, app: string, client: Client) {
  client.on('error', () => undefined);
  // When its server closes the adapter still sends something, and waits for no answer.
  t.teardown(() => client.quit());
  const names = { streamName: app, channelPrefix: app, sessionKeyPrefix: `${app}:` };
  const adapter = createAdapter(client, { ...names, blockTimeInMs: BLOCK_MS });
  return startSocketServer(t, { adapter, connectionStateRecovery: { maxDisconnectionDuration: AWAY_MS } });
}

/** A server hears the others from when it first asks what is new, which nobody is told: emits until it does. */
async function isHeard(server: Server, { heard }: Listener): Promise<void> {
  await waitUntil('it is heard', READY_MS, () => {
    server.to('room').emit('news', PROBE);
    return heard.includes(PROBE) || 'nothing yet';
  });
}

/** Waits until the client has heard as much as that, and compares it. */
async function hears(t: ExecutionContext, { heard }: Listener, expected: readonly unknown[]): Promise<void> {
  const news = (): unknown[] => heard.filter((one) => one !== PROBE);
  await waitUntil('all is heard', READY_MS, () => news().length >= expected.length || JSON.stringify(heard));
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
    await isHeard(first, other);
    await isHeard(second, own);
    for (const news of [1, 2, 3]) first.to('room').emit('news', news);
    first.except('room').emit('news', Buffer.from([0, 255]));
    first.emit('news', 'for all');
    for (const listener of [own, other]) await hears(t, listener, [1, 2, 3, 'for all']);
    await hears(t, outside, [Buffer.from([0, 255]), 'for all']);
    for (const server of [first, second]) {
      await waitUntil('it sees all clients', READY_MS, async () => {
        const { length } = await server.fetchSockets();
        return length === 3 || `${length}`;
      });
    }
  });
}

/** A port whose connections go to the server that `target` names, or end where it names none. */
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
  'Socket.IO streams: a client whose server stops comes back to another, in its room, and hears what it missed',
  async (t) => {
    t.teardown(untilAdaptersStopReading);
    const open = (index: number) => serve(t, 'recovery', clientOf(index));
    const [first, second, third] = [await open(0), await open(1), await open(2)];
    const target: Parameters<typeof startBalancer>[1] = { server: first };
    const listener = await joinRoom(t, await startBalancer(t, target), 'room');
    const witness = await joinRoom(t, third.port, 'room');
    for (const one of [listener, witness]) await isHeard(second, one);
    const { id } = listener.socket;
    target.server = undefined;
    await first.close();
    await waitUntil('its session is kept', READY_MS, async () => {
      const kept = await sendCommand(cluster.node(1).port, 'KEYS', 'recovery:*');
      return (Array.isArray(kept) && kept.length === 1) || 'not yet';
    });
    second.to('elsewhere').emit('news', 'not for it');
    second.to('room').emit('news', 'missed');
    // A server that reads on just when the client comes would tell it twice.
    await hears(t, witness, ['missed']);
    target.server = third;
    await hears(t, listener, ['missed']);
    t.true(listener.socket.recovered);
    t.is(listener.socket.id, id);
    second.to('room').emit('news', 'still there?');
    await hears(t, listener, ['missed', 'still there?']);
  },
);

test.serial(
  'Socket.IO streams: what is emitted while the node of a server is dead reaches its clients when the node is back',
  async (t) => {
    t.teardown(untilAdaptersStopReading);
    const [first, second] = [await serve(t, 'kill', clientOf(VICTIM)), await serve(t, 'kill', clientOf(1))];
    const listener = await joinRoom(t, first.port, 'room');
    await isHeard(second, listener);
    await cluster.node(VICTIM).kill();
    for (const news of [1, 2, 3]) second.to('room').emit('news', news);
    await cluster.revive(VICTIM);
    await hears(t, listener, [1, 2, 3]);
    // ioredis subscribes again by itself. If the adapter is closed meanwhile, nobody handles that rejection.
    await waitUntil('the adapter has subscribed again', READY_MS, async () => {
      const clients = String(await sendCommand(cluster.node(VICTIM).port, 'CLIENT', 'LIST'));
      return clients.includes(' sub=2 ') || clients;
    });
  },
);
