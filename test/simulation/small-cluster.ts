/**
 * A cluster of a few nodes that hold all keys in one way, in a world without delays of its own. For runs that look at one
 * thing; `simulation.ts` has everything at once.
 */

import type { KeyspaceRow } from '../../cluster/placement/keyspaces/keyspaces.js';
import type { Session } from '../../cluster/routing/session.js';
import { Cluster, type Times } from './cluster.js';
import { GENTLE, USUAL } from './draw.js';
import type { Machine, Tampering } from './machine.js';
import type { Prng } from './prng.js';
import { Scheduler } from './scheduler.js';
import { Trace } from './trace.js';

const STEP_US = 1_000;
const LOOK_US = 20_000;
/** Until all know who leads which keys. */
const LEADS_KNOWN_US = 100_000;
const LAST_ANSWERS_US = 40_000_000;

export const ROW = { prefix: '', n: 3, r: 2, w: 2, reconcile: 'newest', durability: 'buffer', sloppy: true } as const;
/** What a node that dies had taken is there when it is back, and nobody stands in for it meanwhile. */
export const STRICT_ROW = { ...ROW, durability: 'log', sloppy: false } as const;

export interface SmallClusterOptions {
  readonly nodes: number;
  readonly random: Prng;
  /** How long messages take. 500 if absent. */
  readonly delayUs?: number;
  /** They take up to so much longer. */
  readonly jitterUs?: number;
  /** `ROW` alone if absent. */
  readonly keyspaces?: readonly KeyspaceRow[];
  /** Whether nodes may join and leave. */
  readonly isElastic?: boolean;
  /** 8 if absent. */
  readonly partitionCount?: number;
  readonly smallElementsMax?: number | undefined;
  readonly protocolVersionMax?: number | undefined;
  readonly tampering?: Tampering;
  /** Called with every line of the trace. */
  readonly print?: ((line: string) => void) | undefined;
  /** `USUAL` if absent. */
  readonly times?: Times | undefined;
}

export class SmallCluster {
  readonly scheduler = new Scheduler();
  readonly trace: Trace;
  readonly cluster: Cluster;
  /** What must not happen and has, each in words. */
  readonly violations: string[] = [];
  /** Whether a node that stands still gets an instant of the processor for each request, without seeing the time pass. */
  hasInstants = false;
  #untilUs = Number.POSITIVE_INFINITY;
  /** How many requests are under way. */
  #asked = 0;

  constructor(options: SmallClusterOptions) {
    const { nodes, random, jitterUs = 0, keyspaces = [ROW], isElastic = false, tampering = {} } = options;
    const { partitionCount = 8, delayUs = GENTLE.temper.delayUs } = options;
    this.trace = new Trace(() => this.scheduler.nowUs, options.print);
    const clusterOptions = {
      ...GENTLE,
      temper: { ...GENTLE.temper, delayUs, jitterUs },
      nodes,
      times: options.times ?? USUAL,
      isElastic,
      partitionCount,
      hasCollections: true,
      smallElementsMax: options.smallElementsMax,
      protocolVersionMax: options.protocolVersionMax,
      keyspaces,
      exchangePeriodMs: 0,
      memoryBytesMax: 2 ** 26,
      flushPeriodMs: 100,
      retireAfterMs: 2_000,
    };
    const broke = (reason: string): void => void this.violations.push(reason);
    this.cluster = new Cluster(
      clusterOptions,
      this.scheduler,
      random.fork(),
      this.trace,
      tampering,
      () => undefined,
      broke,
    );
  }

  get machines(): readonly Machine[] {
    return this.cluster.machines;
  }

  /** Whether clients and troubles begin nothing more. */
  get isOver(): boolean {
    return this.scheduler.nowUs >= this.#untilUs;
  }

  /** Starts all nodes. Resolves when each can talk to all others, and knows who leads. */
  async open(): Promise<void> {
    for (const machine of this.machines) machine.start();
    while (!this.cluster.isWhole()) await this.scheduler.run(this.scheduler.nowUs + STEP_US);
    await this.scheduler.run(this.scheduler.nowUs + LEADS_KNOWN_US);
  }

  /** Lets clients work for `durationMs`, and waits for their last answers. Ends early at a violation. */
  async live(durationMs: number): Promise<void> {
    this.#untilUs = this.scheduler.nowUs + durationMs * 1_000;
    const isDone = (): boolean => this.violations.length > 0 || (this.isOver && this.#asked === 0);
    await this.scheduler.run(this.#untilUs + LAST_ANSWERS_US, isDone);
  }

  /** Ends all troubles, waits until all nodes see each other, and then `settleUs` more. */
  async calm(settleUs: number): Promise<void> {
    const { machines, network } = this.cluster;
    network.heal();
    for (const machine of machines) {
      machine.thaw();
      machine.start();
    }
    await this.scheduler.run(this.scheduler.nowUs + LAST_ANSWERS_US, () => this.cluster.isWhole());
    await this.scheduler.run(this.scheduler.nowUs + settleUs);
  }

  /**
   * Asks the node of a machine, with a new session. `ended` is called once: with the answer, or with undefined if the
   * process has died. False: no node is open there.
   */
  ask<T>(
    { life, node }: Machine,
    send: (session: Session, answer: (result: T) => void) => void,
    ended: (result: T | undefined) => void,
  ): boolean {
    if (life === undefined || node === undefined) return false;
    let isOver = false;
    this.#asked++;
    const end = (result: T | undefined): void => {
      if (isOver) return;
      isOver = true;
      this.#asked--;
      ended(result);
    };
    const look = (): void => {
      if (!life.alive) end(undefined);
      else if (!isOver) this.scheduler.after(LOOK_US, undefined, look);
    };
    const arrive = (): void => send(node.openSession(), end);
    // A process that stands still reads no requests. One that did would not notice how long it has stood still.
    if (life.frozenUntilUs > this.scheduler.nowUs && !this.hasInstants) this.scheduler.after(0, life, arrive);
    else arrive();
    look();
    return true;
  }
}
