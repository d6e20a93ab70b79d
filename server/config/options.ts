import { parsePeer, parseSeed } from '../../cluster/membership/parse-peer.js';
import { DB_COUNT } from '../../cluster/ring/address.js';
import { DEFAULT_PATTERNS, PATTERNS_MAX, patternError } from '../../cluster/ring/key-pattern.js';
import { EVICTION_POLICIES } from '../../cluster/storage/cache/eviction-policy.js';
import { PEER_TIMEOUT_MS_MAX, SILENT_MAX_MS } from '../../cluster/wire/limits.js';
import { VERSION_MAX } from '../../cluster/wire/versions.js';
import { REDIS_VERSION } from '../protocol/redis-version.js';
import { eventClasses } from './event-classes.js';
import { LINK_OPTION_ROWS } from './link-options.js';
import { type OptionRow, row } from './option-row.js';
import {
  bytes,
  file,
  host,
  integer,
  listOf,
  milliseconds,
  oneOf,
  powerOfTwo,
  size,
  text,
  word,
  yesNo,
} from './option-types.js';
import { outputLimits } from './output-limits.js';
import { TLS_OPTION_ROWS } from './tls-options.js';

/** Upper limit for `slowlog-max-len`. An entry takes some 5 KiB at worst. */
const SLOW_ENTRIES_MAX = 100_000;

export type { OptionRow } from './option-row.js';

const PORT_MAX = 65535;
const PEERS_MAX = 1000;
const SEEDS_MAX = 100;
const WEIGHT_MAX = 1000;
const MB = 1024 ** 2;
const GB = 1024 ** 3;
const DEFAULT_OUTPUT_LIMITS = { normal: 256 * MB, pubsub: { hardBytes: 32 * MB, softBytes: 8 * MB, softS: 60 } };
const version = text(32, { form: /^\d+\.\d+\.\d+$/, description: 'a version as major.minor.patch' });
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
const nodeId = text(40, { form: /^([0-9a-f]{40})?$/, description: 'the 40 hex digits of a node id' });
const percentile = listOf(
  'numbers from 0 to 100',
  16,
  (item) => (/^\d+(\.\d+)?$/.test(item) && Number(item) <= 100 ? undefined : 'expected a number from 0 to 100'),
  // Normalize `50.0` to `50`, because dashboards expect `p50` in `INFO`. Redis keeps six decimals.
  (item) => String(Number(Number(item).toFixed(6))),
);

/** What a `keyspace` line can set. Each setting except `link` overrides the option of the same name. */
export const KEYSPACE_SETTINGS = [
  'n',
  'r',
  'w',
  'sloppy',
  'reconcile',
  'durability',
  'strict',
  'write-zones',
  'read-leases',
  'link',
] as const;
export const KEYSPACE_SYNTAX: string = `a prefix, then some of ${KEYSPACE_SETTINGS.join('=, ')}=`;

/** All options, in documentation order. The table in docs/options.md is generated from this list. */
export const OPTION_ROWS = [
  row('port', integer(0, PORT_MAX), 6379, 'Port for Redis clients; 0 lets the system choose.'),
  row('bind', addresses, ['127.0.0.1'], 'Addresses to listen on for Redis clients; * and ::* mean all.'),
  row(
    'peer-port',
    integer(-1, PORT_MAX),
    -1,
    'Port for the other nodes. 0 lets the system choose; -1 means `port` + 10000.',
    {
      defaultDoc: '`port` + 10000',
    },
  ),
  row('peer-bind', host, '', 'Address to listen on for the other nodes.', { defaultDoc: 'the first of `bind`' }),
  row('announce-host', host, '', 'Host that clients and other nodes use to reach this node.', {
    defaultDoc:
      'the first of `bind`. A standalone node with several addresses announces none, so cluster clients keep the address they connected to',
  }),
  row(
    'announce-mode',
    oneOf('auto', 'cluster', 'standalone'),
    'auto',
    'Mode reported by `INFO` and `HELLO`. Some clients refuse `SELECT` and cross-slot commands when it is `cluster`. `auto` reports `standalone` while there is only one node.',
    { mutable: true },
  ),
  row(
    'announce-version',
    version,
    REDIS_VERSION,
    'Redis version reported by `INFO` and `HELLO`. Some clients enable features by version: client-side caching in redis-py and Jedis needs `7.4.0`.',
    { mutable: true },
  ),
  row(
    'console-port',
    integer(0, PORT_MAX),
    0,
    'Port for [the console](console.md), `/metrics` and the [probes](monitoring.md#probes), on the `bind` addresses. 0 disables them.',
  ),
  row(
    'console-hosts',
    listOf('host names', 16, (item) => (/^[\w.-]+$/.test(item) ? undefined : 'expected a host name')),
    [],
    "Extra host names at which the console accepts users without a password. IP addresses, `localhost`, `announce-host` and the machine's host name are always allowed.",
    { mutable: true, defaultDoc: 'none' },
  ),
  row(
    'sentinel-port',
    integer(0, PORT_MAX),
    0,
    'Port on which this node answers as a [Sentinel](sentinel.md), on the `bind` addresses. 0 disables it.',
  ),
  row(
    'sentinel-name',
    text(64, { form: /^[\w.-]+$/, description: '1 to 64 letters, digits and any of ._-' }),
    'mymaster',
    'Master name that Sentinel clients ask for. Must be the same on all nodes.',
  ),
  row(
    'sentinel-requirepass',
    bytes(4096),
    '',
    'Password of the Sentinel port. If unset, its clients need not authenticate.',
    { secret: true, defaultDoc: 'none' },
  ),
  ...TLS_OPTION_ROWS,
  row(
    'dir',
    text(4096),
    './data',
    'Data directory; each node needs its own. Relative paths in `aclfile`, `logfile`, `link-secret-file` and the `tls-` options are resolved against it.',
  ),
  row(
    'storage',
    oneOf('rocksdb', 'memory'),
    'rocksdb',
    'Storage engine. `memory` is for tests and caches: it needs no directory and no native library, and a node loses its data when it stops.',
  ),
  row('logfile', file, '', 'File to log to.', { defaultDoc: 'standard output' }),
  row('loglevel', oneOf('debug', 'verbose', 'notice', 'warning', 'nothing'), 'notice', 'Minimum severity to log.', {
    mutable: true,
  }),
  row(
    'peers',
    peer,
    [],
    'Founding nodes of the cluster. Use the same list on each; it may include this node. After the first start, it supplies the new addresses of nodes that have moved.',
    { defaultDoc: 'none' },
  ),
  row(
    'seeds',
    seed,
    [],
    'Nodes to contact to join a running cluster, instead of `peers`. One reachable seed is enough.',
    {
      defaultDoc: 'none',
    },
  ),
  row(
    'replace',
    nodeId,
    '',
    'ID of a dead node to replace. This node joins through `seeds` and takes over its partitions.',
    {
      defaultDoc: 'none',
    },
  ),
  row('cluster-name', word, 'cartwheel', 'Cluster name. Nodes with a different name are rejected.'),
  row('cluster-secret', bytes(4096), '', 'Secret that all nodes of the cluster share; at least 16 characters.', {
    secret: true,
    defaultDoc: 'none',
  }),
  row(
    'cluster-secret-file',
    text(4096),
    '',
    'File containing the cluster secret, instead of `cluster-secret`. A second line may hold another, for rotation. Reloaded when it changes.',
    {
      defaultDoc: 'none',
    },
  ),
  row(
    'partitions',
    powerOfTwo(1, 16384),
    256,
    'Number of ring partitions. Must be the same on all nodes and can never be changed.',
  ),
  row(
    'placement',
    oneOf('neighbours', 'scattered'),
    'neighbours',
    "How a [partition's replicas](operating.md#placement) are chosen. Applies only when a cluster is created. Give all founders the same value.",
  ),
  row(
    'placement-patterns',
    listOf('patterns', PATTERNS_MAX, patternError),
    DEFAULT_PATTERNS,
    'Keys without a hash tag that start with one of these [patterns](sizing.md#keys-that-are-used-together) are stored together. Applies only when a cluster is created.',
  ),
  row(
    'zone',
    word,
    '',
    'Failure domain of this node, such as a rack or data centre. Replicas are spread across zones.',
    {
      defaultDoc: 'none',
    },
  ),
  row(
    'machine',
    text(253, { form: /^[\w.:-]*$/, description: 'up to 253 letters, digits and any of ._:-' }),
    '',
    'Name of the [machine](zones.md#machines) that runs this node. Set it if nodes on one machine announce different hosts, as containers do.',
    { defaultDoc: '`announce-host`' },
  ),
  row('weight', integer(1, WEIGHT_MAX), 1, "This node's share of the partitions, relative to other nodes."),
  row('n', integer(1, 16), 3, 'Replicas of each key (N).'),
  row('r', integer(1, 16), 2, 'Replicas that must answer a read (R).'),
  row('w', integer(1, 16), 2, 'Replicas that must acknowledge a write (W).'),
  row(
    'write-zones',
    integer(1, 16),
    1,
    '[Zones](zones.md) that must have a write before it is acknowledged. At most `w`.',
  ),
  row('sloppy', yesNo, true, 'Use sloppy quorums: fallback nodes serve reads and writes for unreachable replicas.'),
  row(
    'read-leases',
    yesNo,
    true,
    'Let a busy leader answer reads alone under a [lease](guarantees.md#read-leases). With no, every read takes R replicas. Leases are used only if all nodes agree.',
  ),
  row(
    'reconcile',
    oneOf('newest', 'siblings'),
    'newest',
    'Effect of a `SET` without a `CONTEXT` token: `newest` replaces the value, `siblings` adds a sibling.',
  ),
  row(
    'durability',
    oneOf('buffer', 'log', 'fsync-one', 'fsync'),
    'log',
    'How replicas store a write before acknowledging it. `buffer` keeps it in memory. `log` appends it to a file without syncing. `fsync-one` also syncs that file on the coordinator, and `fsync` syncs it on every replica.',
  ),
  row(
    'strict',
    yesNo,
    false,
    "Make keys strongly consistent and durable. Requests fail without a majority of a key's N replicas. `r`, `w`, `sloppy` and `durability` are ignored.",
  ),
  row(
    'keyspace',
    // Parsed later, once the options that supply its defaults are known.
    bytes(65536, KEYSPACE_SYNTAX),
    '',
    'Settings for keys with a given prefix: `keyspace cart: n=3 r=2 w=2 sloppy=yes reconcile=siblings durability=log`. Omitted settings use the global options. `link=no` keeps the keys out of replication between sites.',
    { repeatable: true, defaultDoc: 'none' },
  ),
  ...LINK_OPTION_ROWS,
  row('databases', integer(1, DB_COUNT), 16, 'Number of databases for `SELECT`.'),
  row(
    'maxmemory',
    size(0, 1024 * GB),
    0,
    "Memory limit for cached keys and for writes not yet flushed to disk. 0 means 1/32 of the machine's memory, between 100mb and 2gb. Other values below 8mb are raised to 8mb. With `storage memory`, it limits all of a node's data, and 0 means no limit.",
    { mutable: true },
  ),
  row(
    'maxmemory-policy',
    oneOf(...EVICTION_POLICIES),
    'noeviction',
    "What to do when a node's data exceeds `maxmemory`. `noeviction` keeps all keys and serves the excess from disk, or with `storage memory` rejects writes with `OOM`. Other policies delete keys from both memory and disk, choosing among all keys (`allkeys-…`) or keys with a TTL (`volatile-…`): least recently used (`lru`), least frequently used (`lfu`), at `random`, or soonest to expire (`ttl`). Nothing is evicted unless `maxmemory` is set. Must be the same on all nodes.",
    { mutable: true },
  ),
  row('key-max-len', size(1, 64 * 1024), 64 * 1024, 'Maximum key size in bytes.', { mutable: true }),
  row('value-max-len', size(1, 64 * MB), 16 * MB, 'Maximum value size in bytes. Must be the same on all nodes.'),
  row(
    'maxclients',
    integer(1, 1_000_000),
    10_000,
    'Maximum number of connected clients. Reduced, with a log message, if the open file limit (`ulimit -n`) is too low.',
    { mutable: true },
  ),
  row(
    'shutdown-drain-ms',
    milliseconds(0, 600_000),
    0,
    'How long a node keeps serving after SIGTERM or `SHUTDOWN` while it reports itself as unready, so that load balancers can stop sending it clients.',
    { mutable: true },
  ),
  row(
    'timeout',
    integer(0, 2_147_483_647),
    0,
    'Seconds before an idle client is disconnected. 0 disables the timeout.',
    { mutable: true },
  ),
  row(
    'tcp-keepalive',
    integer(0, 2_147_483_647),
    300,
    'Idle seconds before TCP keepalive probes start; 0 disables them. An unresponsive client is disconnected after the same time again (ten seconds on Node.js 20 and 22).',
    {
      mutable: true,
    },
  ),
  row(
    'tcp-backlog',
    integer(0, 2_147_483_647),
    511,
    'Maximum number of connections waiting to be accepted. 0 means 511.',
  ),
  row('proto-max-bulk-len', size(MB, 512 * MB), 512 * MB, 'Maximum size of one argument in bytes.', { mutable: true }),
  row(
    'proto-max-multibulk-len',
    integer(1024, 16 * MB),
    MB,
    'Maximum number of arguments of a command, including its name.',
    { mutable: true },
  ),
  row('client-query-buffer-limit', size(MB, 2 * GB), 64 * MB, 'Maximum bytes buffered for an incomplete command.', {
    mutable: true,
  }),
  row(
    'client-output-buffer-limit',
    outputLimits(MB, 2 * GB, DEFAULT_OUTPUT_LIMITS),
    DEFAULT_OUTPUT_LIMITS,
    'Maximum bytes of pending replies before a slow client is disconnected. In `normal 64mb 0 0` only the hard limit applies, and 0 selects the default. `pubsub 32mb 8mb 60` disconnects a subscriber at 32mb, or after 60 seconds above 8mb.',
    { mutable: true, defaultDoc: '`normal 256mb 0 0 pubsub 32mb 8mb 60`' },
  ),
  row(
    'command-order',
    oneOf('locks', 'full'),
    'locks',
    "The [order of a connection's pipelined commands](guarantees.md#commands-of-one-connection-keep-their-order) on different keys. `locks`: locks, pushes, transactions and messages order the others. `full`: all run in order, and `MGET`, `EXISTS` and `DEL` are atomic. `DYNAMO ORDER` overrides it for one connection.",
    { mutable: true },
  ),
  row(
    'scan-scope',
    oneOf('auto', 'node', 'cluster'),
    'auto',
    'Whether `SCAN`, `KEYS`, `DBSIZE` and `PUBSUB` cover this node or the whole cluster. `auto` [depends on the client](commands.md#all-keys-scan-keys-randomkey-dbsize).',
    { mutable: true },
  ),
  row(
    'client-list-scope',
    oneOf('node', 'cluster'),
    'node',
    "Scope of `CLIENT LIST`. `cluster` adds the connections of [all other nodes](commands.md#commands-for-one-node), which BullMQ's `getWorkers()` needs.",
    { mutable: true },
  ),
  row(
    'protocol-version-max',
    integer(1, VERSION_MAX),
    VERSION_MAX,
    "Highest peer protocol version to use. Set it to the previous release's version to keep a downgrade possible during a rolling upgrade, and remove it afterwards. Values below 15 mean 15. Has no effect once the upgrade is complete.",
  ),
  row(
    'request-timeout-ms',
    milliseconds(10, 600_000),
    1000,
    'How long a read or write waits for replicas. Busy nodes that still respond get up to five times as long.',
  ),
  row(
    'search-timeout-ms',
    milliseconds(1, 3_600_000),
    30_000,
    'How long a search may take, including its wait for an index that is being built. It then fails, and never returns a partial result.',
    { mutable: true },
  ),
  row(
    'search-maxmemory',
    size(0, 1024 * GB),
    0,
    "Memory limit for the search indexes of a node, in addition to `maxmemory`. 0 means a quarter of the machine's memory. Beyond it, the node frees its largest index and rebuilds it once it fits. Searches that need that index fail with `OOM`, and writes continue.",
    { mutable: true },
  ),
  row(
    'peer-timeout-ms',
    milliseconds(SILENT_MAX_MS, PEER_TIMEOUT_MS_MAX),
    SILENT_MAX_MS,
    "How long a node may be silent before it is considered down, like `cluster-node-timeout` in Redis. If machines stall, raise it on all nodes together with `request-timeout-ms`. Updates to a failed node's keys then wait longer.",
  ),
  row(
    'clock-drift-max-ms',
    milliseconds(100, 86_400_000),
    60_000,
    'Allowed clock error in the age of a tombstone. Tombstones are kept for `tombstone-grace-ms` plus twice this value.',
  ),
  row(
    'clock-entries-max',
    integer(2, 15),
    10,
    'Maximum entries in a version vector. Beyond that, the oldest entry is dropped.',
  ),
  row('object-flush-ms', milliseconds(1, 60_000), 1000, 'How long `buffer` durability may keep a write in memory.'),
  row(
    'hint-bytes-max',
    size(MB, 64 * GB),
    64 * MB,
    'Memory limit for hints, each about 240 bytes plus its key. Hints over the limit are dropped.',
    {
      defaultDoc: '64mb',
    },
  ),
  row('hint-window-ms', milliseconds(1000, 86_400_000), 10_800_000, 'How long to keep hints for a node that is down.'),
  row(
    'exchange-period-ms',
    milliseconds(0, 86_400_000),
    10_000,
    'Interval between anti-entropy exchanges, which compare and repair replicas with a random node. 0 disables them.',
  ),
  row(
    'transfer-settle-ms',
    milliseconds(1_000, 3_600_000),
    30_000,
    'How long a node keeps its copy of a partition that has moved away, so that all nodes learn of the move first.',
  ),
  row(
    'foreground-p99-target-ms',
    milliseconds(0, 600_000),
    0,
    'Background work is throttled while the p99 latency of reads and writes exceeds this. 0 means 1.5 times the p99 without background work, between 5 and 100 ms.',
  ),
  row(
    'background-rate-min',
    integer(1, 1_000_000),
    500,
    'Minimum rate of background work under throttling, in keys per second.',
  ),
  row(
    'background-rate-max',
    integer(1, 1_000_000),
    50_000,
    'Maximum rate of background work on an idle node, in keys per second. Expiry and the removal of tombstones may exceed it to keep pace with writes.',
  ),
  row(
    'tombstone-grace-ms',
    milliseconds(1000, 31_622_400_000),
    86_400_000,
    'How long to keep tombstones of deleted and expired keys. A node that was down for longer checks with its peers before serving. Must exceed `hint-window-ms` and be the same on all nodes.',
  ),
  row('requirepass', bytes(4096), '', 'Password of the `default` user. If unset, clients need not authenticate.', {
    mutable: true,
    secret: true,
    defaultDoc: 'none',
  }),
  row(
    'user',
    bytes(1_000_000),
    '',
    'Defines a user with `ACL SETUSER` rules: `user alice on >secret ~cart:* +@read`. Use one config file line per user.',
    { repeatable: true, keepsQuoting: true, secret: true, defaultDoc: 'none' },
  ),
  row(
    'aclfile',
    file,
    '',
    'ACL file to use instead of `user` lines. `ACL LOAD` applies it to all nodes; `ACL SAVE` writes it.',
    {
      defaultDoc: 'none',
    },
  ),
  row(
    'cluster-users',
    yesNo,
    true,
    'Share ACL users with the cluster. With `no`, ACL changes on this node stay local and changes on other nodes are ignored.',
  ),
  row('acllog-max-len', integer(0, 100_000), 128, 'Maximum number of `ACL LOG` entries.', { mutable: true }),
  row(
    'acl-pubsub-default',
    oneOf('allchannels', 'resetchannels'),
    'resetchannels',
    'Channels that a new user may use: all or none.',
    { mutable: true },
  ),
  row('protected-mode', yesNo, true, 'Accept only local clients while the `default` user has no password.', {
    mutable: true,
  }),
  row(
    'login-delay-max-ms',
    milliseconds(0, 60_000),
    2000,
    'Maximum login delay for an address with repeated failed logins. 0 disables the delay.',
    { mutable: true },
  ),
  row(
    'notify-keyspace-events',
    eventClasses,
    '',
    'Keyspace notifications to publish, as in Redis: `KEA` for all events, `Ex` for expirations. Setting it on one node is enough while that node is reachable.',
    { mutable: true, defaultDoc: 'none' },
  ),
  row(
    'slowlog-log-slower-than',
    integer(-1, 999_999_999_999_999),
    10_000,
    'Slow log threshold in microseconds. 0 logs every command; -1 disables the log.',
    { mutable: true },
  ),
  row('slowlog-max-len', integer(0, SLOW_ENTRIES_MAX), 128, 'Maximum number of slow log entries.', { mutable: true }),
  row(
    'latency-monitor-threshold',
    milliseconds(0, 3_600_000),
    0,
    'Minimum duration in milliseconds of events recorded for `LATENCY LATEST`. 0 disables the monitor.',
    { mutable: true },
  ),
  row('latency-tracking', yesNo, true, 'Record per-command latencies.', { mutable: true }),
  row(
    'latency-tracking-info-percentiles',
    percentile,
    ['50', '99', '99.9'],
    'Latency percentiles reported by `INFO`.',
    {
      mutable: true,
    },
  ),
  row(
    'tracking-table-max-keys',
    integer(0, Number.MAX_SAFE_INTEGER),
    1_000_000,
    'Maximum number of keys that a node tracks for its `CLIENT TRACKING` clients, and also for those of other nodes. Beyond that, the oldest are invalidated. 0 means no limit.',
    { mutable: true },
  ),
  row(
    'lua-time-limit',
    milliseconds(0, 2 ** 31 - 1),
    5000,
    'Time limit for a Lua script, after which it is aborted and its writes are discarded. 0 and values above 7000 mean 7000. A script gets 0.5 ms more for each of its keys.',
    { mutable: true },
  ),
  row(
    'enable-debug-command',
    oneOf('no', 'yes', 'local'),
    'no',
    'Allow fault injection with `DEBUG`. `local` allows it only for clients on this machine.',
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

/** Converts an option name to its property name: `request-timeout-ms` becomes `requestTimeoutMs`. */
export function propertyOf(name: string): string {
  return name.replace(/-([a-z])/g, (_, letter: string) => letter.toUpperCase());
}
