import test from 'ava';
import {
  ALL_OUTSTANDING_MAX,
  OUTSTANDING_MAX,
  OUTSTANDING_SMALL,
} from '../../../../../server/net/connection/limits.js';
import type { ReplySlot } from '../../../../../server/net/connection/reply-queue.js';
import { RUN_REQUESTS_MAX } from '../../../../../server/protocol/resp/limits.js';
import { Loopback, until } from './loopback.js';

test('commands that wait for their answers are bounded, and all are answered', async (t) => {
  const count = 50_000;
  const waiting: ReplySlot[] = [];
  let most = 0;
  let answered = 0;
  const loopback = await Loopback.start((slot, _args, connection) => {
    waiting.push(slot);
    most = Math.max(most, connection.outstanding);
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
  t.true(most > OUTSTANDING_MAX / 2 && most <= OUTSTANDING_MAX + RUN_REQUESTS_MAX + 1, `${most} outstanding`);
  await loopback.stop();
});

test('many clients with many commands each are held sooner than one alone, and all are answered', async (t) => {
  const clientCount = 30;
  const count = 500;
  const waiting: ReplySlot[] = [];
  const loopback = await Loopback.start((slot) => waiting.push(slot));
  const { totals } = loopback.clients;
  const clients = await Promise.all(Array.from({ length: clientCount }, () => loopback.connect()));
  for (const client of clients) client.send('*1\r\n$4\r\nPING\r\n'.repeat(count));
  // All but those that had sent everything before there were too many.
  const heldCount = clientCount - Math.ceil(ALL_OUTSTANDING_MAX / count);
  await until(() => [...loopback.clients].filter(({ isHeld }) => isHeld).length >= heldCount);
  let most = 0;
  for (let answered = 0; answered < clientCount * count; ) {
    await until(() => waiting.length > 0);
    most = Math.max(most, totals.outstanding);
    for (const slot of waiting.splice(0)) {
      slot.out.integer(1);
      slot.complete();
      answered++;
    }
  }
  await until(() => clients.every(({ receivedBytes }) => receivedBytes === count * 4));
  t.is(totals.outstanding, 0);
  const heldAt = OUTSTANDING_SMALL + RUN_REQUESTS_MAX + 1;
  t.true(most > ALL_OUTSTANDING_MAX / 2 && most <= ALL_OUTSTANDING_MAX + clientCount * heldAt, `${most} outstanding`);
  await loopback.stop();
});

test('commands of a client that has gone are not counted as its any more', async (t) => {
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
  // What a transaction had yet to run when its client went.
  gone.replies.open().complete();
  t.is(loopback.clients.totals.outstanding, 0);
  await loopback.stop();
});

test('a client that goes is heard of though its requests are held behind a command that waits for ever', async (t) => {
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

test('large requests that wait for their answers are bounded by their bytes', async (t) => {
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
