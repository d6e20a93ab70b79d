/** A job is what runs as one step: an update, commands on one key, an `EXEC` or a script. */

import type { Failure } from '../failure.js';
import { Address } from '../ring/address.js';
import { NEVER_US } from '../wire/forward-stamp.js';
import { Tx } from './tx.js';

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
  const each = new Map<string, WantedKey>();
  for (const one of wanted) if (one.reads || !each.has(one.address.name)) each.set(one.address.name, one);
  return each.size === wanted.length ? wanted : [...each.values()];
}

/** Whose jobs these are. The jobs of one client take effect in order on each key. */
export interface JobClient {
  /** How many of its jobs have run in a tick's batch that has not ended. */
  uncommittedJobs: number;
}

const NO_KEYS: readonly WantedKey[] = [];

export abstract class Job {
  /** The key of a job that must run at that key's leader. Undefined for a program, which locks its keys wherever they are led. */
  abstract readonly address: Address | undefined;
  /** The keys to lock first, with those that earlier runs have missed. */
  keys = NO_KEYS;
  client: JobClient | undefined;
  /** Whether it may use undeclared keys. It then runs after all earlier such jobs of its client. */
  mayNeedMore = false;
  /** It must not start after this time on the monotonic clock, because its origin may have sent it elsewhere. */
  notAfterUs = NEVER_US;
  /** Whether it takes so long that no other job should share its batch. */
  isLong = false;
  /** `run`: it has run, and its batch has not rolled it back. */
  state: 'waiting' | 'run' | 'ended' = 'waiting';
  runs = 0;
  misses = 0;
  retries = 0;

  /** Must call `tx.end()`, at once or after a pause. It may be rolled back and run again; only the last run counts. */
  abstract run(tx: Tx): void;

  /** Is called once: after the commit, or with the reason why the job has not run or may not have taken effect. */
  protected abstract ended(failure: Failure | undefined): void;

  /** It has run, and will not end soon. */
  takesLong(): void {
    this.notAfterUs = NEVER_US;
  }

  end(failure: Failure | undefined): void {
    if (this.state === 'ended') return;
    this.state = 'ended';
    this.ended(failure);
  }

  addKeys(addresses: readonly Address[]): void {
    if (addresses.length > 0) this.keys = eachOnce([...this.keys, ...addresses.map(toRead)]);
  }
}

export function toRead(address: Address): WantedKey {
  return { address, reads: true };
}
