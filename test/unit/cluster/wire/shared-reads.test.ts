import { once } from 'node:events';
import net from 'node:net';
import test, { type ExecutionContext } from 'ava';
import type { LinkEvents } from '../../../../cluster/ports/transport.js';
import { readingShared, receiveFrom } from '../../../../cluster/wire/shared-reads.js';
import { until } from '../../server/net/connection/loopback.js';

interface Side {
  readonly client: net.Socket;
  readonly served: net.Socket;
  /** The received chunks, and the buffers that they were read into. */
  readonly texts: string[];
  readonly buffers: ArrayBufferLike[];
}

/** Opens a connection whose server side reads into the shared buffer and is paused until `resume`. */
async function connected(server: net.Server, t: ExecutionContext): Promise<Side> {
  const accepted = once(server, 'connection') as Promise<[net.Socket]>;
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('the server does not listen');
  const client = net.connect({ port: address.port, host: '127.0.0.1', allowHalfOpen: true });
  await once(client, 'connect');
  const texts: string[] = [];
  const buffers: ArrayBufferLike[] = [];
  const [socket] = await accepted;
  const served = socketOf.get(socket);
  if (served === undefined) throw new Error('the connection was not taken');
  receiveFrom(served, {
    received(bytes) {
      texts.push(bytes.toString());
      buffers.push(bytes.buffer);
    },
  });
  t.teardown(() => {
    client.destroy();
    served.destroy();
  });
  return { client, served, texts, buffers };
}

const socketOf = new WeakMap<net.Socket, net.Socket>();

async function listening(t: ExecutionContext): Promise<net.Server> {
  const server = net.createServer({ allowHalfOpen: true, noDelay: true }, (accepted) => {
    socketOf.set(accepted, readingShared(accepted, true));
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.teardown(() => server.close());
  return server;
}

test('all sockets read into one shared buffer and keep their addresses', async (t) => {
  const server = await listening(t);
  const sides = [await connected(server, t), await connected(server, t)];
  for (const [at, { client, served }] of sides.entries()) {
    t.is(served.remotePort, client.localPort);
    t.is(served.localPort, client.remotePort);
    served.resume();
    client.write(`from ${at}`);
  }
  await until(() => sides.every(({ texts }) => texts.join('').length === 6));
  t.deepEqual(
    sides.map(({ texts }) => texts.join('')),
    ['from 0', 'from 1'],
  );
  t.is(new Set(sides.flatMap(({ buffers }) => buffers)).size, 1);
});

test('all ready sockets are read before any data is delivered', async (t) => {
  const server = await listening(t);
  const sides = [await connected(server, t), await connected(server, t), await connected(server, t)];
  const bytesRead: number[] = [];
  for (const { served } of sides) {
    receiveFrom(served, {
      received: () => bytesRead.push(sides.reduce((sum, side) => sum + side.served.bytesRead, 0)),
    });
    served.resume();
  }
  // Node performs small writes synchronously, so all three sockets are readable at the next poll.
  for (const { client } of sides) client.write('short');
  await until(() => bytesRead.length === 3);
  t.deepEqual(bytesRead, [15, 15, 15]);
});

test('the reads of a tick are announced and prefetched together before the first is delivered', async (t) => {
  const server = await listening(t);
  const sides = [await connected(server, t), await connected(server, t)];
  const events: string[] = [];
  const prefetcher = { fetchToRead: () => events.push('fetch') };
  for (const { served } of sides) {
    receiveFrom(served, {
      prepareFor(bytes, start, end) {
        events.push(`soon ${bytes.toString('latin1', start, end)}`);
        return prefetcher;
      },
      received: (bytes) => events.push(`${bytes}`),
    });
    served.resume();
  }
  for (const { client } of sides) client.write('GET');
  await until(() => events.filter((event) => event === 'GET').length === 2);
  t.deepEqual(events, ['soon GET', 'soon GET', 'fetch', 'GET', 'GET']);
});

test('a read is not mistaken for a frame by a receiver that also handles frames', async (t) => {
  const server = await listening(t);
  const sides = [await connected(server, t), await connected(server, t)];
  const events: string[] = [];
  const link = { expect: () => void events.push('frame'), received: (bytes: Buffer) => events.push(`${bytes}`) };
  for (const { served } of sides) {
    receiveFrom(served, link as Pick<LinkEvents, 'received'>);
    served.resume();
  }
  for (const { client } of sides) client.write('PUT');
  await until(() => events.filter((event) => event === 'PUT').length === 2);
  t.deepEqual(events, ['PUT', 'PUT']);
});

test('small reads, large reads and the end of the stream are delivered in order', async (t) => {
  const server = await listening(t);
  const sides: Side[] = [];
  for (let i = 0; i < 8; i++) sides.push(await connected(server, t));
  const sent = sides.map((_, at) =>
    Array.from({ length: 200 }, (_text, i) => `${at}:${'x'.repeat((i * 997) % 9_000)};`),
  );
  const atEnd = new Map<number, string>();
  for (const [at, { served, texts }] of sides.entries()) {
    served.on('end', () => atEnd.set(at, texts.join('')));
    served.resume();
  }
  for (let i = 0; i < 200; i++) for (const [at, { client }] of sides.entries()) client.write(sent[at]?.[i] ?? '');
  for (const { client } of sides) client.end('last');
  await until(() => atEnd.size === sides.length);
  for (const [at, texts] of sent.entries()) t.true(atEnd.get(at) === `${texts.join('')}last`);
});

test('a paused socket delivers nothing, then all data and the end once resumed', async (t) => {
  const { client, served, texts } = await connected(await listening(t), t);
  client.write('early');
  served.resume();
  await until(() => texts.length === 1);
  served.pause();
  let ended = false;
  served.on('end', () => {
    ended = true;
  });
  const payload = 'x'.repeat(300_000);
  client.end(payload);
  // Writes still work while reads are paused. Waiting for one also lets the event loop poll.
  served.write('still here');
  await once(client, 'data');
  t.deepEqual(texts, ['early']);
  t.false(ended);
  served.resume();
  await until(() => ended);
  t.is(texts.join(''), `early${payload}`);
  const answer = once(client, 'end');
  served.end();
  client.resume();
  await answer;
});

test('closing the server does not wait for shared-read sockets', async (t) => {
  const server = await listening(t);
  const { client, served, texts } = await connected(server, t);
  await new Promise((resolve) => server.close(resolve));
  served.resume();
  client.write('late');
  await until(() => texts.join('') === 'late');
  t.false(served.destroyed);
});

test('wrapping an already disconnected socket returns a socket that can close', async (t) => {
  const lost = new net.Socket();
  const served = readingShared(lost, true);
  const closed = once(served, 'close');
  served.destroy();
  await closed;
  t.pass();
});
