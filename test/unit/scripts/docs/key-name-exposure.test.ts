import { readFileSync } from 'node:fs';
import test from 'ava';
import { LiveServer } from '../../server/commands/live-server.js';

/** As in Redis, these commands reveal key names to a user who has no permission for the keys. */
const REVEALING_COMMANDS = [
  'SCAN 0',
  'CLUSTERSCAN 0',
  'HOTKEYS GET',
  'COMMANDLOG GET 1 slow',
  'KEYS *',
  'RANDOMKEY',
  'CLUSTER GETKEYSINSLOT 15495 10',
  'SLOWLOG GET',
  'ACL LOG',
  'CLIENT TRACKING ON BCAST',
  'MONITOR',
];

test('the ACL rules on the security page deny all commands that reveal key names', async (t) => {
  const page = readFileSync('server/docs/security.md', 'utf8');
  const [, rules = ''] = /To hide key names from a user, .*: `(-[^`]+)`/.exec(page) ?? [];
  const server = await LiveServer.start();
  t.teardown(() => server.stop());
  const admin = await server.connect();
  await admin.ask('CONFIG SET slowlog-log-slower-than 0');
  await admin.ask('SET a secret');
  await admin.ask(`ACL SETUSER sees on nopass ~cart:* +@all`);
  await admin.ask(`ACL SETUSER blind on nopass ~cart:* +@all ${rules}`);
  const [allowed, restricted] = [await server.connect(), await server.connect()];
  await allowed.ask('HELLO 3 AUTH sees x');
  await restricted.ask('HELLO 3 AUTH blind x');
  t.regex(await allowed.ask('GET a'), /^-NOPERM/);
  for (const command of REVEALING_COMMANDS) {
    t.true(page.includes(`\`${command.replace(/ (?:0|\*|15495 10|1 slow)$/, '')}\``), command);
    t.notRegex(await allowed.ask(command), /^-/, command);
    t.regex(await restricted.ask(command), /^-NOPERM/, command);
  }
  t.is(await restricted.ask('SET cart:1 x'), '+OK\r\n');
});
