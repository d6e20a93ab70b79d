/** What `DYNAMO STATUS` answers, as JSON: the fields of `cartwheel status --json`, and these. The console's page imports this file. */
import type { ClusterStatus } from '../status/status-fields.js';

export interface StatusReport extends ClusterStatus {
  /** What to do about each of `faults`, in the same order. */
  readonly remedies: readonly string[];
  readonly ring: RingReport;
  /** Of each node that answered, by its id. */
  readonly views: Readonly<Record<string, NodeView>>;
}

/** For keys of the default keyspace, as the asked node sees it. */
export interface RingReport {
  /** For each partition, the index in `nodes` of the node whose token it has. */
  readonly owners: readonly number[];
  /** Partitions that are not yet held by the nodes that should hold them. */
  readonly moving: readonly number[];
  /** Partitions of which a primary can't be reached. */
  readonly short: readonly number[];
}

export interface NodeView {
  /** Ids of the nodes that it does not reach. */
  readonly unreached: readonly string[];
  /** For whom it keeps how many writes. */
  readonly hints: readonly { readonly node: string; readonly count: number }[];
  readonly commandsPerSecond: number;
  readonly clients: number;
  /** 0: it serves no console. */
  readonly consolePort: number;
  /** Since its start: keys that reads and comparisons have repaired. */
  readonly repaired: number;
}
