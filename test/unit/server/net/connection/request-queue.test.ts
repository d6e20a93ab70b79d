import test from 'ava';
import { Loopback, until } from './loopback.js';

/** Starts a server that echoes each command name. `WAIT` suspends its connection until the test calls `resume`. */
function suspendingServer(): { start: Promise<Loopback>; resume: () => void; dispatched: string[] } {
  const dispatched: string[] = [];
  let resume = (): void => undefined;
  const start = Loopback.start((slot, args, connection) => {
    const word = String(args[0]);
    dispatched.push(word);
    const reply = (): void => {
      slot.out.simple(word);
      slot.complete();
    };
    if (word !== 'WAIT') return reply();
    connection.requests.suspend();
    resume = () => {
      reply();
      connection.requests.resume();
    };
  });
  return { start, resume: () => resume(), dispatched };
}

function received(client: { readonly received: string }, text: string): Promise<void> {
  return until(
    () => client.received === text,
    () => `received: ${client.received}`,
  );
}

test('requests after a suspending request run in order once it completes', async (t) => {
  const { start, resume, dispatched } = suspendingServer();
  const loopback = await start;
  t.teardown(() => loopback.stop());
  const client = await loopback.connect();
  client.socket.write('*1\r\n$1\r\na\r\n*1\r\n$4\r\nWAIT\r\n*1\r\n$1\r\nb\r\n*1\r\n$4\r\nWAIT\r\n*1\r\n$1\r\nc\r\n');
  await received(client, '+a\r\n');
  t.deepEqual(dispatched, ['a', 'WAIT']);
  client.socket.write('*1\r\n$1\r\nd\r\n');
  resume();
  await received(client, '+a\r\n+WAIT\r\n+b\r\n');
  t.deepEqual(dispatched, ['a', 'WAIT', 'b', 'WAIT']);
  resume();
  await received(client, '+a\r\n+WAIT\r\n+b\r\n+WAIT\r\n+c\r\n+d\r\n');
});

test('a protocol error after a suspended request is reported in order', async (t) => {
  const { start, resume } = suspendingServer();
  const loopback = await start;
  t.teardown(() => loopback.stop());
  const client = await loopback.connect();
  client.socket.write('*1\r\n$4\r\nWAIT\r\n*1\r\n$1\r\nb\r\n*x\r\n');
  await until(() => loopback.newest().outstanding > 0);
  resume();
  await t.notThrowsAsync(received(client, '+WAIT\r\n+b\r\n-ERR Protocol error: invalid multibulk length\r\n'));
});

test('a client that disconnects while suspended is cleaned up', async (t) => {
  const { start, resume, dispatched } = suspendingServer();
  const loopback = await start;
  t.teardown(() => loopback.stop());
  const client = await loopback.connect();
  client.socket.write('*1\r\n$4\r\nWAIT\r\n*1\r\n$1\r\nb\r\n');
  await until(() => loopback.newest().outstanding > 0);
  client.socket.destroy();
  // A suspended connection's socket is not read, so the server notices the disconnect only after resuming.
  resume();
  await until(() => loopback.clients.count === 0);
  t.is(dispatched[0], 'WAIT');
});

test('input buffered for a blocked client does not retain larger read buffers', async (t) => {
  const taken: Buffer[] = [];
  let resume = (): void => undefined;
  const loopback = await Loopback.start((slot, args, connection) => {
    taken.push(...args);
    const reply = (): void => {
      slot.out.simple('OK');
      slot.complete();
    };
    if (String(args[0]) !== 'WAIT') return reply();
    const { requests } = connection;
    requests.suspendBlocked();
    resume = () => {
      reply();
      requests.resume();
    };
  });
  t.teardown(() => loopback.stop());
  const client = await loopback.connect();
  client.socket.write('*1\r\n$4\r\nWAIT\r\n');
  await until(() => taken.length === 1);
  const connection = loopback.newest();
  const request = '*1\r\n$1\r\na\r\n';
  for (let count = 1; count <= 3; count++) {
    client.socket.write(request);
    await until(() => connection.requestBytes === count * request.length);
  }
  resume();
  await received(client, '+OK\r\n'.repeat(4));
  t.is(taken.length, 4);
  for (const { buffer } of taken.slice(1)) t.true(buffer.byteLength <= request.length);
});
