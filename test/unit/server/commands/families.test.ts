import test from 'ava';
import type { Call, Handler } from '../../../../server/commands/command.js';
import { familyTable } from '../../../../server/commands/families.js';
import { commandRows } from '../../../../server/commands/table.js';
import { LiveServer } from './live-server.js';

/** Every command and subcommand that has a handler, with its name as the manual spells it. */
const runnable = commandRows.flatMap((row) =>
  row.subcommands === undefined
    ? [{ title: row.name.toUpperCase(), row }]
    : row.subcommands.map((sub) => ({ title: `${row.name} ${sub.name}`.toUpperCase(), row: sub })),
);
const refused = runnable.filter(({ row }) => row.isAlwaysRefused);

/** Whether a handler replies with an error without reading its arguments or any state. */
function refusesUnconditionally(run: Handler): boolean {
  const stop = new Error('the handler depends on its call');
  const unreadable = new Proxy(
    {},
    {
      get() {
        throw stop;
      },
    },
  );
  let isRefused = false;
  const error = (): void => {
    isRefused = true;
  };
  const slot = { out: { error }, complete: () => undefined };
  const call = {
    server: unreadable,
    connection: unreadable,
    caller: unreadable,
    job: unreadable,
    args: unreadable,
    slot,
  };
  try {
    run(call as unknown as Call);
  } catch {
    return false;
  }
  return isRefused;
}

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

test('the family table lists a command that is always refused as refused, and not as supported', (t) => {
  const cells = familyTable(commandRows)
    .split('\n')
    .map((line) => line.split('|'));
  const column = (index: number): string => cells.map((row) => row[index]).join(' ');
  for (const { title } of refused) {
    t.false(column(2).includes(`\`${title}\``), title);
    t.true(column(4).includes(`\`${title}\``), title);
  }
});

test('every command that is marked as always refused replies with an error', async (t) => {
  const server = await LiveServer.start();
  t.teardown(() => server.stop());
  const client = await server.connect();
  t.true(refused.some(({ title }) => title === 'FAILOVER'));
  for (const { title, row } of refused) {
    const padding = ' 1'.repeat(Math.abs(row.arity) - title.split(' ').length);
    t.regex(await client.ask(title + padding), /^-ERR (?!wrong number|unknown)/, title);
  }
});

test('every command that fails unconditionally is marked as always refused', (t) => {
  const found = runnable.filter(({ row }) => refusesUnconditionally(row.run));
  t.true(found.some(({ title }) => title === 'TRIMSLOTS'));
  for (const { title, row } of found) t.true(row.isAlwaysRefused, title);
});
