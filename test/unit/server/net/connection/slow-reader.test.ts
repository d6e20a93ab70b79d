import test from 'ava';
import {
  ALL_OUTPUT_BYTES_MAX,
  OUTPUT_HOLD_BYTES,
  OUTPUT_STALL_US,
} from '../../../../../server/net/connection/limits.js';
import type { ReplySlot } from '../../../../../server/net/connection/reply-queue.js';
import { RUN_REQUESTS_MAX } from '../../../../../server/protocol/resp/limits.js';
import { Loopback, type TestClient, until } from './loopback.js';

const KB = 1024;
const MB = 1024 * KB;
const VALUE = Buffer.alloc(256 * KB, 'v');
const REPLY_BYTES = VALUE.length + `$${VALUE.length}\r\n\r\n`.length;
/** The allowed overshoot of an output limit: the replies to one batch of parsed requests. */
const RUN_BYTES = (RUN_REQUESTS_MAX + 2) * REPLY_BYTES;

function replyWithValue(slot: ReplySlot): void {
  slot.out.bulk(VALUE);
  slot.complete();
}

test('a client that does not read is held back, and gets every reply in order once it reads', async (t) => {
  let dispatched = 0;
  const loopback = await Loopback.start((slot, _args, connection) => {
    slot.out.integer(dispatched++);
    slot.complete();
    replyWithValue(connection.replies.open());
  });
  const client = await loopback.connect();
  client.socket.pause();
  const count = 200;
  client.send('*1\r\n$3\r\nGET\r\n'.repeat(count));
  const connection = loopback.newest();
  await until(() => connection.isHeld && dispatched > 0);
  t.true(dispatched < count);
  t.true(connection.queuedBytes <= OUTPUT_HOLD_BYTES + RUN_BYTES, `${connection.queuedBytes} bytes`);
  client.socket.resume();
  let expectedBytes = 0;
  for (let i = 0; i < count; i++) expectedBytes += `:${i}\r\n`.length + REPLY_BYTES;
  await until(() => client.receivedBytes === expectedBytes);
  const received = Buffer.concat(client.chunks);
  let at = 0;
  for (let i = 0; i < count; i++) {
    const prefix = `:${i}\r\n$${VALUE.length}\r\nvvv`;
    t.is(received.toString('latin1', at, at + prefix.length), prefix);
    at += `:${i}\r\n`.length + REPLY_BYTES;
  }
  t.is(connection.queuedBytes, 0);
  t.false(connection.isHeld);
  t.is(loopback.clients.totals.queuedBytes, 0);
  await loopback.stop();
});

test('a held client that never reads is closed after the stall timeout', async (t) => {
  const loopback = await Loopback.start(replyWithValue);
  const client = await loopback.connect();
  client.socket.pause();
  client.send('*1\r\n$3\r\nGET\r\n'.repeat(200));
  const connection = loopback.newest();
  await until(() => connection.isHeld);
  // The kernel may keep accepting bytes for a while, and each accepted chunk restarts the timeout.
  let passes = 0;
  await until(() => {
    loopback.advance(OUTPUT_STALL_US / 1_000_000 - 1);
    passes++;
    return connection.isClosed;
  });
  t.true(passes > 1);
  t.is(loopback.clients.totals.outputBufferCloses, 1);
  t.is(loopback.clients.totals.queuedBytes, 0);
  t.true(loopback.logged.some(({ message }) => message === 'Closing a client that does not read its replies'));
  await loopback.stop();
});

test('a client whose replies exceed the hard limit is closed immediately', async (t) => {
  const waiting: ReplySlot[] = [];
  const loopback = await Loopback.start(
    (slot, args) => {
      if (args.length > 1) waiting.push(slot);
      else {
        slot.out.ok();
        slot.complete();
      }
    },
    { outputBytesMax: 4 * MB },
  );
  const client = await loopback.connect();
  // Start with small replies, so that the server does not anticipate the large ones.
  client.send('PING\r\n'.repeat(200));
  await client.receives('+OK\r\n'.repeat(200));
  client.socket.pause();
  client.send('GET k\r\n'.repeat(200));
  await until(() => waiting.length === 200);
  const connection = loopback.newest();
  let peak = 0;
  for (const slot of waiting.reverse()) {
    replyWithValue(slot);
    peak = Math.max(peak, connection.queuedBytes);
  }
  t.true(connection.isClosed);
  t.true(peak <= 4 * MB + REPLY_BYTES, `${peak} bytes`);
  t.is(loopback.clients.totals.outputBufferCloses, 1);
  await until(() => client.isClosed || client.socket.destroyed || loopback.clients.count === 0);
  await loopback.stop();
});

test('clients that do not read share a global output limit', async (t) => {
  const loopback = await Loopback.start(replyWithValue);
  const clients: TestClient[] = [];
  for (let i = 0; i < 8; i++) {
    const client = await loopback.connect();
    clients.push(client);
    client.socket.pause();
    client.send('*1\r\n$3\r\nGET\r\n'.repeat(100));
    await until(() => loopback.newest().isHeld);
  }
  const queued = loopback.clients.totals.queuedBytes;
  t.true(queued <= ALL_OUTPUT_BYTES_MAX + OUTPUT_HOLD_BYTES + clients.length * RUN_BYTES, `${queued} bytes`);
  for (const client of clients) client.socket.resume();
  await until(() => clients.every((client) => client.receivedBytes === 100 * REPLY_BYTES));
  t.is(loopback.clients.totals.queuedBytes, 0);
  await loopback.stop();
});

test('very large replies arrive complete', async (t) => {
  const value = Buffer.alloc(20 * MB, 'z');
  const loopback = await Loopback.start((slot) => {
    slot.out.bulk(value);
    slot.complete();
  });
  const client = await loopback.connect();
  client.send('GET\r\nGET\r\n');
  await until(() => client.receivedBytes === 2 * (value.length + '$20971520\r\n\r\n'.length));
  t.is(loopback.newest().replies.bytesSent, client.receivedBytes);
  await loopback.stop();
});
