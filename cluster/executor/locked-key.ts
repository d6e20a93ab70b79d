/** Lock requests to a key's leader, the leader's grants, and the failures that it may return. */

import { conflict, type Failure } from '../failure.js';
import type { Address } from '../ring/address.js';
import type { Extent } from '../storage/counts/collection-counts.js';
import type { Summary } from '../storage/counts/tally.js';
import type { Element } from '../storage/replica/elements.js';
import type { ObjectBytes } from '../versioning/codec.js';
import type { Dot, VersionVector } from '../versioning/object.js';

/** A key that a job wants locked. */
export interface WantedKey {
  readonly address: Address;
  /** False if the key is only overwritten, which needs no quorum read. */
  readonly reads: boolean;
  /** The key is predicted rather than declared, so the job may not need it. It is locked only if it is free. */
  readonly isGuess?: boolean;
  /** The job does not write the key, so `WAIT` ignores it. */
  readonly isReadOnly?: boolean;
}

/** Removes duplicate keys. A key is read if any of its entries reads it. */
export function dedupeKeys(wanted: readonly WantedKey[]): readonly WantedKey[] {
  if (wanted.length < 2) return wanted;
  const each = new Map<string, WantedKey>();
  addDistinct(each, wanted);
  return each.size === wanted.length ? wanted : [...each.values()];
}

export function addDistinct(each: Map<string, WantedKey>, wanted: readonly WantedKey[]): void {
  for (const one of wanted) if (one.reads || !each.has(one.address.name)) each.set(one.address.name, one);
}

/** The order in which a leader's keys are locked. */
export function byName(a: WantedKey, b: WantedKey): number {
  return a.address.name < b.address.name ? -1 : 1;
}

/** Returns the distinct keys of all these jobs. */
export function keysOf(jobs: readonly { readonly keys: readonly WantedKey[] }[]): readonly WantedKey[] {
  const all: WantedKey[] = [];
  // `flatMap` is many times slower.
  for (const { keys } of jobs) for (const key of keys) all.push(key);
  return dedupeKeys(all);
}

export function toRead(address: Address): WantedKey {
  return { address, reads: true };
}

/** This node is not the key's leader, and has done nothing. */
export const NOT_LEADER: Failure = conflict('NotLeader');

/** A leader failed or changed before anything was written, so the batch can be retried. */
export const LEADER_GONE: Failure = conflict('LeaderGone');

/** The key has been locked for too long. The job did not run, and its origin resends it. */
export const KEY_BUSY: Failure = conflict('KeyBusy');

/** A key to lock at its leader. */
export interface LockRequest extends WantedKey {
  readonly isStrict?: boolean;
  /**
   * Requests the summary of a many-row collection. With 'asked', the origin node is not a replica, and also needs the
   * clock and extent of the rows.
   */
  readonly rows?: 'own' | 'asked' | undefined;
}

/** The state of a key after its leader has locked and read it. */
export interface LockedKey {
  readonly address: Address;
  readonly object: ObjectBytes | null;
  /** 8 bytes: the leader's actor for the key. Only the holder of the lock may use it. */
  readonly actor: Buffer;
  /** The epoch of a missing key. Undefined if the leader cannot know that the key is missing. */
  readonly absentOrigin: Dot | undefined;
  /** Set if the quorum read failed. `object` is then only the leader's local version. */
  readonly readFailure?: Failure | undefined;
  readonly summary?: Summary | undefined;
  readonly atLeader?: RowsAtLeader | undefined;
  /** Set if the leader is another node, whose disk is nearly full. */
  readonly isLeaderFull?: true;
  /** Set if other nodes may hold elements that the leader lacks. */
  readonly mayLackRows?: true;
}

export interface RowsAtLeader {
  readonly clock: VersionVector;
  readonly extent: Extent | undefined;
  /** Set for a list, unless the rows are too large. */
  readonly ends?: ListEnds | undefined;
}

export interface ListEnds {
  /** The outermost visible rows, from the outside in. */
  readonly front: readonly Element[];
  readonly back: readonly Element[];
  /** All rows beyond them, such as tombstones. Undefined if there are many. */
  readonly before: readonly Element[] | undefined;
  readonly after: readonly Element[] | undefined;
}

/**
 * All dots that the leader has issued for these keys are below `counter`. `epochConfig` is set for strict keys; see
 * `StrictGrant`.
 */
export interface Granted {
  readonly counter: number;
  readonly keys: readonly LockedKey[];
  readonly epochConfig?: Buffer | undefined;
  /** The wall clock of another node when it sent this grant. */
  readonly nowMs?: number;
}
