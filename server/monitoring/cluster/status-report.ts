/**
 * The JSON reply of `DYNAMO STATUS`, which extends the output of `cartwheel status --json`. The web console imports
 * this file.
 */
import type { ClusterStatus } from '../status/status-fields.js';

export interface StatusReport extends ClusterStatus {
  /** The suggested fix for each entry of `faults`, in the same order. */
  readonly remedies: readonly string[];
  readonly ring: RingReport;
  /** The view of each responding node, by node id. */
  readonly views: Readonly<Record<string, NodeView>>;
}

/** The ring of the default keyspace, as seen by the queried node. */
export interface RingReport {
  /** For each partition, the index in `nodes` of the node that owns its token. */
  readonly owners: readonly number[];
  /** Partitions that have not yet moved to their target nodes. */
  readonly moving: readonly number[];
  /** Partitions with fewer than N complete copies, in any keyspace. */
  readonly short: readonly number[];
}

export interface NodeView {
  /** Ids of the nodes that this node cannot reach. */
  readonly unreached: readonly string[];
  /** Number of pending hints per target node. */
  readonly hints: readonly { readonly node: string; readonly count: number }[];
  readonly commandsPerSecond: number;
  readonly clients: number;
  /** 0 if the node serves no console. */
  readonly consolePort: number;
  /** Keys repaired by read repair and anti-entropy since the node started. */
  readonly repaired: number;
  /** Present only if the node has search indexes. */
  readonly search?: SearchView;
}

/** A node's part of all search indexes. */
export interface SearchView {
  readonly documents: number;
  readonly bytes: number;
  readonly bytesMax: number;
  /** Changed keys that are not indexed yet. */
  readonly backlog: number;
  /** Numbers of indexes that are being built, and that do not fit in `bytesMax`. */
  readonly building: number;
  readonly overLimit: number;
}
