import test, { type ExecutionContext } from 'ava';
import { bulk, LiveServer, type RawClient } from './live-server.js';

const MEMORY_BYTES = 8 * 1024 * 1024;
const VALUE = 'v'.repeat(50_000);
const OOM = "-OOM command not allowed when used memory > 'maxmemory'.\r\n";

async function serverOf(t: ExecutionContext, given: Readonly<Record<string, unknown>> = {}): Promise<LiveServer> {
  const live = await LiveServer.start(given);
  t.teardown(() => live.stop());
  return live;
}

function load(client: RawClient | undefined, name: string, code: string): Promise<string> | undefined {
  return client?.ask(`FUNCTION LOAD REPLACE "#!lua name=${name}\\n${code.replace(/[\\"]/g, '\\$&')}"`);
}

/** Loads a library that has one function, of the same name. */
function loadFunction(client: RawClient, name: string, body: string): Promise<string> | undefined {
  return load(client, name, `redis.register_function("${name}", function(keys, args) ${body} end)`);
}

test.serial('a slow function does not block other clients, and takes effect once', async (t) => {
  const live = await serverOf(t);
  const [client, other] = [await live.connect(), await live.connect()];
  const body = 'redis.call("incr", keys[1]) local s = 0 for i = 1, 1e6 do s = s + i end return {s, args[1]}';
  await loadFunction(client, 'sum', body);
  let isDone = false;
  const sum = client.ask('FCALL sum 1 runs x').finally(() => {
    isDone = true;
  });
  let replies = 0;
  while (!isDone) {
    await other.ask('PING');
    replies++;
  }
  t.is(await sum, `*2\r\n:500000500000\r\n${bulk('x')}`);
  t.true(replies > 1);
  t.is(await client.ask('GET runs'), bulk('1'));
});

test.serial(
  'FUNCTION STATS shows a running function, and FUNCTION KILL aborts it and discards its writes',
  async (t) => {
    const live = await serverOf(t);
    const [client, other] = [await live.connect(), await live.connect()];
    await loadFunction(client, 'forever', 'redis.call("set", keys[1], "v") while true do end');
    const killed = client.ask('FCALL forever 1 k');
    let stats = await other.ask('FUNCTION STATS');
    while (stats.includes('running_script\r\n$-1')) stats = await other.ask('FUNCTION STATS');
    const command = ['FCALL', 'forever', '1', 'k'].map(bulk).join('');
    t.true(
      stats.includes(`${bulk('name')}${bulk('forever')}${bulk('command')}*4\r\n${command}${bulk('duration_ms')}:`),
    );
    t.regex(await other.ask('SCRIPT KILL'), /^-BUSY .* FUNCTION KILL/);
    t.is(await other.ask('FUNCTION KILL'), '+OK\r\n');
    t.regex(await killed, /^-ERR Error running script: Script killed by user with FUNCTION KILL/);
    t.is(await client.ask('GET k'), '$-1\r\n');
  },
);

test.serial('a function in an infinite loop is aborted after lua-time-limit', async (t) => {
  const client = await (await serverOf(t)).connect();
  await client.ask('CONFIG SET lua-time-limit 300');
  await loadFunction(client, 'forever', 'while true do pcall(function() while true do end end) end');
  t.regex((await client.ask('FCALL forever 0')) ?? '', /^-ERR the script was ended after lua-time-limit/);
});

test.serial('a library that hangs or exhausts memory is rejected, and the next one loads', async (t) => {
  const client = await (await serverOf(t)).connect();
  t.regex(
    (await load(client, 'a', 'while true do end')) ?? '',
    /^-ERR Error registering functions: ERR FUNCTION LOAD timeout/,
  );
  t.regex((await load(client, 'a', 'local s = "xxxxxxxx" while true do s = s .. s end')) ?? '', /^-ERR .*memory/);
  t.regex((await load(client, 'a', 'local s = ("a"):rep(30000):find((".-"):rep(10) .. "b")')) ?? '', /^-ERR .*timeout/);
  t.is(await loadFunction(client, 'fine', 'return 1'), bulk('fine'));
  t.is(await client.ask('FCALL fine 0'), ':1\r\n');
});

test.serial('libraries that are too large are refused', async (t) => {
  const client = await (await serverOf(t)).connect();
  const code = `#!lua name=large\nredis.register_function('f', function() end) --${'x'.repeat(MEMORY_BYTES)}`;
  client.socket.write(`*3\r\n${bulk('FUNCTION')}${bulk('LOAD')}${bulk(code)}`, 'latin1');
  t.regex(
    await client.ask('PING'),
    /^-ERR the total size of all libraries must not exceed 8388608 bytes; nothing was written\r\n\+PONG/,
  );
  t.is(await client.ask('FUNCTION LIST'), '*0\r\n');
});

test.serial('a function that accesses undeclared keys is rerun with all of them locked', async (t) => {
  const client = await (await serverOf(t)).connect();
  await loadFunction(client, 'move', 'local v = redis.call("getdel", "from") redis.call("set", "to", v) return v');
  await client.ask('SET from here');
  t.is(await client.ask('FCALL move 0'), bulk('here'));
  t.is(await client.ask('MGET from to'), `*2\r\n$-1\r\n${bulk('here')}`);
});

test.serial('ACLs apply to function commands and to the commands that a function calls', async (t) => {
  const live = await serverOf(t);
  const client = await live.connect();
  await loadFunction(client, 'get', 'return redis.call("get", keys[1])');
  await client.ask('ACL SETUSER reader on nopass ~a +fcall +get +echo +auth');
  await client.ask('ACL SETUSER writer on nopass ~* +@write +echo +auth');
  await client.ask('AUTH reader x');
  t.is(await client.ask('FCALL get 1 a'), '$-1\r\n');
  t.regex(await client.ask('FCALL get 1 b'), /^-NOPERM/);
  t.regex(await client.ask('FUNCTION LIST'), /^-NOPERM/);
  await client.ask('AUTH writer x');
  t.is(await client.ask('FUNCTION DELETE get'), '+OK\r\n');
  t.regex(await client.ask('FCALL get 1 a'), /^-NOPERM/);
});

test.serial('at maxmemory, only no-writes and allow-oom functions run', async (t) => {
  const live = await serverOf(t, { maxmemory: MEMORY_BYTES, maxmemoryPolicy: 'volatile-lfu' });
  const client = await live.connect();
  const functions = [
    ['write', ''],
    ['read', ', flags = {"no-writes"}'],
    ['anyway', ', flags = {"allow-oom"}'],
  ].map(
    ([name, flags]) =>
      `redis.register_function{function_name = "${name}", callback = function(keys) return redis.call("${name === 'read' ? 'exists' : 'incr'}", keys[1]) end${flags}}`,
  );
  await load(client, 'full', functions.join(' '));
  for (let i = 0; (await client.ask(`SET k${i} ${VALUE}`)) !== OOM; i++);
  t.is(await client.ask('FCALL write 1 n'), OOM);
  t.is(await client.ask('FCALL read 1 n'), ':0\r\n');
  t.is(await client.ask('FCALL anyway 1 n'), ':1\r\n');
  t.is(await client.ask('EVAL "#!lua\\nreturn 1" 0'), OOM);
  t.regex(await client.ask('FUNCTION LOAD x'), /^-OOM/);
});

test.serial('a library that one node has loaded runs on the others, until any of them deletes it', async (t) => {
  const cluster = await LiveServer.startCluster(2);
  t.teardown(() => Promise.all(cluster.map((live) => live.stop())));
  const [first, second] = [await cluster[0]?.connect(), await cluster[1]?.connect()];
  await load(first, 'lib', 'redis.register_function("f", function() return "first" end)');
  t.is(await second?.ask('FCALL f 0'), bulk('first'));
  await load(second, 'lib', 'redis.register_function("f", function() return "second" end)');
  t.is(await first?.ask('FCALL f 0'), bulk('second'));
  t.is(await second?.ask('FUNCTION DELETE lib'), '+OK\r\n');
  t.is(await first?.ask('FCALL f 0'), '-ERR Function not found\r\n');
});
