/**
 * HOT PATH. The single-key jobs at this leader. All that arrive while their key is in use run together next. Keys with the same replicas share one
 * checked batch per tick. A key that needs a load, a lock or a quorum read gets a batch of its own, so that it delays no other.
 */

import type { Failure } from '../failure.js';
import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';
import { placementOf } from '../quorum/key-placement.js';
import { mayHaveWritten } from '../quorum/outcome.js';
import type { Address } from '../ring/address.js';
import { NEVER_US } from '../wire/forward-stamp.js';
import type { BatchDependencies } from './batch.js';
import { Batch } from './batch.js';
import { Commit } from './commit.js';
import type { Job } from './job.js';
import { KEY_JOBS_MAX, SHARED_WRITES_MAX } from './limits.js';
import { KEY_BUSY } from './locked-key.js';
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
  /** By address name. */
  readonly #queues = new Map<string, KeyQueue>();
  /** Those that run at the end of this tick. */
  readonly #ready: KeyQueue[] = [];

  constructor(private readonly around: BatchDependencies) {
    around.table.onBusy = (name) => this.#turnAway(name);
  }

  submit(job: Job, address: Address): void {
    const { name } = address;
    if (job.notAfterUs !== NEVER_US && this.around.table.isBusy(name)) {
      job.end(KEY_BUSY);
      return;
    }
    this.around.quorum.counters.coordinated_modifies++;
    const known = this.#queues.get(name);
    if (known !== undefined) known.waiting.push(job);
    else {
      const queue = { address, running: NO_JOBS, waiting: [job] };
      this.#queues.set(name, queue);
      this.#advance(queue);
    }
  }

  #advance(queue: KeyQueue): void {
    const { batches, quorum } = this.around;
    queue.running = NO_JOBS;
    if (queue.waiting.length === 0) this.#queues.delete(queue.address.name);
    else if (!batches.isOn() || placementOf(quorum, queue.address).n === 1)
      this.#runAlone(queue, queue.waiting.splice(0, KEY_JOBS_MAX));
    else if (this.#ready.push(queue) === 1) quorum.world.timers.endOfTurn(this.#runReady);
  }

  #runAlone(queue: KeyQueue, jobs: readonly Job[]): void {
    for (const job of jobs) if (job.state === 'run') job.state = 'waiting';
    queue.running = jobs.filter(({ state }) => state !== 'ended');
    let isOver = false;
    const next = (): void => {
      if (!isOver) this.#advance(queue);
      isOver = true;
    };
    void new BatchRunner(this.around, next).run(queue.running).then(next);
  }

  readonly #runReady = (): void => {
    const { keyspaces, leads, routes, world } = this.around.quorum;
    const open: SharedBatch[] = [];
    const nowUs = world.clock.monotonicUs();
    leads.look();
    for (const queue of this.#ready.splice(0)) {
      const keyspace = keyspaces.ofRow(queue.address);
      const { group } = routes.placement(queue.address.partition, keyspace.n);
      let shared = open.findLast((each) => each.keyspace === keyspace && each.group === group);
      if (shared === undefined || shared.batch.savepoint >= SHARED_WRITES_MAX) {
        shared = { batch: new Batch(this.around, 'checked'), keyspace, group, queues: [], jobs: [] };
        open.push(shared);
      }
      queue.running = queue.waiting.splice(0, KEY_JOBS_MAX);
      if (!this.#runsIn(shared, queue, nowUs)) this.#runAlone(queue, queue.running);
    }
    for (const shared of open) this.#commit(shared);
  };

  /** False: the jobs have had no effect. */
  #runsIn({ batch, queues, jobs }: SharedBatch, queue: KeyQueue, nowUs: number): boolean {
    const { savepoint } = batch;
    const slot =
      queue.running.every((job) => job.notAfterUs > nowUs && job.state === 'waiting') && batch.lockNow(queue.address);
    if (!slot) return false;
    for (const job of queue.running) {
      const tx = new Tx(batch, job, false);
      tx.lastSlot = slot;
      job.state = 'run';
      job.run(tx);
      if (tx.isClean && !slot.commitsSlowly(this.around.large.options.oneRowElementsMax)) continue;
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

  /** The key has been locked for long. Forwarded jobs must not wait until their origins time out. */
  #turnAway(name: string): void {
    const { running = [], waiting = [] } = this.#queues.get(name) ?? {};
    for (const job of [...running, ...waiting]) {
      if (job.notAfterUs === NEVER_US) continue;
      if (job.state === 'run') job.takesLong();
      else job.end(KEY_BUSY);
    }
  }
}
