import test, { type ExecutionContext } from 'ava';
import { bulk, bulks, LiveServer, type RawClient } from '../live-server.js';

async function connected(t: ExecutionContext): Promise<RawClient> {
  const live = await LiveServer.start({ enableDebugCommand: 'yes', keyspace: 'cart: reconcile=siblings' });
  t.teardown(() => live.stop());
  return live.connect();
}

/** The values of a reply `[token, [value, ...]]`, as RESP. */
function siblingsIn(reply: string): string {
  return reply.slice(reply.indexOf('\r\n*') + 2);
}

test('if the store fails during RENAME, the value survives under exactly one name', async (t) => {
  const client = await connected(t);
  for (const command of ['RENAME', 'RENAMENX']) {
    await client.ask('FLUSHALL');
    await client.ask('SET k v');
    await client.ask('DEBUG STORE-FAIL writes 3600000');
    t.regex(await client.ask(`${command} k k2`), /^-IOERR /, command);
    await client.ask('DEBUG STORE-FAIL writes 0');
    t.regex(await client.ask('MGET k k2'), /^\*2\r\n(?:\$-1\r\n\$1\r\nv|\$1\r\nv\r\n\$-1)\r\n$/);
  }
});

test('RENAME moves all siblings and preserves their order', async (t) => {
  const client = await connected(t);
  await client.ask('SET cart:1 milk');
  await client.ask('SET cart:1 bread PX 1000000');
  t.is(await client.ask('RENAME cart:1 cart:2'), '+OK\r\n');
  t.is(siblingsIn(await client.ask('GET cart:2')), bulks('bread', 'milk'));
  t.is(siblingsIn(await client.ask('GET cart:1')), '*0\r\n');
  t.is(await client.ask('RENAMENX cart:2 plain'), ':1\r\n');
  t.is(await client.ask('GET plain'), bulk('bread'));
});

test('with reconcile=siblings, RENAME and COPY overwrite nothing', async (t) => {
  const client = await connected(t);
  await client.ask('SET cart:1 milk');
  await client.ask('SET plain bread');
  t.is(await client.ask('RENAME plain cart:1'), '+OK\r\n');
  t.is(siblingsIn(await client.ask('GET cart:1')), bulks('bread', 'milk'));
  t.is(await client.ask('COPY cart:1 cart:2'), ':1\r\n');
  t.is(siblingsIn(await client.ask('GET cart:2')), bulks('bread', 'milk'));
  t.is(await client.ask('COPY cart:1 cart:2'), ':0\r\n');
});

test('commands pipelined after RENAME see its effect', async (t) => {
  const client = await connected(t);
  const lines = ['SET a 1', 'RENAME a b', 'GET a', 'GET b', 'RENAME b a', 'INCR a', 'RENAMENX a b', 'GET b'];
  t.is(await client.ask(lines.join('\r\n')), '+OK\r\n+OK\r\n$-1\r\n$1\r\n1\r\n+OK\r\n:2\r\n:1\r\n$1\r\n2\r\n');
});
