/** What `replicate` is given, and what it answers. */
import type { Failure } from '../failure.js';
import type { Address } from '../ring/address.js';
import type { NodeId } from '../ring/ring.js';
import type { ObjectBytes } from '../version/codec.js';
import type { Written } from '../version/encoded.js';
import type { VersionVector } from '../version/object.js';

/** One row of a write. */
export interface RowPut {
  readonly address: Address;
  /** What the writer has seen. Undefined: all that the coordinator has. */
  readonly context: VersionVector | undefined;
  /** One value, or several that stand beside each other as siblings. */
  readonly written: readonly Written[];
  /** If given, no new value is written, but this object, which is final, is merged into what the replicas hold. */
  readonly made?: ObjectBytes | undefined;
  /** What a quorum holds. It is joined with this node's object first, which must be in memory. */
  readonly base?: ObjectBytes | null;
  /** See `ChangeOutcome.datedBackUs`. */
  readonly datedBackUs?: number | undefined;
}

/** How rows are written, beside what their keyspaces say. */
export interface Policy {
  /** This node writes as the lead of the keys. A replica that knows of another lead refuses them. */
  readonly asLeader?: boolean;
  /** Others get the `made` objects even if this node has no room for them. Whoever says so has this node mint under a new actor then. */
  readonly isDue?: boolean;
  /** The `made` objects need not reach a store together. They are as safe as this says, or as their keyspace does if that is safer. */
  readonly loose?: 'log' | 'fsync';
  /** All rows are `made`, and go to the others as they are. The own replica merges them as those do, and is waited for. */
  readonly merges?: boolean;
  /** This primary has the `made` objects already. It counts as if it had acknowledged. */
  readonly heldBy?: NodeId;
  /** Only the own replica is written. Whoever hears of the end sends the objects to the others. */
  readonly onlyHere?: boolean;
  /** For one row: asks the others whether they hold more than this node. All must be primaries that `comparesPuts`. */
  readonly compares?: boolean;
  /** No write may begin after this time on the monotonic clock. */
  readonly notAfterUs?: number;
  /** `done` reads the objects only during its call. So the memory of a long one is used again. */
  readonly reusesMemory?: boolean;
  /** Takes over rows if the own store has failed before anything was sent. Without it, that is the failure of the write. */
  readonly elsewhere?: (rows: readonly RowPut[], storeFailure: Failure, done: ReplicateDone) => void;
}

/**
 * `objects`: what the coordinator holds now of each row, in their order. After a failure some may be missing. `isAgreed`, for a
 * write that `compares`: a read of R replicas before it would have found no more than this node had.
 */
export type ReplicateDone = (failure: Failure | undefined, objects: readonly ObjectBytes[], isAgreed?: boolean) => void;

/** A row that merges `made`, which is final, into what the replicas hold. */
export function madeRow(address: Address, made: ObjectBytes): RowPut {
  return { address, context: undefined, written: [], made };
}

/** For the rows of a new collection. Nothing rejects. */
export interface RowsToWrite {
  /** All writes of the rows that are under the key, also of those that a deleted collection has left. */
  seen(): Promise<VersionVector | Failure>;
  /** `rows` are made. */
  put(rows: readonly RowPut[], loose: Policy['loose']): Promise<Failure | undefined>;
}
