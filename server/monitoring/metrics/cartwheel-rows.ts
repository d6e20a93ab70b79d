/** The metrics that Redis has no name for. A name that ends in `_total` is a counter's. */
import { type FieldRow, fromMs, fromUs, isWord, type MetricRow, type Reading } from './metric-row.js';

/** `name` stands behind `cartwheel_`. */
function one(name: string, field: string, help: string, read?: Reading): FieldRow {
  const type = name.endsWith('_total') ? 'counter' : 'gauge';
  return { field, name: `cartwheel_${name}`, type, help, ...(read && { read }) };
}

/** One metric of several fields: `fields` has the field for each value of `label`. */
function by(label: string, name: string, help: string, fields: Readonly<Record<string, string>>): FieldRow[] {
  return Object.entries(fields).map(([value, field]) => ({ ...one(name, field, help), labels: { [label]: value } }));
}

/** Fields whose names end in the values of the label. */
function endings(prefix: string, ...values: readonly string[]): Record<string, string> {
  return Object.fromEntries(values.map((value) => [value, prefix + value]));
}

const MEMBERS: readonly MetricRow[] = [
  {
    name: 'cartwheel_node_info',
    type: 'gauge',
    help: 'What the node is.',
    facts: { node_id: 'node_id', zone: 'zone', version: 'cartwheel_version', state: 'membership_state' },
  },
  one('nodes', 'nodes', 'Members of the cluster.'),
  one('nodes_reachable', 'nodes_reachable', 'Members that this node reaches, with itself.'),
  one('nodes_leaving', 'members_leaving', 'Nodes that hand over their data.'),
  one('nodes_with_other_keyspaces', 'keyspaces_differ', 'Nodes whose keyspaces are not those of this node.'),
  one('slots_without_quorum', 'slots_without_quorum', 'Slots for which this node reaches too few nodes to write.'),
  {
    fields: /^peer\d+$/,
    // A node that replaces another may have its address.
    labels: (_, pairs) => ({ peer: `${pairs.get('host')}:${pairs.get('port')}`, peer_id: pairs.get('id') ?? '' }),
    values: [
      one('peer_reachable', 'state', '1 if this node reaches that one.', isWord('reachable')),
      one('peer_changes_total', 'changes', 'How often that node became reachable or unreachable.'),
      one('peer_round_trip_p99_seconds', 'p99_usec', 'The p99 of recent requests to that node.', fromUs),
    ],
  },
  one('clock_right', 'clock', "1 if the machine's clock agrees with those of most nodes.", isWord('right')),
  one('clock_ahead_seconds', 'clock_ahead_ms', "How far the machine's clock is ahead of the cluster's.", fromMs),
  one('clock_drift_refusals_total', 'clock_drift_refusals', 'Versions that were refused as too far in the future.'),
];

const REQUESTS: readonly MetricRow[] = [
  ...by('operation', 'quorum_failures_total', 'Operations that too few replicas answered.', {
    read: 'read_quorum_failures',
    write: 'write_quorum_failures',
  }),
  ...by('operation', 'coordinated_total', 'Operations that this node coordinated.', {
    get: 'coordinated_gets',
    put: 'coordinated_puts',
    modify: 'coordinated_modifies',
  }),
  ...by('versions', 'reads_total', 'Reads by the versions that they found. Two or more are siblings.', {
    0: 'reads_no_version',
    1: 'reads_one_version',
    2: 'reads_two_versions',
    3: 'reads_three_versions',
    '4+': 'reads_four_or_more_versions',
  }),
  ...by('operation', 'hedged_total', 'Operations that asked a further node, because one was slow.', {
    read: 'hedged_reads',
    write: 'hedged_puts',
  }),
  one('forwarded_total', 'forwarded', 'Operations that this node passed on to their coordinator.'),
  one('run_again_total', 'run_again', 'Operations that were run again, because their coordinator failed.'),
  one('stand_in_writes_total', 'stand_ins', 'Copies that went to another node in place of a primary.'),
  one('batches_committed_total', 'batches_committed', 'Batches that this leader has committed.'),
  one('batches_refused_total', 'batches_refused', 'Batches that no replica has accepted.'),
  one('outcomes_recovered_total', 'outcomes_recovered', 'Lost replies of leaders whose outcome was found out.'),
  one('outcomes_unknown_total', 'outcomes_unknown', 'Lost replies of leaders whose outcome stayed unknown.'),
  one('prefix_claims_total', 'prefix_claims', 'Key prefixes whose leadership this node has claimed.'),
  one('prefix_releases_total', 'prefix_releases', 'Claimed key prefixes that this node has released.'),
  one('transactions_total', 'transactions', 'Transactions, scripts and other steps on several keys.'),
  one('transactions_run_again_total', 'transactions_run_again', 'How often a transaction began anew.'),
  one('transactions_given_up_total', 'transactions_given_up', 'Transactions that waited for their keys in vain.'),
  one('transactions_sent_total', 'transactions_sent', 'Scripts that were forwarded to the leader of their keys.'),
  one('writes_under_way_bytes', 'writes_under_way_bytes', 'Writes that replicas have yet to answer.'),
  one('waiting_writes', 'waiting_writes', 'Writes of clients that wait for room.'),
  one('waiting_writes_refused_total', 'waiting_writes_refused', 'Writes that waited for room in vain.'),
  one('loop_delay_seconds', 'loop_delay_usec_last_seconds', 'How late the node has lately come to its work.', fromUs),
];

const HEALING: readonly MetricRow[] = [
  one('hints_pending', 'hints_pending', 'Writes that this node keeps for others.'),
  one('hints_pending_bytes', 'hints_pending_bytes', 'The size of the hints that this node keeps.'),
  one('hints_kept_total', 'hints_kept', 'Hints that this node began to keep.'),
  one('hints_delivered_total', 'hints_delivered', 'Hints that reached their node.'),
  ...by(
    'reason',
    'hints_dropped_total',
    'Hints that were given up. Comparisons repair their keys.',
    endings('hints_dropped_', 'full', 'old', 'stranger', 'gone', 'leaving'),
  ),
  one('catching_up', 'catching_up', '1 until a node that was away has compared its keys with others.'),
  one('read_repairs_total', 'read_repairs', 'Stale copies that reads have repaired.'),
  one('exchanges_total', 'exchanges', 'Comparisons with other nodes that this one began.'),
  one('exchanges_broken_off_total', 'exchanges_broken_off', 'Comparisons that did not come to their end.'),
  ...by(
    'direction',
    'exchange_keys_total',
    'Keys that comparisons repaired there (pushed) and here (pulled).',
    endings('exchange_keys_', 'pushed', 'pulled'),
  ),
  one('partitions_unsettled', 'partitions_unsettled', 'Partitions that wait for a comparison with some node.'),
  one('tombstones_pending', 'tombstones_pending', 'Deletions that are not yet forgotten.'),
  one('reaped_keys_total', 'reaped_keys', 'Deleted and expired keys that were forgotten.'),
  one('background_share_ratio', 'background_share', 'The share of the time that background work may take.'),
];

const TRANSFERS: readonly MetricRow[] = [
  one('partitions', 'partitions', 'Partitions of the ring.'),
  one('partitions_held', 'partitions_held', 'Partitions of which this node has a copy.'),
  one('partitions_to_receive', 'partitions_to_receive', 'Partitions that this node has yet to receive.'),
  one('partitions_to_hand_over', 'partitions_to_hand_over', 'Partitions that this node has yet to hand over.'),
  ...by(
    'direction',
    'transfer_keys_total',
    'Keys of partitions that moved.',
    endings('transfer_keys_', 'received', 'sent'),
  ),
  ...by(
    'direction',
    'transfer_bytes_total',
    'Bytes of partitions that moved.',
    endings('transfer_bytes_', 'received', 'sent'),
  ),
  one('transfers_broken_off_total', 'transfer_pulls_broken_off', 'Transfers that were interrupted and went on.'),
];

const STORE: readonly MetricRow[] = [
  one('disk_free_bytes', 'store_disk_free_bytes', 'Free room on the disk of the data folder.'),
  one('disk_size_bytes', 'store_disk_size_bytes', 'The size of the disk of the data folder.'),
  one('disk_nearly_full', 'store_disk_nearly_full', '1 while the node refuses writes that need more room.'),
  one('data_bytes', 'data_bytes', 'The size of the data that this node holds.'),
  one('store_failures_total', 'store_failures', 'Reads and writes that the store has failed.'),
  one('store_dirty_bytes', 'store_dirty_bytes', 'Writes that are not yet in the store.'),
  one('store_journal_bytes', 'store_journal_bytes', 'The size of the journal.'),
  one('store_batches_total', 'store_batches', 'Batches that were written to the store.'),
  one('cached_objects', 'cached_objects', 'Objects that are in memory.'),
  one('cached_bytes', 'cached_bytes', 'The memory that these objects take.'),
  one('cached_max_bytes', 'cached_bytes_max', 'The memory that they may take.'),
  one('cache_evictions_total', 'cache_evictions', 'Objects that left the memory, and stay on the disk.'),
];

const TLS: readonly MetricRow[] = [
  ...by('link', 'tls_certificate_expiry_timestamp_seconds', 'When the certificate ends, in UNIX time.', {
    clients: 'tls_certificate_not_after',
    cluster: 'tls_cluster_certificate_not_after',
  }),
  ...by('link', 'tls_handshakes_failed_total', 'Handshakes that failed.', {
    clients: 'tls_handshakes_failed',
    cluster: 'tls_cluster_handshakes_failed',
  }),
  one('tls_reloads_failed_total', 'tls_reloads_failed', 'How often changed files of TLS could not be used.'),
];

export const CARTWHEEL_ROWS: readonly MetricRow[] = [
  ...MEMBERS,
  ...REQUESTS,
  ...HEALING,
  ...TRANSFERS,
  ...STORE,
  ...TLS,
];
