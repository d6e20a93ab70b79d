/**
 * Injects random faults into a run, one after another and sometimes several at once. `losses.ts` restricts the faults
 * that could destroy an acknowledged write. All others are unrestricted.
 */

import type { Cluster, Times } from '../world/cluster.js';
import type { Machine } from '../world/machine.js';
import type { MemoryDisk } from '../world/memory-store.js';
import type { Prng } from '../world/prng.js';
import type { Scheduler } from '../world/scheduler.js';
import type { Trace } from '../world/trace.js';
import type { Connectivity } from './connectivity.js';
import type { Flushes } from './flushes.js';
import type { Losses } from './losses.js';
import { CHANGE_KINDS, type MembershipChanges } from './membership-changes.js';

const BASIC_KINDS = [
  'kill',
  'unplug',
  'stop',
  'stall',
  'isolate',
  'partition',
  'reset',
  'freeze',
  'skew',
  'disk',
  'slow',
  'empty',
  'older',
  'flush',
] as const;
/** All fault kinds, including membership changes. */
export const FAULT_KINDS = [...BASIC_KINDS, 'clock', ...CHANGE_KINDS] as const;
export type FaultKind = (typeof FAULT_KINDS)[number];

const GAPS_US_MAX = [400_000, 1_500_000, 5_000_000];
const DOWNS_US_MAX = [50_000, 1_000_000, 4_000_000];
const QUIET_US_MAX = 6_000_000;
/** Maximum durations of a network partition: too short to detect, about long enough to detect, and much longer. */
const CUTS_US_MAX = [400_000, 4_000_000, 20_000_000];
const FREEZES_US_MAX = [500_000, 3_000_000, 12_000_000];
const SLOW_US_MAX = 5_000_000;
const SLOW_DISK_FACTOR = 30;
const DISK_FAILURE_US_MAX = 1_500_000;
/**
 * Safety margin, because a node that was down for nearly the tombstone grace period may measure its downtime as longer.
 */
const GRACE_MARGIN_MS = 1_500;
const SIMULTANEOUS_MAX = 3;
/** Maximum clock errors, on the scale of minutes, days and years. */
const CLOCK_ERRORS_MS_MAX = [600_000, 400_000_000, 100_000_000_000];
/**
 * Probability that a run with clock skew also has large clock errors, and that such an error affects all clocks at
 * once.
 */
const WRONG_CLOCKS_CHANCE = 0.5;
const ALL_CLOCKS_CHANCE = 0.2;
/** Probability that a run includes flushes. Kept low because a flush hides lost writes. */
const FLUSH_CHANCE = 0.2;
/** Maximum number of old disk snapshots kept, across all machines. */
const SNAPSHOTS_MAX = 8;

export interface FaultDeps {
  readonly scheduler: Scheduler;
  readonly cluster: Cluster;
  readonly trace: Trace;
  readonly losses: Losses;
  readonly connectivity: Connectivity;
  readonly changes: MembershipChanges;
  readonly flushes: Flushes;
  /** Whether nodes may join and leave. */
  readonly isElastic: boolean;
  /**
   * Whether eviction is on. If so, disk snapshots are not restored, because they are allowed to resurrect evicted keys.
   */
  readonly evicts: boolean;
  /** The fault kinds to inject. Chosen at random if undefined. */
  readonly kinds: readonly FaultKind[] | undefined;
  /** Random source for clock errors. */
  readonly clocks: Prng;
  readonly times: Times;
  /** Multiplier for the time between faults and for downtimes. */
  readonly timeScale: number;
}

interface Snapshot {
  readonly machine: Machine;
  readonly disk: MemoryDisk;
}

export class Faults {
  readonly #random: Prng;
  readonly #deps: FaultDeps;
  readonly #kinds: readonly FaultKind[];
  readonly #gapUsMax: number;
  readonly #downUsMax: number;
  readonly #injectors: Record<FaultKind, (machine: Machine, other: Machine) => void>;
  readonly #snapshots: Snapshot[] = [];
  readonly #counts = new Map<FaultKind, number>();
  /** The error shared by the majority of clocks. */
  #commonErrorMs = 0;
  #ended = false;

  constructor(random: Prng, deps: FaultDeps) {
    this.#random = random;
    this.#deps = deps;
    // Swarm testing (Groce et al. 2012): a run with only a few fault kinds explores each more deeply.
    const changes = deps.isElastic ? CHANGE_KINDS.filter(() => random.chance(0.6)) : [];
    const drawn = BASIC_KINDS.filter((kind) => random.chance(kind === 'flush' ? FLUSH_CHANCE : 0.4));
    const wrongClocks = drawn.includes('skew') && deps.clocks.chance(WRONG_CLOCKS_CHANCE) ? ['clock' as const] : [];
    const kinds = deps.kinds ?? [...drawn, ...wrongClocks, ...changes];
    this.#kinds = kinds.length === 0 ? BASIC_KINDS : kinds;
    deps.losses.disksFail = this.#kinds.includes('disk');
    this.#gapUsMax = random.pick(GAPS_US_MAX) * deps.timeScale;
    this.#downUsMax = random.pick(DOWNS_US_MAX) * deps.timeScale;
    this.#injectors = {
      kill: (machine) => this.#kill(machine),
      unplug: (machine) => this.#crash(machine, 'power'),
      stop: (machine) => this.#stop(machine),
      stall: (machine, other) => this.#cut([machine], [other], this.#random.chance(0.5)),
      isolate: (machine) => this.#isolate(machine),
      partition: () => this.#partition(),
      reset: (machine, other) => this.#reset(machine, other),
      freeze: (machine) => machine.freeze(this.#random.below(this.#random.pick(FREEZES_US_MAX))),
      skew: (machine) => this.#skew(machine),
      clock: (machine) => this.#setClock(machine),
      disk: (machine) => this.#failDisk(machine),
      slow: (machine) => this.#slow(machine),
      empty: (machine) => this.#loseDisk(machine, undefined),
      older: (machine) => this.#restoreSnapshot(machine),
      flush: (machine) => deps.flushes.inject(machine),
      join: () => deps.changes.join(),
      leave: (machine) => deps.changes.leave(machine),
      forget: (machine) => deps.changes.forget(machine),
      replace: (machine) => deps.changes.replace(machine),
    };
  }

  /** True if the only events are graceful joins and leaves. */
  get isOrderly(): boolean {
    return this.#kinds.every((kind) => kind === 'join' || kind === 'leave');
  }

  /** Human-readable counts of the injected faults by kind. */
  get summary(): string {
    return [...this.#counts].map(([kind, count]) => `${kind} ${count}`).join(', ');
  }

  start(): void {
    // Start with clocks that are already skewed.
    if (this.#kinds.includes('skew')) for (const machine of this.#deps.cluster.machines) this.#skew(machine);
    this.#later(() => this.#next(), this.#gapUsMax);
  }

  /** Stops injecting faults, heals the network and starts all machines. */
  end(): void {
    this.#ended = true;
    this.#deps.trace.line('world', 'faults end');
    this.#deps.cluster.network.heal();
    for (const machine of this.#deps.cluster.machines) {
      machine.thaw();
      machine.diskFactor = 1;
      if (this.#kinds.includes('clock')) machine.skewMs = 0;
      machine.start();
    }
  }

  #next(): void {
    if (this.#ended) return;
    const { machines } = this.#deps.cluster;
    this.#maybeSnapshot(this.#random.pick(machines));
    const count = this.#random.chance(0.1) ? this.#random.between(2, SIMULTANEOUS_MAX) : 1;
    for (let i = 0; i < count; i++) {
      const machine = this.#random.pick(machines);
      const other = this.#random.pick(machines.filter((each) => each !== machine));
      const kind = this.#random.pick(this.#kinds);
      this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + 1);
      this.#injectors[kind](machine, other);
    }
    // Add an occasional quiet period. A cluster that is always broken exposes fewer bugs.
    this.#later(() => this.#next(), this.#random.chance(0.2) ? QUIET_US_MAX * this.#deps.timeScale : this.#gapUsMax);
  }

  #kill(machine: Machine): void {
    this.#crash(machine, 'process');
    if (!this.#deps.losses.mayKillAll() || !this.#random.chance(0.2)) return;
    for (const each of this.#deps.cluster.machines) this.#crash(each, 'process');
  }

  #crash(machine: Machine, loss: 'process' | 'power'): void {
    const downUs = this.#random.below(this.#downUsMax);
    const suffered = this.#mayExceedGrace(machine, downUs, loss === 'power' ? 'synced' : 'rows') ? 'disk' : loss;
    if (machine.incarnation === undefined || !this.#deps.losses.mayLose(machine, suffered)) return;
    machine.crash(loss);
    this.#deps.scheduler.after(downUs, undefined, () => machine.start());
  }

  /**
   * Whether a node that is down for `downUs` may find on restart that it exceeded the tombstone grace period, and
   * discard its data. `kept` is the part of the disk that survives.
   */
  #mayExceedGrace(machine: Machine, downUs: number, kept: 'rows' | 'synced' = 'rows'): boolean {
    const { tombstoneGraceMs } = this.#deps.times;
    const clock = machine.node?.hybridClock;
    if (clock === undefined) return true;
    const downtimeMs = clock.spanMs(machine.lastHeartbeatMs(kept) ?? 0, clock.nowMs()) + downUs / 1000;
    return downtimeMs + GRACE_MARGIN_MS > tombstoneGraceMs;
  }

  /** Replaces the machine's disk with a snapshot, or with an empty disk. */
  #loseDisk(machine: Machine, snapshot: MemoryDisk | undefined): void {
    if (machine.incarnation === undefined || !this.#deps.losses.mayLose(machine, 'disk')) return;
    machine.crash('process');
    machine.replaceDisk(snapshot);
    this.#later(() => machine.start(), this.#downUsMax);
  }

  #restoreSnapshot(machine: Machine): void {
    const snapshots = this.#snapshots.filter((snapshot) => snapshot.machine === machine);
    if (snapshots.length === 0 || this.#deps.evicts) return;
    const { disk } = this.#random.pick(snapshots);
    this.#loseDisk(machine, { rows: new Map(disk.rows), unsynced: [], synced: new Map(disk.synced) });
  }

  #maybeSnapshot(machine: Machine): void {
    if (!this.#kinds.includes('older') || machine.disk === undefined || !this.#random.chance(0.5)) return;
    this.#snapshots.push({ machine, disk: machine.snapshotDisk() });
    if (this.#snapshots.length > SNAPSHOTS_MAX) this.#snapshots.splice(this.#random.below(SNAPSHOTS_MAX), 1);
  }

  #stop(machine: Machine): void {
    // A node with a failing disk cannot shut down cleanly. That would amount to a kill, which has its own loss rules.
    if (machine.incarnation?.store?.failWrites !== undefined) return;
    const downUs = this.#random.below(this.#downUsMax);
    if (this.#mayExceedGrace(machine, downUs) && !this.#deps.losses.mayLose(machine, 'disk')) return;
    machine.stop(() => this.#deps.scheduler.after(downUs, undefined, () => machine.start()));
  }

  /**
   * Blocks traffic from `side` to `otherSide` for a random time, and in the reverse direction too unless `oneWay` is
   * set.
   */
  #cut(side: readonly Machine[], otherSide: readonly Machine[], oneWay: boolean): void {
    const { network } = this.#deps.cluster;
    const durationUs = this.#random.below(this.#random.pick(CUTS_US_MAX));
    const drops = this.#random.chance(0.3);
    const names = [side, otherSide].map((machines) => machines.map(({ host }) => host).join(','));
    const how = drops ? 'drops' : 'holds back';
    this.#deps.trace.line('world', `${how} ${names.join(oneWay ? ' > ' : ' <> ')} for ${durationUs} µs`);
    for (const a of side) {
      for (const b of otherSide) {
        if (drops) network.drop(a.host, b.host, durationUs);
        else network.stall(a.host, b.host, durationUs);
        if (!oneWay) network.stall(b.host, a.host, durationUs);
        // The fault may be over before the next connectivity poll.
        this.#deps.connectivity.disturb(a, b);
      }
    }
  }

  #isolate(machine: Machine): void {
    for (const other of this.#deps.cluster.machines) {
      if (other !== machine) this.#cut([machine], [other], this.#random.chance(0.3));
    }
  }

  /** Splits the cluster into two random groups, with traffic blocked in one or both directions. */
  #partition(): void {
    const { machines } = this.#deps.cluster;
    const side = machines.filter(() => this.#random.chance(0.5));
    const otherSide = machines.filter((machine) => !side.includes(machine));
    if (side.length > 0 && otherSide.length > 0) this.#cut(side, otherSide, this.#random.chance(0.3));
  }

  #reset(a: Machine, b: Machine): void {
    this.#deps.trace.line('world', `resets ${a.host} - ${b.host}`);
    this.#deps.cluster.network.reset(a.host, b.host);
    this.#deps.connectivity.disturb(a, b);
  }

  /** Steps the wall clock forwards or backwards. A running process sees the jump immediately. */
  #skew(machine: Machine): void {
    const { skewMsMax } = this.#deps.times;
    machine.skewMs = this.#commonErrorMs + this.#random.between(-skewMsMax, skewMsMax);
    this.#deps.trace.line(machine.host, `clock is ${machine.skewMs} ms off`);
  }

  /**
   * Gives a machine a large clock error, or corrects it. Only a minority of clocks deviate at a time, but occasionally
   * all get the same error.
   */
  #setClock(machine: Machine): void {
    const { clocks, cluster, times, trace } = this.#deps;
    const errorMsMax = clocks.pick(CLOCK_ERRORS_MS_MAX);
    const errorMs = clocks.between(-errorMsMax, errorMsMax);
    if (clocks.chance(ALL_CLOCKS_CHANCE)) {
      this.#commonErrorMs = errorMs;
      for (const each of cluster.machines) each.skewMs = errorMs;
      trace.line('world', `all clocks are ${errorMs} ms off`);
      return;
    }
    const isWrong = (each: Machine): boolean => Math.abs(each.skewMs - this.#commonErrorMs) > times.skewMsMax;
    const wrong = cluster.machines.filter((each) => each !== machine && isWrong(each)).length + 1;
    const isTooMany = 2 * wrong >= cluster.machines.length;
    machine.skewMs = this.#commonErrorMs + (isTooMany || isWrong(machine) ? 0 : errorMs);
    trace.line(machine.host, `clock is set, ${machine.skewMs} ms off`);
  }

  #slow(machine: Machine): void {
    const durationUs = this.#random.below(SLOW_US_MAX);
    const what = this.#random.pick(['disk', 'network'] as const);
    this.#deps.trace.line(machine.host, `has a slow ${what} for ${durationUs} µs`);
    if (what === 'network') {
      this.#deps.cluster.network.slow(machine.host, durationUs);
      return;
    }
    machine.diskFactor = SLOW_DISK_FACTOR;
    this.#deps.scheduler.after(durationUs, undefined, () => {
      machine.diskFactor = 1;
    });
  }

  #failDisk(machine: Machine): void {
    const store = machine.incarnation?.store;
    if (store === undefined || machine.node === undefined) return;
    const durationUs = this.#random.below(DISK_FAILURE_US_MAX);
    this.#deps.trace.line(machine.host, `disk fails for ${durationUs} µs`);
    store.failWrites = 'the disk is full';
    if (this.#random.chance(0.5)) store.failReads = 'the disk can not be read';
    this.#deps.scheduler.after(durationUs, undefined, () => {
      store.failWrites = undefined;
      store.failReads = undefined;
    });
  }

  #later(callback: () => void, upToUs: number): void {
    this.#deps.scheduler.after(this.#random.below(upToUs), undefined, callback);
  }
}
