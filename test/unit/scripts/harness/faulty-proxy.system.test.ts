import { once } from 'node:events';
import { connect } from 'node:net';
import test from 'ava';
import { verifyProxied } from '../../../../scripts/harness/processes/remote-site.js';
import { delayedEcho } from './delayed-echo.js';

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
