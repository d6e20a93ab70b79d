import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import net from 'node:net';
import { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { TLSSocket } from 'node:tls';
import test, { type ExecutionContext } from 'ava';
import { DirectWrites } from '../../../../cluster/wire/direct-writes.js';

const HELLO = Buffer.from('hello');

async function socketPair(t: ExecutionContext, whileConnecting = (_client: net.Socket): void => undefined) {
  const server = net.createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = net.connect((server.address() as net.AddressInfo).port, '127.0.0.1');
  whileConnecting(client);
  const [[served]] = await Promise.all([once(server, 'connection'), once(client, 'connect')]);
  t.teardown(() => {
    client.destroy();
    served.destroy();
    server.close();
  });
  return [client, served] as [net.Socket, net.Socket];
}

test.serial('direct and queued writes arrive in order, although the kernel takes only a part', async (t) => {
  const [client, served] = await socketPair(t);
  const direct = new DirectWrites(client);
  const pieces = [5, 2 ** 25, 5, 5].map((length) => randomBytes(length));
  const taken = pieces.map((piece) => {
    const sent = direct.write(piece);
    if (sent < piece.length) client.write(piece.subarray(sent));
    return sent;
  });
  client.end();
  t.true(taken[1] > 0 && taken[1] < pieces[1].length);
  t.deepEqual(taken.toSpliced(1, 1), [5, 0, 0]);
  t.true((await buffer(served)).equals(Buffer.concat(pieces)));
});

test.serial('a socket is written directly only between its connection and its end', async (t) => {
  let direct: DirectWrites | undefined;
  const [client] = await socketPair(t, (connecting) => {
    direct = new DirectWrites(connecting);
    t.is(direct.write(HELLO), 0);
  });
  t.is(direct?.write(HELLO), HELLO.length);
  await once(client.destroy(), 'close');
  // These sockets take over the descriptor.
  await socketPair(t);
  t.is(direct?.write(HELLO), 0);
});

test.serial('a TLS socket and an in-process stream are never written directly', async (t) => {
  const [, served] = await socketPair(t);
  const secure = new TLSSocket(served, { isServer: true }).on('error', () => undefined);
  for (const stream of [secure, new PassThrough()]) t.is(new DirectWrites(stream).write(HELLO), 0);
});
