/** The commands by family, as Redis groups them, and how ours differ from Redis. */
import type { DescribedCommand } from '../protocol/catalog/described-command.js';
import { REDIS_NAMES, redisCommand } from '../protocol/catalog/redis-commands.js';

/** By the name of the group in `COMMAND DOCS`: what the family is called, and how ours differs in a few words. */
const FAMILIES: readonly (readonly [group: string, name: string, promise?: string])[] = [
  [
    'string',
    'strings',
    'A command that reads and then writes a key is atomic while all nodes see each other. Increments at nodes that can not see each other add up later. Meanwhile two clients can get the same sum, and `INCREX` can pass its bounds. `INCRBYFLOAT` is exact to 17 decimals. `MSET` is no transaction',
  ],
  ['bitmap', 'bitmaps', 'As for strings'],
  [
    'generic',
    'keys',
    '`SCAN` and `KEYS` see the whole cluster, through any node. Without `COUNT`, `SCAN` gives about 100 keys at first and then 1,000 at a time, not 10. `SORT` takes `BY` and `GET` as a single Redis does, and compares texts byte by byte. Without `STORE`, others may change the keys of these patterns while it reads them',
  ],
  [
    'connection',
    'connection',
    '`CLIENT` is about the connections of the node that you ask. But [`CLIENT TRACKING`](#client-side-caching) hears of changes at any node',
  ],
  [
    'server',
    'server',
    'They are about the node that you ask, and so are the users of `ACL`. But `DBSIZE` is an estimate for the cluster, and `FLUSHDB`, `FLUSHALL` and `SWAPDB` reach all nodes, also those that are down now. `REPLICAOF` is for the whole cluster too. There are no modules',
  ],
  [
    'cluster',
    'cluster',
    'The node that coordinates a slot is shown as its master. No node sends `MOVED`. The ring assigns the slots, not you',
  ],
  [
    'list',
    'lists',
    '[Whoever waits first is served first](#commands-that-wait), through any node. `LMOVE` and `LMPOP` are one step. [Concurrent changes merge](#when-two-nodes-change-a-key-at-once)',
  ],
  [
    'hash',
    'hashes',
    'Fields can expire, as in Redis 7.4. [Concurrent changes merge](#when-two-nodes-change-a-key-at-once)',
  ],
  ['set', 'sets', '[Concurrent changes merge](#when-two-nodes-change-a-key-at-once)'],
  [
    'sorted-set',
    'sorted sets',
    '[Whoever waits first is served first](#commands-that-wait), through any node. Commands on several sorted sets are one step. [Concurrent changes merge](#when-two-nodes-change-a-key-at-once)',
  ],
  [
    'stream',
    'streams',
    '[Concurrent changes merge](#when-two-nodes-change-a-key-at-once): `XREAD` can miss entries that come late, a group never does',
  ],
  ['array', 'arrays', '[As in Redis 8.8](#arrays). [Concurrent changes merge](#when-two-nodes-change-a-key-at-once)'],
  [
    'pubsub',
    'pub/sub',
    '[Over all nodes](#publish-and-subscribe): subscribe and publish at any of them, also to shard channels',
  ],
  [
    'transactions',
    'transactions',
    '[One step](#transactions), as in Redis, unless they contain a command about all keys',
  ],
  ['scripting', 'scripting', '[Scripts](#scripts) and [functions](#functions) are one step, as transactions are'],
  ['geo', 'geo', 'Distances that `STOREDIST` stores can differ in their last digit'],
  [
    'hyperloglog',
    'hyperloglog',
    'The strings are those of Redis, but for the count that `PFCOUNT` notes there: here it only reads',
  ],
];

/** The families as a Markdown table: what is there, what differs, what is not there yet. */
export function familyTable(rows: readonly DescribedCommand[]): string {
  const own = new Set(
    rows.flatMap(({ name, subcommands = [] }) => [name, ...subcommands.map((s) => `${name}|${s.name}`)]),
  );
  const lines = FAMILIES.map(([group, family, promise = '']) => {
    const there = rows.filter((row) => row.group === group).map(({ name }) => name);
    const missing = REDIS_NAMES.filter((name) => redisCommand(name)?.group === group && !own.has(name))
      // A missing container stands for its subcommands.
      .filter((name) => !name.includes('|') || own.has(name.replace(/\|.*/, '')));
    return `| ${family} | ${shown(there)} | ${promise} | ${there.length === 0 ? 'all' : shown(missing)} |`;
  });
  return ['| family | there | different from Redis | not yet |', '|---|---|---|---|', ...lines, ''].join('\n');
}

function shown(names: readonly string[]): string {
  return names.map((name) => `\`${name.replace('|', ' ').toUpperCase()}\``).join(' ');
}
