/** Drives jobs to completion: locks, runs and commits a batch, and retries the unfinished jobs in a new one. */

import { withTimeout } from '../background/deadline.js';
import { SYNC_RETRY_MS } from '../collections/limits.js';
import { indexRetryMs } from '../collections/scores/limits.js';
import { type Failure, isTransient } from '../failure.js';
import { endOfTick, sleep } from '../ports/timers.js';
import { isLeader, isTransientRefusal, leaderOf } from '../quorum/key-placement.js';
import { beforeWriting, isDiskFull, mayHaveWritten } from '../quorum/outcome.js';
import type { Address } from '../ring/address.js';
import { NEVER_US } from '../wire/forward-stamp.js';
import type { BatchDependencies } from './batch.js';
import { Batch } from './batch.js';
import { Commit } from './commit.js';
import { isPending, type Job } from './job.js';
import { byKeys } from './job-groups.js';
import { type JobHosts, spansLeaders } from './job-hosts.js';
import { runEach, runRemaining } from './job-precedence.js';
import { ProgramJob } from './jobs.js';
import {
  REFUSED_MS_MAX,
  RETRIES_MAX,
  RETRY_MS,
  SHARED_KEYS_MAX,
  STRICT_KEYS_MAX,
  TRANSACTION_KEYS_MAX,
  TRANSACTION_RUNS_MAX,
  TRY_LOCK_MS_MAX,
} from './limits.js';
import { addDistinct, dedupeKeys, keysOf, LEADER_GONE, NOT_LEADER, toRead, type WantedKey } from './locked-key.js';
import { runJobs } from './run-jobs.js';
import { lockForAll } from './shared-wait.js';
import { TOO_MANY_KEYS } from './size-guard.js';
import { inSteps } from './steps.js';
import type { StrictKeys } from './strict-keys.js';
import { IS_STRICT } from './strict-keys.js';

const TOO_MANY_RUNS: Failure = {
  code: 'Refused',
  reason: `it was rerun ${TRANSACTION_RUNS_MAX} times in a row because it used undeclared keys`,
};
const MIXED_STRICT_KEYS: Failure = {
  code: 'Refused',
  reason: 'strict keys and others can not be in one transaction: only strict keys require a majority',
};
const TOO_MANY_STRICT: Failure = {
  code: 'Refused',
  reason: `a transaction may have at most ${STRICT_KEYS_MAX} strict keys`,
};

export interface ExecutorDependencies extends BatchDependencies {
  readonly hosts: JobHosts;
}

export class BatchRunner {
  readonly #sinceUs: number;

  constructor(
    private readonly deps: ExecutorDependencies,
    /** Called if the keys are unlocked early, so that the next jobs can start before the current ones finish. */
    private readonly unlocked?: () => void,
    /** Called before jobs move to a host. Returns false if jobs of other nodes would have to wait for that. */
    private readonly beginForwarding: () => boolean = () => false,
  ) {
    this.#sinceUs = deps.quorum.world.clock.monotonicUs();
  }

  /** The jobs are all programs, or all on the same key. Resolves when they have ended. Never rejects. */
  async run(jobs: readonly Job[]): Promise<void> {
    for (let left = jobs; left.length > 0;) {
      const back = left[0].address === undefined ? this.deps.quorum.leaders.whenReconfirmed() : undefined;
      if (back !== undefined) await back;
      left = (
        await (left[0].address === undefined ? this.#runPrograms(left) : this.#runOnKey(left[0].address, left))
      ).filter(isPending);
    }
  }

  // This method and those below return the jobs that need another batch.

  async #runOnKey(address: Address, jobs: readonly Job[]): Promise<readonly Job[]> {
    const { quorum, strict } = this.deps;
    if (!isLeader(quorum, address) || strict.covers(address))
      return this.#end(jobs, strict.covers(address) ? IS_STRICT : NOT_LEADER);
    const batch = new Batch(this.deps);
    batch.locks.hasDeadline = jobs.some(({ notAfterUs }) => notAfterUs !== NEVER_US);
    const failure = await batch.lock([toRead(address)], 'wait');
    if (failure === undefined) return this.#runLocked(batch, jobs);
    batch.abort();
    return failure?.code === 'NotLeader' ? this.#end(jobs, failure) : this.#fail(jobs, failure);
  }

  async #runPrograms(jobs: readonly Job[]): Promise<readonly Job[]> {
    const { quorum, strict } = this.deps;
    const [first] = jobs;
    if (first.host !== undefined) return this.#moveToHost(jobs);
    if (jobs.length > 1 && first.isLong) return this.#split(jobs, [first]);
    const { fetch } = first;
    if (fetch !== undefined) {
      first.fetch = undefined;
      await fetch();
      return jobs;
    }
    if (strict.isOn) for (const job of jobs) job.keys = withoutOtherGuesses(strict, job.keys);
    const isLarge = jobs.some(({ keys }) => keys.length > quorum.thresholds.keysPerStep);
    if (isLarge && jobs.length > 1) return this.#oneByOne(jobs);
    const wanted = isLarge ? await this.#neededKeys(first) : keysOf(jobs);
    const blocked = strict.isOn ? strictBlocker(strict, wanted) : undefined;
    if (jobs.length > 1 && (blocked !== undefined || wanted.length > SHARED_KEYS_MAX)) return this.#oneByOne(jobs);
    if (blocked !== undefined) {
      const mayEnd = blocked.address !== undefined && (await strict.waits(blocked.address, this.#sinceUs));
      return mayEnd ? jobs : this.#fail(jobs, blocked.failure);
    }
    if (wanted.length > TRANSACTION_KEYS_MAX) return this.#fail(jobs, TOO_MANY_KEYS);
    if (isLarge) return this.#waitAndRun(jobs, wanted, undefined);
    const mayCheck = wanted.length > 0 && jobs.every(({ retries }) => retries === 0);
    const kind = mayCheck && wanted.every(({ address }) => isLeader(quorum, address)) ? 'checked' : undefined;
    if (kind === 'checked') {
      const batch = new Batch(this.deps, kind);
      if (wanted.every(({ address }) => batch.lockNow(address))) return this.#runLocked(batch, jobs);
      batch.abort();
    }
    return this.#lockAndRun(jobs, wanted, kind);
  }

  /** Offers the first jobs to their host. The others wait for that, unless the host has to wait for a key. */
  async #moveToHost(jobs: readonly Job[]): Promise<readonly Job[]> {
    const { hosts, quorum } = this.deps;
    const [{ host }] = jobs;
    const end = jobs.findIndex((job) => job.host !== host);
    const moving = jobs.slice(0, end < 0 ? undefined : end).filter((job) => job instanceof ProgramJob);
    const offered = hosts.offer(this.beginForwarding() ? host : undefined, moving);
    const stallMs = 2 * quorum.thresholds.stallCheckMs;
    const outcome = await (end < 0 ? offered : withTimeout(quorum.world.timers, stallMs, offered));
    if (outcome !== 'timeout') return jobs;
    return this.#split(
      jobs,
      moving,
      offered.then(() => this.#runSeparately(moving)),
    );
  }

  /** The distinct keys of a large job, without the predicted ones. */
  async #neededKeys({ keys }: Job): Promise<readonly WantedKey[]> {
    const each = new Map<string, WantedKey>();
    for await (const step of inSteps(this.deps.quorum, keys))
      addDistinct(
        each,
        step.filter(({ isGuess }) => isGuess !== true),
      );
    return [...each.values()];
  }

  async #lockAndRun(
    jobs: readonly Job[],
    wanted: readonly WantedKey[],
    kind: 'checked' | undefined,
  ): Promise<readonly Job[]> {
    const { quorum } = this.deps;
    const needed = dedupeKeys(jobs.flatMap(({ keys }) => keys.filter(({ isGuess }) => isGuess !== true)));
    if (jobs.length > 1 || needed.length < wanted.length || spansLeaders(jobs[0]) || !this.#haveOneLeader(wanted)) {
      const batch = new Batch(this.deps, kind);
      const failure = await withTimeout(quorum.world.timers, TRY_LOCK_MS_MAX, batch.lock(wanted, 'try'));
      if (failure === undefined) return this.#runLocked(batch, jobs);
      batch.abort();
      // Split the batch, so that no job waits for a key that it does not need.
      const groups = byKeys(jobs);
      if (groups.length > 1) return Promise.all(groups.map((group) => this.#runSeparately(group))).then(() => []);
      if (failure !== 'timeout' && failure.code === 'LocksTaken' && this.deps.hosts.moveAfterConflict(jobs))
        return jobs;
    }
    // Leave out the predicted keys, because the current holder of the declared keys may need them.
    return this.#waitAndRun(jobs, needed, kind);
  }

  async #waitAndRun(
    jobs: readonly Job[],
    needed: readonly WantedKey[],
    kind: 'checked' | undefined,
  ): Promise<readonly Job[]> {
    const batch = new Batch(this.deps, kind);
    const failure = await lockForAll(batch, jobs, needed);
    if (failure === undefined) return this.#runLocked(batch, jobs);
    batch.abort();
    if ('unhindered' in failure) return this.#split(jobs, failure.unhindered);
    return this.#fail(jobs, failure?.code === 'NotLeader' ? LEADER_GONE : failure, batch);
  }

  #haveOneLeader(wanted: readonly WantedKey[]): boolean {
    return new Set(wanted.map(({ address }) => leaderOf(this.deps.quorum, address)?.id)).size <= 1;
  }

  async #runLocked(batch: Batch, jobs: readonly Job[]): Promise<readonly Job[]> {
    const { count, isLate, failure: loadFailure } = await runJobs(batch, jobs, this.deps.hosts);
    const [ran, rest] = [jobs.slice(0, count), jobs.slice(count)];
    if (loadFailure !== undefined || count === 0) {
      batch.abort(loadFailure !== undefined);
      for (const job of ran) if (job.state === 'run') job.state = 'waiting';
      if (loadFailure === undefined)
        return rest[0].misses < TRANSACTION_RUNS_MAX
          ? jobs
          : [...this.#end([rest[0]], TOO_MANY_RUNS), ...rest.slice(1)];
      // The failed load may concern only one job, so retry the jobs individually.
      return jobs.length > 1 && loadFailure?.code !== 'RowsChanged'
        ? this.#oneByOne(jobs)
        : this.#fail(jobs, loadFailure, batch);
    }
    const failure = await new Promise<Failure | undefined>((resolve) => {
      new Commit(batch, ran, resolve, rest.length === 0 ? this.unlocked : undefined).start();
    });
    if (failure === undefined && batch.remote !== undefined) this.#noteUndeclaredKeys(ran);
    if (isLate) await endOfTick(this.deps.quorum.world.timers);
    if (failure === undefined || mayHaveWritten(failure)) return [...this.#end(ran, failure), ...rest];
    for (const job of ran) if (job.state === 'run') job.state = 'waiting';
    return [...(await this.#fail(ran, failure, batch)), ...rest];
  }

  /** A claim of their prefix may give them one leader. */
  #noteUndeclaredKeys(jobs: readonly Job[]): void {
    const { leaders, thresholds } = this.deps.quorum;
    for (const { keys, mayNeedMore, misses, used } of jobs) {
      if (!mayNeedMore || keys.length + used.length > thresholds.keysPerStep) continue;
      const needed = keys.filter(({ isGuess }) => isGuess !== true);
      if (misses > 0 || used.length > needed.length) leaders.noteUndeclared(needed, used);
    }
  }

  /** Retries or fails the jobs of a batch that wrote nothing. */
  async #fail(jobs: readonly Job[], failure: Failure, batch?: Batch): Promise<readonly Job[]> {
    // A single-key job or a forwarded program is retried by its origin.
    if (failure.code === 'IndexBuilding' && jobs.length === 1 && jobs[0].address === undefined && !jobs[0].request) {
      jobs[0].misses = 0;
      jobs[0].letOthersPass();
      await sleep(this.deps.quorum.world.timers, indexRetryMs(jobs[0].indexRetries++));
      return jobs;
    }
    if (batch?.remote !== undefined && batch.strict === undefined && this.#mayWaitOut(jobs, failure)) {
      await sleep(this.deps.quorum.world.timers, RETRY_MS);
      return jobs;
    }
    if (
      failure?.code === 'LeaderGone' ||
      failure?.code === 'RowsChanged' ||
      failure?.code === 'LocksTaken' ||
      failure?.code === 'BatchRefused'
    ) {
      if (failure?.code !== 'BatchRefused' || jobs[0].retries > 0)
        await sleep(this.deps.quorum.world.timers, failure?.code === 'RowsChanged' ? SYNC_RETRY_MS : RETRY_MS);
      const exhausted = jobs.filter((job) => ++job.retries > RETRIES_MAX);
      this.#end(exhausted, failure?.code === 'RowsChanged' ? failure : LEADER_GONE);
      return jobs;
    }
    if (failure.code === 'WriteQuorumNotMet' && jobs[0].address !== undefined) {
      // The reads of a busy key would otherwise fail with the writes of every batch.
      const writers = jobs.filter((job) => job.hasWritten && isPending(job));
      if (writers.length > 0) return [...this.#end(writers, beforeWriting(failure)), ...jobs];
    }
    // The failure may concern only one job's keys or writes.
    const mayBeJobSpecific = jobs[0].address === undefined || failure.code === 'Refused' || isDiskFull(failure);
    return jobs.length > 1 && mayBeJobSpecific ? this.#oneByOne(jobs) : this.#end(jobs, beforeWriting(failure));
  }

  /**
   * Whether to retry after a transient quorum failure. Applies only to programs on their origin node; other jobs are
   * retried by the request that submitted them.
   */
  #mayWaitOut(jobs: readonly Job[], failure: Failure): boolean {
    const { quorum } = this.deps;
    const nowUs = quorum.world.clock.monotonicUs();
    return jobs.every((job) => {
      if (!(job instanceof ProgramJob) || !('needed' in failure)) return false;
      job.refusedUs ??= nowUs;
      const isInTime = nowUs - job.refusedUs < REFUSED_MS_MAX * 1000;
      return isInTime && job.keys.every(({ address }) => isTransientRefusal(quorum, address, failure));
    });
  }

  async #oneByOne(jobs: readonly Job[]): Promise<readonly Job[]> {
    if (jobs[0].address === undefined) await runEach(jobs, (job) => this.#runSeparately([job]));
    else for (const job of jobs) await this.#runSeparately([job]);
    return [];
  }

  /** Runs `part` apart from the other programs, each of which waits only for the earlier ones on its keys. */
  async #split(
    jobs: readonly Job[],
    part: readonly Job[],
    running = this.#runSeparately(part),
  ): Promise<readonly Job[]> {
    await Promise.all([running, runRemaining(jobs, part, (ready) => this.#runSeparately(ready))]);
    return [];
  }

  #runSeparately(jobs: readonly Job[]): Promise<void> {
    return new BatchRunner(this.deps, undefined, this.beginForwarding).run(jobs.filter(isPending));
  }

  #end(jobs: readonly Job[], failure: Failure | undefined): readonly Job[] {
    const { counters } = this.deps.quorum;
    for (const job of jobs) {
      if (job.address === undefined && isTransient(failure)) counters.transactions_given_up++;
      if (failure?.code === 'Unavailable') counters.write_quorum_failures++;
      job.end(failure);
    }
    return [];
  }
}

/** Drops predicted keys that would get a job rejected for mixing strict and non-strict keys. */
function withoutOtherGuesses(strict: StrictKeys, keys: readonly WantedKey[]): readonly WantedKey[] {
  if (!keys.some(({ isGuess }) => isGuess)) return keys;
  const isStrict = keys.some(({ address, isGuess }) => isGuess !== true && strict.covers(address));
  return keys.filter(({ address, isGuess }) => isGuess !== true || strict.covers(address) === isStrict);
}

/**
 * Returns the reason why strict mode prevents locking these keys in one batch, if any. If `address` is set, waiting for
 * that key may help.
 */
function strictBlocker(
  strict: StrictKeys,
  wanted: readonly WantedKey[],
): { failure: Failure; address?: Address } | undefined {
  const covered = wanted.filter(({ address }) => strict.covers(address));
  if (covered.length === 0) return undefined;
  if (covered.length < wanted.length) return { failure: MIXED_STRICT_KEYS };
  if (covered.length > STRICT_KEYS_MAX) return { failure: TOO_MANY_STRICT };
  for (const { address } of covered) {
    const failure = strict.blocker(address);
    if (failure !== undefined) return { failure, address };
  }
  return undefined;
}
