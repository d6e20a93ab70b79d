/** One simulation run: derives a cluster, its clients and its faults from a seed, runs them and checks the outcome. */

import type { Failure } from '../../../cluster/failure.js';
import type { ClusterNode } from '../../../cluster/node.js';
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import { decodeObject } from '../../../cluster/versioning/codec.js';
import type { VersionedObject } from '../../../cluster/versioning/object.js';
import { Convergence } from '../checkers/convergence.js';
import { Cluster, type ClusterOptions, type Times } from '../world/cluster.js';
import { EPOCH_MS, type Machine, type Tampering } from '../world/machine.js';
import { Prng } from '../world/prng.js';
import { Scheduler } from '../world/scheduler.js';
import { Trace } from '../world/trace.js';
import { Availability } from './availability.js';
import { checkNoInvention, checkNoLostWrite, checkNoResurrection, checkReads } from './checks.js';
import { Client } from './client.js';
import { Connectivity } from './connectivity.js';
import { CounterChecker } from './counter-checker.js';
import { Evictions } from './evictions.js';
import { type FaultKind, Faults } from './faults.js';
import { Flushes } from './flushes.js';
import { History, type Request } from './history.js';
import { dotName, Ledger } from './ledger.js';
import { Losses } from './losses.js';
import { CHANGE_KINDS, MembershipChanges } from './membership-changes.js';
import {
  DEFAULT_TIMES,
  drawCluster,
  drawElastic,
  drawKeyspaces,
  drawNodeCount,
  drawTimeScale,
  drawTimes,
  GENTLE,
  keysOf,
  SHORT_GRACE,
  UNEVEN,
} from './random-config.js';
import { RecoveryPhase } from './recovery-phase.js';

export interface SimulationOptions {
  readonly seed: number;
  /** How many nodes; drawn from the seed if absent. */
  readonly nodes?: number;
  /** How long clients and faults run, in simulated ms, before multiplication by `pace`. */
  readonly durationMs: number;
  /** The factor by which the run is slowed down. Drawn from the seed if absent. */
  readonly pace?: number;
  readonly durability?: KeyspaceRow['durability'];
  /** Drawn from the seed if absent. */
  readonly times?: Times;
  /** The number of keys and the percentage of reads. Drawn from the seed if absent. */
  readonly workload?: { readonly keys: number; readonly readPercent: number };
  /** The kinds of fault to inject. Drawn from the seed if absent. */
  readonly faults?: readonly FaultKind[];
  /** Whether nodes may join and leave. If absent, inferred from `faults`, or else drawn from the seed. */
  readonly isElastic?: boolean;
  /**
   * If true, only injected faults cause delays, and vector clocks are never truncated. Drawn from the seed if absent.
   */
  readonly gentle?: boolean;
  /** Like `gentle`, but message delays vary and clients immediately read back their writes. */
  readonly uneven?: boolean;
  /** Whether the ring has as many partitions as servers have by default. */
  readonly isLarge?: boolean;
  /** The anti-entropy period; 0 disables anti-entropy. Drawn from the seed if absent. */
  readonly exchangePeriodMs?: number;
  /** Whether read repair may help the cluster converge after the faults. Drawn from the seed if absent. */
  readonly readsRepair?: boolean;
  /** Whether keys are evicted; drawn from the seed if absent. */
  readonly evicts?: boolean;
  /** For mutation tests: gives the nodes different keyspaces from those that the checks assume. */
  readonly keyspaces?: (rows: readonly KeyspaceRow[]) => readonly KeyspaceRow[];
  readonly tampering?: Tampering;
  readonly print?: (line: string) => void;
  /** Selects just one of the simulations that are run for a seed (`scripts/verify/simulate/one-seed.ts`). */
  readonly only?:
    | 'collections'
    | 'growth'
    | 'leads'
    | 'once'
    | 'order'
    | 'search'
    | 'server'
    | 'sketches'
    | 'strict'
    | 'transactions';
  /** The only workload of the `order` simulation. Drawn from the seed if absent. */
  readonly orderWorkload?: string;
  /** What happens during the `order` simulation. Drawn from the seed if absent. */
  readonly orderEvent?: string;
}

export interface SimulationResult {
  readonly seed: number;
  readonly violations: readonly string[];
  readonly traceHash: string;
  readonly events: number;
  readonly simulatedMs: number;
  readonly summary: string;
  /** The last lines of the trace. */
  readonly recent: readonly string[];
  /** How often each write path and recovery path ran, if the whole server was simulated. */
  readonly paths?: Readonly<Record<string, number>>;
}

const EVICTIONS_SALT = 0x5eed;
const THINK_US_MAX = 60_000;
const CLOCKS_SEED = 1_000_000_007;
/** Only one group of keys is active at a time. The others stay idle long enough for their tombstones to be reaped. */
const KEY_GROUPS = 5;
const ACTIVE_PERIOD_US = 2_500_000;
const CONNECT_US_MAX = 5_000_000;
const SWEEPS = 4;
/** The servers' default partition count, with a long flush period so that idle nodes cause few events. */
const LARGE = { partitionCount: 256, flushPeriodMs: 1_000 } as const;
const VIOLATIONS_KEPT = 20;

/** Runs one seed. Violations are returned, not thrown. An exception in node code counts as a violation. */
export async function simulate(options: SimulationOptions): Promise<SimulationResult> {
  const run = new Run(options);
  try {
    await run.execute();
  } catch (error) {
    run.violation(`a node threw: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`);
  }
  return run.result();
}

class Run {
  readonly #options: SimulationOptions;
  readonly #scheduler = new Scheduler();
  readonly #trace: Trace;
  readonly #history = new History(() => this.#scheduler.nowUs);
  readonly #violations: string[] = [];
  readonly #ledger: Ledger;
  readonly #counting = new CounterChecker();
  readonly #random: Prng;
  readonly #rows: readonly KeyspaceRow[];
  readonly #keys: readonly string[];
  readonly #pace: number;
  readonly #clusterOptions: ClusterOptions;
  readonly #cluster: Cluster;
  readonly #clients: readonly Client[];
  readonly #connectivity: Connectivity;
  readonly #availability: Availability;
  readonly #losses: Losses;
  readonly #convergence: Convergence;
  readonly #changes: MembershipChanges;
  readonly #flushes: Flushes;
  readonly #evictions: Evictions;
  readonly #peace: RecoveryPhase;
  readonly #faults: Faults;
  #working = true;
  #lastId = 0;

  constructor(options: SimulationOptions) {
    this.#options = options;
    this.#trace = new Trace(() => this.#scheduler.nowUs, options.print);
    this.#ledger = new Ledger((text) => this.violation(text));
    this.#random = new Prng(options.seed);
    const times = options.times ?? (options.isLarge === true ? DEFAULT_TIMES : drawTimes(this.#random));
    this.#pace = options.pace ?? drawTimeScale(this.#random, times);
    const nodes = options.nodes ?? drawNodeCount(this.#random);
    const drawnElastic = drawElastic(this.#random);
    const changes = options.faults?.some((kind) => CHANGE_KINDS.some((each) => each === kind));
    const isElastic = options.isElastic ?? changes ?? drawnElastic;
    this.#rows = drawKeyspaces(this.#random, nodes, options.durability);
    this.#keys = keysOf(this.#rows, options.workload?.keys ?? this.#random.pick([2, 4, 6, 40]));
    const given = options.keyspaces?.(this.#rows) ?? this.#rows;
    const drawn = drawCluster(this.#random, nodes, given, times, isElastic);
    // A separate generator, so that evictions do not change the seed's other random choices.
    const evictionRandom = new Prng(options.seed ^ EVICTIONS_SALT);
    const gentle = options.gentle === true ? GENTLE : {};
    const uneven = options.uneven === true ? UNEVEN : {};
    this.#clusterOptions = {
      ...drawn,
      ...gentle,
      ...uneven,
      ...(options.isLarge === true && LARGE),
      exchangePeriodMs: options.exchangePeriodMs ?? drawn.exchangePeriodMs,
      evicts: options.evicts ?? (times === DEFAULT_TIMES && evictionRandom.chance(0.25)),
    };
    this.#cluster = new Cluster(
      this.#clusterOptions,
      this.#scheduler,
      this.#random.fork(),
      this.#trace,
      options.tampering ?? {},
      (machine, node) => this.#watch(machine, node),
      (reason) => this.violation(reason),
    );
    const rowOf = (key: string): KeyspaceRow => this.#rowOf(key);
    this.#connectivity = new Connectivity(this.#scheduler, this.#cluster);
    this.#availability = new Availability({
      cluster: this.#cluster,
      connectivity: this.#connectivity,
      options: this.#clusterOptions,
      rowOf,
    });
    const deps = {
      scheduler: this.#scheduler,
      cluster: this.#cluster,
      history: this.#history,
      ledger: this.#ledger,
      counting: this.#counting,
      keys: [...this.#keys, ...this.#counting.keys],
      keysNow: () => this.#keysNow(),
      keepsSiblings: (key: string) => this.#rowOf(key).reconcile === 'siblings',
      thinkUsMax: THINK_US_MAX * this.#pace,
      readPercent: options.workload?.readPercent ?? this.#random.pick([5, 40, 70]),
      modifyPercent: this.#random.pick([30, 60]),
      readsBack: options.uneven === true,
      nextId: () => ++this.#lastId,
      violation: (text: string) => this.violation(text),
      checkFailure: (request: Request, failure: Failure) => this.#availability.checkFailure(request, failure),
      working: () => this.#working,
    };
    this.#clients = Array.from(
      { length: this.#random.between(2, 6) },
      (_, i) => new Client(i, this.#random.fork(), deps),
    );
    this.#losses = new Losses({
      ...deps,
      rows: this.#rows,
      rowOf,
      hasShortGrace: times === SHORT_GRACE,
    });
    this.#convergence = new Convergence({ cluster: this.#cluster, rows: this.#rows, keys: deps.keys, rowOf });
    this.#changes = new MembershipChanges(this.#random.fork(), {
      scheduler: this.#scheduler,
      cluster: this.#cluster,
      trace: this.#trace,
      losses: this.#losses,
    });
    this.#flushes = new Flushes(this.#random.fork(), { ...deps, trace: this.#trace });
    this.#evictions = new Evictions(evictionRandom, { ...deps, trace: this.#trace });
    this.#peace = new RecoveryPhase({ ...deps, settlement: this.#convergence, changes: this.#changes });
    this.#faults = new Faults(this.#random.fork(), {
      scheduler: this.#scheduler,
      cluster: this.#cluster,
      trace: this.#trace,
      losses: this.#losses,
      connectivity: this.#connectivity,
      changes: this.#changes,
      flushes: this.#flushes,
      isElastic,
      evicts: this.#clusterOptions.evicts === true,
      kinds: options.faults,
      // A separate generator, so that clock faults do not change the seed's other random choices.
      clocks: new Prng(options.seed + CLOCKS_SEED),
      times,
      timeScale: this.#pace,
    });
  }

  violation(text: string): void {
    this.#trace.line('world', `VIOLATION ${text}`);
    if (this.#violations.length < VIOLATIONS_KEPT) this.#violations.push(text);
  }

  result(): SimulationResult {
    return {
      seed: this.#options.seed,
      violations: this.#violations,
      traceHash: this.#trace.hash,
      events: this.#scheduler.executed,
      simulatedMs: this.#scheduler.nowUs / 1000,
      summary: this.#describe(),
      recent: this.#trace.recent(),
    };
  }

  async execute(): Promise<void> {
    this.#trace.line('world', this.#describe());
    for (const machine of this.#cluster.machines) machine.start();
    this.#connectivity.start();
    // Wait until all nodes are connected. Otherwise fallbacks would take writes for nodes that are up.
    if (this.#faults.isOrderly) await this.#scheduler.run(CONNECT_US_MAX, () => this.#cluster.isFullyConnected());
    for (const client of this.#clients) client.start();
    if (this.#clusterOptions.evicts === true) this.#evictions.start();
    this.#faults.start();
    const untilUs = this.#scheduler.nowUs + this.#options.durationMs * 1000 * this.#pace;
    await this.#scheduler.run(untilUs, () => this.#violations.length > 0);
    if (this.#violations.length > 0) return;
    this.#working = false;
    this.#faults.end();
    if (!(await this.#peace.untilStable())) return;
    // Half of the runs must converge without read repair. They read all keys only afterwards, as a check.
    const readsRepair = this.#options.readsRepair ?? this.#random.chance(0.5);
    if (readsRepair) for (let sweep = 0; sweep < SWEEPS; sweep++) await this.#peace.sweep();
    await this.#peace.settle();
    if (!readsRepair) await this.#peace.sweep();
    for (const client of this.#clients) client.checkAllAnswered();
    await this.#peace.flush();
    // Converge again: replicas can reap tombstones at any time, and not simultaneously.
    if (this.#violations.length === 0) await this.#peace.settle();
    if (this.#violations.length === 0) this.#check();
  }

  /**
   * Returns the keys that clients may use now. With a short tombstone grace period, groups of keys rotate so that idle
   * keys can be reaped.
   */
  #keysNow(): readonly string[] {
    const { times } = this.#clusterOptions;
    if (times !== SHORT_GRACE || this.#keys.length < KEY_GROUPS) return this.#keys;
    const group = Math.floor(this.#scheduler.nowUs / ACTIVE_PERIOD_US) % KEY_GROUPS;
    return this.#keys.filter((_, i) => i % KEY_GROUPS === group);
  }

  #check(): void {
    const violation = (text: string): void => this.violation(text);
    const copies = this.#convergence.copies();
    const finalObject = (key: string): VersionedObject | undefined => {
      const [bytes] = copies.get(key)?.values() ?? [];
      return bytes === undefined ? undefined : decodeObject(bytes);
    };
    const keys = [...this.#keys, ...this.#counting.keys];
    this.#flushes.check(keys, (key) => finalObject(key)?.siblings.map(({ dot }) => dotName(dot)) ?? []);
    for (const key of keys) this.#ledger.excuse(key, this.#flushes.excusedOf(key));
    checkNoLostWrite(this.#history, this.#ledger, finalObject, violation);
    checkNoInvention(this.#history, this.#ledger, finalObject, violation);
    checkNoResurrection(this.#history, this.#ledger, finalObject, this.#nowMs(), violation);
    this.#counting.check(finalObject, (key) => this.#ledger.excusedOf(key), this.#nowMs(), violation);
    // During a rebalance, a read is only guaranteed to see a write if no replica missed that write.
    const moved = this.#changes.begun > 0;
    const noMissedWrites = this.#faults.isOrderly && this.#availability.hasAmpleTimeout;
    if (this.#losses.memoryWasLost || (moved && !noMissedWrites)) return;
    const overlaps = (key: string): boolean => {
      const { n, r, w, sloppy } = this.#rowOf(key);
      // A later read quorum does not include the fallbacks that took a write.
      return r + w > n && (noMissedWrites || !sloppy || this.#cluster.machines.length <= n);
    };
    checkReads(this.#history, this.#ledger, overlaps, violation);
  }

  #rowOf(key: string): KeyspaceRow {
    const row = [...this.#rows].reverse().find(({ prefix }) => key.startsWith(prefix));
    if (row === undefined) throw new Error('the default keyspace is missing');
    return row;
  }

  #watch(machine: Machine, node: ClusterNode): void {
    const owns = (key: string): boolean =>
      this.#cluster.primariesOf(key, this.#rowOf(key).n, machine).includes(machine);
    const { tombstoneGraceMs, skewMsMax } = this.#clusterOptions.times;
    this.#flushes.watch(machine, node);
    // Allow for skew: each node measures the grace period by its own clock, which may differ from the writer's.
    this.#ledger.watch(machine.host, node, owns, tombstoneGraceMs - 2 * skewMsMax, () => this.#nowMs());
  }

  /** The wall-clock time without skew. */
  #nowMs(): number {
    return EPOCH_MS + Math.floor(this.#scheduler.nowUs / 1000);
  }

  #describe(): string {
    const [row] = this.#rows;
    const { evicts, nodes, networkProfile, times } = this.#clusterOptions;
    const forgetful = times === SHORT_GRACE ? ', forgetful' : '';
    const evicting = evicts === true ? ', evicts' : '';
    const quorum = `${nodes} nodes, pace ${this.#pace}${forgetful}${evicting}, n ${row?.n} r ${row?.r} w ${row?.w} ${row?.durability}`;
    return `${quorum}, ${this.#clients?.length ?? 0} clients, ${this.#keys.length} keys, delay ${networkProfile.delayUs} µs; ${this.#history.summary()}; faults: ${this.#faults?.summary ?? ''}`;
  }
}
