/** Metrics with no Redis equivalent. Names ending in `_total` are counters. */
import { type FieldRow, fromMs, fromUs, isWord, type MetricRow, type ValueParser } from './metric-row.js';

/** Defines the metric `cartwheel_<name>` from one `INFO` field. */
function metric(name: string, field: string, help: string, read?: ValueParser): FieldRow {
  const type = name.endsWith('_total') ? 'counter' : 'gauge';
  return { field, name: `cartwheel_${name}`, type, help, ...(read && { read }) };
}

/** Defines a labelled metric. `fields` maps each value of `label` to an `INFO` field. */
function metricBy(label: string, name: string, help: string, fields: Readonly<Record<string, string>>): FieldRow[] {
  return Object.entries(fields).map(([value, field]) => ({ ...metric(name, field, help), labels: { [label]: value } }));
}

/** Maps each label value to the field named `prefix + value`. */
function fieldsBySuffix(prefix: string, ...values: readonly string[]): Record<string, string> {
  return Object.fromEntries(values.map((value) => [value, prefix + value]));
}

const MEMBERS: readonly MetricRow[] = [
  {
    name: 'cartwheel_node_info',
    type: 'gauge',
    help: 'Identity, zone, version and membership state of the node.',
    facts: { node_id: 'node_id', zone: 'zone', version: 'cartwheel_version', state: 'membership_state' },
  },
  metric('ready', 'readiness', '1 if /readyz reports this node as ready.', isWord('ready')),
  metric('refilling', 'readiness', '1 while this node refills an empty data directory.', isWord('refilling')),
  metric('nodes', 'nodes', 'Members of the cluster.'),
  metric('nodes_reachable', 'nodes_reachable', 'Members reachable from this node, including itself.'),
  metric('nodes_leaving', 'members_leaving', 'Nodes that are handing off their data to leave the cluster.'),
  metric(
    'nodes_with_other_keyspaces',
    'keyspaces_differ',
    'Nodes whose keyspace configuration differs from that of this node.',
  ),
  metric('slots_without_quorum', 'slots_without_quorum', 'Slots for which this node cannot reach a write quorum.'),
  {
    fields: /^peer\d+$/,
    // The id is needed because a replacement node may reuse an address.
    labels: (_, pairs) => ({ peer: `${pairs.get('host')}:${pairs.get('port')}`, peer_id: pairs.get('id') ?? '' }),
    values: [
      metric('peer_reachable', 'state', '1 if the peer is reachable from this node.', isWord('reachable')),
      metric('peer_changes_total', 'changes', 'Times the peer became reachable or unreachable.'),
      metric('peer_round_trip_p99_seconds', 'p99_usec', 'p99 round-trip time of recent requests to the peer.', fromUs),
    ],
  },
  metric('clock_right', 'clock', "1 if the machine's clock agrees with those of most nodes.", isWord('right')),
  metric('clock_ahead_seconds', 'clock_ahead_ms', "How far the machine's clock is ahead of the cluster's.", fromMs),
  metric('clock_drift_refusals_total', 'clock_drift_refusals', 'Versions that were refused as too far in the future.'),
];

const REQUESTS: readonly MetricRow[] = [
  ...metricBy('operation', 'quorum_failures_total', 'Operations that failed to reach a quorum.', {
    read: 'read_quorum_failures',
    write: 'write_quorum_failures',
  }),
  ...metricBy('operation', 'coordinated_total', 'Operations that this node coordinated.', {
    get: 'coordinated_gets',
    put: 'coordinated_puts',
    modify: 'coordinated_modifies',
  }),
  ...metricBy('versions', 'reads_total', 'Reads by number of versions found. Two or more are siblings.', {
    0: 'reads_no_version',
    1: 'reads_one_version',
    2: 'reads_two_versions',
    3: 'reads_three_versions',
    '4+': 'reads_four_or_more_versions',
  }),
  ...metricBy('operation', 'hedged_total', 'Operations sent to an additional node because a replica was slow.', {
    read: 'hedged_reads',
    write: 'hedged_puts',
  }),
  metric('leased_reads_total', 'leased_reads', 'Reads that a leader answered alone, under a lease.'),
  metric('lease_recalls_total', 'lease_recalls', 'Read leases recalled because a write bypassed their holder.'),
  metric('forwarded_total', 'forwarded', 'Operations forwarded to their coordinator.'),
  metric('run_again_total', 'run_again', 'Operations retried because their coordinator failed.'),
  metric('stand_in_writes_total', 'stand_ins', 'Writes sent to a fallback node instead of a primary.'),
  metric('batches_committed_total', 'batches_committed', 'Batches that this leader has committed.'),
  metric('batches_refused_total', 'batches_refused', 'Batches that no replica has accepted.'),
  metric('outcomes_recovered_total', 'outcomes_recovered', 'Lost leader responses whose outcome was recovered.'),
  metric('outcomes_unknown_total', 'outcomes_unknown', 'Lost leader responses whose outcome remained unknown.'),
  metric('prefix_claims_total', 'prefix_claims', 'Key prefixes whose leadership this node has claimed.'),
  metric('prefix_releases_total', 'prefix_releases', 'Claimed key prefixes that this node has released.'),
  metric('transactions_total', 'transactions', 'Transactions, scripts and other multi-key operations.'),
  metric('transactions_run_again_total', 'transactions_run_again', 'Transaction retries.'),
  metric('transactions_given_up_total', 'transactions_given_up', 'Transactions aborted while waiting for key locks.'),
  metric('transactions_sent_total', 'transactions_sent', 'Scripts and transactions forwarded to another node.'),
  metric('writes_under_way_bytes', 'writes_under_way_bytes', 'Bytes of writes not yet acknowledged by replicas.'),
  metric('waiting_writes', 'waiting_writes', 'Client writes queued by backpressure.'),
  metric('waiting_writes_refused_total', 'waiting_writes_refused', 'Queued client writes that were rejected.'),
  metric('loop_delay_seconds', 'loop_delay_usec_last_seconds', 'Recent event loop delay.', fromUs),
];

const REPAIR: readonly MetricRow[] = [
  metric('hints_pending', 'hints_pending', 'Hints stored on this node for other nodes.'),
  metric('hints_pending_bytes', 'hints_pending_bytes', 'Size of the pending hints.'),
  metric('hints_kept_total', 'hints_kept', 'Hints stored.'),
  metric('hints_delivered_total', 'hints_delivered', 'Hints delivered to their target node.'),
  ...metricBy(
    'reason',
    'hints_dropped_total',
    'Hints dropped. Anti-entropy repairs their keys.',
    fieldsBySuffix('hints_dropped_', 'full', 'old', 'stranger', 'gone', 'leaving'),
  ),
  metric('slow', 'slow', '1 while the node is much slower than its peers.'),
  metric('admission_limit', 'admission_limit', 'The limit on commands in flight while the cluster lags, otherwise 0.'),
  metric('catching_up', 'catching_up', '1 while the node is catching up through anti-entropy after downtime.'),
  metric('read_repairs_total', 'read_repairs', 'Stale replicas updated by read repair.'),
  metric('exchanges_total', 'exchanges', 'Anti-entropy exchanges started by this node.'),
  metric('exchanges_broken_off_total', 'exchanges_broken_off', 'Anti-entropy exchanges that were aborted.'),
  ...metricBy(
    'direction',
    'exchange_keys_total',
    'Keys repaired by anti-entropy on peers (pushed) and locally (pulled).',
    fieldsBySuffix('exchange_keys_', 'pushed', 'pulled'),
  ),
  metric('partitions_unsettled', 'partitions_unsettled', 'Partitions awaiting validation against another node.'),
  metric('tombstones_pending', 'tombstones_pending', 'Tombstones not yet reaped.'),
  metric('reaped_keys_total', 'reaped_keys', 'Deleted and expired keys that were reaped.'),
  metric('background_share_ratio', 'background_share', 'Fraction of time available to background work.'),
];

const REBALANCE: readonly MetricRow[] = [
  metric('partitions', 'partitions', 'Partitions of the ring.'),
  metric('partitions_under_replicated', 'partitions_under_replicated', 'Partitions with fewer than N complete copies.'),
  metric('partitions_without_copy', 'partitions_without_copy', 'Partitions with no complete copy.'),
  metric(
    'partitions_lost_total',
    'transfer_partitions_lost',
    'Partitions taken over after all their copies were lost.',
  ),
  metric('partitions_held', 'partitions_held', 'Partitions replicated on this node.'),
  metric('partitions_to_receive', 'partitions_to_receive', 'Partitions that this node has yet to receive.'),
  metric('partitions_to_hand_over', 'partitions_to_hand_over', 'Partitions that this node has yet to hand over.'),
  ...metricBy(
    'direction',
    'transfer_keys_total',
    'Keys transferred by rebalancing.',
    fieldsBySuffix('transfer_keys_', 'received', 'sent'),
  ),
  ...metricBy(
    'direction',
    'transfer_bytes_total',
    'Bytes transferred by rebalancing.',
    fieldsBySuffix('transfer_bytes_', 'received', 'sent'),
  ),
  metric(
    'transfers_broken_off_total',
    'transfer_pulls_broken_off',
    'Partition transfers that were interrupted and resumed.',
  ),
];

const STORE: readonly MetricRow[] = [
  metric('disk_free_bytes', 'store_disk_free_bytes', 'Free space on the disk of the data directory.'),
  metric('disk_size_bytes', 'store_disk_size_bytes', 'Size of the disk of the data directory.'),
  metric('disk_nearly_full', 'store_disk_nearly_full', '1 while the node rejects writes that need more disk space.'),
  metric(
    'backup_last_started_timestamp_seconds',
    'backup_last_started_time',
    'When a scheduled backup of the cluster last started, or 0.',
  ),
  metric(
    'backup_last_completed_timestamp_seconds',
    'backup_last_completed_time',
    'When a scheduled backup of the cluster last completed, or 0.',
  ),
  metric('data_bytes', 'data_bytes', 'The size of the data that this node holds.'),
  metric('store_failures_total', 'store_failures', 'Failed store reads and writes.'),
  metric('store_dirty_bytes', 'store_dirty_bytes', 'Bytes not yet written to the store.'),
  metric('store_journal_bytes', 'store_journal_bytes', 'The size of the journal.'),
  metric('store_batches_total', 'store_batches', 'Batches that were written to the store.'),
  metric('process_memory_bytes', 'used_memory_process', 'Memory in use by the whole process.'),
  metric('cached_objects', 'cached_objects', 'Objects that are in memory.'),
  metric('cached_bytes', 'cached_bytes', 'Memory used by cached objects.'),
  metric('cached_max_bytes', 'cached_bytes_max', 'Memory limit for cached objects.'),
  metric('cache_evictions_total', 'cache_evictions', 'Objects evicted from the cache. They remain on disk.'),
];

const SEARCH: readonly MetricRow[] = [
  metric('search_indexes', 'search_number_of_indexes', 'Search indexes in the cluster.'),
  metric('search_indexes_building', 'search_indexing', 'Indexes that this node is still building.'),
  metric('search_indexes_over_limit', 'search_indexes_over_limit', 'Indexes that do not fit in search-maxmemory.'),
  metric('search_memory_bytes', 'search_used_memory_indexes', 'Memory used by indexes on this node.'),
  metric('search_memory_max_bytes', 'search_maxmemory', 'Memory limit for indexes on this node.'),
  metric('search_documents', 'search_documents', 'Documents in the indexes of this node, as a replica.'),
  metric('search_documents_failed', 'search_documents_failed', 'Keys on this node that do not fit their schema.'),
  metric('search_backlog_keys', 'search_backlog_keys', 'Changed keys that this node has yet to index.'),
  metric('search_shards_building', 'search_shards_building', 'Shards of indexes that this node has yet to build.'),
  metric('search_queries_total', 'search_queries', 'Searches that this node coordinated.'),
  metric('search_queries_failed_total', 'search_queries_failed', 'Coordinated searches that failed.'),
  metric('search_differing_keys_total', 'search_differing_keys', 'Keys that searches read because replicas differed.'),
];

const TLS: readonly MetricRow[] = [
  ...metricBy('link', 'tls_certificate_expiry_timestamp_seconds', 'When the certificate expires, in UNIX time.', {
    clients: 'tls_certificate_not_after',
    cluster: 'tls_cluster_certificate_not_after',
    sites: 'tls_link_certificate_not_after',
  }),
  ...metricBy('link', 'tls_handshakes_failed_total', 'Handshakes that failed.', {
    clients: 'tls_handshakes_failed',
    cluster: 'tls_cluster_handshakes_failed',
    sites: 'tls_link_handshakes_failed',
  }),
  metric('tls_reloads_failed_total', 'tls_reloads_failed', 'Failed reloads of changed TLS files.'),
];

export const CARTWHEEL_ROWS: readonly MetricRow[] = [
  ...MEMBERS,
  ...REQUESTS,
  ...REPAIR,
  ...REBALANCE,
  ...STORE,
  ...SEARCH,
  ...TLS,
];

/** An unknown age is infinite, so that it exceeds every alert threshold. A missing sample would exceed none. */
const ageFromMs: ValueParser = (text) => fromMs(text) ?? Number.POSITIVE_INFINITY;

/** Exported only while the cluster is linked to other sites. */
export const SITE_ROWS: readonly MetricRow[] = [
  {
    name: 'cartwheel_site_info',
    type: 'gauge',
    help: 'Name and number of this site.',
    facts: { site_name: 'site_name', number: 'site_number' },
  },
  metric('site_links', 'site_links', 'Other sites that this site is linked to.'),
  metric('site_log_max_bytes', 'site_log_bytes_max', 'Memory limit for the change log.'),
  metric('site_retained_bytes', 'site_retained_bytes', 'Deleted data kept for other sites, on the fullest node.'),
  metric('site_retained_max_bytes', 'site_retain_bytes_max', 'Retained bytes at which lagging sites are removed.'),
  metric(
    'site_silent_nodes',
    'site_silent_nodes',
    'Nodes of this site that report no progress.',
    (text) => text.split(',').filter(Boolean).length,
  ),
  {
    fields: /^site_link\d+$/,
    // Not `site`, which is a common target label. Prometheus would then rename this one.
    labels: (_, pairs) => ({ remote_site: pairs.get('name') ?? '' }),
    values: [
      metric('site_link_up', 'state', '1 if the link is live or catching up.', (state) =>
        Number(state === 'live' || state === 'catching-up'),
      ),
      ...['live', 'catching-up', 'down', 'refused'].map((state) => ({
        ...metric('site_link_state', 'state', '1 for the current state of the link.', isWord(state)),
        labels: { state },
      })),
      ...metricBy('direction', 'site_lag_seconds', 'Writes older than this have crossed the link. +Inf if unknown.', {
        out: 'lag_out_ms',
        in: 'lag_in_ms',
      }).map((row) => ({ ...row, read: ageFromMs })),
      metric(
        'site_verified_age_seconds',
        'verified_ms_ago',
        'Age of the last full exchange. +Inf if unknown.',
        ageFromMs,
      ),
      metric('site_clock_skew_seconds', 'skew_ms', "How far the other site's clock is ahead, at least.", fromMs),
      metric('site_dirty_partitions', 'dirty_partitions', 'Partitions that this node must compare with the site.'),
      metric('site_log_bytes', 'log_bytes', 'Memory used by changes that this node has yet to send.'),
      metric('site_sent_rows_total', 'rows_sent', 'Rows that this node sent to the site.'),
      metric('site_sent_bytes_total', 'bytes_sent', 'Size of the rows that this node sent to the site.'),
      metric('site_refused_rows_total', 'rows_refused', 'Rows from this node that the site refused.'),
      metric('site_received_rows_total', 'rows_received', 'Rows that this node received from the site.'),
    ],
  },
];
