/** What is asked of a key's leader, what the leader grants, and why it may not. */

import type { Failure } from '../failure.js';
import type { Address } from '../ring/address.js';
import type { Extent } from '../storage/counts/collections.js';
import type { Summary } from '../storage/counts/tally.js';
import type { ObjectBytes } from '../versioning/codec.js';
import type { Dot, VersionVector } from '../versioning/object.js';

/** A key that a job wants locked. */
export interface WantedKey {
  readonly address: Address;
  /** False: it is only overwritten, so no quorum is read. */
  readonly reads: boolean;
  /** The job does not declare it, and may not need it. It is only locked if it is free. */
  readonly isGuess?: boolean;
}

/** Each key once. It is read if any entry reads it. */
export function eachOnce(wanted: readonly WantedKey[]): readonly WantedKey[] {
  if (wanted.length < 2) return wanted;
  const each = new Map<string, WantedKey>();
  for (const one of wanted) if (one.reads || !each.has(one.address.name)) each.set(one.address.name, one);
  return each.size === wanted.length ? wanted : [...each.values()];
}

/** As `eachOnce`, for the keys of all these jobs. */
export function keysOf(jobs: readonly { readonly keys: readonly WantedKey[] }[]): readonly WantedKey[] {
  const all: WantedKey[] = [];
  // `flatMap` is many times slower.
  for (const { keys } of jobs) for (const key of keys) all.push(key);
  return eachOnce(all);
}

export function toRead(address: Address): WantedKey {
  return { address, reads: true };
}

/** This node is not the key's leader, and has done nothing. */
export const NOT_LEADER = { code: 'Overloaded', reason: 'another node leads the key' } as const satisfies Failure;

// Other nodes compare the next two reasons as strings.

/** A leader has gone before anything was written, so the batch can be retried. */
export const LEADER_GONE = {
  code: 'Overloaded',
  reason: 'the nodes that lead its keys keep going away',
} as const satisfies Failure;

/** The key has been locked for long. The job has not run, and its origin sends it again. */
export const KEY_BUSY = { code: 'Overloaded', reason: 'a large collection is being read' } as const satisfies Failure;

export function hasReason(failure: Failure | undefined, { reason }: { readonly reason: string }): boolean {
  return failure !== undefined && 'reason' in failure && failure.reason === reason;
}

/** A key to lock at its leader. */
export interface LockRequest extends WantedKey {
  readonly isStrict?: boolean;
  /** Asks for the summary of a many-row collection. With `asked`, the batch's node is no replica, and also needs its clock and extent. */
  readonly rows?: 'own' | 'asked' | undefined;
}

/** A key as its leader has locked and read it. */
export interface LockedKey {
  readonly address: Address;
  readonly object: ObjectBytes | null;
  /** 8 bytes: the leader's actor for the key. Only the holder of the lock may use it. */
  readonly actor: Buffer;
  /** The epoch of a missing key. Undefined if the leader cannot know that the key is missing. */
  readonly absentEpoch: Dot | undefined;
  /** The quorum read has failed, and `object` is only what the leader holds. */
  readonly readFailure?: Failure | undefined;
  readonly summary?: Summary | undefined;
  readonly atLead?: RowsAtLeader | undefined;
}

export interface RowsAtLeader {
  readonly clock: VersionVector;
  readonly extent: Extent | undefined;
}

/** All dots that the leader has minted for these keys are below `counter`. `terms` is set for strict keys: see `KeysGiven`. */
export interface Granted {
  readonly counter: number;
  readonly keys: readonly LockedKey[];
  readonly terms?: Buffer | undefined;
}
