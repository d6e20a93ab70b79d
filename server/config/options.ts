import { parsePeer, parseSeed } from '../../cluster/membership/peer-text.js';
import { DB_COUNT } from '../../cluster/ring/address.js';
import { EVICTION_POLICIES } from '../../cluster/storage/cache/eviction-policy.js';
import { PEER_TIMEOUT_MS_MAX, SILENT_MAX_MS } from '../../cluster/wire/limits.js';
import { VERSION_MAX } from '../../cluster/wire/versions.js';
import { SLOW_ENTRIES_MAX } from '../monitoring/node/limits.js';
import { REDIS_VERSION } from '../protocol/redis-version.js';
import { eventClasses } from './event-classes.js';
import { type OptionRow, row } from './option-row.js';
import { bytes, file, integer, listOf, milliseconds, oneOf, powerOfTwo, size, text, yesNo } from './option-types.js';
import { outputLimits } from './output-limits.js';
import { TLS_OPTION_ROWS } from './tls-options.js';

export type { OptionRow } from './option-row.js';

const PORT_MAX = 65535;
const PEERS_MAX = 1000;
const SEEDS_MAX = 100;
const WEIGHT_MAX = 1000;
const MB = 1024 ** 2;
const GB = 1024 ** 3;
const OUTPUT_USUAL = { normal: 256 * MB, pubsub: { hardBytes: 32 * MB, softBytes: 8 * MB, softS: 60 } };
const host = text(253, { form: /^[\w.:%-]*$/, says: 'a host name or an IP address' });
const word = text(64, { form: /^[\w.-]*$/, says: 'up to 64 letters, digits and any of ._-' });
const version = text(32, { form: /^\d+\.\d+\.\d+$/, says: 'three numbers with dots between them' });
const addresses = listOf('addresses', 16, (item) =>
  /^-?[\w.:%*-]+$/.test(item) ? undefined : 'expected a host name, an IP address, * or ::*',
);
const peer = listOf('peers as host:port@peerport', PEERS_MAX, (item) => {
  const parsed = parsePeer(item);
  return typeof parsed === 'string' ? parsed : undefined;
});
const seed = listOf('nodes as host:peerport', SEEDS_MAX, (item) => {
  const parsed = parseSeed(item);
  return typeof parsed === 'string' ? parsed : undefined;
});
const nodeId = text(40, { form: /^([0-9a-f]{40})?$/, says: 'the 40 hex digits of a node id' });
const percentile = listOf(
  'numbers from 0 to 100',
  16,
  (item) => (/^\d+(\.\d+)?$/.test(item) && Number(item) <= 100 ? undefined : 'expected a number from 0 to 100'),
  // `50.0` is `50` in `INFO` too, where dashboards look for `p50`. Redis keeps six decimals.
  (item) => String(Number(Number(item).toFixed(6))),
);

/** Every option, in the order in which they are documented. The table in docs/options.md is made from these rows. */
export const OPTION_ROWS = [
  row('port', integer(0, PORT_MAX), 6379, 'Port for Redis clients; 0 lets the system choose.'),
  row('bind', addresses, ['127.0.0.1'], 'Addresses to listen on for Redis clients; * and ::* mean all.'),
  row(
    'peer-port',
    integer(-1, PORT_MAX),
    -1,
    'Port for the other nodes. 0 lets the system choose; -1 means `port` + 10000.',
    {
      fallbackSays: '`port` + 10000',
    },
  ),
  row('peer-bind', host, '', 'Address to listen on for the other nodes.', { fallbackSays: 'the first of `bind`' }),
  row('announce-host', host, '', 'Host under which clients and the other nodes reach this node.', {
    fallbackSays:
      'the first of `bind`. A node alone with several addresses names none: cluster clients go on with the one that they use',
  }),
  row(
    'announce-mode',
    oneOf('auto', 'cluster', 'standalone'),
    'auto',
    'What this node calls itself in `INFO` and `HELLO`. Some clients refuse databases, and commands for keys of several slots, where they read `cluster`. `auto`: `standalone` as long as the node is the only one.',
    { mutable: true },
  ),
  row(
    'announce-version',
    version,
    REDIS_VERSION,
    'Version of Redis that `INFO` and `HELLO` name. Some clients use features from some version on only, as the caches of redis-py and Jedis from `7.4.0` on.',
    { mutable: true },
  ),
  row(
    'console-port',
    integer(0, PORT_MAX),
    0,
    'Port for [the console](console.md) and for `/metrics`, on the addresses of `bind`; 0: none.',
  ),
  row(
    'console-hosts',
    listOf('host names', 16, (item) => (/^[\w.-]+$/.test(item) ? undefined : 'expected a host name')),
    [],
    'Further names under which the console serves users without a password. IP addresses, `localhost`, `announce-host` and the name of the machine need no entry.',
    { mutable: true, fallbackSays: 'none' },
  ),
  ...TLS_OPTION_ROWS,
  row(
    'dir',
    text(4096),
    './data',
    'Folder for the data of this node. No other node may use it. Relative names in `aclfile`, `logfile` and the `tls-` options are looked for here.',
  ),
  row('logfile', file, '', 'File to log to.', { fallbackSays: 'standard output' }),
  row(
    'loglevel',
    oneOf('debug', 'verbose', 'notice', 'warning', 'nothing'),
    'notice',
    'The least severe messages to log.',
    {
      mutable: true,
    },
  ),
  row(
    'peers',
    peer,
    [],
    'The nodes that found the cluster: the same list on each of them. This node may be in it. Later it tells where nodes are that have moved.',
    { fallbackSays: 'none' },
  ),
  row(
    'seeds',
    seed,
    [],
    'Some nodes of a running cluster that this node joins, in place of `peers`. One that can be reached is enough.',
    {
      fallbackSays: 'none',
    },
  ),
  row(
    'replace',
    nodeId,
    '',
    'Id of a dead node. This node joins by `seeds` and takes over its place and its partitions.',
    {
      fallbackSays: 'none',
    },
  ),
  row('cluster-name', word, 'cartwheel', 'Name of the cluster. Nodes with another name are turned away.'),
  row('cluster-secret', bytes(4096), '', 'Secret that all nodes of the cluster share; at least 16 characters.', {
    secret: true,
    fallbackSays: 'none',
  }),
  row('cluster-secret-file', text(4096), '', 'File that holds the cluster secret, in place of `cluster-secret`.', {
    fallbackSays: 'none',
  }),
  row(
    'partitions',
    powerOfTwo(1, 16384),
    256,
    'Number of partitions of the ring. The same on all nodes, and it can never change.',
  ),
  row('zone', word, '', 'Where this node stands, such as a rack or a data centre. Replicas are spread over zones.', {
    fallbackSays: 'none',
  }),
  row(
    'weight',
    integer(1, WEIGHT_MAX),
    1,
    'Share of the partitions that this node takes, relative to the other nodes.',
  ),
  row('n', integer(1, 16), 3, 'Replicas of each key (N).'),
  row('r', integer(1, 16), 2, 'Replicas that must answer a read (R).'),
  row('w', integer(1, 16), 2, 'Replicas that must acknowledge a write (W).'),
  row(
    'sloppy',
    yesNo,
    true,
    'Whether other nodes stand in for replicas that can not be reached, for reads and for writes.',
  ),
  row(
    'reconcile',
    oneOf('newest', 'siblings'),
    'newest',
    'What a `SET` without a token does: `newest` replaces the value, `siblings` adds another one.',
  ),
  row(
    'durability',
    oneOf('buffer', 'log', 'fsync-one', 'fsync'),
    'log',
    'What a replica does before it acknowledges a write. `buffer`: keeps it in memory; `log`: writes it to a file; `fsync-one`: as `log`, and the coordinating node syncs its copy; `fsync`: syncs it.',
  ),
  row(
    'strict',
    yesNo,
    false,
    'Whether keys behave as on one server that loses nothing, and are refused without a majority of their N nodes. `r`, `w`, `sloppy` and `durability` then have no effect.',
  ),
  row(
    'keyspace',
    // Read word by word once the options that it falls back to are known.
    bytes(65536, 'a prefix, then some of n=, r=, w=, sloppy=, reconcile=, durability=, strict='),
    '',
    'Settings for all keys with a prefix: `keyspace cart: n=3 r=2 w=2 sloppy=yes reconcile=siblings durability=log`. What the line leaves out is as for all other keys.',
    { repeatable: true, fallbackSays: 'none' },
  ),
  row('databases', integer(1, DB_COUNT), 16, 'Databases for `SELECT`.'),
  row(
    'maxmemory',
    size(0, 1024 * GB),
    0,
    "Memory for objects that are cached or not yet written. 0: a 32nd of the machine's memory, 100mb to 2gb. Less than 8mb counts as 8mb.",
    { mutable: true },
  ),
  row(
    'maxmemory-policy',
    oneOf(...EVICTION_POLICIES),
    'noeviction',
    'What happens when a node holds more than `maxmemory`. `noeviction`: all keys stay, and the disk has those that do not fit into memory. The others bound memory and disk alike: keys are deleted, of all keys (`allkeys-…`) or of those with a time to live (`volatile-…`), first those not used for longest (`lru`), least often (`lfu`), any (`random`) or those that expire first (`ttl`). Without `maxmemory` no key goes. The same on all nodes.',
    { mutable: true },
  ),
  row('key-max-len', size(1, 64 * 1024), 64 * 1024, 'Longest key in bytes.', { mutable: true }),
  row('value-max-len', size(1, 64 * MB), MB, 'Longest value in bytes; the same on all nodes.'),
  row(
    'maxclients',
    integer(1, 1_000_000),
    10_000,
    'Most clients at a time. Fewer where the process may not open so many files (`ulimit -n`): the log says how many.',
    { mutable: true },
  ),
  row('timeout', integer(0, 2_147_483_647), 0, 'Seconds until an idle client is closed; 0: never.', { mutable: true }),
  row(
    'tcp-keepalive',
    integer(0, 2_147_483_647),
    300,
    'Seconds of silence after which the system asks whether a client is there; 0: never. One that does not answer is closed after as long again, on Node.js 20 and 22 after ten seconds.',
    {
      mutable: true,
    },
  ),
  row('tcp-backlog', integer(0, 2_147_483_647), 511, 'Connections that may wait to be accepted; 0: 511.'),
  row('proto-max-bulk-len', size(MB, 512 * MB), 512 * MB, 'Longest single argument in bytes.', { mutable: true }),
  row('client-query-buffer-limit', size(MB, 2 * GB), 64 * MB, 'Most bytes of a command that is not yet complete.', {
    mutable: true,
  }),
  row(
    'client-output-buffer-limit',
    outputLimits(MB, 2 * GB, OUTPUT_USUAL),
    OUTPUT_USUAL,
    'Most bytes of replies that wait for a client that does not read. Beyond that it is disconnected. Of `normal 64mb 0 0` only the first number counts, and 0 there means the default. `pubsub 32mb 8mb 60` is for subscribers: so many bytes at once, or so many for a minute.',
    { mutable: true, fallbackSays: '`normal 256mb 0 0 pubsub 32mb 8mb 60`' },
  ),
  row(
    'scan-scope',
    oneOf('auto', 'node', 'cluster'),
    'auto',
    'Whose keys `SCAN`, `KEYS` and `DBSIZE` tell of, and whose subscribers `PUBSUB`. `cluster`: those of the whole cluster; `node`: the keys of which this node is the master, and its own subscribers, as in Redis Cluster; `auto`: `node` for connections that have asked for `CLUSTER NODES`, `SLOTS` or `SHARDS`, and for the key browsers of Redis Insight and redis-commander; `cluster` for all others. `SCAN … SCOPE cluster` sees all keys in any case.',
    { mutable: true },
  ),
  row(
    'protocol-version-max',
    integer(1, VERSION_MAX),
    VERSION_MAX,
    'Highest version of the peer protocol to speak. Set to the version of the previous release, it keeps a downgrade possible while you upgrade; remove it afterwards. A value below 11 counts as 11. It has no effect once the upgrade has ended.',
  ),
  row('request-timeout-ms', milliseconds(10, 600_000), 1000, 'How long a get or a put waits for replicas.'),
  row(
    'peer-timeout-ms',
    milliseconds(SILENT_MAX_MS, PEER_TIMEOUT_MS_MAX),
    SILENT_MAX_MS,
    'A node that is silent for so long counts as down, as by `cluster-node-timeout` of Redis. Raise it on all nodes, with `request-timeout-ms`, where machines stand still at times. Changes of its keys then wait longer for a machine that is gone.',
  ),
  row(
    'clock-drift-max-ms',
    milliseconds(100, 86_400_000),
    60_000,
    'What nodes may misjudge of the age of a deletion. Deletions are remembered for twice this longer than `tombstone-grace-ms`.',
  ),
  row('clock-entries-max', integer(2, 15), 10, 'Longest version vector. Beyond that its oldest entry is dropped.'),
  row('object-flush-ms', milliseconds(1, 60_000), 1000, 'How long `buffer` durability may keep a write in memory.'),
  row(
    'hint-bytes-max',
    size(MB, 64 * GB),
    64 * MB,
    'Memory for hints: about 240 bytes and the key for each. Beyond that hints are dropped.',
    {
      fallbackSays: '64mb',
    },
  ),
  row('hint-window-ms', milliseconds(1000, 86_400_000), 10_800_000, 'How long hints for a node that is down are kept.'),
  row(
    'exchange-period-ms',
    milliseconds(0, 86_400_000),
    10_000,
    'How often a node compares its replicas with those of a random other node, and repairs what differs. 0: never.',
  ),
  row(
    'transfer-settle-ms',
    milliseconds(1_000, 3_600_000),
    30_000,
    'How long a node keeps its copy of a partition after the partition has moved to other nodes, so that all nodes hear of the move first.',
  ),
  row(
    'foreground-p99-target-ms',
    milliseconds(0, 600_000),
    0,
    'Background work slows down while the p99 of gets and puts is above this. 0: one and a half times the p99 without background work, but 5 to 100 ms.',
  ),
  row('background-rate-min', integer(1, 1_000_000), 500, 'Keys a second that background work may always handle.'),
  row(
    'background-rate-max',
    integer(1, 1_000_000),
    50_000,
    'Keys a second that background work may handle on a node without clients.',
  ),
  row(
    'tombstone-grace-ms',
    milliseconds(1000, 31_622_400_000),
    86_400_000,
    'How long deleted and expired keys are remembered. A node that was away for longer asks the others first whether it may serve. More than `hint-window-ms`, and the same on all nodes.',
  ),
  row('requirepass', bytes(4096), '', 'Password of the user `default`. Without one nobody needs to log in.', {
    mutable: true,
    secret: true,
    fallbackSays: 'none',
  }),
  row(
    'user',
    bytes(1_000_000),
    '',
    'A user, with the rules of `ACL SETUSER`: `user alice on >secret ~cart:* +@read`. One line for each user, in a file.',
    { repeatable: true, ofWords: true, secret: true, fallbackSays: 'none' },
  ),
  row(
    'aclfile',
    file,
    '',
    'File with the users, in place of `user` lines. `ACL LOAD` reads it for all nodes, `ACL SAVE` writes it.',
    {
      fallbackSays: 'none',
    },
  ),
  row(
    'cluster-users',
    yesNo,
    true,
    'Whether this node has the users of the cluster. With `no`, commands change users on this node alone, and those of others have no effect here.',
  ),
  row('acllog-max-len', integer(0, 100_000), 128, 'Entries of `ACL LOG`.', { mutable: true }),
  row(
    'acl-pubsub-default',
    oneOf('allchannels', 'resetchannels'),
    'resetchannels',
    'Channels that a new user may use: all or none.',
    { mutable: true },
  ),
  row(
    'protected-mode',
    yesNo,
    true,
    'Serve only clients on this machine as long as the user `default` has no password.',
    { mutable: true },
  ),
  row(
    'login-delay-max-ms',
    milliseconds(0, 60_000),
    2000,
    'Longest wait before a login from an address whose logins keep failing. 0: no wait.',
    { mutable: true },
  ),
  row(
    'notify-keyspace-events',
    eventClasses,
    '',
    'Messages about what happens to keys, as in Redis: `KEA` for all events, `Ex` for keys that expire. It is enough to set it at one node, as long as that can be reached.',
    { mutable: true, fallbackSays: 'none' },
  ),
  row(
    'slowlog-log-slower-than',
    integer(-1, 999_999_999_999_999),
    10_000,
    'Requests that took at least so many microseconds go into the slow log. 0: all, -1: none.',
    { mutable: true },
  ),
  row('slowlog-max-len', integer(0, SLOW_ENTRIES_MAX), 128, 'Entries of the slow log.', { mutable: true }),
  row(
    'latency-monitor-threshold',
    milliseconds(0, 3_600_000),
    0,
    '`LATENCY LATEST` shows events that took at least so many milliseconds. 0: none.',
    { mutable: true },
  ),
  row('latency-tracking', yesNo, true, 'Whether latencies of commands are recorded.', { mutable: true }),
  row('latency-tracking-info-percentiles', percentile, ['50', '99', '99.9'], 'Percentiles that `INFO` shows.', {
    mutable: true,
  }),
  row(
    'tracking-table-max-keys',
    integer(0, Number.MAX_SAFE_INTEGER),
    1_000_000,
    'Keys that clients with `CLIENT TRACKING` may have cached. If there are more, the first ones count as changed. 0: any number.',
    { mutable: true },
  ),
  row(
    'lua-time-limit',
    milliseconds(0, 2 ** 31 - 1),
    5000,
    'Longest time for a Lua script. It is then ended, and has written nothing. 0, and all above 7000, mean 7000.',
    { mutable: true },
  ),
  row(
    'enable-debug-command',
    oneOf('no', 'yes', 'local'),
    'no',
    'Who may cause faults with `DEBUG`: nobody, everybody, or clients on this machine.',
  ),
] as const;

type Row = (typeof OPTION_ROWS)[number];
type CamelCase<S extends string> = S extends `${infer Head}-${infer Tail}`
  ? `${Head}${Capitalize<CamelCase<Tail>>}`
  : S;

/** The value of every option by its name in camel case, e.g. `requestTimeoutMs`. */
export type OptionValues = {
  readonly [R in Row as CamelCase<R['name']>]: R extends OptionRow<string, infer T> ? T : never;
};

/** `request-timeout-ms` as a property of `OptionValues`. */
export function propertyOf(name: string): string {
  return name.replace(/-([a-z])/g, (_, letter: string) => letter.toUpperCase());
}
