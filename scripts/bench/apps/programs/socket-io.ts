/**
 * Socket.IO with its Redis adapter. Each server has one client, which must get every server's events once and in order.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createAdapter } from '@socket.io/redis-adapter';
import { Server } from 'socket.io';
import { io, type Socket } from 'socket.io-client';
import { INSTANCES, type Life, range, until } from './life.js';

export async function runSocketIo(life: Life): Promise<void> {
  const instances = await Promise.all(range(INSTANCES).map((index) => startInstance(life, index)));
  const sent = instances.map(() => 0);
  /** For each lane, the callback of its event in flight. */
  const onDelivery: (() => void)[] = [];
  let outOfOrder = 0;
  for (const { client } of instances) {
    const received = instances.map(() => 0);
    client.on('news', (sender: number, sequence: number, lane: number) => {
      if (sequence !== received[sender]++) outOfOrder++;
      onDelivery[lane]();
    });
  }
  const broadcast = (index: number, lane: number): Promise<void> =>
    new Promise((resolve) => {
      const sender = index % INSTANCES;
      let deliveries = 0;
      onDelivery[lane] = () => ++deliveries === INSTANCES && resolve();
      instances[sender].server.emit('news', sender, sent[sender]++, lane);
    });
  await life.idle();

  for (const [name, count] of Object.entries(life.sizes)) {
    await life.phase(name, count, { outOfOrder: 0 }, async () => {
      await life.requests(count, broadcast);
      return { outOfOrder };
    });
  }

  await life.phase('clean-up', INSTANCES, { before: INSTANCES, after: 0 }, async () => {
    const before = (await instances[0].server.fetchSockets()).length;
    instances[1].server.disconnectSockets();
    await until(() => instances.every(({ client }) => client.disconnected));
    return { before, after: (await instances[2].server.fetchSockets()).length };
  });
}

async function startInstance(life: Life, index: number): Promise<{ server: Server; client: Socket }> {
  const subscriber = life.connect(index);
  const http = createServer();
  const server = new Server(http, { adapter: createAdapter(life.connect(index), subscriber) });
  // The adapter does not wait for its subscriptions.
  await subscriber.ping();
  await once(http.listen(0, '127.0.0.1'), 'listening');
  const client = io(`http://127.0.0.1:${(http.address() as AddressInfo).port}`, { transports: ['websocket'] });
  await until(() => client.connected);
  return { server, client };
}
