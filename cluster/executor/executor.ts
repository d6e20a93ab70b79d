/**
 * HOT PATH. Decides which jobs share a batch (see `README.md`).
 *
 * - A job whose keys need no wait runs at once, in the batch of the running tick.
 * - Single-key jobs queue per key, at the key's leader (`key-queues.ts`).
 * - Programs that arrive in one tick share a batch, and so do those that wait for the same keys
 *   (`program-queues.ts`).
 */

import { addTo } from '../bytes/add-to.js';
import type { Failure } from '../failure.js';
import type { Target } from '../placement/target.js';
import { hasWitness } from '../quorum/batches/batch-route.js';
import { leaderOf, placementOf } from '../quorum/key-placement.js';
import type { Address } from '../ring/address.js';
import type { Peer } from '../wire/peer.js';
import { Batch } from './batch.js';
import { Commit } from './commit.js';
import { isPending, type Job } from './job.js';
import type { JobHosts } from './job-hosts.js';
import { runEach } from './job-precedence.js';
import { ProgramJob } from './jobs.js';
import { KeyQueues } from './key-queues.js';
import { TICK_ATOMIC_WRITES_MAX, TICK_WRITES_MAX } from './limits.js';
import type { WantedKey } from './locked-key.js';
import { type ProgramGroup, ProgramQueues, type QueuePosition } from './program-queues.js';
import type { ExecutorDependencies } from './run-batches.js';
import { BatchRunner } from './run-batches.js';
import { whenEnded } from './run-jobs.js';
import { SpanningPrefixes } from './spanning-prefixes.js';
import { Tx } from './tx.js';

interface TickBatch {
  readonly batch: Batch;
  readonly jobs: Job[];
  hasPrograms: boolean;
}

export class Executor {
  readonly hosts: JobHosts;
  readonly spanning: SpanningPrefixes;
  #tick: TickBatch | undefined;
  #isCommitDue = false;
  readonly #keyQueues: KeyQueues;
  readonly #programs: ProgramQueues;

  constructor(private readonly deps: ExecutorDependencies) {
    this.hosts = deps.hosts;
    this.spanning = new SpanningPrefixes(deps.quorum);
    this.#keyQueues = new KeyQueues(deps);
    this.#programs = new ProgramQueues(
      deps.quorum,
      (job) => this.#laneOf(job),
      (jobs, group) => this.#runGroup(jobs, group),
    );
  }

  /** Whether the current tick's batch has the key's collection decoded. If so, a read is fastest when run as a job. */
  hasDecoded(address: Address): boolean {
    return this.#tick?.batch.slots.get(address.name)?.oneRow !== undefined;
  }

  /**
   * Runs the job in the current tick's batch if its keys, including `first`, can be locked immediately. Returns 'no' if
   * the job had no effect and must be submitted. Returns 'paused' if it continues asynchronously; the client's later
   * jobs must then wait for it.
   */
  runNow(job: Job, first: Address | undefined): 'run' | 'paused' | 'no' {
    const { quorum } = this.deps;
    if (
      this.#tick === undefined &&
      (!quorum.replica.health.canBuffer || (first && placementOf(quorum, first).written > 1))
    )
      return 'no';
    const tick = this.#tick ?? this.#beginTick();
    const { batch, jobs } = tick;
    const { savepoint } = batch;
    if (savepoint >= (tick.hasPrograms || job.address === undefined ? TICK_ATOMIC_WRITES_MAX : TICK_WRITES_MAX))
      return 'no';
    const slot = first && (batch.slots.get(first.name) ?? batch.lockNow(first));
    if (first !== undefined && slot === undefined) return 'no';
    const tx = new Tx(batch, job, jobs.length === 0 && job.address === undefined);
    tx.lastSlot = slot;
    job.used = tx.used;
    job.run(tx);
    if (tx.hasEnded) return this.#keepOrRollBack(tick, job, tx, savepoint) ? 'run' : 'no';
    this.#tick = undefined;
    batch.outlastTick();
    void this.#resume(tick, job, tx, savepoint);
    return 'paused';
  }

  /** Commits the tick's batch before the tick ends. No job may be running. */
  commitNow(): void {
    const tick = this.#tick;
    this.#tick = undefined;
    if (tick !== undefined) this.#commit(tick);
  }

  /** Queues a single-key job. It ends with `NOT_LEADER` unless this node leads the key. */
  submit(job: Job, address: Address): void {
    this.#keyQueues.submit(job, address);
  }

  /**
   * Queues a program. `after` is the queue position of an earlier program from the same client with overlapping keys.
   */
  submitProgram(job: Job, after: QueuePosition | undefined): QueuePosition {
    const keys = this.#programs.leadingKeys(job);
    if (job.request === undefined) {
      this.deps.quorum.counters.transactions++;
      this.spanning.note(keys);
    }
    this.deps.quorum.leaders.noteProgram(keys);
    if (job.keys.length === 1 || job.request !== undefined)
      this.deps.quorum.leaders.noteJob(job.keys[0].address, job.request !== undefined);
    return this.#programs.add(job, after);
  }

  /** A position that follows no program, whatever its keys. */
  newPosition(): QueuePosition {
    return this.#programs.newPosition();
  }

  /** The node that leads all these keys, if it can commit them in one batch with receipts. */
  soleLeader(keys: readonly WantedKey[]): Target | undefined {
    const { quorum, strict } = this.deps;
    const first = keys.at(0)?.address;
    if (first === undefined || !hasWitness(quorum, first)) return undefined;
    const keyspace = quorum.keyspaces.ofRow(first);
    const home = quorum.routes.placement(first.partition, keyspace.n);
    const leader = quorum.leaders.leaderOf(home, first);
    for (const { address } of keys) {
      const placement = quorum.routes.placement(address.partition, keyspace.n);
      if (quorum.keyspaces.ofRow(address) !== keyspace || (strict.isOn && strict.covers(address))) return undefined;
      if (quorum.leaders.leaderOf(placement, address)?.id !== leader?.id) return undefined;
    }
    return leader;
  }

  /** Whether any node could lock all these keys, find the client's acknowledged puts, and commit with receipts. */
  mayHost(keys: readonly WantedKey[]): boolean {
    const { quorum, strict } = this.deps;
    const isSuited = ({ address }: WantedKey): boolean => {
      const { n, r, w } = quorum.keyspaces.ofRow(address);
      return r + w > n && hasWitness(quorum, address) && !(strict.isOn && strict.covers(address));
    };
    return keys.length > 0 && keys.every(isSuited);
  }

  /** Where a program on these keys may be sent: to their leader, or to a host if they have several. */
  forwardingOf(keys: readonly WantedKey[]): 'leader' | 'host' | undefined {
    const leader = this.soleLeader(keys);
    if (leader !== undefined) return leader.peer && 'leader';
    return keys.length > 1 && this.mayHost(keys) ? 'host' : undefined;
  }

  #beginTick(): TickBatch {
    const { leaders, world } = this.deps.quorum;
    leaders.checkStall();
    this.#tick = { batch: new Batch(this.deps, 'tick'), jobs: [], hasPrograms: false };
    if (!this.#isCommitDue) world.timers.endOfTick(this.#endTick);
    this.#isCommitDue = true;
    return this.#tick;
  }

  /** Adds a job that has run to its batch, or rolls it back. */
  #keepOrRollBack(tick: TickBatch, job: Job, tx: Tx, savepoint: number): boolean {
    const { counters } = this.deps.quorum;
    const { isOutdated } = tx;
    if (!tx.isClean || isOutdated) {
      tick.batch.rollback(savepoint);
      tick.batch.clearAssumptions();
      job.addKeys(isOutdated ? tx.used.map(({ address }) => address) : tx.missing);
      job.isLong = tx.needsOwnBatch;
      return false;
    }
    tick.jobs.push(job);
    if (job.client !== undefined) job.client.uncommittedJobs++;
    if (job.address !== undefined) counters.coordinated_modifies++;
    else counters.transactions++;
    tick.hasPrograms ||= job.address === undefined;
    return true;
  }

  async #resume(tick: TickBatch, job: Job, tx: Tx, savepoint: number): Promise<void> {
    await whenEnded(tx);
    const isKept = this.#keepOrRollBack(tick, job, tx, savepoint);
    this.#commit(tick);
    if (tx.isTooLarge) job.end(tx.failure);
    else if (!isKept && job instanceof ProgramJob) this.submitProgram(job, undefined);
  }

  readonly #endTick = (): void => {
    this.#isCommitDue = false;
    this.commitNow();
  };

  #commit({ batch, jobs }: TickBatch): void {
    const done = (failure: Failure | undefined): void => {
      for (const job of jobs) {
        if (job.client !== undefined) job.client.uncommittedJobs--;
        job.end(failure);
      }
    };
    new Commit(batch, jobs, done).start();
  }

  #laneOf(job: Job): string {
    const { quorum } = this.deps;
    if (job.keys.length > quorum.thresholds.keysPerStep) return 'large';
    const { isStrict, forwardable } = job instanceof ProgramJob ? job : {};
    if (isStrict) return this.#leadersOf(job);
    const leader = this.soleLeader(job.keys);
    if (leader === undefined)
      return this.#destinationOf(job)?.id ?? (this.#isSparse(job) ? `${this.#leadersOf(job)} only` : '');
    if (leader.peer !== undefined && forwardable === undefined) return '';
    const { address } = job.keys[0];
    return `${placementOf(quorum, address).group} ${leader.peer?.id ?? ''} ${quorum.keyspaces.ofRow(address).prefix}`;
  }

  #leadersOf({ keys }: Job): string {
    return `by ${[...new Set(keys.map(({ address }) => leaderOf(this.deps.quorum, address)?.id))].sort()}`;
  }

  /**
   * Whether the job's replicas are probably a minority of the nodes. Every witness gets a batch's whole record, so
   * batching it with jobs at other nodes would multiply the traffic.
   */
  #isSparse({ keys }: Job): boolean {
    if (keys.length === 0) return false;
    const { n, targets } = placementOf(this.deps.quorum, keys[0].address);
    return targets.length > 2 * n * keys.length;
  }

  #destinationOf(job: Job): Peer | undefined {
    if (!isForwardable(job)) return undefined;
    const { hosts, quorum } = this.deps;
    return job.forwardable?.spansLeaders === true ? hosts.hostOf(job) : leaderOf(quorum, job.keys[0].address)?.peer;
  }

  #runLocally(jobs: readonly Job[], { beginForwarding }: ProgramGroup): Promise<void> {
    return new BatchRunner(this.deps, undefined, beginForwarding).run(jobs.filter(isPending));
  }

  /** A client's jobs are forwarded only if all go to the same leader, which keeps their order. */
  #runAtLeaders(jobs: readonly Job[], group: ProgramGroup): Promise<unknown> {
    const destinations = jobs.map((job) => this.#destinationOf(job));
    if (destinations.every((peer) => peer === destinations[0])) return this.#runAt(destinations[0], jobs, group);
    const leaders = new Map<Job['client'], Peer | undefined>();
    for (const [at, job] of jobs.entries()) {
      const peer = destinations[at];
      leaders.set(job.client, !leaders.has(job.client) || leaders.get(job.client) === peer ? peer : undefined);
    }
    const parts = new Map<Peer | undefined, Job[]>();
    for (const [at, job] of jobs.entries()) {
      const leader = leaders.get(job.client);
      if (leader !== destinations[at] && isForwardable(job)) job.forwardable?.keepWhole?.();
      addTo(parts, leader, job);
    }
    return Promise.all([...parts].map(([leader, part]) => this.#runAt(leader, part, group)));
  }

  async #runAt(leader: Peer | undefined, jobs: readonly Job[], group: ProgramGroup): Promise<void> {
    if (leader !== undefined) await this.hosts.offer(leader, jobs.filter(isForwardable));
    const left = jobs.filter(isPending);
    if (left.length > 0) await this.#runReturned(left, group);
  }

  /** Runs the jobs that no leader has run, in the order of each client. */
  async #runReturned(jobs: readonly Job[], group: ProgramGroup): Promise<void> {
    if (!jobs.some(isSeparable)) return this.#runLocally(jobs, group);
    await runEach(jobs, (job) => {
      if (!isSeparable(job)) return this.#runLocally([job], group);
      job.letOthersPass();
      return job.runUnlocked().then(() => job.end(undefined));
    });
  }

  #runGroup(jobs: readonly Job[], group: ProgramGroup): Promise<unknown> {
    group.chain.isForwarding =
      group.chain.lastReceivedAt <= group.at &&
      jobs.some((job) => isSeparable(job) || this.#destinationOf(job) !== undefined);
    return group.chain.isForwarding ? this.#runAtLeaders(jobs, group) : this.#runLocally(jobs, group);
  }
}

function isForwardable(job: Job): job is ProgramJob {
  return job instanceof ProgramJob && job.forwardable !== undefined;
}

function isSeparable(job: Job): job is ProgramJob {
  return isForwardable(job) && job.forwardable?.isSeparable === true;
}
