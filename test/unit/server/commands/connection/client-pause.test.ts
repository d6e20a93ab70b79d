import type { Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import { BLOCKED_INPUT_BYTES_MAX } from '../../../../../server/net/connection/limits.js';
import { bulks, LiveServer } from '../live-server.js';

test('a paused command and those pipelined after it resume in order', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const [admin, client] = await Promise.all([live.connect(), live.connect()]);
  t.is(await admin.ask('CLIENT PAUSE 600000 WRITE'), '+OK\r\n');
  t.is(await client.ask('GET k'), '$-1\r\n');
  const replies = client.ask('SET k 1\r\nAPPEND k 2\r\nGET k');
  while (!/flags=b.* cmd=set /.test(await admin.ask('CLIENT LIST'))) await admin.ask('PING');
  t.regex(await admin.ask('INFO clients'), /blocked_clients:1\r\n/);
  t.is(await admin.ask('CLIENT UNPAUSE'), '+OK\r\n');
  t.is(await replies, '+OK\r\n:2\r\n$2\r\n12\r\n');
});

test('CLIENT PAUSE WRITE holds scripts, functions, PUBLISH and PFCOUNT', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const [admin, client] = await Promise.all([live.connect(), live.connect()]);
  await admin.ask('FUNCTION LOAD "#!lua name=a\\nredis.register_function(\'f\', function() return 1 end)"');
  await admin.ask('PFADD seen ann');
  const calls = ['EVAL "return 1" 0', 'FCALL f 0', 'PFCOUNT seen'];
  const messages = ['PUBLISH news hello', 'SPUBLISH news hello'];
  for (const command of [...calls, ...messages, ...calls.map((call) => `MULTI\r\n${call}\r\nEXEC`)]) {
    await admin.ask('CLIENT PAUSE 600000 WRITE');
    t.is(await client.ask('EVAL_RO "return 1" 0'), ':1\r\n');
    const reply = client.ask(command);
    while (live.server.pause.heldCount === 0) await admin.ask('PING');
    await admin.ask('CLIENT UNPAUSE');
    t.regex(await reply, messages.includes(command) ? /:0\r\n$/ : /:1\r\n$/);
  }
});

test('a command waits for an earlier AUTH that is first paused and then delayed', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  await client.ask('ACL SETUSER u on >right ~* +@all');
  // Fail often enough that later logins are delayed before the password check.
  for (let i = 0; i < 6; i++) t.regex(await client.ask('AUTH u wrong'), /^-WRONGPASS/);
  live.server.pause.begin(600_000, false);
  const replies = client.ask('AUTH u right\r\nACL WHOAMI');
  while (live.server.pause.heldCount === 0) await setImmediate();
  live.server.pause.end();
  t.is(await replies, '+OK\r\n$1\r\nu\r\n');
});

test('a command waits for an earlier BLPOP that follows a delayed AUTH', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const [admin, client] = await Promise.all([live.connect(), live.connect()]);
  await admin.ask('ACL SETUSER u on >right ~* +@all');
  for (let i = 0; i < 5; i++) await client.ask('AUTH u wrong');
  const replies = client.ask('AUTH u right\r\nBLPOP list 0\r\nSET k 1');
  while (!/ cmd=blpop /.test(await admin.ask('CLIENT LIST'))) await admin.ask('PING');
  t.is(await admin.ask('GET k'), '$-1\r\n');
  await admin.ask('RPUSH list a');
  t.is(await replies, `+OK\r\n${bulks('list', 'a')}+OK\r\n`);
});

test('overlapping pauses use the longer timeout and the stricter mode', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const admin = await live.connect();
  await admin.ask('CLIENT PAUSE 600000 WRITE');
  await admin.ask('CLIENT PAUSE 1 WRITE');
  t.true(live.server.pause.isOn);
  const client = await live.connect();
  t.true(live.server.pause.appliesTo([...live.server.clients][0] ?? t.fail('no client'), true));
  await client.ask('PING');
  live.server.pause.begin(1, false);
  const reply = client.ask('PING');
  live.server.pause.end();
  t.is(await reply, '+PONG\r\n');
});

test('a paused command is dropped if its client is killed', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const [admin, client] = await Promise.all([live.connect(), live.connect()]);
  await admin.ask('CLIENT PAUSE 600000 WRITE');
  client.socket.write('SET k 1\r\n');
  while (!/flags=b/.test(await admin.ask('CLIENT LIST'))) await admin.ask('PING');
  const id = /id=(\d+) .* flags=b/.exec(await admin.ask('CLIENT LIST'))?.[1];
  t.is(await admin.ask(`CLIENT KILL ID ${id}`), ':1\r\n');
  await admin.ask('CLIENT UNPAUSE');
  t.is(await admin.ask('GET k'), '$-1\r\n');
});

for (const [how, disconnect] of [
  ['closes its connection', (socket: Socket) => socket.destroy()],
  ['half-closes its connection', (socket: Socket) => socket.end()],
  ['resets its connection', (socket: Socket) => socket.resetAndDestroy()],
] as const) {
  test(`a paused client that ${how} is released, and its commands are dropped`, async (t) => {
    const live = await LiveServer.start();
    t.teardown(() => live.stop());
    const [admin, client] = await Promise.all([live.connect(), live.connect()]);
    await admin.ask('CLIENT PAUSE 600000 WRITE');
    client.socket.write('SET k 1\r\nSET k 2\r\n');
    while (live.server.pause.heldCount === 0) await admin.ask('PING');
    disconnect(client.socket);
    while (/cmd=set /.test(await admin.ask('CLIENT LIST'))) await admin.ask('PING');
    t.is(live.server.pause.heldCount, 0);
    t.regex(await admin.ask('INFO clients'), /connected_clients:1\r\n[\s\S]*blocked_clients:0\r\n/);
    await admin.ask('CLIENT UNPAUSE');
    t.is(await admin.ask('GET k'), '$-1\r\n');
  });
}

test("a paused client's input buffer is bounded, and all its commands run after the pause", async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const [admin, client] = await Promise.all([live.connect(), live.connect()]);
  await admin.ask('CLIENT PAUSE 600000 WRITE');
  const value = 'v'.repeat(30_000);
  const appends = 200;
  const replies = client.ask(Array.from({ length: appends }, () => `APPEND k ${value}`).join('\r\n'));
  while (live.server.pause.heldCount === 0) await admin.ask('PING');
  const held = [...live.server.clients].find(({ block }) => block !== undefined);
  for (let i = 0; i < 100; i++) await admin.ask('PING');
  t.true((held?.requestBytes ?? 0) < 3 * BLOCKED_INPUT_BYTES_MAX, `${held?.requestBytes}`);
  await admin.ask('CLIENT UNPAUSE');
  t.true((await replies).startsWith(':30000\r\n:60000\r\n'));
});

test('a paused command is rejected if its permission was revoked meanwhile, as in Redis', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const [admin, client] = await Promise.all([live.connect(), live.connect()]);
  await admin.ask('ACL SETUSER u on nopass ~* +@all');
  await client.ask('AUTH u x');
  await admin.ask('CLIENT PAUSE 100000 WRITE');
  const reply = client.ask('SET k v');
  while (live.server.pause.heldCount === 0) await admin.ask('PING');
  await admin.ask('ACL SETUSER u -set');
  await admin.ask('CLIENT UNPAUSE');
  t.is(await reply, "-NOPERM User u has no permissions to run the 'set' command\r\n");
  t.is(await admin.ask('GET k'), '$-1\r\n');
});

test('a WAIT in a transaction answers at once, as in Redis', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  t.is(await client.ask('MULTI\r\nWAIT 9 0\r\nPING\r\nEXEC'), '+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:0\r\n+PONG\r\n');
});

test('a WAIT is ended by CLIENT UNBLOCK', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const [admin, client] = await Promise.all([live.connect(), live.connect()]);
  const id = (await client.ask('CLIENT ID')).slice(1, -2);
  for (const [reason, reply] of [
    ['TIMEOUT', /^:\d+\r\n$/],
    ['ERROR', /^-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n$/],
  ] as const) {
    const pending = client.ask('WAIT 9 0');
    while ((await admin.ask(`CLIENT UNBLOCK ${id} ${reason}`)) !== ':1\r\n') await admin.ask('PING');
    t.regex(await pending, reply);
  }
});

test('commands pipelined after WAIT run after it, and each WAIT can be unblocked', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const [admin, client] = await Promise.all([live.connect(), live.connect()]);
  const id = (await client.ask('CLIENT ID')).slice(1, -2);
  const pending = client.ask('SET k 1\r\nWAIT 9 0\r\nWAIT 9 0\r\nINCR k');
  for (let ended = 0; ended < 2; ended++) {
    while ((await admin.ask(`CLIENT UNBLOCK ${id} ERROR`)) !== ':1\r\n') t.is(await admin.ask('INCRBY k 0'), ':1\r\n');
  }
  t.regex(await pending, /^\+OK\r\n(-UNBLOCKED .*\r\n){2}:2\r\n$/);
  const last = client.askLast('WAIT 9 600000\r\nQUIT');
  while ((await admin.ask(`CLIENT UNBLOCK ${id} ERROR`)) !== ':1\r\n') await admin.ask('PING');
  t.regex(await last, /-UNBLOCKED .*\r\n\+OK\r\n$/);
});

test('CLIENT PAUSE in a transaction takes effect after the transaction', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const [admin, client] = await Promise.all([live.connect(), live.connect()]);
  client.socket.write('MULTI\r\nSET k 0\r\n');
  while (!/multi=1 /.test(await admin.ask('CLIENT LIST'))) await admin.ask('PING');
  const paused = await admin.ask('MULTI\r\nCLIENT PAUSE 600000 WRITE\r\nSET k 1\r\nEXEC');
  t.is(paused, '+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n+OK\r\n');
  const reply = client.ask('EXEC');
  while (live.server.pause.heldCount === 0) await setImmediate();
  t.is(await admin.ask('GET k'), '$1\r\n1\r\n');
  await admin.ask('CLIENT UNPAUSE');
  t.is(await reply, '+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n');
});

test('CLIENT PAUSE WRITE does not hold scripts and functions that declare no-writes', async (t) => {
  const live = await LiveServer.start();
  t.teardown(() => live.stop());
  const client = await live.connect();
  const script = '"#!lua flags=no-writes\\nreturn 1"';
  const registered = "function_name='f', callback=function() return 1 end, flags={'no-writes'}";
  await client.ask(`FUNCTION LOAD "#!lua name=a\\nredis.register_function{${registered}}"`);
  const sha = (await client.ask(`SCRIPT LOAD ${script}`)).split('\r\n')[1];
  await client.ask('CLIENT PAUSE 600000 WRITE');
  for (const call of [`EVAL ${script} 0`, `EVALSHA ${sha} 0`, 'FCALL f 0'])
    t.is(await client.ask(`${call}\r\nMULTI\r\n${call}\r\nEXEC`), ':1\r\n+OK\r\n+QUEUED\r\n*1\r\n:1\r\n');
});
