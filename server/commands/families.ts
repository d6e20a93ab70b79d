/** Generates the manual's table of command families and their differences from Redis. */
import type { DescribedCommand } from '../protocol/catalog/described-command.js';
import { REDIS_NAMES, redisCommand } from '../protocol/catalog/redis-commands.js';

/** For each `COMMAND DOCS` group: its display name, and a summary of how Cartwheel differs from Redis. */
const FAMILIES: readonly (readonly [group: string, name: string, promise?: string])[] = [
  [
    'string',
    'strings',
    'Read-modify-write commands are atomic while all nodes can reach each other. Increments on different sides of a network partition are added up later. Until then two clients can get the same result, and `INCREX` can exceed its bounds. `INCRBYFLOAT` is exact to 17 decimals. `MSET` is [only partly atomic](#multi-key-commands)',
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
    '`CLIENT` applies to the node you are connected to, but [`CLIENT TRACKING`](#client-side-caching) reports changes made through any node, and `CLIENT LIST` [can cover all nodes](#commands-for-one-node)',
  ],
  [
    'server',
    'server',
    'These apply to the node you are connected to, with exceptions: `ACL` users are replicated (`cluster-users`), `DBSIZE` is an estimate for the cluster, and `FLUSHDB`, `FLUSHALL` and `SWAPDB` reach all nodes, including those that are down. `REPLICAOF` also applies to the whole cluster. Modules can not be loaded',
  ],
  [
    'cluster',
    'cluster',
    'The node that coordinates a slot is shown as its master. No node sends `MOVED`. Slots are assigned automatically by the ring',
  ],
  [
    'list',
    'lists',
    '[Blocked clients are served in arrival order](#blocking-commands), across all nodes. `LMOVE` and `LMPOP` are atomic. [Concurrent changes merge](conflicts.md)',
  ],
  ['hash', 'hashes', '[Concurrent changes merge](conflicts.md)'],
  ['set', 'sets', '[Concurrent changes merge](conflicts.md)'],
  [
    'sorted-set',
    'sorted sets',
    '[Blocked clients are served in arrival order](#blocking-commands), across all nodes. Commands on several sorted sets are atomic. [Concurrent changes merge](conflicts.md)',
  ],
  [
    'stream',
    'streams',
    '[Concurrent changes merge](conflicts.md): `XREAD` can miss entries that arrive late, but a consumer group never does',
  ],
  ['array', 'arrays', '[As in Redis 8.8](#arrays). [Concurrent changes merge](conflicts.md)'],
  [
    'json',
    'JSON',
    '[As in Redis 8.8](json.md), without search. [Concurrent changes merge by path](conflicts.md#json-documents)',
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
  ['geo', 'geo', 'Distances that `STOREDIST` stores can differ in their last digit'],
  [
    'hyperloglog',
    'hyperloglog',
    'Values are encoded as in Redis, but `PFCOUNT` does not update the cached cardinality',
  ],
];

/** Returns a Markdown table with each family's supported commands, differences from Redis, and missing commands. */
export function familyTable(rows: readonly DescribedCommand[]): string {
  const own = new Set(
    rows.flatMap(({ name, subcommands = [] }) => [name, ...subcommands.map((s) => `${name}|${s.name}`)]),
  );
  const lines = FAMILIES.map(([group, family, differences = '']) => {
    const supported = rows.filter((row) => row.group === group).map(({ name }) => name);
    const missing = REDIS_NAMES.filter((name) => redisCommand(name)?.group === group && !own.has(name))
      // If a container command is missing, don't also list its subcommands.
      .filter((name) => !name.includes('|') || own.has(name.replace(/\|.*/, '')));
    return `| ${family} | ${formatNames(supported)} | ${differences} | ${supported.length === 0 ? 'all' : formatNames(missing)} |`;
  });
  return ['| family | supported | different from Redis | not yet |', '|---|---|---|---|', ...lines, ''].join('\n');
}

function formatNames(names: readonly string[]): string {
  return names.map((name) => `\`${name.replace('|', ' ').toUpperCase()}\``).join(' ');
}
