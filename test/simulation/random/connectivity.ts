/**
 * Tracks, by polling, which machines can reach each other and since when. Only the checks use this; nodes never see it.
 */
import type { Cluster } from '../world/cluster.js';
import type { Incarnation, Machine } from '../world/machine.js';
import type { Scheduler } from '../world/scheduler.js';

const POLL_US = 50_000;
/** Larger clusters are polled less often, because the number of pairs grows quadratically. */
const FULL_RATE_MACHINES_MAX = 20;

/** The state of a link, or of a machine when paired with itself. `odd` means degraded or uncertain. */
type State = 'up' | 'down' | 'odd';

interface PairState {
  state: State;
  sinceUs: number;
}

export class Connectivity {
  readonly #scheduler: Scheduler;
  readonly #cluster: Cluster;
  readonly #pairs = new Map<Machine, Map<Machine, PairState>>();
  readonly #incarnations = new Map<Machine, Incarnation | undefined>();

  constructor(scheduler: Scheduler, cluster: Cluster) {
    this.#scheduler = scheduler;
    this.#cluster = cluster;
  }

  /** Starts polling. */
  start(): void {
    this.poll();
    const pairs = Math.max(1, this.#cluster.machines.length / FULL_RATE_MACHINES_MAX) ** 2;
    this.#scheduler.after(POLL_US * pairs, undefined, () => this.start());
  }

  /** Records a transient fault between two machines that polling would miss. */
  disturb(a: Machine, b: Machine): void {
    this.#record(a, b, 'odd');
  }

  /** Returns the machines that have been continuously up or continuously down since `sinceUs`. */
  steadySince(sinceUs: number): readonly Machine[] {
    return this.#cluster.machines.filter((machine) => {
      const { state, sinceUs: since } = this.#of(machine, machine);
      return state !== 'odd' && since <= sinceUs;
    });
  }

  /** Whether the link has been continuously up or continuously down since `sinceUs`. */
  isSteady(a: Machine, b: Machine, sinceUs: number): boolean {
    const { state, sinceUs: since } = this.#of(a, b);
    return state !== 'odd' && since <= sinceUs;
  }

  /** Whether the link works in both directions. */
  isUp(a: Machine, b: Machine): boolean {
    return this.#of(a, b).state === 'up';
  }

  /** Records the current state of all machines and links. */
  poll(): void {
    const { machines } = this.#cluster;
    for (const machine of machines) {
      if (this.#incarnations.get(machine) !== machine.incarnation) this.#record(machine, machine, 'odd');
      this.#incarnations.set(machine, machine.incarnation);
      this.#record(machine, machine, this.#stateOf(machine));
    }
    for (const a of machines) for (const b of machines) if (a.host < b.host) this.#record(a, b, this.#between(a, b));
  }

  #stateOf(machine: Machine): State {
    const { incarnation, node, diskFactor } = machine;
    const { nowUs } = this.#scheduler;
    if (incarnation === undefined || incarnation.frozenUntilUs > nowUs) return 'down';
    const slow = diskFactor !== 1 || this.#cluster.network.isSlow(machine.host);
    const hasDiskErrors = incarnation.store?.failWrites !== undefined || incarnation.store?.failReads !== undefined;
    // A node that is validating its partitions accepts writes but serves no reads until enough peers can tell it which
    // keys were deleted.
    const isValidating = (node?.validator.pendingCount ?? 0) > 0;
    return node === undefined || isValidating || slow || hasDiskErrors ? 'odd' : 'up';
  }

  #between(a: Machine, b: Machine): State {
    const { network } = this.#cluster;
    const cut = network.stalledForUs(a.host, b.host) > 0 || network.stalledForUs(b.host, a.host) > 0;
    return cut ? 'down' : 'up';
  }

  #of(a: Machine, b: Machine): PairState {
    return a.host < b.host ? this.#ofOrdered(a, b) : this.#ofOrdered(b, a);
  }

  #ofOrdered(a: Machine, b: Machine): PairState {
    let others = this.#pairs.get(a);
    if (others === undefined) {
      others = new Map();
      this.#pairs.set(a, others);
    }
    let watched = others.get(b);
    if (watched === undefined) {
      watched = { state: 'odd', sinceUs: this.#scheduler.nowUs };
      others.set(b, watched);
    }
    return watched;
  }

  #record(a: Machine, b: Machine, state: State): void {
    const watched = this.#of(a, b);
    if (watched.state === state) return;
    watched.state = state;
    watched.sinceUs = this.#scheduler.nowUs;
  }
}
