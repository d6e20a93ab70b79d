import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { queryNode } from '../../../../server/client/query-node.js';

const HOST = '127.0.0.1';

/** Starts a server that sends `replies` once it receives data, and returns its port. */
async function serve(t: ExecutionContext, replies: string): Promise<number> {
  const server = createServer((socket) =>
    socket.on('error', () => undefined).once('data', () => socket.write(replies)),
  );
  t.teardown(() => server.close());
  await once(server.listen(0, HOST), 'listening');
  return (server.address() as AddressInfo).port;
}

test('strings are decoded as UTF-8, and an error reply is returned as a value', async (t) => {
  const port = await serve(t, '-ERR no\r\n*3\r\n$2\r\né\r\n:7\r\n$-1\r\n');
  const [error, array] = await queryNode(HOST, port, [['A'], ['B']]);
  t.true(error instanceof Error && error.message === 'ERR no');
  t.deepEqual(array, ['é', 7, null]);
});

test('a query times out if one of its replies is missing', async (t) => {
  const port = await serve(t, '+OK\r\n');
  await t.throwsAsync(queryNode(HOST, port, [['A'], ['B']]), { message: `${HOST}:${port} does not answer` });
});
