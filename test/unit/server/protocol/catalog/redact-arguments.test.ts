import test from 'ava';
import { commandRows } from '../../../../../server/commands/table.js';
import { CommandTable } from '../../../../../server/protocol/catalog/command-table.js';
import { redactArguments } from '../../../../../server/protocol/catalog/described-command.js';
import { longTest } from '../../../../long-test.js';

const commands = new CommandTable(commandRows);

function redacted(fullName: string, line: string): string {
  const row = commands.findFull(fullName)?.row;
  if (row === undefined) throw new Error(`no command ${fullName}`);
  const words = line.split(' ').map((word) => Buffer.from(word));
  return redactArguments(row, words).join(' ');
}

test('passwords and ACL rules are redacted', (t) => {
  t.is(redacted('auth', 'AUTH secret'), 'AUTH (redacted)');
  t.is(redacted('auth', 'AUTH user secret'), 'AUTH (redacted) (redacted)');
  t.is(redacted('hello', 'HELLO 3 SETNAME n auth u p'), 'HELLO 3 SETNAME n auth (redacted) (redacted)');
  t.is(redacted('acl|setuser', 'ACL SETUSER u >p on'), 'ACL SETUSER (redacted) (redacted) (redacted)');
  t.is(
    redacted('config|set', 'CONFIG SET timeout 1 RequirePass secret'),
    'CONFIG SET timeout 1 RequirePass (redacted)',
  );
});

test('arguments without secrets are not redacted', (t) => {
  for (const [name, line] of [
    ['get', 'GET k'],
    ['hello', 'HELLO 3'],
    ['acl|cat', 'ACL CAT read'],
    ['config|set', 'CONFIG SET timeout 1'],
  ] as const) {
    t.is(redacted(name, line), line);
  }
});

longTest('a request with very many secrets is redacted in a single pass', (t) => {
  const words = redacted('hello', `HELLO 3 ${'AUTH me secret '.repeat(300_000).trimEnd()}`).split(' ');
  t.is(words.length, 900_002);
  t.deepEqual(new Set(words), new Set(['HELLO', '3', 'AUTH', '(redacted)']));
});
