/**
 * Simulates an operator who changes the membership of a running cluster: nodes join, leave, are declared dead or are
 * replaced. Changes may overlap, at different nodes and in any network state. Each one eventually completes, because
 * the operator retries until a joiner is a member or a dead node is no longer listed.
 *
 * A node that is declared dead loses its disk. `losses.ts` decides when that is allowed.
 */
import { type ElasticMembership, isElastic } from '../../../cluster/membership/membership.js';
import type { Cluster } from '../world/cluster.js';
import type { Machine } from '../world/machine.js';
import type { Prng } from '../world/prng.js';
import type { Scheduler } from '../world/scheduler.js';
import type { Trace } from '../world/trace.js';
import type { Losses } from './losses.js';

export const CHANGE_KINDS = ['join', 'leave', 'forget', 'replace'] as const;

const MEMBERS_MIN = 3;
/** Raised to the initial cluster size plus two if that is larger. */
const MACHINES_MAX = 9;
/** Maximum delay until the operator forgets or replaces a dead node. */
const DECLARE_DEAD_US_MAX = 4_000_000;
const RETRY_US = 1_000_000;
/** A node that has not joined within this time is restarted with other seeds. */
const JOIN_TIMEOUT_US = 15_000_000;

export interface MembershipChangeDeps {
  readonly scheduler: Scheduler;
  readonly cluster: Cluster;
  readonly trace: Trace;
  readonly losses: Pick<Losses, 'mayLose'>;
}

export class MembershipChanges {
  readonly #random: Prng;
  readonly #deps: MembershipChangeDeps;
  /** Dead nodes that the cluster still lists as members. */
  readonly #dead = new Set<Machine>();
  readonly #machinesMax: number;
  #begun = 0;

  constructor(random: Prng, deps: MembershipChangeDeps) {
    this.#random = random;
    this.#deps = deps;
    this.#machinesMax = Math.max(MACHINES_MAX, deps.cluster.machines.length + 2);
  }

  /** Number of membership changes started. */
  get begun(): number {
    return this.#begun;
  }

  /** Describes the changes still in progress. Empty once all have completed. */
  pending(): string[] {
    const { machines } = this.#deps.cluster;
    const open = machines.filter(({ status }) => status !== 'in');
    return [
      ...open.map(({ host, status }) => `not over yet: ${host} is ${status}`),
      ...[...this.#dead].map(({ host }) => `not over yet: ${host} is dead and a member`),
    ];
  }

  join(): void {
    if (this.#deps.cluster.machines.length >= this.#machinesMax) return;
    this.#begun++;
    this.#startJoin(this.#deps.cluster.add({ seeds: this.#drawSeeds() }));
  }

  leave(machine: Machine): void {
    const elastic = elasticOf(machine);
    if (elastic?.state() !== 'member' || machine.status !== 'in' || this.#isAtMinSize()) return;
    const { cluster, trace } = this.#deps;
    this.#begun++;
    trace.line(machine.host, 'is asked to leave');
    cluster.setStatus(machine, 'leaving');
    this.#untilGone(machine);
  }

  /** Destroys the machine, and after a delay declares it dead through another node. */
  forget(machine: Machine): void {
    if (!this.#tryDestroy(machine)) return;
    this.#dead.add(machine);
    this.#later(this.#random.below(DECLARE_DEAD_US_MAX), () => this.#declareDead(machine));
  }

  /** Destroys the machine, and after a delay starts a replacement that takes over its tokens. */
  replace(machine: Machine): void {
    if (!this.#tryDestroy(machine)) return;
    const { cluster } = this.#deps;
    this.#later(this.#random.below(DECLARE_DEAD_US_MAX), () => {
      this.#startJoin(cluster.add({ seeds: this.#drawSeeds(), replaces: machine }), machine);
    });
  }

  #tryDestroy(machine: Machine): boolean {
    const { cluster, losses, trace } = this.#deps;
    if (machine.status === 'in' ? this.#isAtMinSize() : machine.status !== 'leaving') return false;
    if (machine.node === undefined || !this.#isKnown(machine)) return false;
    if (!losses.mayLose(machine, 'disk')) return false;
    this.#begun++;
    trace.line(machine.host, 'is dead');
    machine.crash('power');
    machine.replaceDisk(undefined);
    cluster.setStatus(machine, 'out');
    return true;
  }

  /** Whether another running member lists the machine. An unknown node cannot be declared dead. */
  #isKnown({ id }: Machine): boolean {
    return this.#open().some((other) => other.id !== id && isListed(other, id));
  }

  #declareDead(machine: Machine): void {
    const retry = (): void => this.#later(RETRY_US, () => this.#declareDead(machine));
    const open = this.#open();
    if (open.length === 0) {
      retry();
      return;
    }
    const target = this.#random.pick(open);
    elasticOf(target)
      ?.forget(machine.id)
      .then((reason) => {
        this.#deps.trace.line(target.host, `is asked to forget ${machine.host}: ${reason ?? 'agrees'}`);
        if (reason === undefined) this.#deps.cluster.noteExitKnown();
        // The node that accepted the request may crash before gossiping it, so retry until the dead node is no longer
        // listed.
        if (this.#open().some((each) => isListed(each, machine.id))) retry();
        else this.#dead.delete(machine);
      }, retry);
  }

  /**
   * Repeats the leave request until the node is gone. If the node loses its disk before gossiping the leave, it comes
   * back as a normal member.
   */
  #untilGone(machine: Machine): void {
    if (machine.status !== 'leaving') return;
    const pollAgain = (): void => this.#later(RETRY_US, () => this.#untilGone(machine));
    const elastic = elasticOf(machine);
    if (elastic?.state() === 'member') this.#untilAnswered(machine, elastic.leave(), pollAgain);
    else pollAgain();
  }

  /** Calls `next` once the promise settles or the process dies, since a dead process never responds. */
  #untilAnswered({ incarnation }: Machine, answer: Promise<unknown>, next: () => void): void {
    let isOver = false;
    const end = (): void => {
      if (!isOver) next();
      isOver = true;
    };
    const poll = (): void => {
      if (isOver) return;
      if (incarnation?.alive === true) this.#later(RETRY_US, poll);
      else end();
    };
    answer.then(end, end);
    this.#later(RETRY_US, poll);
  }

  #startJoin(machine: Machine, replaces?: Machine): void {
    this.#deps.trace.line(machine.host, replaces === undefined ? 'is to join' : `is to replace ${replaces.host}`);
    machine.start();
    this.#untilJoined(machine, replaces, this.#deps.scheduler.nowUs);
  }

  #untilJoined(machine: Machine, replaces: Machine | undefined, sinceUs: number): void {
    const { cluster, scheduler } = this.#deps;
    if (machine.status !== 'joining') return;
    if (elasticOf(machine)?.state() === 'member') {
      cluster.setStatus(machine, 'in');
      return;
    }
    let nextUs = sinceUs;
    if (scheduler.nowUs - sinceUs > JOIN_TIMEOUT_US) {
      nextUs = scheduler.nowUs;
      machine.crash('process');
      cluster.setJoinOptions(machine, { seeds: this.#drawSeeds(), ...(replaces && { replaces }) });
      machine.start();
    }
    this.#later(RETRY_US / 4, () => this.#untilJoined(machine, replaces, nextUs));
  }

  /** True if the cluster is too small to lose a member. */
  #isAtMinSize(): boolean {
    return this.#deps.cluster.machines.filter(({ status }) => status === 'in').length <= MEMBERS_MIN;
  }

  #open(): readonly Machine[] {
    return this.#deps.cluster.machines.filter((machine) => elasticOf(machine)?.state() === 'member');
  }

  #drawSeeds(): readonly Machine[] {
    const seeds = this.#deps.cluster.machines.filter(({ status }) => status === 'in');
    return [this.#random.pick(seeds), this.#random.pick(seeds)];
  }

  #later(inUs: number, callback: () => void): void {
    this.#deps.scheduler.after(inUs, undefined, callback);
  }
}

function elasticOf({ node }: Machine): ElasticMembership | undefined {
  return node !== undefined && isElastic(node.membership) ? node.membership : undefined;
}

function isListed({ node }: Machine, id: Machine['id']): boolean {
  return node?.membership.nodes().some((member) => member.id === id) === true;
}
