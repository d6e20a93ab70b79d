/** Generates the manual's table of command families and their differences from Redis. */

import type { DescribedCommand } from '../protocol/catalog/described-command.js';
import { REDIS_NAMES, redisCommand } from '../protocol/catalog/redis-commands.js';
import { TYPE_MODULES } from '../types/table.js';

/** For each `COMMAND DOCS` group: its display name, and a summary of how Cartwheel differs from Redis. */
const FAMILIES: readonly (readonly [group: string, name: string, promise?: string])[] = [
  ['string', 'strings', '`INCREX` can exceed its bounds when concurrent increments merge'],
  ['bitmap', 'bitmaps'],
  [
    'generic',
    'keys',
    '`SORT` compares strings byte by byte. It accepts `BY` and `GET` as a standalone Redis does, but reads their keys atomically only with `STORE`',
  ],
  ['connection', 'connection', '`CLIENT` mostly [applies to one node](#commands-for-one-node)'],
  [
    'server',
    'server',
    'Most [apply to one node](#commands-for-one-node). `ACL` users, `DBSIZE`, flushes, swaps, saves and replication cover the cluster',
  ],
  ['cluster', 'cluster', "A slot's coordinator is shown as its master. No node sends `MOVED`"],
  ...TYPE_MODULES.map(({ family: { group, title, differences } }) => [group, title, differences] as const),
  ['search', 'search', '[A subset of RediSearch](search.md)'],
  ['pubsub', 'pub/sub', '[Cluster-wide](#publish-and-subscribe), also for shard channels'],
  ['transactions', 'transactions', 'See [transactions](#transactions)'],
  ['scripting', 'scripting', 'See [scripts](#scripts) and [functions](#functions)'],
  ['geo', 'geo', 'Distances that `STOREDIST` stores can differ in their last digits'],
  ['hyperloglog', 'hyperloglog', '`PFCOUNT` does not update the cached cardinality'],
];

/**
 * Returns a Markdown table with each family's supported commands, its differences from Redis, and the commands that
 * always get an error, because they are stubs or unknown.
 */
export function familyTable(rows: readonly DescribedCommand[]): string {
  const all = rows.flatMap((row) => [
    row,
    ...(row.subcommands ?? []).map((sub) => ({ ...sub, name: `${row.name}|${sub.name}`, group: row.group })),
  ]);
  const own = new Set(all.map(({ name }) => name));
  const lines = FAMILIES.map(([group, family, differences = '']) => {
    const supported = rows.filter((row) => row.group === group && !row.isAlwaysRefused).map(({ name }) => name);
    const stubs = all.filter((row) => row.group === group && row.isAlwaysRefused).map(({ name }) => name);
    const missing = REDIS_NAMES.filter((name) => redisCommand(name)?.group === group && !own.has(name))
      // If a container command is missing, don't also list its subcommands.
      .filter((name) => !name.includes('|') || own.has(name.replace(/\|.*/, '')));
    const refused = [...stubs, ...missing].sort();
    return `| ${family} | ${formatNames(supported)} | ${differences} | ${supported.length === 0 ? 'all' : formatNames(refused)} |`;
  });
  const header = ['| family | supported | different from Redis | always refused |', '|---|---|---|---|'];
  return [...header, ...lines, ''].join('\n');
}

function formatNames(names: readonly string[]): string {
  return names.map((name) => `\`${name.replace('|', ' ').toUpperCase()}\``).join(' ');
}
