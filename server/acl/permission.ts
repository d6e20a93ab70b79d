import type { Command } from '../protocol/catalog/command-table.js';
import type { DescribedCommand, KeySpec } from '../protocol/catalog/described-command.js';
import { keyFlags, keyPositions } from '../protocol/catalog/described-command.js';
import type { KnownCommand } from '../protocol/catalog/known-commands.js';
import { ARGUMENTS_MAX } from '../protocol/resp/limits.js';
import { deniedChannel } from './channel-arguments.js';
import type { Selector } from './selector.js';
import type { User } from './user.js';

/** What a user may not do: run the command, or use it on the argument at `position`. */
export interface Denial {
  readonly kind: 'command' | 'key' | 'channel';
  readonly position: number;
}

/** Whether the user may run this command, whose arity has been checked. Undefined if so, else what is refused. */
export function denialOf(user: User, command: Command, args: readonly Buffer[]): Denial | undefined {
  const known = user.catalogue.of(command);
  let denial = denialBy(user.root, known, command.row, args);
  for (const selector of user.selectors) {
    if (denial === undefined) return undefined;
    const other = denialBy(selector, known, command.row, args);
    // Of several reasons, the one from the last check counts.
    if (other === undefined || reach(other) > reach(denial)) denial = other;
  }
  return denial;
}

/** Whether rights that allow this command allow to read all keys too. For commands that may read any. */
export function mayReadAllKeys(user: User, command: Command, args: readonly Buffer[]): boolean {
  const known = user.catalogue.of(command);
  return [user.root, ...user.selectors].some(
    (selector) =>
      (selector.allKeys || selector.keyPatterns.some(({ pattern, reads }) => reads && pattern === '*')) &&
      denialBy(selector, known, command.row, args) === undefined,
  );
}

/** The patterns of the keys that may be read by rights that allow this command. For commands that tell names of keys. */
export function readablePatterns(user: User, command: Command, args: readonly Buffer[]): string[] {
  const known = user.catalogue.of(command);
  return [user.root, ...user.selectors]
    .filter((selector) => denialBy(selector, known, command.row, args) === undefined)
    .flatMap(({ allKeys, keyPatterns }) =>
      allKeys ? '*' : keyPatterns.flatMap(({ pattern, reads }) => (reads ? pattern : [])),
    );
}

/** Channels are checked last. */
function reach({ kind, position }: Denial): number {
  if (kind === 'command') return 0;
  return kind === 'key' ? 1 + position : ARGUMENTS_MAX + 1 + position;
}

function denialBy(
  selector: Selector,
  known: KnownCommand,
  row: DescribedCommand,
  args: readonly Buffer[],
): Denial | undefined {
  if (!mayRun(selector, known, row, args)) return { kind: 'command', position: 0 };
  if (!selector.allKeys && row.keys !== undefined) {
    // If the arguments do not fit the command, it has no keys here, and refuses them itself.
    for (const position of keyPositions(row, args) ?? []) {
      if (!mayTouch(selector, row.keys, position, args)) return { kind: 'key', position };
    }
  }
  if (selector.allChannels) return undefined;
  const position = deniedChannel(row, args, (channel, isPattern) => selector.mayUse(channel, isPattern));
  return position === undefined ? undefined : { kind: 'channel', position };
}

function mayTouch(selector: Selector, keys: KeySpec, position: number, args: readonly Buffer[]): boolean {
  const flags = keyFlags(keys, position, args);
  const key = args[position]?.toString('latin1') ?? '';
  const reads = flags.includes('access');
  const writes = flags.includes('insert') || flags.includes('delete') || flags.includes('update');
  return selector.keyPatterns.some(
    (pattern) => (pattern.reads || !reads) && (pattern.writes || !writes) && pattern.matches(key),
  );
}

function mayRun(selector: Selector, known: KnownCommand, row: DescribedCommand, args: readonly Buffer[]): boolean {
  if (selector.commands.areAll || row.flags.includes('no_auth') || selector.commands.allows(known)) return true;
  const argument = args[known.container === undefined ? 1 : 2]?.toString('latin1').toLowerCase();
  return selector.commands.firstArgumentsOf(known).some((allowed) => allowed.toLowerCase() === argument);
}
