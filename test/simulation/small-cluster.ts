/**
 * A small cluster with uniform settings, in which only injected faults cause slowdowns. It is for simulations that test
 * one property; `simulation.ts` combines everything.
 */

import type { KeyspaceRow } from '../../cluster/placement/keyspaces/keyspaces.js';
import type { Session } from '../../cluster/routing/session.js';
import { Cluster, type ClusterOptions, type Times } from './cluster.js';
import type { Machine, Tampering } from './machine.js';
import type { Prng } from './prng.js';
import { DEFAULT_TIMES, GENTLE } from './random-config.js';
import { Scheduler } from './scheduler.js';
import { Trace } from './trace.js';

const STEP_US = 1_000;
const POLL_US = 20_000;
/** Time for all nodes to learn which node leads which keys. */
const LEADERS_KNOWN_US = 100_000;
const DRAIN_US = 40_000_000;

export const ROW = { prefix: '', n: 3, r: 2, w: 2, reconcile: 'newest', durability: 'buffer', sloppy: true } as const;
/** A keyspace whose writes survive a process crash and never go to fallbacks. */
export const STRICT_ROW = { ...ROW, durability: 'log', sloppy: false } as const;

export interface SmallClusterOptions {
  readonly nodes: number;
  readonly zones?: number;
  readonly machineOption?: ClusterOptions['machineOption'];
  readonly site?: ClusterOptions['site'];
  readonly random: Prng;
  /** The message delay. Defaults to 500. */
  readonly delayUs?: number;
  /** The maximum random extra delay of a message. */
  readonly jitterUs?: number;
  /** See `NetworkProfile`. */
  readonly slowChance?: number;
  /** Defaults to `[ROW]`. */
  readonly keyspaces?: readonly KeyspaceRow[];
  /** Whether nodes may join and leave. */
  readonly isElastic?: boolean;
  /** Defaults to 8. */
  readonly partitionCount?: number;
  readonly smallElementsMax?: number | undefined;
  readonly thresholds?: ClusterOptions['thresholds'];
  readonly placementPatterns?: readonly string[];
  readonly clockEntriesMax?: number;
  readonly protocolVersionMax?: number | undefined;
  readonly scheme?: ClusterOptions['scheme'];
  readonly tampering?: Tampering;
  /** Called with every line of the trace. */
  readonly print?: ((line: string) => void) | undefined;
  /** Defaults to `USUAL`. */
  readonly times?: Times | undefined;
  /** By default there is no periodic anti-entropy. */
  readonly exchangePeriodMs?: number;
}

export class SmallCluster {
  readonly scheduler: Scheduler;
  readonly trace: Trace;
  readonly cluster: Cluster;
  /** Descriptions of the invariant violations found so far. */
  readonly violations: string[] = [];
  #untilUs = Number.POSITIVE_INFINITY;
  /** The number of client requests in flight. */
  #inFlight = 0;

  constructor(options: SmallClusterOptions) {
    const { nodes, random, jitterUs = 0, keyspaces = [ROW], isElastic = false, tampering = {} } = options;
    const { partitionCount = 8, delayUs = GENTLE.networkProfile.delayUs } = options;
    const { site } = options;
    this.scheduler = site?.network.scheduler ?? new Scheduler();
    this.trace = site?.network.trace ?? new Trace(() => this.scheduler.nowUs, options.print);
    const clusterOptions = {
      ...GENTLE,
      networkProfile: { ...GENTLE.networkProfile, delayUs, jitterUs, slowChance: options.slowChance ?? 0 },
      nodes,
      site,
      zones: options.zones,
      machineOption: options.machineOption,
      times: options.times ?? DEFAULT_TIMES,
      isElastic,
      partitionCount,
      hasCollections: true,
      smallElementsMax: options.smallElementsMax,
      thresholds: options.thresholds,
      placementPatterns: options.placementPatterns,
      clockEntriesMax: options.clockEntriesMax ?? GENTLE.clockEntriesMax,
      protocolVersionMax: options.protocolVersionMax,
      scheme: options.scheme,
      keyspaces,
      exchangePeriodMs: options.exchangePeriodMs ?? 0,
      memoryBytesMax: 2 ** 26,
      flushPeriodMs: 100,
      retireAfterMs: 2_000,
    };
    const onFailure = (reason: string): void => void this.violations.push(reason);
    this.cluster = new Cluster(
      clusterOptions,
      this.scheduler,
      random.fork(),
      this.trace,
      tampering,
      () => undefined,
      onFailure,
    );
  }

  get machines(): readonly Machine[] {
    return this.cluster.machines;
  }

  /** True once no new requests or faults should start. */
  get isOver(): boolean {
    return this.scheduler.nowUs >= this.#untilUs;
  }

  /** Starts all nodes. Resolves once they are fully connected and know the leaders. */
  async open(): Promise<void> {
    for (const machine of this.machines) machine.start();
    while (!this.cluster.isFullyConnected()) await this.scheduler.run(this.scheduler.nowUs + STEP_US);
    await this.scheduler.run(this.scheduler.nowUs + LEADERS_KNOWN_US);
  }

  /** Lets no new requests or faults start after `durationMs`. */
  endAfter(durationMs: number): void {
    this.#untilUs = this.scheduler.nowUs + durationMs * 1_000;
  }

  /** Runs for `durationMs`, then waits for the requests in flight. Stops early on a violation. */
  async runFor(durationMs: number): Promise<void> {
    this.endAfter(durationMs);
    const isDone = (): boolean => this.violations.length > 0 || (this.isOver && this.#inFlight === 0);
    await this.scheduler.run(this.#untilUs + DRAIN_US, isDone);
  }

  endFaults(): void {
    const { machines, network } = this.cluster;
    network.heal();
    for (const machine of machines) {
      machine.thaw();
      machine.start();
    }
  }

  /** Ends all faults, waits until all nodes are connected, then runs for another `settleUs`. */
  async recover(settleUs: number): Promise<void> {
    this.endFaults();
    await this.scheduler.run(this.scheduler.nowUs + DRAIN_US, () => this.cluster.isFullyConnected());
    await this.scheduler.run(this.scheduler.nowUs + settleUs);
  }

  /**
   * Sends a request to the machine's node in a new session. Calls `ended` once, with the response or with undefined if
   * the process died. Returns false if the node is not running.
   */
  request<T>(
    { incarnation, node }: Machine,
    send: (session: Session, answer: (result: T) => void) => void,
    ended: (result: T | undefined) => void,
  ): boolean {
    if (incarnation === undefined || node === undefined) return false;
    let isOver = false;
    this.#inFlight++;
    const end = (result: T | undefined): void => {
      if (isOver) return;
      isOver = true;
      this.#inFlight--;
      ended(result);
    };
    const poll = (): void => {
      if (!incarnation.alive) end(undefined);
      else if (!isOver) this.scheduler.after(POLL_US, undefined, poll);
    };
    const arrive = (): void => send(node.openSession(), end);
    // Defer the request until the process thaws. A frozen process that handled it now would not notice its own stall.
    if (incarnation.frozenUntilUs > this.scheduler.nowUs) this.scheduler.after(0, incarnation, arrive);
    else arrive();
    poll();
    return true;
  }
}
