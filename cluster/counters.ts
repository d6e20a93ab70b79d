/**
 * Coordinator counters since startup or the last reset. The property names are fields in the `dynamo` and `healing`
 * sections of `INFO`.
 */
export class Counters {
  /** Gets by the number of siblings that they found (Dynamo §6.3). */
  reads_no_version = 0;
  reads_one_version = 0;
  reads_two_versions = 0;
  reads_three_versions = 0;
  reads_four_or_more_versions = 0;
  coordinated_gets = 0;
  coordinated_puts = 0;
  coordinated_modifies = 0;
  forwarded = 0;
  forwarded_here = 0;
  /** Operations retried on another node because their coordinator became unreachable or its store failed. */
  run_again = 0;
  /** Forwarded operations that arrived too late and were not run. */
  late_forwards = 0;
  /** Forwarded requests whose reply was lost, split by whether their outcome could be recovered. */
  outcomes_recovered = 0;
  outcomes_unknown = 0;
  /** Batches led by this node that committed, and batches that no replica accepted. */
  batches_committed = 0;
  batches_refused = 0;
  /** Objects sent to a fallback instead of a primary. */
  stand_ins = 0;
  /** Gets that this node answered alone, as the holder of a lease, and leases that it has recalled from other nodes. */
  leased_reads = 0;
  lease_recalls = 0;
  hedged_reads = 0;
  /** Puts also sent to a second coordinator because the first did not respond in time. */
  hedged_puts = 0;
  /**
   * Transactions and other multi-key operations started on this node; reruns because they needed more keys or lost a
   * leader; and aborts because their keys stayed locked for too long.
   */
  transactions = 0;
  transactions_run_again = 0;
  transactions_given_up = 0;
  /** Scripts of this node's clients that were forwarded to the leader of their keys, and not declined. */
  transactions_sent = 0;
  /** Transactions that this node resolved as a leader of their keys after their origin node failed. */
  transactions_resolved = 0;
  /** Key prefixes whose leadership this node has claimed, and those that it has released while it was eligible. */
  prefix_claims = 0;
  prefix_releases = 0;
  /** Strict keys whose siblings, left from before they became strict, were reduced to the newest one. */
  strict_siblings_settled = 0;
  read_repairs = 0;
  read_quorum_failures = 0;
  write_quorum_failures = 0;
  /**
   * Hints that this node stored, delivered or dropped. Drop reasons: hint memory full, hint too old, unknown target
   * node, object gone, node leaving.
   */
  hints_kept = 0;
  hints_delivered = 0;
  hints_dropped_full = 0;
  hints_dropped_old = 0;
  hints_dropped_stranger = 0;
  hints_dropped_gone = 0;
  hints_dropped_leaving = 0;
  /** Orphans (fallback copies without a hint) that this node handed off to W of their primaries. */
  orphans_handed_over = 0;
  /** Orphans dropped because the key has since been deleted and its tombstone reaped. */
  orphans_forgotten = 0;
  /** Keys reaped on this node: deleted or expired for longer than the grace period, and replicated to all primaries. */
  reaped_keys = 0;
  /**
   * Anti-entropy exchanges started by this node, by result; keys repaired on the peer and locally; Merkle tree bytes
   * used to find them.
   */
  exchanges = 0;
  exchanges_broken_off = 0;
  exchange_keys_pushed = 0;
  exchange_keys_pulled = 0;
  exchange_tree_bytes = 0;
  /**
   * Partitions (counted once per N) that this node fully received or released, and pulls that were interrupted and
   * resumed.
   */
  transfer_partitions_received = 0;
  transfer_partitions_retired = 0;
  transfer_pulls_broken_off = 0;
  /** Partitions (counted once per N) that this node took over after all their copies were lost. */
  transfer_partitions_lost = 0;
  /** Rows received and sent during rebalancing, and rows dropped because their new owners have them. */
  transfer_keys_received = 0;
  transfer_bytes_received = 0;
  transfer_keys_sent = 0;
  transfer_bytes_sent = 0;
  transfer_keys_dropped = 0;
  /**
   * Local keys that were removed or lost siblings in a database flush; `FLUSHDB`, `FLUSHALL` and `SWAPDB` calls run on
   * this node.
   */
  flushed_keys = 0;
  flushes = 0;
  database_swaps = 0;
  clock_truncations = 0;
  clock_drift_refusals = 0;
  #driftLoggedUs = Number.NEGATIVE_INFINITY;

  /** Records a get that found `siblings` versions. */
  recordVersions(siblings: number): void {
    if (siblings === 1) this.reads_one_version++;
    else if (siblings === 0) this.reads_no_version++;
    else if (siblings === 2) this.reads_two_versions++;
    else if (siblings === 3) this.reads_three_versions++;
    else this.reads_four_or_more_versions++;
  }

  /** Counts a rejection for clock drift. Returns whether to log it, which is at most once per `periodUs`. */
  recordDriftRefusal(nowUs: number, periodUs: number): boolean {
    this.clock_drift_refusals++;
    if (nowUs - this.#driftLoggedUs < periodUs) return false;
    this.#driftLoggedUs = nowUs;
    return true;
  }

  /** Resets all counters to zero (`CONFIG RESETSTAT`). */
  reset(): void {
    Object.assign(this, new Counters());
  }
}
