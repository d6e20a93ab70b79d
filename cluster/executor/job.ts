/** A job is what runs as one step: an update, commands on one key, an `EXEC` or a script. */

import type { Failure } from '../failure.js';
import type { TrackedRequest } from '../quorum/batches/receipts.js';
import type { Address } from '../ring/address.js';
import { NEVER_US } from '../wire/forward-stamp.js';
import type { Batch } from './batch.js';
import type { WantedKey } from './locked-key.js';
import { eachOnce, toRead } from './locked-key.js';
import type { Tx } from './tx.js';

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
  /** Set if another node has forwarded it, and may ask for its outcome. */
  request: TrackedRequest | undefined;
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
  /** When another leader first refused it for lack of a quorum (monotonic). */
  refusedUs: number | undefined;

  /** How many commands of a single-key job there are. */
  get commandCount(): number {
    return 1;
  }

  /** Must call `tx.end()`, at once or after a pause. It may be rolled back and run again; only the last run counts. */
  abstract run(tx: Tx): void;

  /** Of a forwarded program, after each run. True: the run is rolled back, and the program returns to its origin. */
  declines?(tx: Tx, batch: Batch): boolean;

  /** Is called once: after the commit, or with the reason why the job has not run or may not have taken effect. */
  protected abstract ended(failure: Failure | undefined): void;

  /** It has run, and will not end soon. */
  takesLong(): void {
    this.notAfterUs = NEVER_US;
  }

  end(failure: Failure | undefined): void {
    if (this.state === 'ended') return;
    this.state = 'ended';
    this.request?.end();
    this.ended(failure);
  }

  addKeys(addresses: readonly Address[]): void {
    if (addresses.length > 0) this.keys = eachOnce([...this.keys, ...addresses.map(toRead)]);
  }
}
