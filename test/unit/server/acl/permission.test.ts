import test from 'ava';
import { denialOf } from '../../../../server/acl/permission.js';
import type { User } from '../../../../server/acl/user.js';
import { commands, userOf } from './fixtures.js';

/** Returns why the request is denied: `command`, or the forbidden key. Returns '' if it is allowed. */
function denied(user: User, line: string): string {
  const args = line.split(' ').map((word) => Buffer.from(word));
  const [name = '', subcommand] = line.split(' ');
  const container = commands.findFull(name);
  const command = container?.subcommands === undefined ? container : commands.findFull(`${name}|${subcommand}`);
  if (command === undefined) throw new Error(`no command: ${line}`);
  const denial = denialOf(user, command, args);
  if (denial === undefined) return '';
  return denial.kind === 'key' ? String(args[denial.position]) : 'command';
}

test('a command is allowed by name or category, and a subcommand also by its parent command', (t) => {
  const user = userOf('+get', '+@bitmap', '+config|get', '+client', '-client|kill', '~*');
  t.deepEqual(
    ['get a', 'set a b', 'bitcount a', 'config get x', 'config set x y', 'client id', 'client kill x', 'ping'].map(
      (line) => denied(user, line),
    ),
    ['', 'command', '', '', 'command', '', 'command', 'command'],
  );
});

test('AUTH, HELLO, QUIT and RESET need no permission', (t) => {
  const unprivileged = userOf();
  t.deepEqual(
    ['auth x', 'hello', 'quit', 'reset'].map((line) => denied(unprivileged, line)),
    ['', '', '', ''],
  );
});

test('a first-argument rule allows the command only with that argument', (t) => {
  const user = userOf('+select|0');
  t.deepEqual(
    ['select 0', 'select 1'].map((line) => denied(user, line)),
    ['', 'command'],
  );
});

test('each key must match a pattern that grants the required read or write access', (t) => {
  const user = userOf('+@all', '~a*', '%R~r*', '%W~w*');
  t.deepEqual(
    [
      'get a',
      'set a x',
      'get r',
      'set r x',
      'set w x',
      'get w',
      'set w x GET',
      'set a x GET',
      'mset a 1 b 2 w 3',
      'get A',
    ].map((line) => denied(user, line)),
    ['', '', '', 'r', '', 'w', 'w', '', 'b', 'A'],
  );
});

test('write-only access to a key allows DYNAMO OWNERS but not DYNAMO VERSIONS', (t) => {
  const user = userOf('+@all', '%W~w*');
  t.deepEqual(
    ['dynamo owners w', 'dynamo versions w', 'dynamo owners a'].map((line) => denied(user, line)),
    ['', 'w', 'a'],
  );
});

test("a single selector must allow the whole request, or the closest match's denial is reported", (t) => {
  const user = userOf('+get', '~a', '(+mget +mset ~c ~d)', '(+mget ~c ~e)');
  t.deepEqual(
    ['get a', 'get c', 'mget c d', 'mget c e', 'mget d e', 'mget c c x', 'set a 1'].map((line) => denied(user, line)),
    ['', 'c', '', '', 'e', 'x', 'command'],
  );
});
