import test from 'ava';
import { commandRows } from '../../../../server/commands/table.js';
import { renamedCommands } from '../../../../server/config/renamed-commands.js';
import { CommandTable } from '../../../../server/protocol/catalog/command-table.js';

const given = (lines: string) => renamedCommands({ 'rename-command': lines }, commandRows);

test('a renamed command is found only by its new name, and an empty name disables it', (t) => {
  const secret = 'b840fc02d524045429941cc15f59e41cb7be6c52';
  const table = new CommandTable(commandRows, given(`CONFIG ${secret} FlushAll  SYNC `));
  t.is(table.find(Buffer.from('config')), undefined);
  t.is(table.find(Buffer.from(secret))?.fullName, 'config');
  t.is(table.find(Buffer.from('flushall')), undefined);
  t.is(table.find(Buffer.from('flushdb'))?.fullName, 'flushdb');
});

test('two commands can swap names but not share one', (t) => {
  const table = new CommandTable(commandRows, given('get set set get'));
  t.is(table.find(Buffer.from('get'))?.fullName, 'set');
  t.throws(() => given('get set'), { message: "rename-command: two commands are named 'set'" });
});

test('renaming an unknown command is an error', (t) => {
  t.throws(() => given('flushal '), { message: "rename-command: there is no command 'flushal'" });
});
