/** Generates the manual's table of command families and their differences from Redis. */

import type { DescribedCommand } from '../protocol/catalog/described-command.js';
import { REDIS_NAMES, redisCommand } from '../protocol/catalog/redis-commands.js';
import { TYPE_MODULES } from '../types/table.js';

/** For each `COMMAND DOCS` group: its display name, and a summary of how Cartwheel differs from Redis. */
const FAMILIES: readonly (readonly [group: string, name: string, promise?: string])[] = [
  [
    'string',
    'strings',
    'Read-modify-write commands are atomic while all nodes can reach each other. [Concurrent increments add up](conflicts.md), so `INCREX` can exceed its bounds',
  ],
  ['bitmap', 'bitmaps', 'As for strings'],
  [
    'generic',
    'keys',
    '`SCAN` and `KEYS` [normally cover the whole cluster](#all-keys-scan-keys-randomkey-dbsize). `SORT` accepts `BY` and `GET` as a standalone Redis does, and compares strings byte by byte. Without `STORE`, `SORT` does not read its `BY` and `GET` keys atomically',
  ],
  [
    'connection',
    'connection',
    '`CLIENT` [applies to one node](#commands-for-one-node), but [client ids](#client-ids) and [`CLIENT TRACKING`](#client-side-caching) work across nodes',
  ],
  [
    'server',
    'server',
    'Most [apply to one node](#commands-for-one-node). `ACL` users, `DBSIZE`, `FLUSHDB`, `FLUSHALL`, `SWAPDB`, `REPLICAOF`, `SYNC` and `PSYNC` cover the cluster',
  ],
  [
    'cluster',
    'cluster',
    'The node that coordinates a slot is shown as its master. No node sends `MOVED`. Slots are assigned and moved automatically',
  ],
  ...TYPE_MODULES.map(({ family: { group, title, differences } }) => [group, title, differences] as const),
  [
    'search',
    'search',
    '[A subset of RediSearch](search.md), with exact results across the cluster. Only in database 0, and not in transactions or scripts',
  ],
  [
    'pubsub',
    'pub/sub',
    '[Cluster-wide](#publish-and-subscribe): subscribe and publish through any node, including on shard channels',
  ],
  [
    'transactions',
    'transactions',
    '[Atomic](#transactions), as in Redis, unless they contain a command that covers all keys',
  ],
  ['scripting', 'scripting', '[Scripts](#scripts) and [functions](#functions) are atomic, like transactions'],
  ['geo', 'geo', 'Distances that `STOREDIST` stores can differ in their last digits'],
  [
    'hyperloglog',
    'hyperloglog',
    'Values are encoded as in Redis, but `PFCOUNT` does not update the cached cardinality',
  ],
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
