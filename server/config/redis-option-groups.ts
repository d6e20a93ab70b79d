/**
 * Redis and Valkey options that are accepted so that an existing redis.conf works unchanged. Options with no effect are
 * logged. See `option-aliases.ts` for aliases.
 */

export type Effect = 'applied' | 'applied at startup';

export interface OptionGroup {
  /** Why these options have no effect, or what to use instead. */
  readonly explanation: string;
  /** Space-separated option names. `name=a|b` lists the values that already match Cartwheel's behaviour. */
  readonly options: string;
  /** Whether other values are applied always, only at startup, or never (undefined). */
  readonly effect?: Effect;
}

export const OPTION_GROUPS: readonly OptionGroup[] = [
  {
    explanation:
      'writes are persisted continuously in a native format, as set by `durability`. An RDB file is written only on request, by `SAVE`, `BGSAVE` or `cartwheel backup`',
    options: `save= appendonly=no appendfilename appenddirname no-appendfsync-on-rewrite auto-aof-rewrite-percentage
      auto-aof-rewrite-min-size aof-load-truncated aof-load-corrupt-tail-max-size aof-use-rdb-preamble aof-timestamp-enabled
      aof-rewrite-incremental-fsync aof-disable-auto-gc rdbcompression rdbchecksum rdb-del-sync-files
      rdb-save-incremental-fsync rdb-version-check rdb-key-save-delay key-load-delay stop-writes-on-bgsave-error=no|yes
      sanitize-dump-payload`,
  },
  {
    explanation: 'the file in `dir` that `SAVE` and `BGSAVE` write',
    options: 'dbfilename',
    effect: 'applied at startup',
  },
  {
    explanation: 'the process stays in the foreground and writes no pidfile. For systemd use `Type=exec`',
    options: 'daemonize=no supervised=no pidfile=',
  },
  {
    explanation: 'logs go to `logfile` in a fixed format',
    options: 'syslog-enabled=no syslog-ident syslog-facility log-format log-timestamp-format hide-user-data-from-log',
  },
  {
    explanation: 'these tune Redis internals that Cartwheel does not share',
    options: `hz dynamic-hz io-threads io-threads-do-reads prefetch-batch-max-size lookahead activerehashing
      active-expire-effort always-show-logo=no set-proc-title proc-title-template locale-collate= oom-score-adj=no
      oom-score-adj-values disable-thp jemalloc-bg-thread server-cpulist bio-cpulist aof-rewrite-cpulist bgsave-cpulist
      crash-log-enabled crash-memcheck-enabled use-exit-on-panic watchdog-period ignore-warnings shutdown-timeout
      shutdown-on-sigint shutdown-on-sigterm socket-mark-id bind-source-addr unixsocketgroup
      max-new-connections-per-cycle max-new-tls-connections-per-cycle tcp-keepalive-probes mptcp=no rdma-bind= rdma-port=0
      rdma-rx-size rdma-completion-vector tls-session-cache-size tls-dh-params-file tls-auto-reload-interval
      tls-auth-clients-user=off enable-protected-configs gopher-enabled=no extended-redis-compatibility=no hash-seed
      key-memory-histograms=no slowlog-entry-max-argc slowlog-entry-max-string-len
      commandlog-request-larger-than commandlog-large-request-max-len commandlog-reply-larger-than
      commandlog-large-reply-max-len events-per-io-thread io-threads-always-active min-io-threads-avoid-copy-reply
      min-string-size-avoid-copy-reply min-string-size-avoid-copy-reply-threaded loading-process-events-interval-bytes
      lazyexpire-nested-arbitrary-keys enable-debug-assert=no debug-context=`,
  },
  {
    explanation: 'memory is a cache of the data on disk, limited by `maxmemory`',
    options: `maxmemory-samples maxmemory-eviction-tenacity maxmemory-clients lfu-log-factor lfu-decay-time activedefrag=no
      active-defrag-ignore-bytes active-defrag-threshold-lower active-defrag-threshold-upper active-defrag-cycle-min
      active-defrag-cycle-max active-defrag-cycle-us active-defrag-max-scan-fields lazyfree-lazy-eviction lazyfree-lazy-expire
      lazyfree-lazy-server-del lazyfree-lazy-user-del lazyfree-lazy-user-flush`,
  },
  {
    explanation: 'collections have a single encoding; these affect only what `OBJECT ENCODING` reports',
    options: `hash-max-listpack-entries=512 hash-max-listpack-value=64 set-max-intset-entries=512
      zset-max-listpack-entries=128 zset-max-listpack-value=64 set-max-listpack-entries=128 set-max-listpack-value=64
      list-max-listpack-size=-2`,
    effect: 'applied',
  },
  {
    explanation: 'collections have a single encoding',
    options: `list-max-ziplist-entries
      list-max-ziplist-value list-compress-depth=0 hll-sparse-max-bytes stream-node-max-bytes stream-node-max-entries
      array-slice-size array-sparse-kmax array-sparse-kmin vset-force-single-threaded-execution`,
  },
  {
    explanation: 'use `XCFGSET` on each stream',
    options: 'stream-idmp-duration stream-idmp-maxsize',
  },
  {
    explanation: 'modules cannot be loaded, so clients that need one get errors',
    options: 'loadmodule enable-module-command=no',
  },
  {
    explanation: 'scripts are always replicated by their effects, and use the standard Redis Lua API',
    options: 'lua-replicate-commands lua-enable-deprecated-api=no lua-enable-insecure-api=no',
  },
  {
    explanation: '`CLUSTER SLOT-STATS` also reports time and traffic per slot',
    options: 'cluster-slot-stats-enabled=no',
    effect: 'applied',
  },
  {
    explanation: '`REPLICAOF` uses them to authenticate with the source server',
    options: 'masterauth masteruser',
    effect: 'applied',
  },
  {
    explanation: 'all nodes are equal: there is no master-replica replication',
    options: `replica-serve-stale-data replica-read-only replica-priority replica-announced
      replica-announce-ip replica-announce-port replica-ignore-maxmemory replica-ignore-disk-write-errors replica-lazy-flush
      min-replicas-max-lag propagation-error-behavior repl-backlog-size repl-backlog-ttl repl-disable-tcp-nodelay
      repl-diskless-load repl-diskless-sync repl-diskless-sync-delay repl-diskless-sync-max-replicas repl-ping-replica-period
      repl-timeout repl-mptcp=no repl-rdb-channel replica-full-sync-buffer-limit dual-channel-replication-enabled=no import-mode=no`,
  },
  {
    explanation: 'use `peer-timeout-ms` to set when a silent node is considered down',
    options: 'cluster-node-timeout',
  },
  {
    explanation: 'cluster mode is always on, even for a single node, and the cluster manages itself',
    options: `cluster-enabled=yes cluster-config-file cluster-config-save-behavior cluster-databases
      cluster-migration-barrier cluster-allow-replica-migration cluster-replica-validity-factor cluster-replica-no-failover
      cluster-require-full-coverage cluster-allow-reads-when-down cluster-allow-pubsubshard-when-down
      cluster-link-sendbuf-limit cluster-preferred-endpoint-type cluster-announce-human-nodename= cluster-blacklist-ttl
      cluster-manual-failover-timeout cluster-compatibility-sample-ratio
      cluster-slot-migration-log-max-len cluster-slot-migration-handoff-max-lag-bytes
      cluster-slot-migration-write-pause-timeout cluster-slot-migration-max-archived-tasks
      cluster-slot-migration-sync-buffer-drain-timeout slot-migration-max-failover-repl-bytes cluster-ping-interval
      cluster-message-gossip-perc`,
  },
  {
    explanation:
      'use `peers` to create a cluster or `seeds` to join one. To replicate from Redis, send `REPLICAOF` to a running node',
    options: 'replicaof=',
  },
  {
    explanation: '`w` sets how many replicas must acknowledge a write',
    options: 'min-replicas-to-write=0',
  },
  {
    explanation: 'with `appendonly yes`, `always` means `durability fsync`',
    options: 'appendfsync=everysec|no',
    effect: 'applied at startup',
  },
  {
    explanation: 'as in Redis. With `port 0` and a Unix socket, clients can connect only through the socket',
    options: 'rename-command unixsocket= unixsocketperm=0',
    effect: 'applied at startup',
  },
  {
    explanation:
      'they supply defaults for `announce-host`, `peer-port`, `zone`, `tls-cluster` and `tls-cluster-cert-file` with its key and passphrase',
    options: `cluster-announce-ip= cluster-announce-hostname= cluster-port=0 availability-zone= tls-replication=no tls-client-cert-file=
      tls-client-key-file= tls-client-key-file-pass=`,
    effect: 'applied at startup',
  },
  {
    explanation: 'nodes announce `announce-host` with `port`, `tls-port` and `peer-port`',
    options: `cluster-announce-port=0 cluster-announce-tls-port=0 cluster-announce-bus-port=0 cluster-announce-client-ipv4=
      cluster-announce-client-ipv6= cluster-announce-client-port=0 cluster-announce-client-tls-port=0`,
  },
];

/** Options that `CONFIG SET` cannot change, as in Redis. */
export const IMMUTABLE: ReadonlySet<string> = new Set(
  `daemonize supervised pidfile syslog-enabled syslog-ident syslog-facility always-show-logo set-proc-title disable-thp io-threads
   io-threads-do-reads server-cpulist bio-cpulist aof-rewrite-cpulist bgsave-cpulist socket-mark-id unixsocket unixsocketperm
   unixsocketgroup enable-module-command enable-protected-configs cluster-enabled cluster-config-file cluster-port
   cluster-databases replicaof rename-command loadmodule appendfilename appenddirname dbfilename rdbchecksum mptcp repl-mptcp
   rdma-rx-size rdma-completion-vector hash-seed`.split(/\s+/),
);
/** Options whose values are never displayed. */
export const SECRET: ReadonlySet<string> = new Set(['masterauth', 'tls-client-key-file-pass']);
