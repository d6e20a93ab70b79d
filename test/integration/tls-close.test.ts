import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:tls';
import test from 'ava';
import { acceptSocket } from '../../cluster/wire/node-transport.js';
import { dialSecure } from '../../server/net/tls/mutual-tls.js';
import { TestAuthority } from './certificates.js';

const host = '127.0.0.1';
const ignore = (): void => undefined;

test('a TLS link sends the writes that precede its close, and no later ones', async (t) => {
  const authority = await TestAuthority.make();
  t.teardown(() => authority.close());
  const { cert, key } = await authority.issue('node');
  const credentials = { cert: readFileSync(cert), key: readFileSync(key), ca: readFileSync(authority.ca) };
  const server = createServer(credentials, (socket) =>
    acceptSocket(socket, (link) => ({
      opened: () => link.write(Buffer.from('hello')),
      closed: ignore,
      received: () => {
        link.write(Buffer.from(' reply'));
        link.write(Buffer.from(' reason'));
        link.close('done');
        link.write(Buffer.from(' late'));
      },
    })),
  );
  t.teardown(() => void server.close());
  await once(server.listen(0, host), 'listening');
  const { port } = server.address() as AddressInfo;
  let text = '';
  await new Promise((closed) => {
    const received = (chunk: Buffer): void => {
      if (text === '') link.write(Buffer.from('request'));
      text += chunk;
    };
    const link = dialSecure(credentials, { host, port }, { opened: ignore, received, closed });
  });
  t.is(text, 'hello reply reason');
});
