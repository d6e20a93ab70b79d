/**
 * Moves a program whose keys have several leaders to the node that has its large collections, the *host*, so that the
 * origin need not copy them. The host takes the remote locks instead.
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
import { HOSTED_KEYS_MAX, HOSTED_MS } from './limits.js';
import type { Slot } from './slot.js';

type Needs = ReadonlyMap<Slot, readonly Need[]> | undefined;
type Forward = (to: Peer, jobs: readonly ProgramJob[]) => Promise<void>;

export class JobHosts {
  /** By address name: until when a key counts as a collection that is costly to load here. */
  readonly #largeUntilUs = new Map<string, number>();

  constructor(
    private readonly quorum: QuorumDependencies,
    private readonly forward: Forward,
  ) {}

  /** The node that should run the job, if it is another one. */
  hostOf({ keys }: Job): Peer | undefined {
    if (this.#largeUntilUs.size === 0) return undefined;
    const nowUs = this.quorum.world.clock.monotonicUs();
    const large = keys.flatMap(({ address }) => ((this.#largeUntilUs.get(address.name) ?? 0) > nowUs ? address : []));
    return large.length === 0 ? undefined : this.#bestReplicaOf(large)?.peer;
  }

  /** Returns a host for a job whose run has found that it `needs` much of a collection, and remembers the keys. */
  hostAfterRun(job: Job, batch: Batch, needs: Needs): Peer | undefined {
    if (!(job instanceof ProgramJob) || job.forwardable?.spansLeaders !== true || job.wasOffered) return undefined;
    if (costlySlots(batch, needs).length === 0) return undefined;
    if (this.#largeUntilUs.size >= HOSTED_KEYS_MAX) this.#largeUntilUs.clear();
    const untilUs = this.quorum.world.clock.monotonicUs() + HOSTED_MS * 1000;
    for (const { name } of largeKeysOf(job, batch)) this.#largeUntilUs.set(name, untilUs);
    return this.hostOf(job);
  }

  /** Whether this node would copy a collection for a job that it hosts, while another has all its large collections. */
  isWrongHost(job: Job, batch: Batch, needs: Needs): boolean {
    if (!costlySlots(batch, needs).some(({ leaderRows }) => leaderRows !== undefined)) return false;
    const large = largeKeysOf(job, batch);
    const best = this.#bestReplicaOf(large);
    return large.every((address) => this.#primariesOf(address).some(({ id }) => id === best?.id));
  }

  /** The origin knew only some of the job's large collections. Its next run there finds them all. */
  reconsider(job: ProgramJob): void {
    for (const { address } of job.keys) this.#largeUntilUs.delete(address.name);
    job.wasOffered = ++job.retries > 1;
  }

  /** Jobs that the node has not run stay pending, and are not offered again. Never rejects. */
  async offer(to: Peer, jobs: readonly ProgramJob[]): Promise<void> {
    for (const job of jobs) [job.wasOffered, job.host] = [true, undefined];
    if (to.reachable()) await this.forward(to, jobs);
  }

  /** The node that replicates most of the keys, and among those leads most. Every origin chooses the same. */
  #bestReplicaOf(addresses: readonly Address[]): Target | undefined {
    const { quorum } = this;
    const scores = new Map<Target, number>();
    for (const address of addresses) {
      const leader = leaderOf(quorum, address);
      for (const target of this.#primariesOf(address)) {
        if (!isReachable(target) || quorum.leaders.isIneligible(target.id)) continue;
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

function costlySlots({ deps }: Batch, needs: Needs): Slot[] {
  const { oneRowElementsMax } = deps.large.options;
  return [...(needs ?? [])].flatMap(([slot, all]) =>
    isCostlyAwayFromLeader(slot, all, oneRowElementsMax) ? slot : [],
  );
}

function largeKeysOf({ keys }: Job, { slots }: Batch): Address[] {
  return keys.flatMap(({ address }) => (slots.get(address.name)?.isManyRows === true ? address : []));
}
