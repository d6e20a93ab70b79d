import { readFileSync } from 'node:fs';
import test from 'ava';
import { LiveServer } from '../../server/commands/live-server.js';

/** They show names of keys to a user without a right to these keys, as in Redis. */
const SHOWING = [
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

test('the rules on the page on security take away all commands that show names of keys', async (t) => {
  const page = readFileSync('server/docs/security.md', 'utf8');
  const [, rules = ''] = /To hide key names from a user, .*: `(-[^`]+)`/.exec(page) ?? [];
  const server = await LiveServer.start();
  t.teardown(() => server.stop());
  const admin = await server.connect();
  await admin.ask('CONFIG SET slowlog-log-slower-than 0');
  await admin.ask('SET a secret');
  await admin.ask(`ACL SETUSER sees on nopass ~cart:* +@all`);
  await admin.ask(`ACL SETUSER blind on nopass ~cart:* +@all ${rules}`);
  const [sees, blind] = [await server.connect(), await server.connect()];
  await sees.ask('HELLO 3 AUTH sees x');
  await blind.ask('HELLO 3 AUTH blind x');
  t.regex(await sees.ask('GET a'), /^-NOPERM/);
  for (const command of SHOWING) {
    t.true(page.includes(`\`${command.replace(/ (?:0|\*|15495 10|1 slow)$/, '')}\``), command);
    t.notRegex(await sees.ask(command), /^-/, command);
    t.regex(await blind.ask(command), /^-NOPERM/, command);
  }
  t.is(await blind.ask('SET cart:1 x'), '+OK\r\n');
});
