/**
 * The `INFO` sections `memory`, `persistence` and `stats`. Redis's fields come first, in its order and with 0 where
 * they do not apply, followed by Cartwheel's.
 */

import { freemem, totalmem } from 'node:os';
import { functionsOf } from '../functions.js';
import type { Server } from '../server.js';
import { humanBytes, type InfoField, type InfoSection, millisecondsText } from './info-section.js';

const PERCENT = 100;
const MS_PER_S = 1000;
const BYTES_PER_KIB = 1024;

/** A byte count field and its `_human` counterpart. */
function bytesField(name: string, bytes: number): InfoField[] {
  return [
    [name, bytes],
    [`${name}_human`, humanBytes(bytes)],
  ];
}

function percent(part: number, total: number): string {
  return `${(total === 0 ? 0 : (PERCENT * part) / total).toFixed(2)}%`;
}

const zeros = (...names: readonly string[]): InfoField[] => names.map((name) => [name, 0]);

function memoryFields(server: Server): InfoField[] {
  const { libraries, functions } = functionsOf(server);
  const { scripts } = server.node;
  const { used, peak, peakAtMs, process: inUse, allocated, resident } = server.memory.measure();
  return [
    ...bytesField('used_memory', used),
    ...bytesField('used_memory_rss', resident),
    ...bytesField('used_memory_peak', peak),
    ['used_memory_peak_time', Math.trunc(peakAtMs / MS_PER_S)],
    ['used_memory_peak_perc', percent(used, peak)],
    ...zeros('used_memory_overhead', 'used_memory_startup'),
    ['used_memory_dataset', used],
    ['used_memory_dataset_perc', percent(used, used)],
    ['allocator_allocated', inUse],
    ['allocator_active', allocated],
    ['allocator_resident', resident],
    ...bytesField('total_system_memory', totalmem()),
    ...zeros('used_memory_lua', 'used_memory_vm_eval'),
    ['used_memory_lua_human', humanBytes(0)],
    ['used_memory_scripts_eval', scripts.bytes],
    ['number_of_cached_scripts', scripts.count],
    ['number_of_functions', functions.size],
    ['number_of_libraries', libraries.size],
    ['used_memory_vm_functions', 0],
    ...bytesField('used_memory_vm_total', 0),
    ['used_memory_functions', 0],
    ...bytesField('used_memory_scripts', scripts.bytes),
    ...bytesField('maxmemory', server.config.maxmemory),
    ['maxmemory_policy', server.config.maxmemoryPolicy],
    ['data_bytes', server.node.replica.space.bytes],
    ['allocator_frag_ratio', (allocated / inUse).toFixed(2)],
    ['allocator_frag_bytes', allocated - inUse],
    ['allocator_rss_ratio', (resident / allocated).toFixed(2)],
    ['allocator_rss_bytes', resident - allocated],
    ['rss_overhead_ratio', '1.00'],
    ['rss_overhead_bytes', 0],
    ['mem_fragmentation_ratio', (resident / inUse).toFixed(2)],
    ['mem_fragmentation_bytes', resident - inUse],
    ...zeros(
      'mem_not_counted_for_evict',
      'mem_replication_backlog',
      'mem_total_replication_buffers',
      'mem_clients_slaves',
    ),
    ['mem_clients_normal', server.clientSurvey.totals().bufferedBytes],
    ...zeros('mem_cluster_links', 'mem_aof_buffer'),
    ['mem_allocator', 'v8'],
    ...zeros('active_defrag_running', 'lazyfree_pending_objects', 'lazyfreed_objects'),
    ...bytesField('used_memory_process', inUse),
    // The kernel counts in KiB.
    ['used_memory_rss_peak', process.resourceUsage().maxRSS * BYTES_PER_KIB],
    ['used_memory_heap_total', allocated],
    ['free_system_memory', freemem()],
  ];
}

function diskFields({ space }: Server['disk']): InfoField[] {
  if (space === undefined) return [];
  return [
    ['store_disk_free_bytes', space.freeBytes],
    ['store_disk_size_bytes', space.allBytes],
  ];
}

function persistenceFields({ config, node, saves, unsaved, flushes, disk, backupTimes }: Server): InfoField[] {
  const replica = node.replica.stats();
  return [
    // Client libraries wait for `loading:0` before sending commands.
    ['loading', node.validator.isNothingServed ? 1 : 0],
    ...zeros('async_loading', 'current_cow_peak', 'current_cow_size', 'current_cow_size_age'),
    ['current_fork_perc', '0.00'],
    ...zeros('current_save_keys_processed', 'current_save_keys_total'),
    ['rdb_changes_since_last_save', unsaved.count()],
    ['rdb_bgsave_in_progress', saves.isRunning ? 1 : 0],
    ['rdb_last_save_time', saves.lastS],
    ['rdb_last_bgsave_status', saves.consecutiveFailures > 0 ? 'err' : 'ok'],
    ['rdb_last_bgsave_time_sec', saves.lastDurationS],
    ['rdb_current_bgsave_time_sec', saves.currentDurationS()],
    ['rdb_saves', saves.count],
    ['rdb_saves_consecutive_failures', saves.consecutiveFailures],
    ...zeros('rdb_last_cow_size', 'rdb_last_load_keys_expired', 'rdb_last_load_keys_loaded'),
    ['aof_enabled', 0],
    ['aof_rewrite_in_progress', flushes.isRunning ? 1 : 0],
    ['aof_rewrite_scheduled', 0],
    ['aof_last_rewrite_time_sec', flushes.lastDurationS],
    ['aof_current_rewrite_time_sec', flushes.currentDurationS()],
    ['aof_last_bgrewrite_status', flushes.consecutiveFailures > 0 ? 'err' : 'ok'],
    ['aof_rewrites', flushes.count],
    ['aof_rewrites_consecutive_failures', flushes.consecutiveFailures],
    ['aof_last_write_status', replica.storeFailures === 0 ? 'ok' : 'err'],
    ...zeros('aof_last_cow_size', 'module_fork_in_progress', 'module_fork_last_cow_size'),
    ['store_engine', config.storage],
    ['store_memory_bytes', node.replica.storeMemory?.bytes ?? 0],
    ['store_dirty_entries', replica.dirtyEntries],
    ['store_dirty_bytes', replica.dirtyBytes],
    ['store_journal_bytes', replica.journalBytes],
    ['store_batches', replica.batches],
    ['store_batched_rows', replica.batchedRows],
    ['store_failures', replica.storeFailures],
    ['store_disk_nearly_full', Number(replica.isDiskShort)],
    ...diskFields(disk),
    ['backup_last_started_time', backupTimes.lastS('started')],
    ['backup_last_completed_time', backupTimes.lastS('completed')],
  ];
}

function eventLoopFields({ eventLoop: { total, recent } }: Server['statistics']): InfoField[] {
  return [
    ['eventloop_cycles', total.cycles],
    ['eventloop_duration_sum', total.busyUs],
    ['instantaneous_eventloop_cycles_per_sec', recent.cycles],
    ['instantaneous_eventloop_duration_usec', recent.cycles === 0 ? 0 : Math.round(recent.busyUs / recent.cycles)],
  ];
}

function slowLogFields(commands: Server['commands']): InfoField[] {
  const all = Array.from(commands.withSubcommands(), ({ slow }) => slow);
  return [
    ['slowlog_commands_count', all.reduce((sum, { count }) => sum + count, 0)],
    ['slowlog_commands_time_ms_max', millisecondsText(Math.max(...all.map(({ maxUs }) => maxUs)))],
    ['slowlog_commands_time_ms_sum', millisecondsText(all.reduce((sum, { totalUs }) => sum + totalUs, 0))],
  ];
}

function statsFields({ statistics, commands, clients, node, access, subscribers, tracking }: Server): InfoField[] {
  const { totals } = clients;
  return [
    ['total_connections_received', totals.connectionsAccepted + totals.connectionsRefused],
    ['total_commands_processed', statistics.commandsProcessed],
    ['instantaneous_ops_per_sec', statistics.opsPerSecond],
    ['total_net_input_bytes', totals.bytesIn],
    ['total_net_output_bytes', totals.bytesOut],
    ...zeros('total_net_repl_input_bytes', 'total_net_repl_output_bytes'),
    ['instantaneous_input_kbps', (statistics.bytesInPerSecond / BYTES_PER_KIB).toFixed(2)],
    ['instantaneous_output_kbps', (statistics.bytesOutPerSecond / BYTES_PER_KIB).toFixed(2)],
    ['instantaneous_input_repl_kbps', '0.00'],
    ['instantaneous_output_repl_kbps', '0.00'],
    ['rejected_connections', totals.connectionsRefused],
    ...zeros('sync_full', 'sync_partial_ok', 'sync_partial_err'),
    ['expired_keys', node.replica.expiry.expired],
    ['expired_keys_active', node.replica.expiry.expiredBySweep],
    ['expired_stale_perc', '0.00'],
    ...zeros('expired_time_cap_reached_count', 'expire_cycle_cpu_milliseconds'),
    ['evicted_keys', node.evictor.evicted],
    ['evicted_clients', totals.outputBufferCloses],
    ['evicted_scripts', node.scripts.evicted],
    ...zeros('total_eviction_exceeded_time', 'current_eviction_exceeded_time'),
    ['keyspace_hits', statistics.keyspaceHits],
    ['keyspace_misses', statistics.keyspaceMisses],
    ['pubsub_channels', subscribers.count('channel')],
    ['pubsub_patterns', subscribers.count('pattern')],
    ['pubsubshard_channels', subscribers.count('shard')],
    ...zeros('latest_fork_usec', 'total_forks'),
    ...zeros('migrate_cached_sockets', 'slave_expires_tracked_keys', 'active_defrag_hits', 'active_defrag_misses'),
    ...zeros('active_defrag_key_hits', 'active_defrag_key_misses', 'total_active_defrag_time'),
    ...zeros('current_active_defrag_time'),
    ['tracking_total_keys', tracking.keyCount],
    ['tracking_total_items', tracking.itemCount],
    ['tracking_total_prefixes', tracking.prefixCount],
    ['unexpected_error_replies', 0],
    ['total_error_replies', statistics.errorReplies],
    ['dump_payload_sanitizations', 0],
    ['total_reads_processed', totals.reads],
    ['total_writes_processed', totals.writes],
    ...zeros('io_threaded_reads_processed', 'io_threaded_writes_processed'),
    ['client_query_buffer_limit_disconnections', totals.queryBufferCloses],
    ['client_output_buffer_limit_disconnections', totals.outputBufferCloses],
    ...zeros('reply_buffer_shrinks', 'reply_buffer_expands'),
    ...eventLoopFields(statistics),
    ...slowLogFields(commands),
    ['acl_access_denied_auth', access.denied.auth],
    ['acl_access_denied_cmd', access.denied.command],
    ['acl_access_denied_key', access.denied.key],
    ['acl_access_denied_channel', access.denied.channel],
    // Certificates never select a user: `tls-auth-clients-user` is always off.
    ['acl_access_denied_tls_cert', 0],
    ['cache_evictions', node.replica.stats().evictions],
  ];
}

export const usageSections: readonly InfoSection[] = [
  { name: 'memory', isDefault: true, fields: memoryFields },
  { name: 'persistence', isDefault: true, fields: persistenceFields },
  { name: 'stats', isDefault: true, fields: statsFields },
];
