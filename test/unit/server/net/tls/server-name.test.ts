import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import test from 'ava';
import { openSocket } from '../../../../../server/client/node-client.js';
import { serverNameOf } from '../../../../../server/client/server-name.js';
import { dialSecure } from '../../../../../server/net/tls/mutual-tls.js';

const ignore = (): void => undefined;
const DIALLERS: readonly (readonly [who: string, name: string, dial: (port: number) => unknown])[] = [
  [
    'a link',
    'localhost',
    (port) => dialSecure({}, { host: 'localhost', port }, { opened: ignore, received: ignore, closed: ignore }),
  ],
  ['a tool', 'localhost', (port) => openSocket('localhost', port, {}).on('error', ignore)],
  [
    'a tool with --sni',
    'db.test',
    (port) => openSocket('localhost', port, { servername: 'db.test' }).on('error', ignore),
  ],
];

for (const [who, name, dial] of DIALLERS) {
  test(`${who} sends the server name ${name} in its TLS handshake`, async (t) => {
    const server = createServer();
    t.teardown(() => void server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    dial((server.address() as AddressInfo).port);
    const [socket] = (await once(server, 'connection')) as [Socket];
    const [hello] = (await once(socket, 'data')) as [Buffer];
    socket.destroy();
    t.true(hello.includes(name));
  });
}

test('a server name is never an address, and has no trailing dot', (t) => {
  t.deepEqual(['10.0.0.1', '::1', 'db.test.'].map(serverNameOf), [undefined, undefined, 'db.test']);
});
