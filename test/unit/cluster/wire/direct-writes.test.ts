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
  // The stream's first write shows how it is done.
  there.write(Buffer.from('x'));
  server.close();
  t.teardown(() => {
    here.destroy();
    there.destroy();
  });
  return { here, there };
}

/** Writes one lot after the other, each once the one before was taken. */
async function writeAll(writer: DirectWriter, socket: net.Socket, lots: readonly Buffer[]): Promise<number> {
  let late = 0;
  for (const lot of lots) {
    let sent = (): void => undefined;
    const isSent = new Promise<void>((resolve) => {
      sent = resolve;
    });
    const isTaken = writer.write(lot, sent);
    if (isTaken === undefined) socket.write(lot);
    else if (!isTaken) {
      late++;
      await isSent;
    }
  }
  return late;
}

test('what is written comes in its order, also where the kernel takes a part of it only', async (t) => {
  const { here, there } = await connected(t);
  const writer = new DirectWriter(here);
  const lots = [3, LONG_BYTES, 5, LONG_BYTES, 7].map((bytes, index) => Buffer.alloc(bytes, index + 1));
  const received: Buffer[] = [];
  there.on('data', (chunk: Buffer) => received.push(chunk));
  const late = await writeAll(writer, here, lots);
  here.end();
  await once(there, 'end');
  t.true(Buffer.concat(received).equals(Buffer.concat(lots)));
  t.true(late >= 1, 'long ones were not taken at once');
  t.is(writer.queuedBytes, 0);
});

test('what is not taken is counted, and goes out though the socket is ended meanwhile', async (t) => {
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
  const sent = (): void => t.fail('it was not sent');
  t.false(writer.write(Buffer.alloc(LONG_BYTES), sent));
  there.resetAndDestroy();
  const [error] = await failed;
  t.regex(error.code ?? '', /ECONNRESET|EPIPE/);
  t.true(here.destroyed);
});

test('a reader that makes room while a write is under way does no harm', async (t) => {
  const LOT = Buffer.alloc(256 * 1024, 1);
  const LOTS = 4000;
  const server = net.createServer({ noDelay: true });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as net.AddressInfo;
  // With a thread of its own it reads at any moment.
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
  await writeAll(new DirectWriter(here), here, new Array<Buffer>(LOTS).fill(LOT));
  here.end();
  t.deepEqual(await read, [LOTS * LOT.length]);
  server.close();
  await reader.terminate();
});
