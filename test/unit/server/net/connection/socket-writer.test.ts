import { once } from 'node:events';
import { type AddressInfo, connect, createServer, Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import { SocketWriter } from '../../../../../server/net/connection/socket-writer.js';

test('a write to a failed socket stays unsent and never triggers the sent callback', async (t) => {
  const socket = new Socket();
  const errored = new Promise((resolve) => socket.once('error', resolve));
  socket.destroy(new Error('reset'));
  const writer = new SocketWriter(socket, { nowMs: () => 0, monotonicUs: () => 0 }, () =>
    t.fail('the sent callback fired'),
  );
  t.false(writer.write(Buffer.alloc(1_000_000)));
  t.is(writer.unsentBytes, 1_000_000);
  await errored;
  t.is(writer.unsentBytes, 1_000_000);
});

test('the sent callback fires once, after the whole chunk is sent, even right after a short write', async (t) => {
  const server = createServer();
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const there = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const [here] = (await once(server, 'connection')) as [Socket];
  server.close();
  t.teardown(() => {
    here.destroy();
    there.destroy();
  });
  let sent = 0;
  const writer = new SocketWriter(here, { nowMs: () => 0, monotonicUs: () => 0 }, () => {
    sent++;
    t.is(here.writableLength, 0);
  });
  // The first write's callback fires after the second write has started.
  t.true(writer.write(Buffer.from('first')));
  t.false(writer.write(Buffer.alloc(20_000_000)));
  await setImmediate();
  t.is(sent, 0);
  t.is(writer.unsentBytes, 20_000_000);
  let received = 0;
  for await (const chunk of there) {
    received += (chunk as Buffer).length;
    if (received === 20_000_005) break;
  }
  await setImmediate();
  t.is(sent, 1);
  t.is(writer.unsentBytes, 0);
});
