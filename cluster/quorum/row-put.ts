/** The arguments and the result of `replicate`. */
import type { Failure } from '../failure.js';
import type { Address } from '../ring/address.js';
import type { ObjectBytes } from '../versioning/codec.js';
import type { Written } from '../versioning/encoded.js';
import type { VersionVector } from '../versioning/object.js';

/** One row of a write. */
export interface RowPut {
  readonly address: Address;
  /** What the writer has seen. Undefined: all that the coordinator has. */
  readonly context: VersionVector | undefined;
  /** One value, or several that become siblings. */
  readonly written: readonly Written[];
  /** If given, no new value is written, but this object, which is final, is merged into what the replicas hold. */
  readonly made?: ObjectBytes | undefined;
}

/** How rows are written, in addition to the settings of their keyspaces. */
export interface Policy {
  /** This node writes as the leader of the keys. A replica that knows it to be ineligible rejects them. */
  readonly asLeader?: boolean;
  /** Other replicas get the `made` objects even if the local store is full. The caller must then switch this node to a new actor. */
  readonly isDue?: boolean;
  /** Only with `merges`: the minimum durability of a bulk write. */
  readonly loose?: 'log' | 'fsync';
  /** All rows are `made`, and go to the others as they are. The local replica merges them too, and the write waits for it. */
  readonly merges?: boolean;
  /** The `made` objects may reach the store one by one, so that a crash can leave only some of them. */
  readonly isSeparable?: boolean;
  /** Is called when the local replica has taken `count` of the rows, which is before the write is acknowledged. */
  readonly storedLocally?: (count: number) => void;
  /** No write may begin after this time on the monotonic clock. */
  readonly notAfterUs?: number;
  /** `done` reads the objects only during its call. So the memory of a long one is used again. */
  readonly reusesMemory?: boolean;
  /** Takes over rows if the local store has failed before anything was sent. Without it, that is the failure of the write. */
  readonly elsewhere?: (rows: readonly RowPut[], storeFailure: Failure, done: ReplicateDone) => void;
}

/**
 * `objects`: what the coordinator holds now of each row, in their order. Empty if nothing was sent, or if the rows took several writes.
 */
export type ReplicateDone = (failure: Failure | undefined, objects: readonly ObjectBytes[]) => void;

/** A row that merges `made`, which is final, into what the replicas hold. */
export function madeRow(address: Address, made: ObjectBytes): RowPut {
  return { address, context: undefined, written: [], made };
}

/** `sum` plus the bytes that the row writes. */
export function addValueBytes(sum: number, { written, made }: RowPut): number {
  let bytes = sum + (made?.length ?? 0);
  for (const { value } of written) bytes += value.length;
  return bytes;
}

/** For the rows of a new collection. Nothing rejects. */
export interface RowsToWrite {
  /** All writes of the rows that are under the key, also of those that a deleted collection has left. */
  seen(): Promise<VersionVector | Failure>;
  /** `rows` are made. */
  put(rows: readonly RowPut[], loose: Policy['loose']): Promise<Failure | undefined>;
}
