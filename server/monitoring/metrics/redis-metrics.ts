/**
 * The metrics that redis_exporter derives from `INFO` and `CLUSTER INFO`, with the same names, types, labels and units.
 */
import { type FieldRow, fromMs, fromUs, isWord, type MetricRow, type ValueParser } from './metric-row.js';

/** An `INFO` field and its metric name without the `redis_` prefix. A single string serves as both. */
type FieldMapping = string | readonly [field: string, name: string, read?: ValueParser];

const OK = isWord('ok');

const GAUGES: readonly FieldMapping[] = [
  'uptime_in_seconds',
  'process_id',
  'io_threads_active',

  'connected_clients',
  'blocked_clients',
  'tracking_clients',
  'pubsub_clients',
  'watching_clients',
  'total_watched_keys',
  'clients_in_timeout_table',
  ['maxclients', 'max_clients'],
  ['maxclients', 'config_maxclients'],
  ['client_recent_max_input_buffer', 'client_recent_max_input_buffer_bytes'],
  ['client_recent_max_output_buffer', 'client_recent_max_output_buffer_bytes'],

  ['used_memory', 'memory_used_bytes'],
  ['used_memory_rss', 'memory_used_rss_bytes'],
  ['used_memory_peak', 'memory_used_peak_bytes'],
  ['used_memory_lua', 'memory_used_lua_bytes'],
  ['used_memory_overhead', 'memory_used_overhead_bytes'],
  ['used_memory_startup', 'memory_used_startup_bytes'],
  ['used_memory_dataset', 'memory_used_dataset_bytes'],
  ['used_memory_scripts', 'memory_used_scripts_bytes'],
  ['maxmemory', 'memory_max_bytes'],
  ['maxmemory', 'config_maxmemory'],
  ['total_system_memory', 'total_system_memory_bytes'],
  ['allocator_active', 'allocator_active_bytes'],
  ['allocator_allocated', 'allocator_allocated_bytes'],
  ['allocator_resident', 'allocator_resident_bytes'],
  'allocator_frag_ratio',
  'allocator_frag_bytes',
  'allocator_rss_ratio',
  'allocator_rss_bytes',
  'mem_fragmentation_ratio',
  'mem_fragmentation_bytes',
  'mem_clients_slaves',
  'mem_clients_normal',
  ['mem_not_counted_for_evict', 'mem_not_counted_for_eviction_bytes'],
  'number_of_cached_scripts',
  'lazyfree_pending_objects',
  'active_defrag_running',

  ['loading', 'loading_dump_file'],
  'rdb_changes_since_last_save',
  'rdb_bgsave_in_progress',
  ['rdb_last_save_time', 'rdb_last_save_timestamp_seconds'],
  ['rdb_last_bgsave_status', 'rdb_last_bgsave_status', OK],
  ['rdb_last_bgsave_time_sec', 'rdb_last_bgsave_duration_sec'],
  ['rdb_current_bgsave_time_sec', 'rdb_current_bgsave_duration_sec'],
  ['rdb_last_cow_size', 'rdb_last_cow_size_bytes'],
  'aof_enabled',
  'aof_rewrite_in_progress',
  'aof_rewrite_scheduled',
  ['aof_last_rewrite_time_sec', 'aof_last_rewrite_duration_sec'],
  ['aof_current_rewrite_time_sec', 'aof_current_rewrite_duration_sec'],
  ['aof_last_cow_size', 'aof_last_cow_size_bytes'],
  ['aof_last_bgrewrite_status', 'aof_last_bgrewrite_status', OK],
  ['aof_last_write_status', 'aof_last_write_status', OK],
  'module_fork_in_progress',
  'module_fork_last_cow_size',

  'pubsub_channels',
  'pubsub_patterns',
  'pubsubshard_channels',
  'tracking_total_keys',
  'tracking_total_items',
  'tracking_total_prefixes',
  ['expired_stale_perc', 'expired_stale_percentage'],
  ['expired_time_cap_reached_count', 'expired_time_cap_reached_total'],
  ['latest_fork_usec', 'latest_fork_seconds', fromUs],
  ['migrate_cached_sockets', 'migrate_cached_sockets_total'],
  ['active_defrag_hits', 'defrag_hits'],
  ['active_defrag_misses', 'defrag_misses'],
  ['active_defrag_key_hits', 'defrag_key_hits'],
  ['active_defrag_key_misses', 'defrag_key_misses'],

  'connected_slaves',
  'master_repl_offset',
  'second_repl_offset',
  'slave_expires_tracked_keys',
  'slave_priority',
  'repl_backlog_first_byte_offset',
  ['repl_backlog_size', 'replication_backlog_bytes'],
  ['repl_backlog_active', 'repl_backlog_is_active'],
  ['repl_backlog_histlen', 'repl_backlog_history_bytes'],
  ['sync_full', 'replica_resyncs_full'],
  ['sync_partial_ok', 'replica_partial_resync_accepted'],
  ['sync_partial_err', 'replica_partial_resync_denied'],

  'cluster_enabled',
  'cluster_connections',
  ['cluster_state', 'cluster_state', OK],
  'cluster_slots_assigned',
  'cluster_slots_ok',
  'cluster_slots_pfail',
  'cluster_slots_fail',
  'cluster_known_nodes',
  'cluster_size',
  'cluster_current_epoch',
  'cluster_my_epoch',
  ['cluster_stats_messages_sent', 'cluster_messages_sent_total'],
  ['cluster_stats_messages_received', 'cluster_messages_received_total'],
];

const COUNTERS: readonly FieldMapping[] = [
  ['total_connections_received', 'connections_received_total'],
  ['total_commands_processed', 'commands_processed_total'],
  ['rejected_connections', 'rejected_connections_total'],
  ['total_net_input_bytes', 'net_input_bytes_total'],
  ['total_net_output_bytes', 'net_output_bytes_total'],
  ['expired_keys', 'expired_keys_total'],
  ['evicted_keys', 'evicted_keys_total'],
  ['evicted_clients', 'evicted_clients_total'],
  ['keyspace_hits', 'keyspace_hits_total'],
  ['keyspace_misses', 'keyspace_misses_total'],
  ['used_cpu_sys', 'cpu_sys_seconds_total'],
  ['used_cpu_user', 'cpu_user_seconds_total'],
  ['used_cpu_sys_children', 'cpu_sys_children_seconds_total'],
  ['used_cpu_user_children', 'cpu_user_children_seconds_total'],
  ['used_cpu_sys_main_thread', 'cpu_sys_main_thread_seconds_total'],
  ['used_cpu_user_main_thread', 'cpu_user_main_thread_seconds_total'],
  'unexpected_error_replies',
  'total_error_replies',
  'dump_payload_sanitizations',
  'total_reads_processed',
  'total_writes_processed',
  'io_threaded_reads_processed',
  'io_threaded_writes_processed',
  ['client_query_buffer_limit_disconnections', 'client_query_buffer_limit_disconnections_total'],
  ['client_output_buffer_limit_disconnections', 'client_output_buffer_limit_disconnections_total'],
  ['acl_access_denied_auth', 'acl_access_denied_auth_total'],
  ['acl_access_denied_cmd', 'acl_access_denied_cmd_total'],
  ['acl_access_denied_key', 'acl_access_denied_key_total'],
  ['acl_access_denied_channel', 'acl_access_denied_channel_total'],
];

function rowsOf(type: 'counter' | 'gauge', where: string, rows: readonly FieldMapping[]): FieldRow[] {
  return rows.map((row) => {
    const [field, name, read] = typeof row === 'string' ? [row, row] : row;
    return { field, name: `redis_${name}`, type, help: `From ${field} of ${where}.`, ...(read && { read }) };
  });
}

/** Metrics of a cluster that replicates from Redis. Each has the labels `master_host` and `master_port`. */
export const FOLLOWER_ROWS = rowsOf('gauge', 'INFO replication', [
  ['master_link_status', 'master_link_up', isWord('up')],
  'master_last_io_seconds_ago',
  'master_sync_in_progress',
  'slave_repl_offset',
]);

const INSTANCE_LABELS = 'role redis_version redis_build_id redis_mode os maxmemory_policy tcp_port run_id process_id';

export const REDIS_ROWS: readonly MetricRow[] = [
  ...rowsOf('gauge', 'INFO or CLUSTER INFO', GAUGES),
  ...rowsOf('counter', 'INFO', COUNTERS),
  {
    name: 'redis_instance_info',
    type: 'gauge',
    help: 'Redis-compatible information about the node.',
    facts: Object.fromEntries(INSTANCE_LABELS.split(' ').map((field) => [field, field])),
  },
  {
    name: 'redis_slave_info',
    type: 'gauge',
    help: 'The Redis server that the cluster replicates from.',
    facts: { master_host: 'master_host', master_port: 'master_port', read_only: 'slave_read_only' },
  },
  {
    fields: /^cmdstat_(.+)$/,
    labels: (cmd) => ({ cmd }),
    values: rowsOf('counter', 'INFO commandstats', [
      ['calls', 'commands_total'],
      ['usec', 'commands_duration_seconds_total', fromUs],
      ['rejected_calls', 'commands_rejected_calls_total'],
      ['failed_calls', 'commands_failed_calls_total'],
    ]),
  },
  {
    fields: /^errorstat_(.*)$/s,
    labels: (err) => ({ err }),
    values: rowsOf('counter', 'INFO errorstats', [['count', 'errors_total']]),
  },
  {
    fields: /^(db\d+)$/,
    labels: (db) => ({ db }),
    values: rowsOf('gauge', 'INFO keyspace', [
      ['keys', 'db_keys'],
      ['expires', 'db_keys_expiring'],
      ['avg_ttl', 'db_avg_ttl_seconds', fromMs],
    ]),
  },
];
