/**
 * HOT PATH. Per-key queues of single-key jobs on this leader. Jobs that arrive while their key is in use run together
 * in the next batch. Keys with the same replicas share one batch per tick, which a replica verifies at commit. A key
 * that must wait for a load, a lock or a quorum read gets its own batch, so that it delays no other key.
 */

import type { Failure } from '../failure.js';
import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';
import { placementOf } from '../quorum/key-placement.js';
import { mayHaveWritten } from '../quorum/outcome.js';
import type { Address } from '../ring/address.js';
import { NEVER_US } from '../wire/forward-stamp.js';
import { Batch } from './batch.js';
import { Commit } from './commit.js';
import type { Job } from './job.js';
import { KEY_BUSY } from './locked-key.js';
import type { ExecutorDependencies } from './run-batches.js';
import { BatchRunner } from './run-batches.js';
import { Tx } from './tx.js';

interface KeyQueue {
  readonly address: Address;
  running: readonly Job[];
  readonly waiting: Job[];
}

interface SharedBatch {
  readonly batch: Batch;
  readonly keyspace: KeyspaceRow;
  readonly group: number;
  readonly queues: KeyQueue[];
  readonly jobs: Job[];
}

const NO_JOBS: readonly Job[] = [];

export class KeyQueues {
  /** Keyed by address name. */
  readonly #queues = new Map<string, KeyQueue>();
  /** The queues to run at the end of this tick. */
  readonly #ready: KeyQueue[] = [];

  constructor(private readonly deps: ExecutorDependencies) {
    deps.table.onBusy = (name) => this.#rejectForwarded(name);
  }

  submit(job: Job, address: Address): void {
    const { name } = address;
    if (job.notAfterUs !== NEVER_US && this.deps.table.isBusy(name)) {
      job.end(KEY_BUSY);
      return;
    }
    this.deps.quorum.counters.coordinated_modifies++;
    const known = this.#queues.get(name);
    if (known !== undefined) known.waiting.push(job);
    else {
      const queue = { address, running: NO_JOBS, waiting: [job] };
      this.#queues.set(name, queue);
      this.#advance(queue);
    }
  }

  #advance(queue: KeyQueue): void {
    const { quorum } = this.deps;
    queue.running = NO_JOBS;
    if (queue.waiting.length === 0) this.#queues.delete(queue.address.name);
    else if (placementOf(quorum, queue.address).n === 1)
      this.#runAlone(queue, queue.waiting.splice(0, quorum.thresholds.keyJobsMax));
    else if (this.#ready.push(queue) === 1) quorum.world.timers.endOfTick(this.#runReady);
  }

  #runAlone(queue: KeyQueue, jobs: readonly Job[]): void {
    for (const job of jobs) if (job.state === 'run') job.state = 'waiting';
    queue.running = jobs.filter(({ state }) => state !== 'ended');
    let isDone = false;
    const next = (): void => {
      if (!isDone) this.#advance(queue);
      isDone = true;
    };
    void new BatchRunner(this.deps, next).run(queue.running).then(next);
  }

  readonly #runReady = (): void => {
    const { keyspaces, leaders, routes, thresholds, world } = this.deps.quorum;
    const open: SharedBatch[] = [];
    const nowUs = world.clock.monotonicUs();
    leaders.checkStall();
    for (const queue of this.#ready.splice(0)) {
      const keyspace = keyspaces.ofRow(queue.address);
      const { group } = routes.placement(queue.address.partition, keyspace.n);
      let shared = open.findLast((each) => each.keyspace === keyspace && each.group === group);
      if (shared === undefined || shared.batch.savepoint >= thresholds.sharedWritesMax) {
        shared = { batch: new Batch(this.deps, 'checked'), keyspace, group, queues: [], jobs: [] };
        open.push(shared);
      }
      queue.running = queue.waiting.splice(0, thresholds.keyJobsMax);
      if (!this.#tryRunIn(shared, queue, nowUs)) this.#runAlone(queue, queue.running);
    }
    for (const shared of open) this.#commit(shared);
  };

  /** Runs a queue's jobs in the shared batch. Returns false if they did not run or were rolled back. */
  #tryRunIn({ batch, queues, jobs }: SharedBatch, queue: KeyQueue, nowUs: number): boolean {
    const { savepoint } = batch;
    const slot =
      queue.running.every((job) => job.notAfterUs > nowUs && job.state === 'waiting') && batch.lockNow(queue.address);
    if (!slot) return false;
    for (const job of queue.running) {
      const tx = new Tx(batch, job, false);
      tx.lastSlot = slot;
      job.state = 'run';
      job.run(tx);
      if (tx.isClean && !slot.commitsSlowly(this.deps.large.options.oneRowElementsMax)) continue;
      batch.rollback(savepoint);
      return false;
    }
    queues.push(queue);
    for (const job of queue.running) jobs.push(job);
    return true;
  }

  #commit({ batch, queues, jobs }: SharedBatch): void {
    const unlocked = (): void => {
      for (const queue of queues.splice(0)) this.#advance(queue);
    };
    const done = (failure: Failure | undefined): void => {
      if (failure !== undefined && !mayHaveWritten(failure) && queues.length > 0) {
        for (const queue of queues) this.#runAlone(queue, queue.running);
        return;
      }
      for (const job of jobs) job.end(failure);
      unlocked();
    };
    if (jobs.length === 0) batch.abort();
    else new Commit(batch, jobs, done, unlocked).start();
  }

  /** Called when a key has been locked for too long. Rejects waiting forwarded jobs before their origins time out. */
  #rejectForwarded(name: string): void {
    const { running = [], waiting = [] } = this.#queues.get(name) ?? {};
    for (const job of [...running, ...waiting]) {
      if (job.notAfterUs === NEVER_US) continue;
      if (job.state === 'run') job.markSlow();
      else job.end(KEY_BUSY);
    }
  }
}
