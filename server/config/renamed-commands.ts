/** Parses the `rename-command` option. */
import { NAME_BYTES_MAX } from '../protocol/catalog/command-table.js';
import { REDIS_NAMES } from '../protocol/catalog/redis-commands.js';
import { ConfigError } from './config-lines.js';
import type { ForeignValues } from './redis-options.js';

/** Maps original command names to new ones, where '' disables the command. Throws ConfigError. */
export function renamedCommands(
  { 'rename-command': given = '' }: ForeignValues,
  rows: readonly { readonly name: string }[],
): ReadonlyMap<string, string> {
  const own = rows.map(({ name }) => name);
  const known = new Set([...own, ...REDIS_NAMES]);
  const names = new Map<string, string>();
  const words = given === '' ? [] : given.toLowerCase().split(' ');
  for (let at = 0; at < words.length; at += 2) {
    const [name = '', next = ''] = words.slice(at, at + 2);
    // Reject typos: the operator relies on the command being hidden.
    if (!known.has(name)) throw new ConfigError(`rename-command: there is no command '${name}'`);
    if (next.length > NAME_BYTES_MAX) throw new ConfigError(`rename-command: '${next}' is too long`);
    names.set(name, next);
  }
  const all = own.map((name) => names.get(name) ?? name).filter((name) => name !== '');
  const duplicate = all.find((name, at) => all.indexOf(name) !== at);
  if (duplicate !== undefined) throw new ConfigError(`rename-command: two commands are named '${duplicate}'`);
  return names;
}
