import testOf, { type TestFn } from 'ava';
import { bulk, bulks, LiveServer } from '../live-server.js';

const test = testOf as TestFn<LiveServer>;

test.beforeEach(async (t) => {
  t.context = await LiveServer.start();
});
test.afterEach.always((t) => t.context.stop());

test('HELLO switches the protocol and returns server information', async (t) => {
  const client = await t.context.connect();
  const id = await client.ask('CLIENT ID');
  const pairs = (proto: number) =>
    `${bulk('server') + bulk('redis') + bulk('version') + bulk('8.8.0') + bulk('proto')}:${proto}\r\n${bulk('id')}${id}` +
    `${bulk('mode') + bulk('standalone') + bulk('role') + bulk('master') + bulk('modules')}*3\r\n` +
    ['ReJSON', 'bf', 'search']
      .map(
        (name) =>
          `${proto === 2 ? '*8' : '%4'}\r\n${bulk('name') + bulk(name) + bulk('ver')}:80800\r\n${bulk('path') + bulk('') + bulk('args')}*0\r\n`,
      )
      .join('');
  t.is(await client.ask('HELLO'), `*14\r\n${pairs(2)}`);
  t.is(await client.ask('HELLO 3 AUTH default any SETNAME me'), `%7\r\n${pairs(3)}`);
  t.is(await client.ask('CLIENT GETNAME'), bulk('me'));
  t.is(await client.ask('GET nothing'), '_\r\n');
  t.is(await client.ask('HELLO 2'), `*14\r\n${pairs(2)}`);
  t.is(await client.ask('GET nothing'), '$-1\r\n');
});

test('a failed HELLO changes neither the name nor the protocol, as in Redis', async (t) => {
  const client = await t.context.connect();
  await client.ask('HELLO 3 SETNAME me AUTH a b');
  t.is(await client.ask('CLIENT GETNAME'), '$-1\r\n');
  t.is(await client.ask('GET nothing'), '$-1\r\n');
});

test('RESET restores the default protocol, database and name', async (t) => {
  const client = await t.context.connect();
  await client.ask('HELLO 3 SETNAME me');
  await client.ask('SELECT 3');
  await client.ask('READONLY');
  t.is(await client.ask('RESET'), '+RESET\r\n');
  const line = await client.ask('CLIENT INFO');
  t.regex(line, / name= .* flags=N db=0 .* resp=2 /);
});

test('databases are isolated and limited to the configured number', async (t) => {
  const few = await LiveServer.start({ databases: 2 });
  try {
    const client = await few.connect();
    await client.ask('SET a 1');
    t.is(await client.ask('SELECT 1'), '+OK\r\n');
    t.is(await client.ask('GET a'), '$-1\r\n');
    t.is(await client.ask('SELECT 2'), '-ERR DB index is out of range\r\n');
  } finally {
    await few.stop();
  }
});

test('QUIT closes the connection after the replies to earlier commands', async (t) => {
  const client = await t.context.connect();
  t.is(await client.askLast('PING\r\nQUIT now\r\nPING'), '+PONG\r\n+OK\r\n');
});

test("CLIENT LIST and CLIENT INFO report Redis's fields, including library name and version", async (t) => {
  const [one, two] = [await t.context.connect(), await t.context.connect()];
  t.is(await one.ask('CLIENT SETINFO lib-name ioredis'), '+OK\r\n');
  t.is(await one.ask('CLIENT SETINFO LIB-VER 6.0.0'), '+OK\r\n');
  t.is(
    await one.ask('CLIENT SETINFO LIB-NAME "a b"'),
    '-ERR LIB-NAME cannot contain spaces, newlines or special characters.\r\n',
  );
  t.is(await one.ask('CLIENT SETINFO foo bar'), "-ERR Unrecognized option 'foo'\r\n");
  const list = await two.ask('CLIENT LIST');
  const lines = list.split('\r\n')[1]?.trim().split('\n') ?? [];
  t.is(lines.length, 2);
  t.regex(lines[0] ?? '', /^id=\d+ addr=127\.0\.0\.1:\d+ laddr=127\.0\.0\.1:\d+ .* lib-name=ioredis lib-ver=6\.0\.0 /);
  t.regex(lines[1] ?? '', / cmd=client\|list user=default redir=-1 resp=2 /);
  const id = (await two.ask('CLIENT ID')).slice(1, -2);
  t.regex(await two.ask(`CLIENT LIST ID ${id} 77`), new RegExp(`^\\$\\d+\r\nid=${id} [^\n]*\n\r\n$`));
  await two.ask('HELLO 3');
  t.regex(await two.ask('CLIENT INFO'), new RegExp(`^=\\d+\r\ntxt:id=${id} [^\n]*\n\r\n$`));
});

test('CLIENT KILL closes clients that match all filters, and skips the caller by default', async (t) => {
  const [killer, one, two, three] = await Promise.all([1, 2, 3, 4].map(() => t.context.connect()));
  const idOf = async (client: typeof killer) => (await client?.ask('CLIENT ID'))?.slice(1).trim() ?? '';
  t.is(await killer?.ask(`CLIENT KILL ID ${await idOf(one)}`), ':1\r\n');
  await one?.ended();
  const address = /addr=(\S+)/.exec((await two?.ask('CLIENT INFO')) ?? '')?.[1] ?? '';
  t.is(await killer?.ask(`CLIENT KILL ADDR ${address} ID ${await idOf(three)}`), ':0\r\n');
  t.is(await killer?.ask(`CLIENT KILL ${address}`), '+OK\r\n');
  await two?.ended();
  t.is(await killer?.ask('CLIENT KILL TYPE normal'), ':1\r\n');
  await three?.ended();
  t.is(await killer?.askLast('CLIENT KILL SKIPME no'), ':1\r\n');
});

test('CLIENT REPLY SKIP suppresses one reply, and OFF suppresses all until ON', async (t) => {
  const client = await t.context.connect();
  t.is(await client.ask('CLIENT REPLY SKIP\r\nPING\r\nECHO a'), bulk('a'));
  t.is(await client.ask('CLIENT REPLY OFF\r\nPING\r\nNOSUCH\r\nCLIENT REPLY ON'), '+OK\r\n');
});

test('the HELP subcommand returns an array of lines', async (t) => {
  const client = await t.context.connect();
  for (const container of ['CLIENT', 'CONFIG', 'COMMAND', 'LATENCY']) {
    t.regex(await client.ask(`${container} HELP`), new RegExp(`^\\*\\d+\r\n\\+${container} <subcommand> `));
  }
  t.not(await client.ask('CLIENT HELP'), bulks());
});
