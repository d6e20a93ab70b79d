/**
 * Moves a program whose keys have several leaders to another node, the *host*, which takes the remote locks instead.
 * The origin then need not copy a large collection, and programs of many origins on a contended key share one batch.
 */

import type { Need } from '../collections/key-command.js';
import { isCostlyAwayFromLeader } from '../collections/load-cost.js';
import { isReachable, type Target } from '../placement/target.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { leaderOf, placementOf } from '../quorum/key-placement.js';
import type { Address } from '../ring/address.js';
import type { Peer } from '../wire/peer.js';
import type { Batch } from './batch.js';
import type { Job } from './job.js';
import { ProgramJob } from './jobs.js';
import { HOSTED_KEYS_MAX, HOSTED_MS, HOSTS_PER_JOB_MAX } from './limits.js';
import type { Slot } from './slot.js';

type Needs = ReadonlyMap<Slot, readonly Need[]> | undefined;
type Forward = (to: Peer, jobs: readonly ProgramJob[]) => Promise<void>;

export class JobHosts {
  /** Whether a host's read of the key could overtake a message that this node has sent to its replicas. */
  mustStay: (address: Address) => boolean = () => false;
  /** By address name: until when programs on the key go to a host. */
  readonly #large = new Map<string, number>();
  readonly #contended = new Map<string, number>();

  constructor(
    private readonly quorum: QuorumDependencies,
    private readonly forward: Forward,
  ) {}

  /** The node that should run the job, if it is another one. Its large collections decide before its contended keys. */
  hostOf(job: Job): Peer | undefined {
    if (this.#large.size + this.#contended.size === 0 || !mayMove(job)) return undefined;
    if (job.keys.some(({ address }) => this.mustStay(address))) return undefined;
    const nowUs = this.quorum.world.clock.monotonicUs();
    for (const known of [this.#large, this.#contended]) {
      const hosted = job.keys.flatMap(({ address }) => ((known.get(address.name) ?? 0) > nowUs ? address : []));
      if (hosted.length > 0) return this.#bestReplicaOf(hosted)?.peer;
    }
    return undefined;
  }

  /** Returns a host for a job whose run has found that it `needs` much of a collection, and remembers the keys. */
  hostAfterRun(job: Job, batch: Batch, needs: Needs): Peer | undefined {
    if (!mayMove(job) || costlySlots(batch, needs).length === 0) return undefined;
    this.#remember(this.#large, largeKeysOf(job, batch), HOSTED_MS.large);
    return this.hostOf(job);
  }

  /** Finds hosts for jobs with common keys, of which another batch holds some. Returns whether the first has one. */
  moveAfterConflict(jobs: readonly Job[]): boolean {
    const movable = jobs.filter((job) => mayMove(job) && job.offers === 0);
    for (const { keys } of movable)
      this.#remember(
        this.#contended,
        keys.flatMap(({ address, isGuess }) => (isGuess === true ? [] : address)),
        HOSTED_MS.contended,
      );
    for (const job of movable) job.host = this.hostOf(job);
    return jobs[0].host !== undefined;
  }

  /** Whether this node would copy a collection for a job that it hosts, while another has all its large collections. */
  isWrongHost(job: Job, batch: Batch, needs: Needs): boolean {
    if (!costlySlots(batch, needs).some(({ leaderRows }) => leaderRows !== undefined)) return false;
    const large = largeKeysOf(job, batch);
    const best = this.#bestReplicaOf(large);
    return large.every((address) => this.#primariesOf(address).some(({ id }) => id === best?.id));
  }

  /** The origin knew only some of the job's large collections. Its next run there finds them all. */
  reconsider({ keys }: ProgramJob): void {
    for (const { address } of keys) this.#large.delete(address.name);
  }

  /** Jobs that the node has not run stay pending. Never rejects. */
  async offer(to: Peer | undefined, jobs: readonly ProgramJob[]): Promise<void> {
    for (const job of jobs) [job.offers, job.host] = [job.offers + 1, undefined];
    if (to?.reachable() === true) await this.forward(to, jobs);
  }

  #remember(known: Map<string, number>, addresses: readonly Address[], ms: number): void {
    const untilUs = this.quorum.world.clock.monotonicUs() + ms * 1000;
    if (known.size >= HOSTED_KEYS_MAX) known.clear();
    for (const { name } of addresses) known.set(name, untilUs);
  }

  /** The node that replicates most of the keys, and among those leads most. Every origin chooses the same. */
  #bestReplicaOf(addresses: readonly Address[]): Target | undefined {
    const { quorum } = this;
    const scores = new Map<Target, number>();
    for (const address of addresses) {
      const leader = leaderOf(quorum, address);
      for (const target of this.#primariesOf(address)) {
        if (!isReachable(target) || quorum.leaders.isIneligible(target.id)) continue;
        if (target.id !== leader?.id && !quorum.leaders.hasFullShare(target.id)) continue;
        scores.set(target, (scores.get(target) ?? 0) + addresses.length + 1 + Number(target.id === leader?.id));
      }
    }
    return [...scores].sort(([a, first], [b, second]) => second - first || (a.id < b.id ? -1 : 1)).at(0)?.[0];
  }

  #primariesOf(address: Address): Target[] {
    const { n, targets } = placementOf(this.quorum, address);
    return targets.slice(0, n);
  }
}

export function spansLeaders(job: Job): job is ProgramJob {
  return job instanceof ProgramJob && job.forwardable?.spansLeaders === true;
}

function mayMove(job: Job): job is ProgramJob {
  if (!spansLeaders(job) || job.forwardable?.isUnsuited === true) return false;
  return job.offers < HOSTS_PER_JOB_MAX;
}

function costlySlots({ deps }: Batch, needs: Needs): Slot[] {
  const { oneRowElementsMax } = deps.large.options;
  return [...(needs ?? [])].flatMap(([slot, all]) =>
    isCostlyAwayFromLeader(slot, all, oneRowElementsMax) ? slot : [],
  );
}

function largeKeysOf({ keys }: Job, { slots }: Batch): Address[] {
  return keys.flatMap(({ address }) => (slots.get(address.name)?.isManyRows === true ? address : []));
}
