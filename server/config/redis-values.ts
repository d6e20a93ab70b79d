/** Types and defaults of the Redis-only and Valkey-only options, as of their latest versions. */
import { bytes, integer, type OptionType, oneOf, size, yesNo } from './option-types.js';

const INT = 2 ** 31 - 1;
const LONG = Number.MAX_SAFE_INTEGER;
const PORT = 65_535;
const anyString = bytes(4096);
const savePoints = wordsMatching(/^(?:[1-9]\d* \d+(?: [1-9]\d* \d+)*)?$/, 'Invalid save parameters');
const threeNumbers = wordsMatching(/^-?\d+ -?\d+ -?\d+$/, 'wrong number of arguments');
const memoryOrPercent = matching(/^(?:\d+(?:b|[kmg]b?)?|\d+%)$/i, 'argument must be a memory or percent value');
const shutdownFlags = wordsMatching(
  /^(?:(?:default|save|nosave|now|force|safe|failover)(?: |$))+$/i,
  'argument(s) must be one of the following: default, save, nosave, now, force',
);

/** Options grouped by type, as `name=default`. A default that contains spaces needs its own `[name, value]` entry. */
const VALUES: readonly (readonly [OptionType<unknown>, string | readonly [name: string, value: string]])[] = [
  [
    yesNo,
    `activedefrag=no activerehashing=yes always-show-logo=no aof-disable-auto-gc=no aof-load-truncated=yes
     aof-rewrite-incremental-fsync=yes aof-timestamp-enabled=no aof-use-rdb-preamble=yes appendonly=no
     cluster-allow-pubsubshard-when-down=yes cluster-allow-reads-when-down=no cluster-allow-replica-migration=yes
     cluster-enabled=no enable-debug-assert=no io-threads-always-active=no lazyexpire-nested-arbitrary-keys=yes
     lua-enable-deprecated-api=no lua-enable-insecure-api=no repl-rdb-channel=yes cluster-replica-no-failover=no cluster-require-full-coverage=yes crash-log-enabled=yes
     crash-memcheck-enabled=yes daemonize=no disable-thp=yes dual-channel-replication-enabled=no dynamic-hz=yes
     extended-redis-compatibility=no gopher-enabled=no hide-user-data-from-log=no import-mode=no io-threads-do-reads=no
     jemalloc-bg-thread=yes key-memory-histograms=no lazyfree-lazy-eviction=no lazyfree-lazy-expire=no
     lazyfree-lazy-server-del=no lazyfree-lazy-user-del=no lazyfree-lazy-user-flush=no lua-replicate-commands=yes mptcp=no
     no-appendfsync-on-rewrite=no rdb-del-sync-files=no rdb-save-incremental-fsync=yes rdbchecksum=yes rdbcompression=yes
     repl-disable-tcp-nodelay=no repl-diskless-sync=yes repl-mptcp=no replica-announced=yes
     replica-ignore-disk-write-errors=no replica-ignore-maxmemory=yes replica-lazy-flush=no replica-read-only=yes
     replica-serve-stale-data=yes set-proc-title=yes stop-writes-on-bgsave-error=yes syslog-enabled=no tls-replication=no
     use-exit-on-panic=no vset-force-single-threaded-execution=no`,
  ],
  [
    integer(0, LONG),
    `aof-load-corrupt-tail-max-size=0 cluster-blacklist-ttl=60 cluster-node-timeout=15000
     cluster-slot-migration-log-max-len=1000 cluster-slot-migration-write-pause-timeout=10000
     commandlog-large-reply-max-len=128 commandlog-large-request-max-len=128 hash-max-listpack-entries=512
     repl-backlog-ttl=3600 set-max-intset-entries=512 set-max-listpack-entries=128 set-max-listpack-value=64
     cluster-ping-interval=0 cluster-slot-migration-max-archived-tasks=32
     cluster-slot-migration-sync-buffer-drain-timeout=60000 events-per-io-thread=2 loading-process-events-interval-bytes=2097152
     min-io-threads-avoid-copy-reply=7 min-string-size-avoid-copy-reply=16384
     min-string-size-avoid-copy-reply-threaded=65536 socket-mark-id=0 stream-node-max-entries=100 zset-max-listpack-entries=128`,
  ],
  [integer(-1, LONG), 'commandlog-reply-larger-than=1048576 commandlog-request-larger-than=1048576'],
  [integer(1, LONG), 'active-defrag-max-scan-fields=1000 slowlog-entry-max-string-len=128'],
  [
    integer(0, INT),
    `auto-aof-rewrite-percentage=100 cluster-migration-barrier=1 cluster-replica-validity-factor=10 hz=10 lfu-decay-time=1
     lfu-log-factor=10 list-compress-depth=0 list-max-ziplist-entries=512 list-max-ziplist-value=64 min-replicas-max-lag=10
     min-replicas-to-write=0 repl-diskless-sync-delay=5 repl-diskless-sync-max-replicas=0 replica-priority=100
     shutdown-timeout=10 tcp-keepalive-probes=3 tls-auto-reload-interval=0 tls-session-cache-size=20480 watchdog-period=0`,
  ],
  [integer(1, INT), 'cluster-manual-failover-timeout=5000 lookahead=16 repl-ping-replica-period=10 repl-timeout=60'],
  [integer(2, INT), 'slowlog-entry-max-argc=32'],
  [integer(-INT - 1, INT), 'key-load-delay=0 list-max-listpack-size=-2 rdb-key-save-delay=0 rdma-completion-vector=-1'],
  [integer(0, 100_000), 'active-defrag-cycle-us=500'],
  [integer(1, 86_400), 'stream-idmp-duration=100'],
  [integer(1, 10_000), 'cluster-databases=1 stream-idmp-maxsize=100'],
  [integer(256, 65_536), 'array-slice-size=4096'],
  [integer(0, 256), 'array-sparse-kmax=10 array-sparse-kmin=5'],
  [integer(0, 1000), 'active-defrag-threshold-lower=10 active-defrag-threshold-upper=100'],
  [integer(1, 1000), 'max-new-connections-per-cycle=10 max-new-tls-connections-per-cycle=1'],
  [matching(/^[0-7]{1,4}$/, 'argument must be an octal number'), 'unixsocketperm=0'],
  [integer(0, 128), 'prefetch-batch-max-size=16'],
  [integer(1, 256), 'io-threads=1'],
  [
    integer(0, 100),
    'cluster-compatibility-sample-ratio=0 maxmemory-eviction-tenacity=10 cluster-message-gossip-perc=10',
  ],
  [integer(1, 99), 'active-defrag-cycle-max=25 active-defrag-cycle-min=1'],
  [integer(1, 64), 'maxmemory-samples=5'],
  [integer(1, 10), 'active-expire-effort=1'],
  [
    integer(0, PORT),
    `cluster-announce-bus-port=0 cluster-announce-client-port=0 cluster-announce-client-tls-port=0 cluster-announce-port=0
     cluster-announce-tls-port=0 cluster-port=0 rdma-port=0 replica-announce-port=0`,
  ],
  [
    size(0, LONG),
    `active-defrag-ignore-bytes=104857600 auto-aof-rewrite-min-size=67108864 cluster-link-sendbuf-limit=0
     cluster-slot-migration-handoff-max-lag-bytes=1048576 hash-max-listpack-value=64 hll-sparse-max-bytes=3000
     rdma-rx-size=1048576 repl-backlog-size=1048576 replica-full-sync-buffer-limit=0 stream-node-max-bytes=4096 zset-max-listpack-value=64`,
  ],
  [
    anyString,
    `aof-rewrite-cpulist= appenddirname=appendonlydir appendfilename=appendonly.aof availability-zone= bgsave-cpulist=
     bind-source-addr= bio-cpulist= cluster-announce-client-ipv4= cluster-announce-client-ipv6= cluster-announce-hostname=
     cluster-announce-human-nodename= cluster-announce-ip= cluster-config-file=nodes.conf
     cluster-slot-stats-enabled=no dbfilename=dump.rdb hash-seed=
     ignore-warnings= loadmodule= locale-collate= masterauth= masteruser= pidfile= rdma-bind=
     replica-announce-ip= replicaof= debug-context= server-cpulist= syslog-facility=local0 syslog-ident=redis tls-auth-clients-user=off
     tls-client-cert-file= tls-client-key-file= tls-client-key-file-pass= tls-dh-params-file= slot-migration-max-failover-repl-bytes=0 unixsocket= unixsocketgroup=`,
  ],
  [savePoints, ['save', '3600 1 300 100 60 10000']],
  [matching(/^\S+ \S*(?: \S+ \S*)*$/, 'wrong number of arguments'), 'rename-command='],
  [threeNumbers, ['oom-score-adj-values', '0 200 800']],
  [anyString, ['proc-title-template', '{title} {listen-addr} {server-mode}']],
  [memoryOrPercent, 'maxmemory-clients=0'],
  [oneOf('everysec', 'always', 'no'), 'appendfsync=everysec'],
  [oneOf('sync', 'best-effort'), 'cluster-config-save-behavior=sync'],
  [oneOf('ip', 'hostname', 'unknown-endpoint'), 'cluster-preferred-endpoint-type=ip'],
  [oneOf('no', 'yes', 'local'), 'enable-module-command=no enable-protected-configs=no'],
  [oneOf('legacy', 'logfmt', 'json'), 'log-format=legacy'],
  [oneOf('legacy', 'iso8601', 'milliseconds'), 'log-timestamp-format=legacy'],
  [oneOf('no', 'yes', 'relative', 'absolute'), 'oom-score-adj=no'],
  [oneOf('ignore', 'panic', 'panic-on-replicas'), 'propagation-error-behavior=ignore'],
  [oneOf('strict', 'relaxed'), 'rdb-version-check=strict'],
  [oneOf('disabled', 'on-empty-db', 'swapdb', 'flushdb'), 'repl-diskless-load=disabled'],
  [oneOf('no', 'yes', 'clients'), 'sanitize-dump-payload=no'],
  [shutdownFlags, 'shutdown-on-sigint=default shutdown-on-sigterm=default'],
  [oneOf('no', 'auto', 'systemd', 'upstart'), 'supervised=no'],
];

/** An option's type and default. */
export interface RedisValue {
  readonly type: OptionType<unknown>;
  readonly defaultValue: string;
}

/** Keyed by option name. */
export const REDIS_VALUES: ReadonlyMap<string, RedisValue> = new Map(
  VALUES.flatMap(([type, options]) => {
    const pairs = typeof options === 'string' ? options.split(/\s+/).map((option) => option.split('=')) : [options];
    return pairs.map(([name = '', defaultValue = '']) => [name, { type, defaultValue }] as const);
  }),
);

/** A string that must match `form`. `reason` is Redis's error text for a mismatch. */
function matching(form: RegExp, reason: string): OptionType<string> {
  return {
    bounds: 'as in redis.conf',
    parse: (value) => (form.test(value) ? { ok: true, value } : { ok: false, reason, repeatsBounds: false }),
    print: String,
  };
}

function wordsMatching(form: RegExp, reason: string): OptionType<string> {
  return { ...matching(form, reason), hasWords: true };
}
