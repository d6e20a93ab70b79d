import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import type { ExecutionContext } from 'ava';
import { FaultyProxy } from '../../../../scripts/harness/faulty-proxy.js';

/** Starts an echo server behind a proxy that delays each direction by 40 ms. */
export async function delayedEcho(t: ExecutionContext): Promise<FaultyProxy> {
  const server = createServer({ allowHalfOpen: true }, (socket) => socket.on('error', () => undefined).pipe(socket));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const proxy = await FaultyProxy.start((server.address() as AddressInfo).port, 40);
  t.teardown(() => proxy.close().then(() => void server.close()));
  return proxy;
}
