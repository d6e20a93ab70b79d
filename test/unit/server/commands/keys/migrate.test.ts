import { createServer, type Server, type Socket } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { LiveServer } from '../live-server.js';

/** Store any collection with more than one element as one row per element. */
const SIZES = { smallElementsMax: 1 };

async function start(t: ExecutionContext, given = {}, sizes = {}): Promise<LiveServer> {
  const server = await LiveServer.start(given, undefined, undefined, sizes);
  t.teardown(() => server.stop());
  return server;
}

/**
 * Starts a mock target and returns its port. `respond` returns the reply to each received chunk, or undefined for no
 * reply.
 */
async function mock(
  t: ExecutionContext,
  respond: (sent: string, socket: Socket) => string | undefined,
): Promise<number> {
  const sockets = new Set<Socket>();
  const server: Server = createServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => undefined);
    socket.on('data', (chunk) => {
      const reply = respond(chunk.toString('latin1'), socket);
      if (reply !== undefined) socket.write(reply);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  const address = server.address();
  return typeof address === 'object' && address !== null ? address.port : 0;
}

for (const [size, sizes] of [
  ['short', {}],
  ['long', SIZES],
] as const) {
  test(`MIGRATE moves keys of all types with their expiries (${size} collections)`, async (t) => {
    const [source, target] = await Promise.all([start(t, {}, sizes), start(t)]);
    const [client, other] = await Promise.all([source.connect(), target.connect()]);
    await client.ask('SET s v PXAT 4102444800000\r\nRPUSH l a b\r\nSADD m a b\r\nZADD z 1 a 2 b\r\nXADD x 1-1 f v');
    await client.ask('HSET h a 1 b 2 c 3\r\nHPEXPIREAT h 4102444800000 FIELDS 2 a b\r\nSET stays v');
    t.is(await client.ask(`MIGRATE 127.0.0.1 ${target.port} "" 3 1000 KEYS s l m z x h none`), '+OK\r\n');
    t.is(await client.ask('KEYS *'), '*1\r\n$5\r\nstays\r\n');
    t.is(await other.ask('SELECT 3\r\nPEXPIRETIME s\r\nDBSIZE'), '+OK\r\n:4102444800000\r\n:6\r\n');
    t.is(
      await other.ask('HPEXPIRETIME h FIELDS 3 a b c\r\nXLEN x\r\nLLEN l\r\nZSCORE z b'),
      '*3\r\n:4102444800000\r\n:4102444800000\r\n:-1\r\n:1\r\n:2\r\n$1\r\n2\r\n',
    );
  });

  test(`MIGRATE keeps a key that was modified in transit (${size} collections)`, async (t) => {
    const source = await start(t, {}, sizes);
    const [client, writer] = await Promise.all([source.connect(), source.connect()]);
    const port = await mock(t, (sent, socket) => {
      if (!sent.includes('RESTORE')) return '+OK\r\n';
      void writer
        .ask('SET k new\r\nHSET h a 2')
        .then(() => socket.write('+OK\r\n'.repeat(sent.split('RESTORE').length - 1)));
      return undefined;
    });
    await client.ask('SET k old\r\nHSET h a 1 b 2\r\nSET same v');
    // Only the first change in each second rewrites a large collection's header row. Make that change here, so that the
    // concurrent write touches only an element.
    await client.ask('HSET h b 3');
    t.regex(await client.ask(`MIGRATE 127.0.0.1 ${port} "" 0 5000 KEYS k h same`), /^-ERR Keys were changed/);
    t.is(await client.ask('GET k\r\nHGET h a\r\nEXISTS same'), '$3\r\nnew\r\n$1\r\n2\r\n:0\r\n');
  });
}

test('MIGRATE honours COPY, REPLACE, AUTH and AUTH2', async (t) => {
  const [source, target] = await Promise.all([start(t), start(t, { requirepass: 'secret' })]);
  const [client, other] = await Promise.all([source.connect(), target.connect()]);
  await client.ask('SET k 1');
  const migrate = (rest: string) => client.ask(`MIGRATE 127.0.0.1 ${target.port} k 0 1000 ${rest}`);
  t.regex(await migrate(''), /^-ERR Target instance replied with error: NOAUTH /);
  t.regex(await migrate('AUTH wrong'), /^-ERR Target instance replied with error: WRONGPASS /);
  t.is(await migrate('COPY AUTH secret'), '+OK\r\n');
  t.is(
    await migrate('AUTH2 default secret'),
    '-ERR Target instance replied with error: BUSYKEY Target key name already exists.\r\n',
  );
  t.is(await client.ask('SET k 2'), '+OK\r\n');
  t.is(await migrate('AUTH2 default secret REPLACE'), '+OK\r\n');
  t.is(await other.ask('AUTH secret\r\nGET k'), '+OK\r\n$1\r\n2\r\n');
  t.is(await migrate('AUTH secret'), '+NOKEY\r\n');
});

test('MIGRATE keeps the key and blocks no other client if the target hangs or disconnects', async (t) => {
  const source = await start(t);
  const [client, writer] = await Promise.all([source.connect(), source.connect()]);
  await client.ask('SET k v');
  const silent = await mock(t, () => undefined);
  const halfway = await mock(t, (sent) => (sent.includes('RESTORE') ? undefined : '+OK\r\n'));
  const gone = await mock(t, (_sent, socket) => void socket.destroy());
  for (const port of [silent, halfway, gone]) {
    const migrated = client.ask(`MIGRATE 127.0.0.1 ${port} k 0 100`);
    t.is(await writer.ask('GET k'), '$1\r\nv\r\n');
    t.is(await migrated, '-IOERR error or timeout reading to target instance\r\n');
  }
  t.is(await client.ask('MIGRATE 127.0.0.1 0 k 0 100'), '-IOERR error or timeout writing to target instance\r\n');
  t.is(await client.ask('EXISTS k'), ':1\r\n');
});

test('MIGRATE requires permission for @dangerous and for its keys', async (t) => {
  const [source, target] = await Promise.all([start(t), start(t)]);
  const client = await source.connect();
  await client.ask(
    'SET a:1 v\r\nSET b:1 v\r\nACL SETUSER app on >p ~a:* +@all -@dangerous\r\nACL SETUSER mover on >p ~a:* +@all',
  );
  const migrate = (keys: string) => client.ask(`MIGRATE 127.0.0.1 ${target.port} "" 0 1000 KEYS ${keys}`);
  await client.ask('AUTH app p');
  t.regex(await migrate('a:1'), /^-NOPERM /);
  await client.ask('AUTH mover p');
  t.regex(await migrate('a:1 b:1'), /^-NOPERM /);
  t.is(await migrate('a:1'), '+OK\r\n');
});

test('MIGRATE is refused in transactions, and moves what a script has written', async (t) => {
  const [source, target] = await Promise.all([start(t), start(t)]);
  const client = await source.connect();
  const words = `127.0.0.1 ${target.port} k 0 1000`;
  t.regex(
    await client.ask(`SET k v\r\nMULTI\r\nMIGRATE ${words}\r\nEXEC`),
    /\*1\r\n-ERR MIGRATE waits for another server/,
  );
  const script = "redis.call('append', 'k', '2') redis.call('migrate', unpack(ARGV)) return redis.call('exists', 'k')";
  t.is(await client.ask(`EVAL "${script}" 1 k ${words}`), ':0\r\n');
  t.is(await (await target.connect()).ask('GET k'), '$2\r\nv2\r\n');
});
