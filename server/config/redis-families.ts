/**
 * Options of Redis and Valkey that there are not here, so that a redis.conf is good as it is: what is asked for in vain is named in
 * the log. `option-aliases.ts` has their other names.
 */

export type Effect = 'heard' | 'at start';

export interface Family {
  /** Why they have no effect, or what to write in their place. */
  readonly why: string;
  /** Names, each with the values after `=`, between `|`, that say how it is here anyway. */
  readonly options: string;
  /**
   * What another value does. `heard`: it has the effect that `why` names; `at start`: so it has in a file. Absent: nothing.
   */
  readonly effect?: Effect;
}

export const FAMILIES: readonly Family[] = [
  {
    why: 'writes are stored as they come, in a format of our own; `durability` says how safe they are. `cartwheel import` and `cartwheel export` read and write RDB files',
    options: `save= appendonly=no appendfilename appenddirname no-appendfsync-on-rewrite auto-aof-rewrite-percentage
      auto-aof-rewrite-min-size aof-load-truncated aof-load-corrupt-tail-max-size aof-use-rdb-preamble aof-timestamp-enabled
      aof-rewrite-incremental-fsync aof-disable-auto-gc dbfilename rdbcompression rdbchecksum rdb-del-sync-files
      rdb-save-incremental-fsync rdb-version-check rdb-key-save-delay key-load-delay stop-writes-on-bgsave-error=no|yes
      sanitize-dump-payload`,
  },
  {
    why: 'the process stays in the foreground and writes no pidfile. For systemd use `Type=exec`',
    options: 'daemonize=no supervised=no pidfile=',
  },
  {
    why: 'the log goes to `logfile`, in one form',
    options: 'syslog-enabled=no syslog-ident syslog-facility log-format log-timestamp-format hide-user-data-from-log',
  },
  {
    why: 'this works differently here',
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
    why: 'memory is a cache of what is on the disk, within `maxmemory`',
    options: `maxmemory-samples maxmemory-eviction-tenacity maxmemory-clients lfu-log-factor lfu-decay-time activedefrag=no
      active-defrag-ignore-bytes active-defrag-threshold-lower active-defrag-threshold-upper active-defrag-cycle-min
      active-defrag-cycle-max active-defrag-cycle-us active-defrag-max-scan-fields lazyfree-lazy-eviction lazyfree-lazy-expire
      lazyfree-lazy-server-del lazyfree-lazy-user-del lazyfree-lazy-user-flush`,
  },
  {
    why: 'collections are kept in one way here, and `OBJECT ENCODING` tells how Redis would keep them',
    options: `hash-max-listpack-entries=512 hash-max-listpack-value=64 set-max-intset-entries=512
      zset-max-listpack-entries=128 zset-max-listpack-value=64`,
    effect: 'heard',
  },
  {
    why: 'collections are kept in one way here',
    options: `set-max-listpack-entries set-max-listpack-value list-max-listpack-size=-2 list-max-ziplist-entries
      list-max-ziplist-value list-compress-depth=0 hll-sparse-max-bytes stream-node-max-bytes stream-node-max-entries
      array-slice-size array-sparse-kmax array-sparse-kmin vset-force-single-threaded-execution`,
  },
  {
    why: '`XCFGSET` sets it for each stream',
    options: 'stream-idmp-duration stream-idmp-maxsize',
  },
  {
    why: 'there are no modules, and clients that use one get errors',
    options: 'loadmodule enable-module-command=no',
  },
  {
    why: 'what a script has written is sent, never the script, and scripts have what Redis gives them',
    options: 'lua-replicate-commands lua-enable-deprecated-api=no lua-enable-insecure-api=no',
  },
  {
    why: '`CLUSTER SLOT-STATS` tells the time and the traffic of slots too',
    options: 'cluster-slot-stats-enabled=no',
    effect: 'heard',
  },
  {
    why: '`REPLICAOF` logs in by them at the server that is copied',
    options: 'masterauth masteruser',
    effect: 'heard',
  },
  {
    why: 'all nodes are equal: there are no primaries with replicas',
    options: `replica-serve-stale-data replica-read-only replica-priority replica-announced
      replica-announce-ip replica-announce-port replica-ignore-maxmemory replica-ignore-disk-write-errors replica-lazy-flush
      min-replicas-max-lag propagation-error-behavior repl-backlog-size repl-backlog-ttl repl-disable-tcp-nodelay
      repl-diskless-load repl-diskless-sync repl-diskless-sync-delay repl-diskless-sync-max-replicas repl-ping-replica-period
      repl-timeout repl-mptcp=no repl-rdb-channel replica-full-sync-buffer-limit dual-channel-replication-enabled=no import-mode=no`,
  },
  { why: '`peer-timeout-ms` says after which silence a node counts as down', options: 'cluster-node-timeout' },
  {
    why: 'each node belongs to a cluster, if only of itself, and the cluster manages itself',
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
    why: 'nodes found a cluster by `peers`, or join one by `seeds`. To copy a running Redis, say `REPLICAOF` to a node that runs',
    options: 'replicaof=',
  },
  {
    why: '`w` says how many replicas must acknowledge a write',
    options: 'min-replicas-to-write=0',
  },
  {
    why: 'with `appendonly yes`, `always` means `durability fsync`',
    options: 'appendfsync=everysec|no',
    effect: 'at start',
  },
  {
    why: 'as in Redis. With `port 0` and a Unix socket, clients come by this alone',
    options: 'rename-command unixsocket= unixsocketperm=0',
    effect: 'at start',
  },
  {
    why: 'they stand for `announce-host`, `peer-port`, `zone`, `tls-cluster` and `tls-cluster-cert-file`, with its key and passphrase, where these are not given',
    options: `cluster-announce-ip= cluster-announce-hostname= cluster-port=0 availability-zone= tls-replication=no tls-client-cert-file=
      tls-client-key-file= tls-client-key-file-pass=`,
    effect: 'at start',
  },
  {
    why: 'clients and other nodes are told `announce-host` with `port`, `tls-port` and `peer-port`',
    options: `cluster-announce-port=0 cluster-announce-tls-port=0 cluster-announce-bus-port=0 cluster-announce-client-ipv4=
      cluster-announce-client-ipv6= cluster-announce-client-port=0 cluster-announce-client-tls-port=0`,
  },
];

/** Those that `CONFIG SET` does not change in Redis either. */
export const IMMUTABLE: ReadonlySet<string> = new Set(
  `daemonize supervised pidfile syslog-enabled syslog-ident syslog-facility always-show-logo set-proc-title disable-thp io-threads
   io-threads-do-reads server-cpulist bio-cpulist aof-rewrite-cpulist bgsave-cpulist socket-mark-id unixsocket unixsocketperm
   unixsocketgroup enable-module-command enable-protected-configs cluster-enabled cluster-config-file cluster-port
   cluster-databases replicaof rename-command loadmodule appendfilename appenddirname dbfilename rdbchecksum mptcp repl-mptcp
   rdma-rx-size rdma-completion-vector hash-seed`.split(/\s+/),
);
/** Their values are never shown. */
export const SECRET: ReadonlySet<string> = new Set(['masterauth', 'tls-client-key-file-pass']);
