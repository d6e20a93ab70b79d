import test from 'ava';
import { familyTable } from '../../../../server/commands/families.js';
import { commandRows } from '../../../../server/commands/table.js';

test('each command is in a family', (t) => {
  const table = familyTable(commandRows);
  for (const { name } of commandRows) t.true(table.includes(`\`${name.toUpperCase()}\``), name);
});

test('the family table lists implemented and missing commands, including subcommands', (t) => {
  const rows = commandRows.filter(({ name }) => name === 'get' || name === 'script');
  const withoutDebug = rows.map((row) => ({
    ...row,
    subcommands: (row.subcommands ?? []).filter(({ name }) => name !== 'debug'),
  }));
  const table = familyTable(withoutDebug);
  t.regex(table, /\| strings \| `GET` \|.*\| .*`SET`.* \|/);
  t.regex(table, /\| streams \| {2}\|.*\| all \|/);
  t.regex(table, /\| scripting \| `SCRIPT` \|.*`SCRIPT DEBUG`/);
});
