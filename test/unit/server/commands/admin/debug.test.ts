import test from 'ava';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { LiveServer } from '../live-server.js';

const NOT_ALLOWED =
  '-ERR DEBUG command not allowed. If the enable-debug-command option is set to "local", you can run it from a local connection, otherwise you need to set this option in the configuration file, and then restart the server.\r\n';

for (const line of ['DEBUG SLEEP 0', 'DEBUG HELP', 'DEBUG foo']) {
  test(`without enable-debug-command, ${line} returns Redis's error`, async (t) => {
    const live = await LiveServer.start();
    t.teardown(() => live.stop());
    const client = await live.connect();
    t.is(await client.ask(line), NOT_ALLOWED);
  });
}

/** The replies match redis-server 7.0.15 for the subcommands that it has. */
const ALLOWED: readonly (readonly [line: string, reply: string])[] = [
  ['DEBUG', "-ERR wrong number of arguments for 'debug' command\r\n"],
  ['DEBUG foo', "-ERR unknown subcommand or wrong number of arguments for 'foo'. Try DEBUG HELP.\r\n"],
  ['DEBUG sleep', "-ERR unknown subcommand or wrong number of arguments for 'sleep'. Try DEBUG HELP.\r\n"],
  ['DEBUG sleep 1 2', "-ERR unknown subcommand or wrong number of arguments for 'sleep'. Try DEBUG HELP.\r\n"],
  ['DEBUG sleep 0.001', '+OK\r\n'],
  ['DEBUG sleep abc', '+OK\r\n'],
  ['DEBUG sleep -1', '+OK\r\n'],
  ['DEBUG CLOCK-AHEAD soon', '-ERR the clock offset must be at most 3155760000000 milliseconds ahead or behind\r\n'],
  ['DEBUG PEER-DROP abc both 1', '-ERR no other node has this id\r\n'],
  ['DEBUG STORE-FAIL all 1', '-ERR the operation must be reads, writes or both\r\n'],
  ['DEBUG STORE-FAIL both -1', '-ERR the fault duration must be from 0 to 3600000 milliseconds\r\n'],
  ['DEBUG STORE-FAIL both 3600001', '-ERR the fault duration must be from 0 to 3600000 milliseconds\r\n'],
  [
    'CONFIG SET enable-debug-command no',
    "-ERR CONFIG SET failed (possibly related to argument 'enable-debug-command') - can't set immutable config\r\n",
  ],
];

for (const [line, reply] of ALLOWED) {
  test(`with enable-debug-command, ${line} replies as in Redis`, async (t) => {
    const live = await LiveServer.start({ enableDebugCommand: 'yes' });
    t.teardown(() => live.stop());
    t.is(await (await live.connect()).ask(line), reply);
  });
}

test('enable-debug-command local allows local clients', async (t) => {
  const live = await LiveServer.start({ enableDebugCommand: 'local' });
  t.teardown(() => live.stop());
  t.is(await (await live.connect()).ask('DEBUG SLEEP 0'), '+OK\r\n');
});

test('DEBUG STORE-FAIL makes writes fail until it is cleared', async (t) => {
  const live = await LiveServer.start({ enableDebugCommand: 'yes' });
  t.teardown(() => live.stop());
  const client = await live.connect();
  t.is(await client.ask('DEBUG STORE-FAIL writes 3600000'), '+OK\r\n');
  t.regex(await client.ask('SET k v'), /^-IOERR .*DEBUG STORE-FAIL/);
  t.is(await client.ask('DEBUG STORE-FAIL writes 0'), '+OK\r\n');
  t.is(await client.ask('SET k v'), '+OK\r\n');
});

test('DEBUG CLOCK-AHEAD shifts the clock of a single node', async (t) => {
  const live = await LiveServer.start({ enableDebugCommand: 'yes' });
  t.teardown(() => live.stop());
  const client = await live.connect();
  await client.ask('SET k v EX 1000');
  t.is(await client.ask('DEBUG CLOCK-AHEAD -600000'), '+OK\r\n');
  await waitUntil(
    'the node applies the clock offset',
    10_000,
    async () => /^:1[56]\d\d\r/.test(await client.ask('TTL k')) || 'not yet',
  );
  t.is(await client.ask('SET k w'), '+OK\r\n');
  t.is(await client.ask('GET k'), '$1\r\nw\r\n');
  t.is(await client.ask('FLUSHALL'), '+OK\r\n');
  t.is(await client.ask('SET k x'), '+OK\r\n');
  t.is(await client.ask('GET k'), '$1\r\nx\r\n');
  t.is(await client.ask('DEBUG CLOCK-AHEAD 0'), '+OK\r\n');
});

test('DEBUG DIGEST-VALUE differs between versions and is all zeros for a missing key', async (t) => {
  const live = await LiveServer.start({ enableDebugCommand: 'yes' });
  t.teardown(() => live.stop());
  const client = await live.connect();
  await client.ask('SET k v');
  const first = await client.ask('DEBUG DIGEST-VALUE k none');
  t.regex(first, /^\*2\r\n\+[0-9a-f]{40}\r\n\+0{40}\r\n$/);
  t.is(await client.ask('DEBUG DIGEST-VALUE k none'), first);
  await client.ask('SET k v');
  t.not(await client.ask('DEBUG DIGEST-VALUE k none'), first);
});
