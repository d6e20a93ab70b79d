/** A job is the unit of atomic execution: an update, commands on one key, an `EXEC` or a script. */

import type { Failure } from '../failure.js';
import type { TrackedRequest } from '../quorum/batches/receipts.js';
import type { Address } from '../ring/address.js';
import { NEVER_US } from '../wire/forward-stamp.js';
import type { Peer } from '../wire/peer.js';
import type { Batch } from './batch.js';
import { SHARED_KEYS_MAX } from './limits.js';
import type { WantedKey } from './locked-key.js';
import { dedupeKeys, toRead } from './locked-key.js';
import type { Slot } from './slot.js';
import type { Tx } from './tx.js';

/** The client that submits jobs. A client's jobs take effect in order on each key. */
export interface JobClient {
  /** The number of this client's jobs that ran in a tick batch whose commit has not finished. */
  uncommittedJobs: number;
}

const NO_KEYS: readonly WantedKey[] = [];
const NO_SLOTS: readonly Slot[] = [];

export abstract class Job {
  /**
   * The key of a single-key job, which must run on that key's leader. Undefined for a program (a multi-key job), which
   * can lock keys at any leader.
   */
  abstract readonly address: Address | undefined;
  /** The keys to lock before running, including undeclared keys found by earlier runs. */
  keys = NO_KEYS;
  /** The keys that the latest run of a program has accessed. */
  used = NO_SLOTS;
  client: JobClient | undefined;
  /** Set if another node forwarded the job and may query its outcome. */
  request: TrackedRequest | undefined;
  /** Whether the job may use undeclared keys. If so, it runs after all earlier such jobs of its client. */
  mayNeedMore = false;
  /** Monotonic deadline for starting the job. After it, the origin may have resent the job elsewhere. */
  notAfterUs = NEVER_US;
  /** Whether the job is slow enough to need a batch of its own. */
  isLong = false;
  /** Awaited before the next run. See `Keys.rerunAfter`. */
  fetch: (() => Promise<unknown>) | undefined;
  /** See `letOthersPass`. */
  isPassable = false;
  /** How often the program has found a score index unfinished. */
  indexRetries = 0;
  /** Set if a run has found that the program should move to this node (`job-hosts.ts`). */
  host: Peer | undefined;
  /** 'run' means that the job has run and has not been rolled back. */
  state: 'waiting' | 'run' | 'ended' = 'waiting';
  /** Whether a run has written, even one that was rolled back. */
  hasWritten = false;
  runs = 0;
  misses = 0;
  /** See `Tx.isOutdated`. */
  outdatedRuns = 0;
  retries = 0;
  /** Monotonic time at which another leader first rejected the job for lack of a quorum. */
  refusedUs: number | undefined;
  #whenEnded: Promise<void> | undefined;
  #onEnd: (() => void) | undefined;
  #whenPassable: Promise<void> | undefined;
  #onPassable: (() => void) | undefined;

  /** The number of commands in a single-key job. */
  get commandCount(): number {
    return 1;
  }

  /** Must call `tx.end()`, synchronously or later. The job may be rolled back and rerun; only the last run counts. */
  abstract run(tx: Tx): void;

  /**
   * Called after each run of a forwarded program. If it returns true, the run is rolled back and the program is sent
   * back to its origin.
   */
  declines?(tx: Tx, batch: Batch): boolean;

  /** Called once: after the commit, or with the reason why the job did not run or may not have taken effect. */
  protected abstract ended(failure: Failure | undefined): void;

  /** Adds the requests whose receipts must be committed with this job. */
  addTracked(to: TrackedRequest[]): void {
    if (this.request !== undefined) to.push(this.request);
  }

  /** Called if the job has started but will not finish soon. Clears its deadline. */
  markSlow(): void {
    this.notAfterUs = NEVER_US;
  }

  end(failure: Failure | undefined): void {
    if (this.state === 'ended') return;
    this.state = 'ended';
    this.request?.end();
    this.ended(failure);
    this.#onEnd?.();
    this.#onPassable?.();
  }

  /** Call if the program may wait for long without locks. It then keeps its order only with its own client's. */
  letOthersPass(): void {
    this.isPassable = true;
    this.#onPassable?.();
  }

  /** Resolves when a pending job next delays fewer others: when it becomes passable, or ends. */
  whenDelayingFewer(): Promise<void> {
    if (this.isPassable) return this.whenEnded();
    this.#whenPassable ??= new Promise((resolve) => {
      this.#onPassable = resolve;
    });
    return this.#whenPassable;
  }

  whenEnded(): Promise<void> {
    this.#whenEnded ??= new Promise((resolve) => {
      if (this.state === 'ended') resolve();
      else this.#onEnd = resolve;
    });
    return this.#whenEnded;
  }

  addKeys(addresses: readonly Address[]): void {
    if (addresses.length === 0) return;
    const keys = this.keys.concat(addresses.map(toRead));
    // The runner removes the duplicates of a large job, in steps.
    this.keys = keys.length > SHARED_KEYS_MAX ? keys : dedupeKeys(keys);
  }
}

export function isPending({ state }: Job): boolean {
  return state !== 'ended';
}
