/** The arguments and the result of `replicate`. */
import type { Failure } from '../failure.js';
import type { Address } from '../ring/address.js';
import type { ObjectBytes, Written } from '../versioning/codec.js';
import type { VersionVector } from '../versioning/object.js';
import type { Peer } from '../wire/peer.js';

/** One row of a write. */
export interface RowPut {
  readonly address: Address;
  /**
   * The causal context: the versions that this write supersedes. If undefined, it supersedes all versions at the
   * coordinator.
   */
  readonly context: VersionVector | undefined;
  /** One value, or several that become siblings. Only a single value may have a relative TTL. */
  readonly written: readonly Written[];
  /** An already versioned object. If set, replicas merge it and no new version is created. */
  readonly final?: ObjectBytes | undefined;
}

/** How rows are written, in addition to the settings of their keyspaces. */
export interface Policy {
  /** This node writes as the leader of the keys. A replica that knows it to be ineligible rejects them. */
  readonly asLeader?: boolean;
  /**
   * Send the `final` objects to other replicas even if the local store is full. The caller must then switch this node
   * to a new actor.
   */
  readonly mustReplicate?: boolean;
  /** Only with `merges`: the minimum durability of a bulk write. */
  readonly bulkDurability?: 'log' | 'fsync';
  /**
   * All rows have `final` objects, which are sent unchanged. The local replica merges them too, and the write waits for
   * it.
   */
  readonly merges?: boolean;
  /** Only with `merges`: see `RowGroup`. */
  readonly isFromLink?: boolean;
  /** The `final` objects may be stored one by one, so a crash can leave only some of them. */
  readonly isSeparable?: boolean;
  /** Called when the local replica has accepted `count` rows, before the write is acknowledged. */
  readonly storedLocally?: (count: number) => void;
  /**
   * A primary that is sent nothing, and counts as having acknowledged. The caller must pass it the objects, and only
   * that node may report success, once it has stored them.
   */
  readonly lastReplica?: Peer | undefined;
  /** Called with a single row's new object when the local replica has accepted it, before it is sent anywhere. */
  readonly versioned?: ((object: ObjectBytes) => void) | undefined;
  /** No write may begin after this time on the monotonic clock. */
  readonly notAfterUs?: number;
  /** `done` does not retain the objects, so the buffer of a large object can be reused. */
  readonly reusesMemory?: boolean;
  /** Takes over the rows if the local store fails before anything was sent. If unset, the write fails. */
  readonly onStoreFailure?: (rows: readonly RowPut[], storeFailure: Failure, done: ReplicateDone) => void;
}

/**
 * `objects` holds the coordinator's new version of each row, in row order. It is empty if nothing was sent or the rows
 * needed several writes.
 */
export type ReplicateDone = (failure: Failure | undefined, objects: readonly ObjectBytes[]) => void;

/** Creates a row that merges an already versioned object into the replicas. */
export function finalRow(address: Address, final: ObjectBytes): RowPut {
  return { address, context: undefined, written: [], final };
}

/** Reducer that adds the size of the row's values to `sum`. */
export function addValueBytes(sum: number, { written, final }: RowPut): number {
  let bytes = sum + (final?.length ?? 0);
  for (const { value } of written) bytes += value.length;
  return bytes;
}

/** Writes the rows of a new collection. The promises resolve with failures and never reject. */
export interface RowsToWrite {
  /** Returns a version vector that covers all rows under the key, including leftovers of a deleted collection. */
  seen(): Promise<VersionVector | Failure>;
  /** Every row must have a `final` object. */
  put(rows: readonly RowPut[], bulkDurability: Policy['bulkDurability']): Promise<Failure | undefined>;
}
