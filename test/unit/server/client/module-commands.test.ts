/** The client learns the commands of modules from the table of types. */
import { readFileSync } from 'node:fs';
import test from 'ava';
import { Command } from 'ioredis';
import { kindOf } from '../../../../server/client/ioredis/request.js';
import { commandRows } from '../../../../server/commands/table.js';
import { moduleOfCommand } from '../../../../server/types/module-commands.js';

test("the client's view of each command of a module agrees with the command's row", (t) => {
  const rows = commandRows.filter(({ name }) => moduleOfCommand(name) !== undefined);
  t.true(rows.length > 0);
  for (const { name, keys, flags } of rows) {
    const { hasOneKey, isRead } = kindOf(new Command(name));
    if (hasOneKey) t.true(keys?.first === 1 && keys.last === 1 && keys.parts === undefined, name);
    if (isRead) t.true(flags.includes('readonly'), name);
  }
});

test('the bundled client knows those commands, and needs no package but ioredis', (t) => {
  const bundle = readFileSync('dist/helper/ioredis.cjs', 'utf8');
  t.true(bundle.includes('cms.query'));
  t.deepEqual([...new Set(bundle.match(/(?<=require\(")(?!node:)[^"]+/g))], ['ioredis']);
});
