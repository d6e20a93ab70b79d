/** Waits for the locks of a batch, for as long as every job in it has a reason of its own to wait. */

import { withTimeout } from '../background/deadline.js';
import type { Failure } from '../failure.js';
import type { Batch } from './batch.js';
import { isPending, type Job } from './job.js';
import { unhindered } from './job-precedence.js';
import { lockKeys } from './lock-steps.js';
import type { WantedKey } from './locked-key.js';

/** The batch is stuck at one key. These jobs neither need it nor follow a job that does. */
interface Stuck {
  readonly unhindered: readonly Job[];
}

/**
 * Resolves to undefined once the batch has all locks. Otherwise the caller must abort it. A slow link or node is no
 * reason to stop waiting, because smaller batches would only add to its load.
 */
export async function lockForAll(
  batch: Batch,
  jobs: readonly Job[],
  needed: readonly WantedKey[],
): Promise<Failure | Stuck | undefined> {
  const locked = lockKeys(batch, needed, 'wait');
  if (jobs.length === 1 || needed.length === 1) return locked;
  const { leaders, thresholds, world } = batch.deps.quorum;
  for (let previous: string | undefined; !leaders.isStopped;) {
    const outcome = await withTimeout(world.timers, thresholds.stallCheckMs, locked);
    if (outcome !== 'timeout') return outcome;
    const awaited = await Promise.race([locked.then(() => undefined), batch.awaitedKey()]);
    if (awaited !== undefined && awaited === previous) {
      const free = unhindered(jobs.filter(isPending), ({ keys }) =>
        keys.some(({ address, isGuess }) => isGuess !== true && address.name === awaited),
      );
      if (free.length > 0) return { unhindered: free };
    }
    previous = awaited;
  }
  return locked;
}
