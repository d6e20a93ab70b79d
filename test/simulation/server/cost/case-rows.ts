/** Relates the cases to the command table. */
import { commandRows } from '../../../../server/commands/table.js';
import type { DescribedCommand } from '../../../../server/protocol/catalog/described-command.js';
import { commandsOf } from './case-syntax.js';

/** All commands, with subcommands named as in `client|list`. */
export const ROWS: ReadonlyMap<string, DescribedCommand> = new Map(
  commandRows.flatMap((row): [string, DescribedCommand][] =>
    row.subcommands === undefined ? [[row.name, row]] : row.subcommands.map((sub) => [`${row.name}|${sub.name}`, sub]),
  ),
);

/** The names of the commands that a case sends, including its preparation. */
export function namesIn(text: string): string[] {
  const commands = commandsOf(text.replace(/^& /, '').replace(' => ', '; '), {
    repeats: 1,
    element: 1,
    key: () => 'k',
  });
  return commands.map(([first, second]) =>
    (ROWS.has(`${first}`.toLowerCase()) ? `${first}` : `${first}|${second}`).toLowerCase(),
  );
}

/** How `exceptions.ts` names a case: by its commands, as in `multi+incr+exec`. A subcommand follows a `|`. */
export function labelOf(text: string): string {
  return [...new Set(namesIn(text))].join('+');
}

export function isReadOnly(text: string): boolean {
  return namesIn(text).every((name) => ROWS.get(name)?.flags.includes('readonly'));
}

/** Whether the command has an argument that can be repeated. */
export function isVariadic(row: Pick<DescribedCommand, 'arguments'>): boolean {
  return row.arguments?.some((argument) => argument.flags?.includes('multiple') || isVariadic(argument)) ?? false;
}
