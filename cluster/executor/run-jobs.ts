/**
 * Runs a batch's jobs in order. A job that accesses unlocked keys continues with assumed values, and all such keys are
 * then locked in one round. If an assumption was wrong or elements must be loaded, the batch is rolled back to the
 * first affected job.
 */

import type { Need } from '../collections/key-command.js';
import type { Failure } from '../failure.js';
import { endOfTick, sleep } from '../ports/timers.js';
import { noQuorum } from '../quorum/key-placement.js';
import { isPast } from '../wire/forward-stamp.js';
import type { Peer } from '../wire/peer.js';
import type { Batch } from './batch.js';
import type { Job } from './job.js';
import type { JobHosts } from './job-hosts.js';
import {
  BATCH_MS_MAX,
  SHARED_ORDER_LOADS_MAX,
  SPECULATIVE_RUNS_MAX,
  TRANSACTION_RUNS_MAX,
  WAITS_GROWTH,
  WRONG_ASSUMPTIONS_MAX,
} from './limits.js';
import { lockKeys } from './lock-steps.js';
import { dedupeKeys, NOT_LEADER, toRead } from './locked-key.js';
import type { Slot } from './slot.js';
import { Tx } from './tx.js';

/** A run that used unlocked keys or unloaded elements, with the savepoint taken before it. */
interface SpeculativeRun {
  readonly at: number;
  readonly savepoint: number;
  readonly tx: Tx;
}

export interface Progress {
  /** The first `count` jobs have run or ended. The others need another batch. */
  readonly count: number;
  /** Whether the batch ran out of time or loads, and stopped to let other requests run. */
  readonly isLate: boolean;
  /** Why the job at `count` could not run. After that the batch must be aborted. */
  readonly failure?: Failure | undefined;
}

export async function runJobs(batch: Batch, jobs: readonly Job[], hosts: JobHosts): Promise<Progress> {
  const { clock } = batch.deps.quorum.world;
  const lateUs = clock.monotonicUs() + BATCH_MS_MAX * 1000;
  const speculative: SpeculativeRun[] = [];
  let [at, end, started, wrongGuesses, isLate] = [0, jobs.length, 1, 0, false];
  while (at < end || speculative.length > 0) {
    // A job that has run once is not postponed, which would waste that work.
    if (at >= started && at < end && (clock.monotonicUs() > lateUs || batch.orderLoads >= SHARED_ORDER_LOADS_MAX))
      [end, isLate] = [at, true];
    const job = at < end ? jobs[at] : undefined;
    // Only jobs that expect reruns may run on top of other jobs' speculative writes.
    const maySpeculate =
      (job?.mayNeedMore === true || job?.address !== undefined) &&
      (wrongGuesses < WRONG_ASSUMPTIONS_MAX || isLikelyIndependent(job, jobs, speculative));
    if (job !== undefined && (speculative.length === 0 || (maySpeculate && speculative.at(-1)?.tx.isStuck === false))) {
      const { savepoint } = batch;
      const tx = start(batch, job, (jobs.length === 1 && job.request === undefined) || job.address !== undefined);
      if (tx !== undefined && !tx.hasEnded) await batch.whileRenewing(whenEnded(tx));
      if (tx?.loadFailure !== undefined) return { count: at + 1, isLate, failure: tx.loadFailure };
      if (tx !== undefined && job.declines?.(tx, batch) === true) {
        batch.rollback(savepoint);
        job.end(NOT_LEADER);
        continue;
      }
      if (tx?.needsOwnBatch === true) {
        rollback(batch, savepoint, [job]);
        job.isLong = true;
        job.fetch = tx.fetch;
        end = at;
        continue;
      }
      if (tx !== undefined) batch.clock.stopBeforeFields(tx.used);
      if (tx !== undefined && (!tx.isClean || tx.isOutdated)) speculative.push({ at, savepoint, tx });
      started = Math.max(started, ++at);
    } else if (speculative.length > 0) {
      const rerun = await resolve(batch, jobs, speculative.splice(0), hosts);
      if (rerun === undefined) continue;
      if (rerun.failure !== undefined) return { count: rerun.at, isLate, failure: rerun.failure };
      wrongGuesses++;
      at = rerun.at;
      if (!rerun.canContinue) end = at;
    }
  }
  const behindMs = batch.remote === undefined ? 0 : batch.clock.leadersBehindMs(batch.slots.values());
  if (behindMs > 0) await sleep(batch.deps.quorum.world.timers, behindMs);
  return { count: at, isLate };
}

/** Scripts that start from different keys can look for their further keys in the same round trips. */
function isLikelyIndependent(job: Job, jobs: readonly Job[], speculative: readonly SpeculativeRun[]): boolean {
  const name = job.keys.at(0)?.address.name;
  if (name === undefined || job.address !== undefined || job.runs >= SPECULATIVE_RUNS_MAX) return false;
  return speculative.every(({ at }) => jobs[at].keys.at(0)?.address.name !== name);
}

/** Returns undefined if the job ended without running. */
function start(batch: Batch, job: Job, isAlone: boolean): Tx | undefined {
  const { quorum } = batch.deps;
  if (job.address !== undefined && isPast(job.notAfterUs, quorum)) job.end(noQuorum(quorum, job.address, false));
  if (job.state === 'ended') return undefined;
  if (job.runs++ > 0 && job.address === undefined) quorum.counters.transactions_run_again++;
  job.state = 'run';
  const tx = new Tx(batch, job, isAlone);
  const excess = job.misses - quorum.thresholds.rerunsBeforeWaiting;
  if (excess >= 0) tx.waitsLeft = WAITS_GROWTH ** (excess + 1);
  job.used = tx.used;
  job.run(tx);
  return tx;
}

export function whenEnded(tx: Tx): Promise<void> {
  return new Promise((resolve) => {
    tx.onEnd = resolve;
  });
}

function rollback(batch: Batch, savepoint: number, jobs: readonly Job[]): void {
  batch.rollback(savepoint);
  for (const job of jobs) if (job.state === 'run') job.state = 'waiting';
}

/**
 * Locks the keys and loads the elements that these runs lacked. Returns undefined if all runs are valid. Otherwise the
 * jobs from index `at` on are rolled back, and `canContinue` says whether they can rerun in this batch.
 */
async function resolve(
  batch: Batch,
  jobs: readonly Job[],
  runs: readonly SpeculativeRun[],
  hosts: JobHosts,
): Promise<{ at: number; canContinue: boolean; failure?: Failure | undefined } | undefined> {
  const unlocked = runs.map(({ tx }) => (tx.isTooLarge ? [] : tx.missing.filter(({ name }) => !batch.slots.has(name))));
  const more = runs.length === 1 ? unlocked[0].map(toRead) : dedupeKeys(unlocked.flat().map(toRead));
  const areLocked =
    !runs[0].tx.isLockedOut && (more.length === 0 || (await lockKeys(batch, more, 'try')) === undefined);
  batch.clearAssumptions();
  const isValid = ({ tx }: SpeculativeRun): boolean =>
    !tx.isStuck &&
    tx.needs === undefined &&
    tx.missing.every(({ name }) => batch.slots.get(name)?.isAssumed === true) &&
    !tx.isOutdated;
  const first = runs.findIndex((run) => !isValid(run));
  if (first < 0) return undefined;
  const { at, savepoint, tx } = runs[first];
  const job = jobs[at];
  // A loaded collection keeps the fields that were live when it was loaded, so the rerun needs a new batch.
  const isOutdated = tx.isOutdated && !tx.isStuck;
  if (isOutdated) job.outdatedRuns++;
  rollback(batch, savepoint, jobs.slice(at));
  if (batch.isLarge) await endOfTick(batch.deps.quorum.world.timers);
  job.addKeys(isOutdated ? tx.used.map(({ address }) => address) : (tx.awaited?.concat(tx.missing) ?? tx.missing));
  // The key that could not be locked may belong to a later job. Declare those jobs' keys too, or every retry would fail
  // in the same way.
  if (!areLocked)
    for (let index = first + 1; index < runs.length; index++) jobs[runs[index].at].addKeys(unlocked[index]);
  if (tx.failure !== undefined && tx.failure?.code !== 'RowsChanged' && more.length === 0) {
    job.end(tx.failure);
    return { at, canContinue: true };
  }
  if (++job.misses >= TRANSACTION_RUNS_MAX || !areLocked || isOutdated || tx.failure?.code === 'RowsChanged')
    return { at, canContinue: false };
  const hostOf = (run: SpeculativeRun): Peer | undefined => hosts.hostAfterRun(jobs[run.at], batch, run.tx.needs);
  job.host = hostOf(runs[first]);
  if (job.host !== undefined) return { at, canContinue: false };
  const failure = await batch.load(needsOf(runs.slice(first).filter((run) => hostOf(run) === undefined)));
  for (const run of runs.slice(first)) batch.clock.stopBeforeFields(run.tx.used);
  return { at, canContinue: true, failure };
}

function needsOf(runs: readonly SpeculativeRun[]): Map<Slot, Need[]> {
  const all = new Map<Slot, Need[]>();
  for (const { tx } of runs)
    for (const [slot, needs] of tx.needs ?? []) all.set(slot, (all.get(slot) ?? []).concat(needs));
  return all;
}
