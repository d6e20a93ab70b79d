import test from 'ava';
import {
  ALL_OUTSTANDING_MAX,
  OUTSTANDING_MAX,
  OUTSTANDING_SMALL,
} from '../../../../../server/net/connection/limits.js';
import type { ReplySlot } from '../../../../../server/net/connection/reply-queue.js';
import { RUN_REQUESTS_MAX } from '../../../../../server/protocol/resp/limits.js';
import { Loopback, until } from './loopback.js';

test("a client's in-flight commands are bounded, and all are answered", async (t) => {
  const count = 50_000;
  const waiting: ReplySlot[] = [];
  let peak = 0;
  let answered = 0;
  const loopback = await Loopback.start((slot, _args, connection) => {
    waiting.push(slot);
    peak = Math.max(peak, connection.outstanding);
  });
  const client = await loopback.connect();
  client.send('*1\r\n$4\r\nPING\r\n'.repeat(count));
  while (answered < count) {
    await until(() => waiting.length > 0);
    for (const slot of waiting.splice(0)) {
      slot.out.integer(answered++ % 10);
      slot.complete();
    }
  }
  await until(() => client.receivedBytes === count * 4);
  t.is(client.received, ':0\r\n:1\r\n:2\r\n:3\r\n:4\r\n:5\r\n:6\r\n:7\r\n:8\r\n:9\r\n'.repeat(count / 10));
  t.true(peak > OUTSTANDING_MAX / 2 && peak <= OUTSTANDING_MAX + RUN_REQUESTS_MAX + 1, `${peak} outstanding`);
  await loopback.stop();
});

test('the global in-flight limit holds many clients sooner than one, and all are answered', async (t) => {
  const clientCount = 30;
  const count = 500;
  const waiting: ReplySlot[] = [];
  const loopback = await Loopback.start((slot) => waiting.push(slot));
  const { totals } = loopback.clients;
  const clients = await Promise.all(Array.from({ length: clientCount }, () => loopback.connect()));
  for (const client of clients) client.send('*1\r\n$4\r\nPING\r\n'.repeat(count));
  // All clients are held, except those whose commands were all dispatched before the global limit was reached.
  const heldCount = clientCount - Math.ceil(ALL_OUTSTANDING_MAX / count);
  await until(() => [...loopback.clients].filter(({ isHeld }) => isHeld).length >= heldCount);
  let peak = 0;
  for (let answered = 0; answered < clientCount * count;) {
    await until(() => waiting.length > 0);
    peak = Math.max(peak, totals.outstanding);
    for (const slot of waiting.splice(0)) {
      slot.out.integer(1);
      slot.complete();
      answered++;
    }
  }
  await until(() => clients.every(({ receivedBytes }) => receivedBytes === count * 4));
  t.is(totals.outstanding, 0);
  const heldAt = OUTSTANDING_SMALL + RUN_REQUESTS_MAX + 1;
  t.true(peak > ALL_OUTSTANDING_MAX / 2 && peak <= ALL_OUTSTANDING_MAX + clientCount * heldAt, `${peak} outstanding`);
  await loopback.stop();
});

test("a disconnected client's commands no longer count as in flight", async (t) => {
  const waiting: ReplySlot[] = [];
  const loopback = await Loopback.start((slot) => waiting.push(slot));
  const client = await loopback.connect();
  client.send('*1\r\n$4\r\nPING\r\n'.repeat(3));
  await until(() => waiting.length === 3);
  t.is(loopback.clients.totals.outstanding, 3);
  const gone = loopback.newest();
  gone.close('a test');
  t.is(loopback.clients.totals.outstanding, 0);
  for (const slot of waiting) slot.complete();
  t.is(loopback.clients.totals.outstanding, 0);
  // Simulates a command that a transaction runs after its client has disconnected.
  gone.replies.open().complete();
  t.is(loopback.clients.totals.outstanding, 0);
  await loopback.stop();
});

test('a disconnect is detected while requests are held behind a blocking command', async (t) => {
  for (const isHeldFirst of [true, false]) {
    const waiting: ReplySlot[] = [];
    const loopback = await Loopback.start((slot) => waiting.push(slot));
    const client = await loopback.connect();
    client.send('*1\r\n$4\r\nWAIT\r\n');
    await until(() => waiting.length === 1);
    const connection = loopback.newest();
    if (isHeldFirst) connection.requests.hold();
    connection.block = { end: undefined, canUnblock: true };
    connection.requests.watchDisconnect();
    if (!isHeldFirst) connection.requests.hold();
    client.send('*1\r\n$4\r\nPING\r\n');
    client.socket.end();
    await until(() => connection.isClosed);
    t.is(waiting.length, 1);
    await loopback.stop();
  }
});

test('large in-flight requests are bounded by their total size', async (t) => {
  const waiting: ReplySlot[] = [];
  const loopback = await Loopback.start((slot) => waiting.push(slot));
  const client = await loopback.connect();
  const request = `*2\r\n$3\r\nSET\r\n$1048576\r\n${'v'.repeat(1024 * 1024)}\r\n`;
  let answered = 0;
  // First small replies, so that the number of commands alone would not hold the client.
  client.send('x\r\n'.repeat(200));
  for (const total of [200, 300]) {
    if (total === 300) for (let i = 0; i < 100; i++) client.send(request);
    while (answered < total) {
      const connection = loopback.newest();
      await until(() => waiting.length === total - answered || (waiting.length > 0 && connection.isHeld));
      if (total === 300) t.true(waiting.length <= 20, `${waiting.length} megabytes outstanding`);
      for (const slot of waiting.splice(0)) {
        answered++;
        slot.out.ok();
        slot.complete();
      }
    }
  }
  await client.receives('+OK\r\n'.repeat(300));
  await loopback.stop();
});
