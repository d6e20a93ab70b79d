import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { formatClientInfo } from '../../../../../server/net/connection/client-info.js';
import type { ReplySlot } from '../../../../../server/net/connection/reply-queue.js';
import { ListenError } from '../../../../../server/net/listen-error.js';
import { Loopback, TestClient, until } from './loopback.js';
import { ping, pong } from './ping-pong.js';

test('the listener serves a Unix socket and replaces a stale socket file', async (t) => {
  const loopback = await Loopback.start((slot) => {
    slot.out.simple('OK');
    slot.complete();
  });
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-socket-'));
  t.teardown(async () => {
    await loopback.stop();
    rmSync(dir, { recursive: true });
  });
  const path = join(dir, 'redis.sock');
  writeFileSync(path, 'left');
  await loopback.listener.listenUnix({ path, mode: 0o770, backlog: 10 });
  t.is(statSync(path).mode & 0o777, 0o770);
  const client = new TestClient(net.connect(path));
  client.send('PING\r\n');
  await client.receives('+OK\r\n');
  t.is(loopback.newest().address, `${path}:0`);
  t.regex(formatClientInfo(loopback.newest(), 0), / flags=U /);
  client.socket.end();
  const missing = { path: join(dir, 'none', 'redis.sock'), mode: undefined, backlog: 10 };
  await t.throwsAsync(loopback.listener.listenUnix(missing), { message: /^cannot listen on the Unix socket / });
});

test('the error for an address in use includes the address', async (t) => {
  const first = await Loopback.start(pong);
  const second = await Loopback.start(pong);
  const { port } = first.listener;
  const error = await t.throwsAsync(second.listener.listen({ bind: ['127.0.0.1'], port, backlog: 10 }), {
    instanceOf: ListenError,
  });
  t.is(error?.message, `cannot listen on 127.0.0.1:${port}: the address is in use`);
  await first.stop();
  await second.stop();
});

test('an unavailable bind address is an error, unless it is marked optional', async (t) => {
  const loopback = await Loopback.start(pong);
  const listen = (bind: string[]) => loopback.listener.listen({ bind, port: 0, backlog: 10 });
  await t.throwsAsync(listen(['192.0.2.1']), {
    message: 'cannot listen on 192.0.2.1:0: this machine has no such address',
  });
  await t.throwsAsync(listen(['-192.0.2.1']), { message: 'cannot listen: none of the bind addresses exists' });
  const port = await listen(['-192.0.2.1', '127.0.0.1']);
  t.is(await ping('127.0.0.1', port), '+PONG\r\n');
  await loopback.stop();
});

test.serial('TCP keepalive matches Redis: an idle period, then three probes within an equal period', async (t) => {
  const calls: unknown[][] = [];
  const { setKeepAlive } = net.Socket.prototype;
  t.teardown(() => {
    net.Socket.prototype.setKeepAlive = setKeepAlive;
  });
  net.Socket.prototype.setKeepAlive = function (...given: unknown[]) {
    calls.push(given);
    return this;
  };
  const loopback = await Loopback.start(pong);
  t.is(await ping('127.0.0.1', loopback.listener.port), '+PONG\r\n');
  t.deepEqual(calls, [[true, 300_000, 100_000, 3]]);
  await loopback.stop();
});

test('closing the listener waits for in-flight replies, and drops clients after the grace period', async (t) => {
  const waiting: ReplySlot[] = [];
  const loopback = await Loopback.start((slot) => waiting.push(slot));
  const [served, unfinished] = [await loopback.connect(), await loopback.connect()];
  served.send('PING\r\n');
  unfinished.send('PING\r\n');
  await until(() => waiting.length === 2);
  const { port } = loopback.listener;
  const closing = loopback.listener.close(200);
  const [first] = waiting;
  if (first !== undefined) pong(first);
  await closing;
  t.is(loopback.clients.count, 0);
  await until(() => served.isClosed && unfinished.isClosed);
  t.is(served.received + unfinished.received, '+PONG\r\n');
  await t.throwsAsync(ping('127.0.0.1', port), { code: 'ECONNREFUSED' });
});

test("a pending request's arguments are not overwritten by other clients' input", async (t) => {
  const waiting: { readonly slot: ReplySlot; readonly args: readonly Buffer[] }[] = [];
  const loopback = await Loopback.start((slot, args) => waiting.push({ slot, args }));
  const clients = [await loopback.connect(), await loopback.connect(), await loopback.connect()];
  for (const [at, client] of clients.entries()) {
    client.send(`ECHO ${String(at).repeat(20)}\r\n`);
    await until(() => waiting.length === at + 1);
  }
  t.deepEqual(
    waiting.map(({ args }) => args[1]?.toString()),
    ['0', '1', '2'].map((digit) => digit.repeat(20)),
  );
  await loopback.stop();
});
