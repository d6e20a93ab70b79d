import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { buffer } from 'node:stream/consumers';
import test, { type ExecutionContext } from 'ava';
import { FaultyProxy } from '../../../../scripts/harness/faulty-proxy.js';
import { verifyProxied } from '../../../../scripts/harness/processes/remote-site.js';

async function delayedEcho(t: ExecutionContext): Promise<FaultyProxy> {
  const server = createServer({ allowHalfOpen: true }, (socket) => socket.on('error', () => undefined).pipe(socket));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const proxy = await FaultyProxy.start((server.address() as AddressInfo).port, 40);
  t.teardown(() => proxy.close().then(() => void server.close()));
  return proxy;
}

test('a delaying proxy adds its round trip, and keeps the order of more bytes than its window', async (t) => {
  const proxy = await delayedEcho(t);
  for (const bytes of [randomBytes(1), randomBytes(6 * 2 ** 20)]) {
    const startMs = performance.now();
    t.true(bytes.equals(await buffer(connect(proxy.port, '127.0.0.1').end(bytes))));
    // Each of the two timers rounds to a millisecond.
    t.true(performance.now() - startMs >= 76);
  }
});

test('a connection that bypasses the proxy is detected', async (t) => {
  const proxy = await delayedEcho(t);
  const open = async (port: number): Promise<void> => {
    const socket = connect(port, '127.0.0.1');
    t.teardown(() => socket.destroy());
    socket.write('x');
    await once(socket, 'data');
  };
  await t.throwsAsync(verifyProxied([proxy], 0), { message: /no connection/ });
  await open(proxy.port);
  await verifyProxied([proxy]);
  await open(proxy.targetPort);
  await t.throwsAsync(verifyProxied([proxy], 200), { message: /bypasses/ });
});
