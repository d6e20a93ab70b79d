import { endsWithStar } from '../../cluster/bytes/glob.js';
import type { Command } from '../protocol/catalog/command-table.js';
import type { DescribedCommand, KeyFlag, KeySpec } from '../protocol/catalog/described-command.js';
import { keyFlags, keyPositions } from '../protocol/catalog/described-command.js';
import type { KnownCommand } from '../protocol/catalog/known-commands.js';
import { deniedChannel } from './channel-arguments.js';
import type { KeyPattern, Selector } from './selector.js';
import type { User } from './user.js';

const NO_KEY = Buffer.alloc(0);

/** Why a request is denied: the command itself, or the key or channel at argument index `position`. */
export interface Denial {
  readonly kind: 'command' | 'key' | 'channel';
  readonly position: number;
}

/**
 * Returns why the user may not run this request, or undefined if it is allowed. The arity must already have been
 * checked.
 */
export function denialOf(user: User, command: Command, args: readonly Buffer[]): Denial | undefined {
  const known = user.catalogue.of(command);
  let denial = denialBy(user.root, known, command.row, args);
  for (const selector of user.selectors) {
    if (denial === undefined) return undefined;
    const other = denialBy(selector, known, command.row, args);
    // If all selectors deny the request, report the denial that got furthest through the checks.
    if (other === undefined || checkOrder(other) > checkOrder(denial)) denial = other;
  }
  return denial;
}

/**
 * Whether a selector that allows this request also grants read access to all keys. Used for commands that can read
 * arbitrary keys.
 */
export function mayReadAllKeys(user: User, command: Command, args: readonly Buffer[]): boolean {
  const known = user.catalogue.of(command);
  return [user.root, ...user.selectors].some(
    (selector) =>
      (selector.allKeys || selector.keyPatterns.some(({ pattern, reads }) => reads && pattern === '*')) &&
      denialBy(selector, known, command.row, args) === undefined,
  );
}

/**
 * Returns the readable key patterns of all selectors that allow this request. Used for commands that reveal key names.
 */
export function readablePatterns(user: User, command: Command, args: readonly Buffer[]): string[] {
  const known = user.catalogue.of(command);
  return [user.root, ...user.selectors]
    .filter((selector) => denialBy(selector, known, command.row, args) === undefined)
    .flatMap(({ allKeys, keyPatterns }) =>
      allKeys ? '*' : keyPatterns.flatMap(({ pattern, reads }) => (reads ? pattern : [])),
    );
}

/**
 * For a command that uses all keys with `prefixes` (binary strings): one selector must allow the request and all those
 * keys. Otherwise returns a prefix that is denied. To `write` includes to read.
 */
export function deniedPrefix(
  user: User,
  command: Command,
  args: readonly Buffer[],
  prefixes: readonly string[],
  access: 'read' | 'write',
): string | undefined {
  const known = user.catalogue.of(command);
  const denied = [user.root, ...user.selectors]
    .filter((selector) => denialBy(selector, known, command.row, args) === undefined)
    .map((selector) => prefixes.find((prefix) => !coversPrefix(selector, prefix, access)));
  return denied.includes(undefined) ? undefined : (denied[0] ?? prefixes[0]);
}

/** A pattern that matches the prefix, and ends with a star, matches all that follows it. */
function coversPrefix({ allKeys, keyPatterns }: Selector, prefix: string, access: 'read' | 'write'): boolean {
  if (allKeys) return true;
  const bytes = Buffer.from(prefix, 'latin1');
  const covering = keyPatterns.filter(({ pattern, matches }) => matches(bytes) && endsWithStar(pattern));
  return covering.some(({ reads }) => reads) && (access === 'read' || covering.some(({ writes }) => writes));
}

const AFTER_ALL_KEYS = 2 ** 30;

/** Ranks a denial by the order of the checks: command, then keys, then channels. */
function checkOrder({ kind, position }: Denial): number {
  if (kind === 'command') return 0;
  return kind === 'key' ? 1 + position : AFTER_ALL_KEYS + position;
}

function denialBy(
  selector: Selector,
  known: KnownCommand,
  row: DescribedCommand,
  args: readonly Buffer[],
): Denial | undefined {
  if (!mayRun(selector, known, row, args)) return { kind: 'command', position: 0 };
  if (!selector.allKeys && row.keys !== undefined) {
    // Malformed arguments yield no keys. The command itself rejects them later.
    for (const position of keyPositions(row, args) ?? []) {
      if (!mayAccessKey(selector, row.keys, position, args)) return { kind: 'key', position };
    }
  }
  if (selector.allChannels) return undefined;
  const position = deniedChannel(row, args, (channel, isPattern) => selector.mayUseChannel(channel, isPattern));
  return position === undefined ? undefined : { kind: 'channel', position };
}

/** HOT PATH. Most patterns grant full access, so the key's flags are computed only for the others. */
function mayAccessKey(selector: Selector, keys: KeySpec, position: number, args: readonly Buffer[]): boolean {
  const key = args[position] ?? NO_KEY;
  for (const pattern of selector.keyPatterns) {
    if (!pattern.matches(key)) continue;
    if ((pattern.reads && pattern.writes) || grants(pattern, keyFlags(keys, position, args))) return true;
  }
  return false;
}

function grants(pattern: KeyPattern, flags: readonly KeyFlag[]): boolean {
  const writes = flags.includes('insert') || flags.includes('delete') || flags.includes('update');
  return (pattern.reads || !flags.includes('access')) && (pattern.writes || !writes);
}

function mayRun(selector: Selector, known: KnownCommand, row: DescribedCommand, args: readonly Buffer[]): boolean {
  if (selector.commands.allowsAll || selector.commands.allows(known) || row.flags.includes('no_auth')) return true;
  const argument = args[known.container === undefined ? 1 : 2]?.toString('latin1').toLowerCase();
  return selector.commands.firstArgumentsOf(known).some((allowed) => allowed.toLowerCase() === argument);
}

/** Returns Redis's explanation of a denial. It names the key or channel only if `args` is given. */
export function denialReason(
  user: User,
  { fullName }: Command,
  { kind, position }: Denial,
  args?: readonly Buffer[],
): string {
  if (kind === 'command') return `User ${user.name} has no permissions to run the '${fullName}' command`;
  if (args === undefined) return `No permissions to access a ${kind}`;
  return `User ${user.name} has no permissions to access the '${args[position].toString('latin1')}' ${kind}`;
}
