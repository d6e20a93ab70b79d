/**
 * HOT PATH. The queues of programs (transactions, scripts and multi-key commands) on this node.
 *
 * Programs that arrive in one tick form a group, which shares a batch. Those that need a key of a group form the next
 * group of its chain. A group normally ends within a few round trips. If it stalls, the programs behind it that
 * conflict with none of its unfinished ones move to new chains.
 */

import type { Timer } from '../ports/timers.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { isPending, type Job } from './job.js';
import { byKeys } from './job-groups.js';
import { spansLeaders } from './job-hosts.js';
import { Conflicts, unhindered } from './job-precedence.js';
import type { WantedKey } from './locked-key.js';

/** State shared by a chain of groups. Referencing the first group instead would keep all of a busy chain in memory. */
export interface Chain {
  isForwarding: boolean;
  lastReceivedAt: number;
}

/** A program's position in a chain. It runs after the conflicting programs at lower positions in that chain. */
export class QueuePosition {
  constructor(public group: ProgramGroup) {}

  get chain(): Chain {
    return this.group.chain;
  }

  get at(): number {
    return this.group.at;
  }
}

/** Programs that will share a batch. */
export class ProgramGroup {
  jobs: Job[] = [];
  /** Those of `jobs`, until the group runs. */
  positions: QueuePosition[] = [];
  /** The address names of the programs' keys, and of those that may move to a host. */
  readonly names: string[] = [];
  readonly movableNames: string[] = [];
  /** Programs that have left the chain, and that later ones of their clients in the chain must still follow. */
  movedAhead: Job[] | undefined;
  readonly chain: Chain;
  readonly at: number;
  state: 'open' | 'running' | 'ended' = 'open';
  /** Whether it was already running at the last check for stalls. */
  isOld = false;
  next: ProgramGroup | undefined;

  constructor(
    readonly jobsMax: number,
    previous?: ProgramGroup,
  ) {
    this.chain = previous?.chain ?? { isForwarding: false, lastReceivedAt: -1 };
    this.at = previous === undefined ? 0 : previous.at + 1;
  }

  /** A job received from another node never waits for one that this node has forwarded, or two nodes could deadlock. */
  readonly beginForwarding = (): boolean => {
    if (this.chain.lastReceivedAt >= this.at) return false;
    this.chain.isForwarding = true;
    return true;
  };

  get hasCapacity(): boolean {
    return this.state === 'open' && this.jobs.length < this.jobsMax;
  }
}

export class ProgramQueues {
  /** For each address name, the last queued group that needs the key. */
  readonly #lastGroups = new Map<string, ProgramGroup>();
  /** The same for programs that may move to a host, which they could not do from a group with received ones. */
  readonly #lastMovable = new Map<string, ProgramGroup>();
  /** By lane, the programs that arrived in this tick and depend on no earlier one. */
  readonly #arriving = new Map<string, ProgramGroup>();
  readonly #running = new Set<ProgramGroup>();
  #timer: Timer | undefined;

  /** Programs in different lanes start different chains, so that a stalled leader delays only its own. */
  constructor(
    private readonly quorum: QuorumDependencies,
    private readonly laneOf: (job: Job) => string,
    private readonly run: (jobs: readonly Job[], group: ProgramGroup) => Promise<unknown>,
  ) {}

  /** `after` is the position of an earlier program from the same client with overlapping keys. */
  add(job: Job, after: QueuePosition | undefined): QueuePosition {
    const position = new QueuePosition(after?.group ?? this.#groupFor(job));
    this.#insert(job, position);
    return position;
  }

  /** A position that follows no program, whatever its keys. */
  newPosition(): QueuePosition {
    return new QueuePosition(this.#beginChain());
  }

  /** The keys by which a program is grouped with others. Locks order the programs that share only further keys. */
  leadingKeys({ keys }: Job): readonly WantedKey[] {
    const { keysPerStep } = this.quorum.thresholds;
    return keys.length > keysPerStep ? keys.slice(0, keysPerStep) : keys;
  }

  /** Adds the job to the first group with capacity from `position` on, and advances `position` to that group. */
  #insert(job: Job, position: QueuePosition): void {
    let { group } = position;
    while (!group.hasCapacity) {
      if (group.state === 'ended') group = group.next ?? this.#groupFor(job);
      else group = group.next ??= new ProgramGroup(group.jobsMax, group);
    }
    position.group = group;
    group.jobs.push(job);
    group.positions.push(position);
    if (job.request !== undefined) group.chain.lastReceivedAt = Math.max(group.chain.lastReceivedAt, group.at);
    this.#register(job, group);
  }

  #register(job: Job, group: ProgramGroup): void {
    const lastGroups = this.#lastGroupsOf(job);
    for (const { address } of this.leadingKeys(job)) {
      if (lastGroups.get(address.name) === group) continue;
      lastGroups.set(address.name, group);
      (lastGroups === this.#lastGroups ? group.names : group.movableNames).push(address.name);
    }
  }

  #unregister(group: ProgramGroup): void {
    for (const name of group.names) if (this.#lastGroups.get(name) === group) this.#lastGroups.delete(name);
    for (const name of group.movableNames) if (this.#lastMovable.get(name) === group) this.#lastMovable.delete(name);
    group.names.length = group.movableNames.length = 0;
  }

  #lastGroupsOf(job: Job): Map<string, ProgramGroup> {
    return spansLeaders(job) ? this.#lastMovable : this.#lastGroups;
  }

  #groupFor(job: Job): ProgramGroup {
    const lastGroups = this.#lastGroupsOf(job);
    for (const { address } of this.leadingKeys(job)) {
      const last = lastGroups.get(address.name);
      if (last !== undefined && !(last.chain.isForwarding && job.request !== undefined)) return last;
    }
    return this.#arrivingGroup(job);
  }

  #arrivingGroup(job: Job): ProgramGroup {
    const lane = spansLeaders(job) ? `movable ${this.laneOf(job)}` : this.laneOf(job);
    const arriving = this.#arriving.get(lane);
    return arriving?.hasCapacity === true ? arriving : this.#beginChain(lane);
  }

  /** Later programs of this tick join the first group if they have its `lane`. */
  #beginChain(lane?: string): ProgramGroup {
    const { thresholds, world } = this.quorum;
    const group = new ProgramGroup(thresholds.programJobsMax);
    if (lane !== undefined) this.#arriving.set(lane, group);
    world.timers.endOfTick(() => {
      if (lane !== undefined && this.#arriving.get(lane) === group) this.#arriving.delete(lane);
      void this.#runChain(group);
    });
    return group;
  }

  async #runChain(first: ProgramGroup): Promise<void> {
    const { leaders, thresholds, world } = this.quorum;
    if (!leaders.isStopped) this.#timer ??= world.timers.every(thresholds.stallCheckMs, () => this.#findStalls());
    for (let group: ProgramGroup | undefined = first; group !== undefined; group = group.next) {
      group.state = 'running';
      group.positions.length = 0;
      this.#running.add(group);
      await this.run(group.jobs, group);
      while (group.movedAhead?.some(isPending)) await Promise.all(group.movedAhead.map((job) => job.whenEnded()));
      this.#running.delete(group);
      group.state = 'ended';
      group.jobs = [];
      group.movedAhead = undefined;
      this.#unregister(group);
    }
  }

  #findStalls(): void {
    if (this.#running.size === 0 || this.quorum.leaders.isStopped) {
      this.#timer?.stop();
      this.#timer = undefined;
    }
    for (const group of this.#running) {
      if (group.isOld) this.#bypass(group);
      group.isOld = true;
    }
  }

  /** Moves the programs that need not wait for a stalled group out of its chain. */
  #bypass(stalled: ProgramGroup): void {
    const unfinished = stalled.jobs.filter(isPending);
    const movedAhead = stalled.movedAhead?.filter(isPending) ?? [];
    const behind: ProgramGroup[] = [];
    for (let group = stalled.next; group !== undefined; group = group.next) behind.push(group);
    const ahead = new Set([...unfinished, ...movedAhead]);
    const queued = behind.flatMap(({ jobs }) => jobs).filter(isPending);
    const free = new Set(unhindered([...ahead, ...queued], (job) => ahead.has(job)));
    // New programs must not join the chain for the keys of those that have ended or moved.
    for (const group of [stalled, ...behind]) this.#unregister(group);
    if (free.size > 0) {
      const staying = new Conflicts(queued.filter((job) => !free.has(job)));
      for (const job of free) if (staying.withClient(job)) movedAhead.push(job);
      this.#move(free, behind);
    }
    stalled.movedAhead = movedAhead;
    for (const job of unfinished) if (!job.isPassable) this.#register(job, stalled);
    for (const group of behind) for (const job of group.jobs) if (isPending(job)) this.#register(job, group);
  }

  /** Programs with common keys move to the same chain, in their order. */
  #move(moving: ReadonlySet<Job>, from: readonly ProgramGroup[]): void {
    const positions = new Map<Job, QueuePosition>();
    for (const group of from) {
      const { jobs } = group;
      for (const [at, job] of jobs.entries()) if (moving.has(job)) positions.set(job, group.positions[at]);
      group.positions = group.positions.filter((_, at) => !moving.has(jobs[at]));
      group.jobs = jobs.filter((job) => !moving.has(job));
    }
    const moved = [...positions].map(([job, position]) => {
      const { client, mayNeedMore, keys } = job;
      return { client, mayNeedMore, keys, job, position };
    });
    for (const related of byKeys(moved)) {
      let group = this.#arrivingGroup(related[0].job);
      for (const { job, position } of related) {
        position.group = group;
        this.#insert(job, position);
        ({ group } = position);
      }
    }
  }
}
