import type { ArgumentRow, CommandFlag, DescribedCommand, KeyFlag, KeySpec } from './described-command.js';
import { REDIS_TABLE } from './redis-table.js';
import { VALKEY_TABLE } from './valkey-table.js';

/** A command's metadata as reported by Redis, or by Valkey for Valkey-only commands. */
export type RedisCommand = Pick<
  DescribedCommand,
  'arity' | 'flags' | 'categories' | 'since' | 'group' | 'keys' | 'tips' | 'deprecated' | 'arguments'
>;

/** Splits a table into rows of columns, keyed by full name such as `get` or `config|get`. */
function columnsOf(table: string): [name: string, columns: readonly string[]][] {
  return table
    .trim()
    .split('\n')
    .map((line) => line.split(';').map((column) => column.trim()))
    .map((columns) => [columns[0] ?? '', columns]);
}

const REDIS = columnsOf(REDIS_TABLE);
const COLUMNS: ReadonlyMap<string, readonly string[]> = new Map([...REDIS, ...columnsOf(VALKEY_TABLE)]);

/** The full names of all commands of Redis 8.8, subcommands too. */
export const REDIS_NAMES: readonly string[] = REDIS.map(([name]) => name);

/** Returns a Redis command's ACL categories, without the `@`. */
export function redisCategories(fullName: string): readonly string[] {
  return words(COLUMNS.get(fullName)?.[3]);
}

export function redisCommand(fullName: string): RedisCommand | undefined {
  const columns = COLUMNS.get(fullName);
  if (columns === undefined) return undefined;
  const [, arity, flags, , since = '', group = '', keys = '', tips = '', deprecated = '', rest = ''] = columns;
  const [deprecatedSince = '', ...replacedBy] = words(deprecated);
  return {
    arity: Number(arity),
    flags: words<CommandFlag>(flags),
    categories: redisCategories(fullName).map((category) => `@${category}`),
    since,
    group,
    ...(keys !== '' && { keys: keysOf(keys) }),
    ...(tips !== '' && { tips: words(tips) }),
    ...(deprecated !== '' && { deprecated: { since: deprecatedSince, replacedBy: replacedBy.join(' ') } }),
    ...(rest !== '' && { arguments: argumentsOf(rest) }),
  };
}

function words<Word extends string>(text = ''): Word[] {
  return text.split(' ').filter((word): word is Word => word !== '');
}

function keysOf(text: string): KeySpec {
  const parts = text.split(', ').map((part): KeySpec => {
    const [first, last, step, ...flags] = words(part);
    return { first: Number(first), last: Number(last), step: Number(step), flags: words<KeyFlag>(flags.join(' ')) };
  });
  const [first, ...others] = parts;
  const last = others.at(-1);
  return last === undefined ? first : { first: first.first, last: last.last, step: 1, flags: [], parts };
}

const ARGUMENT =
  /([^\s()~]+):([a-z-]+)(?:~"(.*?)")?(?:=(?:"(.*?)"|([\w.-]+)))?(?:#(\d))?(?:@([\d.]+))?(?:!([\d.]+))?([?*+]*)(\()?|(\))/g;
const ARGUMENT_FLAGS = { '?': 'optional', '*': 'multiple', '+': 'multiple_token' } as const;

export function argumentsOf(text: string): readonly ArgumentRow[] {
  const outermost: ArgumentRow[] = [];
  const open = [outermost];
  for (const [
    ,
    name,
    type,
    displayText,
    quoted,
    token = quoted,
    part,
    since,
    deprecatedSince,
    flags,
    opens,
  ] of text.matchAll(ARGUMENT)) {
    if (name === undefined) {
      open.pop();
      continue;
    }
    const inner: ArgumentRow[] = [];
    open.at(-1)?.push({
      name,
      type: type as ArgumentRow['type'],
      ...(displayText !== undefined && { displayText }),
      ...(token !== undefined && { token }),
      ...(part !== undefined && { keyPart: Number(part) }),
      ...(since !== undefined && { since }),
      ...(deprecatedSince !== undefined && { deprecatedSince }),
      ...(flags !== '' && { flags: Array.from(flags, (flag) => ARGUMENT_FLAGS[flag as keyof typeof ARGUMENT_FLAGS]) }),
      ...(opens !== undefined && { arguments: inner }),
    });
    if (opens !== undefined) open.push(inner);
  }
  return outermost;
}
