/** Decides which programs must wait for which others, and starts each as soon as those have ended. */

import { isPending, type Job } from './job.js';
import { SHARED_KEYS_MAX } from './limits.js';

type Ordered = Pick<Job, 'client' | 'mayNeedMore' | 'keys'> & Partial<Pick<Job, 'isPassable'>>;

interface ClientKeys {
  readonly names: Set<string>;
  mayNeedMore: boolean;
  /** Set in place of the names of a large job. */
  hasAll: boolean;
  /** Whether one of the programs is passable. Other clients wait neither for it nor for the later ones. */
  hasPassable: boolean;
}

/** A set of programs, which tells whether another one conflicts with any of them. */
export class Conflicts {
  /** Without predicted keys, for which no program waits. */
  readonly #needed = new Set<string>();
  readonly #clients = new Map<Job['client'], ClientKeys>();

  constructor(jobs: readonly Ordered[] = []) {
    for (const job of jobs) this.add(job);
  }

  add({ client, isPassable = false, mayNeedMore, keys }: Ordered): void {
    const own = this.#clients.get(client) ?? {
      names: new Set(),
      mayNeedMore: false,
      hasAll: false,
      hasPassable: false,
    };
    this.#clients.set(client, own);
    own.mayNeedMore ||= mayNeedMore;
    own.hasPassable ||= isPassable;
    own.hasAll ||= keys.length > SHARED_KEYS_MAX;
    if (keys.length > SHARED_KEYS_MAX) return;
    for (const { address, isGuess } of keys) {
      own.names.add(address.name);
      if (isGuess !== true && !own.hasPassable) this.#needed.add(address.name);
    }
  }

  /** Whether the job must keep its order with one of its own client's. No lock enforces that order. */
  withClient({ client, mayNeedMore, keys }: Ordered): boolean {
    const own = this.#clients.get(client);
    if (own === undefined) return false;
    if (own.hasAll || keys.length > SHARED_KEYS_MAX || (mayNeedMore && own.mayNeedMore)) return true;
    return keys.some(({ address }) => own.names.has(address.name));
  }

  /** Like `withClient`, but also true if the job needs a key that another client's job needs. */
  withAny(job: Ordered): boolean {
    if (this.withClient(job)) return true;
    const { keys } = job;
    return keys.length <= SHARED_KEYS_MAX && keys.some((key) => !key.isGuess && this.#needed.has(key.address.name));
  }
}

/** Returns the jobs that are not held up, and do not follow one that is, directly or through other jobs. */
export function unhindered<T extends Ordered>(jobs: readonly T[], isHeldUp: (job: T) => boolean): T[] {
  const ahead = new Conflicts();
  return jobs.filter((job) => {
    const waits = isHeldUp(job) || ahead.withAny(job);
    if (waits) ahead.add(job);
    return !waits;
  });
}

/**
 * Runs those of `jobs` that have not `started`, each once the earlier jobs that it conflicts with have ended. Jobs that
 * become ready together are passed to `run` together.
 */
export async function runRemaining(
  jobs: readonly Job[],
  started: readonly Job[],
  run: (ready: readonly Job[]) => Promise<void>,
): Promise<void> {
  const begun = new Set(started);
  const runs: Promise<void>[] = [];
  for (let left = jobs.filter(isPending); ; left = left.filter(isPending)) {
    const ready = unhindered(left, (job) => begun.has(job));
    for (const job of ready) begun.add(job);
    if (ready.length > 0) runs.push(run(ready));
    if (left.every((job) => begun.has(job))) break;
    await Promise.race(left.map((job) => job.whenDelayingFewer()));
  }
  await Promise.all(runs);
}

/** Runs each job by itself, after the earlier jobs of its client that it conflicts with. */
export async function runEach(jobs: readonly Job[], run: (job: Job) => Promise<void>): Promise<void> {
  const lastRuns = new Map<Job['client'], Map<string | undefined, Promise<void>>>();
  const runs = jobs.map((job) => {
    const last = lastRuns.get(job.client) ?? new Map<string | undefined, Promise<void>>();
    lastRuns.set(job.client, last);
    const names: (string | undefined)[] = job.keys.map(({ address }) => address.name);
    if (job.mayNeedMore) names.push(undefined);
    const earlier = new Set(names.flatMap((name) => last.get(name) ?? []));
    const running = earlier.size === 0 ? run(job) : Promise.all(earlier).then(() => run(job));
    for (const name of names) last.set(name, running);
    return running;
  });
  await Promise.all(runs);
}
