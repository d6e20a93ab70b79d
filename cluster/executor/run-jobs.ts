/**
 * Runs jobs in order on the slots of a batch. Jobs that miss keys go on with assumptions, and all missing keys are then locked in one
 * round. Only if an assumption was wrong, or elements had to be loaded, is the batch rolled back to the first job that is affected.
 */

import type { Need } from '../collections/key-command.js';
import { KEEPS_CHANGING } from '../collections/large-collections.js';
import type { Failure } from '../failure.js';
import { noQuorum } from '../quorum/key-placement.js';
import { isPast } from '../wire/forward-stamp.js';
import type { Batch } from './batch.js';
import type { Job } from './job.js';
import { BATCH_MS_MAX, TRANSACTION_KEYS_MAX, TRANSACTION_RUNS_MAX, WRONG_ASSUMPTIONS_MAX } from './limits.js';
import { eachOnce, NOT_LEADER, toRead } from './locked-key.js';
import type { Slot } from './slot.js';
import { Tx } from './tx.js';

/** A run that has missed something, and the savepoint before it. */
interface UnsureRun {
  readonly at: number;
  readonly savepoint: number;
  readonly tx: Tx;
}

export interface Progress {
  /** The first `count` jobs have run or ended. The others need another batch. */
  readonly count: number;
  /** Whether it has stopped to let other requests run. */
  readonly isLate: boolean;
  /** Why the job at `count` could not run. After that the batch must be aborted. */
  readonly failure?: Failure | undefined;
}

export async function runJobs(batch: Batch, jobs: readonly Job[]): Promise<Progress> {
  const { clock } = batch.around.quorum.world;
  const lateUs = clock.monotonicUs() + BATCH_MS_MAX * 1000;
  const unsure: UnsureRun[] = [];
  let [at, end, started, wrongs, isLate] = [0, jobs.length, 1, 0, false];
  while (at < end || unsure.length > 0) {
    // A job that has run once is not postponed, which would waste that work.
    if (at >= started && at < end && clock.monotonicUs() > lateUs) [end, isLate] = [at, true];
    const job = at < end ? jobs[at] : undefined;
    // Only a job that expects reruns builds on the assumptions of others.
    const maySpeculate = (job?.mayNeedMore === true || job?.address !== undefined) && wrongs < WRONG_ASSUMPTIONS_MAX;
    if (job !== undefined && (unsure.length === 0 || (maySpeculate && unsure.at(-1)?.tx.isStuck === false))) {
      const { savepoint } = batch;
      const tx = start(batch, job, (jobs.length === 1 && job.request === undefined) || job.address !== undefined);
      if (tx !== undefined && !tx.hasEnded) await whenEnded(tx);
      if (tx !== undefined && job.declines?.(tx, batch) === true) {
        batch.rollback(savepoint);
        job.end(NOT_LEADER);
        continue;
      }
      if (tx?.isToBeAlone === true) {
        rollback(batch, savepoint, [job]);
        job.isLong = true;
        end = at;
        continue;
      }
      if (tx?.isClean === false) unsure.push({ at, savepoint, tx });
      started = Math.max(started, ++at);
    } else if (unsure.length > 0) {
      const rerun = await resolve(batch, jobs, unsure.splice(0));
      if (rerun === undefined) continue;
      if (rerun.failure !== undefined) return { count: rerun.at, isLate, failure: rerun.failure };
      wrongs++;
      at = rerun.at;
      if (!rerun.goesOn) end = at;
    }
  }
  return { count: at, isLate };
}

/** Undefined: the job has ended without running. */
function start(batch: Batch, job: Job, isAlone: boolean): Tx | undefined {
  const { quorum } = batch.around;
  if (job.address !== undefined && isPast(job.notAfterUs, quorum)) job.end(noQuorum(quorum, job.address, false));
  if (job.state === 'ended') return undefined;
  if (job.runs++ > 0 && job.address === undefined) quorum.counters.transactions_run_again++;
  job.state = 'run';
  const tx = new Tx(batch, job, isAlone);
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
 * Gets what these runs have missed. Undefined: they all stand. Otherwise the job `at` and all after it are rolled back. `goesOn`: they can
 * run again in this batch.
 */
async function resolve(
  batch: Batch,
  jobs: readonly Job[],
  runs: readonly UnsureRun[],
): Promise<{ at: number; goesOn: boolean; failure?: Failure | undefined } | undefined> {
  const unlocked = runs.map(({ tx }) => tx.missing.filter(({ name }) => !batch.slots.has(name)));
  const more = eachOnce(unlocked.flat().map(toRead));
  const fits = batch.slots.size + more.length <= TRANSACTION_KEYS_MAX;
  const areLocked = more.length === 0 || (fits && (await batch.lock(more, 'try')) === undefined);
  batch.forgetAssumptions();
  const stands = ({ tx }: UnsureRun): boolean =>
    !tx.isStuck && tx.needs === undefined && tx.missing.every(({ name }) => batch.slots.get(name)?.isAssumed === true);
  const first = runs.findIndex((run) => !stands(run));
  if (first < 0) return undefined;
  const { at, savepoint, tx } = runs[first];
  const job = jobs[at];
  rollback(batch, savepoint, jobs.slice(at));
  job.addKeys(tx.missing);
  // A key that could not be locked may be a later job's, which would be in the way again and again.
  if (!areLocked)
    for (let place = first + 1; place < runs.length; place++) jobs[runs[place].at].addKeys(unlocked[place]);
  if (tx.failure !== undefined && tx.failure !== KEEPS_CHANGING && more.length === 0) {
    job.end(tx.failure);
    return { at, goesOn: true };
  }
  if (++job.misses >= TRANSACTION_RUNS_MAX || !areLocked || tx.failure === KEEPS_CHANGING) return { at, goesOn: false };
  const failure = await batch.load(needsOf(runs.slice(first)));
  return { at, goesOn: true, failure };
}

function needsOf(runs: readonly UnsureRun[]): Map<Slot, Need[]> {
  const all = new Map<Slot, Need[]>();
  for (const { tx } of runs)
    for (const [slot, needs] of tx.needs ?? []) all.set(slot, (all.get(slot) ?? []).concat(needs));
  return all;
}
