import test from 'ava';
import * as fc from 'fast-check';
import { commandRows } from '../../../../../server/commands/table.js';
import { CommandTable } from '../../../../../server/protocol/catalog/command-table.js';
import { keyPositions } from '../../../../../server/protocol/catalog/described-command.js';

const table = new CommandTable(commandRows);

function inSomeCase(text: string, seed: number): string {
  return [...text].map((char, at) => ((seed >> (at % 30)) & 1 ? char.toUpperCase() : char)).join('');
}

test('every command is found by its name in any letter case', async (t) => {
  await fc.assert(
    fc.property(fc.constantFrom(...commandRows), fc.nat(), (row, seed) => {
      t.is(table.find(Buffer.from(inSomeCase(row.name, seed)))?.row, row);
    }),
  );
});

test('unknown command names and partial matches are not found', async (t) => {
  const names = new Set(commandRows.map((row) => row.name));
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
      const name = Buffer.from(bytes);
      fc.pre(!names.has(name.toString('latin1').toLowerCase()));
      t.is(table.find(name), undefined);
    }),
  );
  for (const name of ['', 'ge', 'gett', 'get ', 'GE\x14', 'get\0', 'x'.repeat(1000)]) {
    t.is(table.find(Buffer.from(name)), undefined, name);
  }
});

test('subcommands are found by their full names', (t) => {
  t.is(table.findFull('CLIENT|List')?.fullName, 'client|list');
  t.is(table.findFull('client')?.fullName, 'client');
  for (const name of ['client|nosuch', 'get|list', 'client|list|x', '|', 'client|']) {
    t.is(table.findFull(name), undefined, name);
  }
});

test('a duplicate command name throws', (t) => {
  const [row] = commandRows;
  if (row === undefined) return t.fail();
  t.throws(() => new CommandTable([row, row]), { message: /duplicate command name/ });
});

test('command definitions are complete and consistent', (t) => {
  for (const command of table.withSubcommands()) {
    const { row, fullName } = command;
    t.regex(row.name, /^[a-z_.-]+$/, fullName);
    t.not(row.arity, 0, fullName);
    t.true(row.summary.length > 0 && !row.summary.endsWith('.'), fullName);
    t.true(row.complexity.length > 0 && row.since.length > 0 && row.group.length > 0, fullName);
    t.is(row.categories.includes('@fast'), row.flags.includes('fast'), fullName);
    t.is(row.categories.includes('@slow'), !row.flags.includes('fast'), fullName);
    t.is(row.categories.includes('@write'), row.flags.includes('write'), fullName);
    if (row.keys !== undefined && row.keys.countAt === undefined && row.keys.flags[0] !== 'not_key')
      t.true(Math.abs(row.arity) > row.keys.first, fullName);
  }
});

test('keyPositions follows the command definition, and returns undefined if arguments are missing', (t) => {
  const positions = (name: string, argumentCount: number, second = '') => {
    const row = table.find(Buffer.from(name))?.row;
    const args = Array.from({ length: argumentCount }, (_, at) => Buffer.from(at === 2 ? second : ''));
    return row && keyPositions(row, args);
  };
  t.deepEqual(positions('eval', 7, '2'), [3, 4]);
  t.deepEqual(positions('eval', 4, '0'), []);
  t.is(positions('eval', 4, '2'), undefined);
  t.deepEqual(positions('get', 2), [1]);
  t.deepEqual(positions('mget', 4), [1, 2, 3]);
  t.deepEqual(positions('mset', 5), [1, 3]);
  t.deepEqual(positions('ping', 2), []);
  t.is(positions('get', 1), undefined);
  t.is(positions('mget', 1), undefined);
});
