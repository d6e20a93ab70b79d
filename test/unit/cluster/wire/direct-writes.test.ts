import { once } from 'node:events';
import net from 'node:net';
import { Worker } from 'node:worker_threads';
import test, { type ExecutionContext } from 'ava';
import { DirectWriter } from '../../../../cluster/wire/direct-writes.js';

const LONG_BYTES = 20_000_000;

/** Two ends of a TCP connection. */
async function connected(t: ExecutionContext): Promise<{ here: net.Socket; there: net.Socket }> {
  const server = net.createServer();
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address() as net.AddressInfo;
  const there = net.connect(address.port, '127.0.0.1');
  const [here] = (await once(server, 'connection')) as [net.Socket];
  // `DirectWriter` learns Node's internal write call from the first ordinary stream write.
  there.write(Buffer.from('x'));
  server.close();
  t.teardown(() => {
    here.destroy();
    there.destroy();
  });
  return { here, there };
}

/** Writes the chunks one at a time, and returns how many did not complete synchronously. */
async function writeAll(writer: DirectWriter, socket: net.Socket, chunks: readonly Buffer[]): Promise<number> {
  let deferred = 0;
  for (const chunk of chunks) {
    let sent = (): void => undefined;
    const isSent = new Promise<void>((resolve) => {
      sent = resolve;
    });
    const isTaken = writer.write(chunk, sent);
    if (isTaken === undefined) socket.write(chunk);
    else if (!isTaken) {
      deferred++;
      await isSent;
    }
  }
  return deferred;
}

test('direct writes arrive in order, even after partial writes', async (t) => {
  const { here, there } = await connected(t);
  const writer = new DirectWriter(here);
  const chunks = [3, LONG_BYTES, 5, LONG_BYTES, 7].map((bytes, index) => Buffer.alloc(bytes, index + 1));
  const received: Buffer[] = [];
  there.on('data', (chunk: Buffer) => received.push(chunk));
  const deferred = await writeAll(writer, here, chunks);
  here.end();
  await once(there, 'end');
  t.true(Buffer.concat(received).equals(Buffer.concat(chunks)));
  t.true(deferred >= 1, 'large chunks did not complete synchronously');
  t.is(writer.queuedBytes, 0);
});

test('queued bytes are counted, and are sent even if the socket is ended', async (t) => {
  const { here, there } = await connected(t);
  const writer = new DirectWriter(here);
  await writeAll(writer, here, [Buffer.from('the first shows how')]);
  t.is(
    writer.write(Buffer.alloc(LONG_BYTES), () => undefined),
    false,
  );
  t.true(writer.queuedBytes > 0);
  here.end();
  let bytes = 0;
  there.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
  });
  await once(there, 'end');
  t.is(bytes, LONG_BYTES + 'the first shows how'.length);
});

test('a socket that fails is destroyed, with the error of the write', async (t) => {
  const { here, there } = await connected(t);
  const writer = new DirectWriter(here);
  await writeAll(writer, here, [Buffer.from('the first shows how')]);
  const failed = once(here, 'error') as Promise<[NodeJS.ErrnoException]>;
  const sent = (): void => t.fail('unexpected write callback');
  t.false(writer.write(Buffer.alloc(LONG_BYTES), sent));
  there.resetAndDestroy();
  const [error] = await failed;
  t.regex(error.code ?? '', /ECONNRESET|EPIPE/);
  t.true(here.destroyed);
});

test('no bytes are lost when the reader drains the socket during a write', async (t) => {
  const CHUNK = Buffer.alloc(256 * 1024, 1);
  const CHUNKS = 4000;
  const server = net.createServer({ noDelay: true });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as net.AddressInfo;
  // A worker thread can read while this thread is inside a write call.
  const reader = new Worker(
    `const { parentPort, workerData } = require('node:worker_threads');
    let bytes = 0;
    const socket = require('node:net').connect(workerData, '127.0.0.1');
    socket.on('data', (chunk) => { bytes += chunk.length; });
    socket.on('end', () => parentPort.postMessage(bytes));`,
    { eval: true, workerData: port },
  );
  const read = once(reader, 'message') as Promise<[number]>;
  const [here] = (await once(server, 'connection')) as [net.Socket];
  await writeAll(new DirectWriter(here), here, new Array<Buffer>(CHUNKS).fill(CHUNK));
  here.end();
  t.deepEqual(await read, [CHUNKS * CHUNK.length]);
  server.close();
  await reader.terminate();
});
