/** Counts of the coordinator since the start or the last reset, for the sections `dynamo` and `healing` of `INFO`. */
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
  /** Operations that were run again by another node, because their coordinator went away or its store failed. */
  run_again = 0;
  /** Forwarded operations that arrived too late and were not run. */
  late_forwards = 0;
  /** Forwarded requests whose reply was lost, by whether their outcome could be found out. */
  outcomes_recovered = 0;
  outcomes_unknown = 0;
  /** Batches of this leader that committed, and that no replica accepted. */
  batches_committed = 0;
  batches_refused = 0;
  /** Objects that were sent to another node in place of a primary. */
  stand_ins = 0;
  hedged_reads = 0;
  /** Puts that a second node ran too, because the first coordinator was silent. */
  hedged_puts = 0;
  /**
   * Transactions and other operations on several keys that began at this node; how often one began anew, because it needed
   * more keys or a lead went away; and those that ended because others had the keys for too long.
   */
  transactions = 0;
  transactions_run_again = 0;
  transactions_given_up = 0;
  /** Scripts of this node's clients that were forwarded to the leader of their keys, and not declined. */
  transactions_sent = 0;
  /** Transactions that this node ended as a lead of their keys, because their own nodes had gone. */
  transactions_resolved = 0;
  /** Key prefixes whose leadership this node has claimed, and those that it has released while it was eligible. */
  prefix_claims = 0;
  prefix_releases = 0;
  /** Strict keys that had siblings from the time before, of which only the newest was kept. */
  strict_siblings_settled = 0;
  read_repairs = 0;
  read_quorum_failures = 0;
  write_quorum_failures = 0;
  /**
   * Hints that this node began to keep, delivered, or dropped: no room, too old, unknown node, object gone, node
   * leaves.
   */
  hints_kept = 0;
  hints_delivered = 0;
  hints_dropped_full = 0;
  hints_dropped_old = 0;
  hints_dropped_stranger = 0;
  hints_dropped_gone = 0;
  hints_dropped_leaving = 0;
  /** Copies without a hint that this node has handed to W of their primaries. */
  orphans_handed_over = 0;
  /** Copies without a hint that were dropped, because the key has been deleted and forgotten since. */
  orphans_forgotten = 0;
  /** Keys that were reaped here: deleted or expired for longer than the grace, and held by all primaries. */
  reaped_keys = 0;
  /** Exchanges that this node began, by result; keys that they repaired there and here; bytes needed to find these. */
  exchanges = 0;
  exchanges_broken_off = 0;
  exchange_keys_pushed = 0;
  exchange_keys_pulled = 0;
  exchange_tree_bytes = 0;
  /**
   * Partitions (once for each N) that this node received completely, and that it gave up; pulls that were interrupted
   * and continued.
   */
  transfer_partitions_received = 0;
  transfer_partitions_retired = 0;
  transfer_pulls_broken_off = 0;
  /** Rows that this node received and sent in transfers, and rows that it removed because their owners had them. */
  transfer_keys_received = 0;
  transfer_bytes_received = 0;
  transfer_keys_sent = 0;
  transfer_bytes_sent = 0;
  transfer_keys_dropped = 0;
  /**
   * Keys that were removed here, or lost siblings, because their database was flushed; `FLUSHDB`, `FLUSHALL` and
   * `SWAPDB` that ran here.
   */
  flushed_keys = 0;
  flushes = 0;
  database_swaps = 0;
  clock_truncations = 0;
  clock_drift_refusals = 0;
  #driftLoggedUs = Number.NEGATIVE_INFINITY;

  /** Notes that a get found `siblings` versions. */
  sawVersions(siblings: number): void {
    if (siblings === 1) this.reads_one_version++;
    else if (siblings === 0) this.reads_no_version++;
    else if (siblings === 2) this.reads_two_versions++;
    else if (siblings === 3) this.reads_three_versions++;
    else this.reads_four_or_more_versions++;
  }

  /** Counts a refusal at `nowUs`. Returns whether to log it, which is at most once in `periodUs`. */
  refusedDrift(nowUs: number, periodUs: number): boolean {
    this.clock_drift_refusals++;
    if (nowUs - this.#driftLoggedUs < periodUs) return false;
    this.#driftLoggedUs = nowUs;
    return true;
  }

  /** Back to zero (`CONFIG RESETSTAT`). */
  reset(): void {
    Object.assign(this, new Counters());
  }
}
