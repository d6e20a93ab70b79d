/**
 * The seeded fault schedule: overlapping temporary faults, mixed with membership changes. Each node has at most one
 * fault at a time, and enough nodes are spared for W of them to accept writes.
 *
 * A disk loss (a wiped data directory or a permanently dead node) happens only after all faults have ended and the
 * cluster has converged, and nothing else happens until it converges again. With W = 2 an acknowledged write is on two
 * disks, so it survives one loss, but must be re-replicated before the next.
 */
import { pause } from '../../harness/processes/wait.js';
import { type Fault, randomFault } from './faults.js';
import { type Mode, NODE_ARGS, type RunContext } from './mode.js';
import type { Target } from './target.js';
import { ALL_KEYS } from './workload.js';

const PAUSE_MS_MIN = 200;
const PAUSE_MS_MAX = 2500;
const FAULT_MS_MIN = 200;
const FAULT_MS_MAX = 6000;
const LOSS_PERIOD_MS = 20_000;
/** Minimum time to recover from a disk loss, used as the estimate for the first loss. */
const LOSS_MS = 15_000;
const CHANGE_PERIOD_MS = 7000;
/** Number of nodes that are always kept free of faults. */
const SPARED = 2;

/** Events other than temporary faults. */
export interface ChaosEvents {
  /** Events that destroy a node's disk. Each resolves when the node or its replacement is up. May be empty. */
  readonly losses: readonly ChaosEvent[];
  /** Events that start a membership change. May be empty. */
  readonly changes: readonly ChaosEvent[];
}

export interface ChaosEvent {
  /** Plural label for the report. */
  readonly name: string;
  /** Whether the cluster currently has suitable nodes for this event. */
  readonly isPossible: (context: RunContext) => boolean;
  readonly run: (context: RunContext) => Promise<void>;
}

/** Kills a node and restarts it with an empty data directory. */
export const DISK_WIPE: ChaosEvent = {
  name: 'emptied folders',
  isPossible: (context) => withSeeds(context).length > 0,
  run: wipeDisk,
};

/** The default mode: random faults, plus disk wipes if `wipesDisks` is set. */
export function faultsMode(wipesDisks: boolean): Mode {
  const events = { losses: wipesDisks ? [DISK_WIPE] : [], changes: [] };
  return {
    name: `nodes are killed, stopped, frozen, cut off${wipesDisks ? ' and emptied' : ''}`,
    nodeArgs: NODE_ARGS,
    mix: ALL_KEYS,
    cooldownMs: 15_000,
    injectFaults: (context) => runSchedule(context, events),
  };
}

/** Runs faults and events until the deadline and waits for them to end. Returns the count of each kind. */
export function runSchedule(context: RunContext, events: ChaosEvents): Promise<ReadonlyMap<string, number>> {
  return new Schedule(context, events).run();
}

class Schedule {
  readonly #context: RunContext;
  readonly #events: ChaosEvents;
  readonly #counts = new Map<string, number>();
  readonly #running = new Set<Promise<void>>();
  #failure: unknown;
  #lossMs = LOSS_MS;
  #lostMs: number;
  #changedMs: number;

  constructor(context: RunContext, events: ChaosEvents) {
    this.#context = context;
    this.#events = events;
    this.#lostMs = context.nowMs();
    this.#changedMs = context.nowMs();
  }

  async run(): Promise<ReadonlyMap<string, number>> {
    const { nowMs, untilMs, prng } = this.#context;
    while (nowMs() < untilMs && this.#failure === undefined) {
      await pause(prng.between(PAUSE_MS_MIN, PAUSE_MS_MAX));
      const loss = this.#pickEvent(this.#events.losses);
      if (loss && nowMs() - this.#lostMs >= LOSS_PERIOD_MS && nowMs() + this.#lossMs <= untilMs) {
        await this.#runDiskLoss(loss);
        continue;
      }
      const change = this.#pickEvent(this.#events.changes);
      if (change && nowMs() - this.#changedMs >= CHANGE_PERIOD_MS) {
        this.#changedMs = nowMs();
        this.#count(change.name);
        this.#track(change.run(this.#context));
      }
      this.#injectRandomFault();
    }
    await this.#drain();
    return this.#counts;
  }

  #pickEvent(events: readonly ChaosEvent[]): ChaosEvent | undefined {
    const possible = events.filter(({ isPossible }) => isPossible(this.#context));
    return possible.length === 0 ? undefined : this.#context.prng.pick(possible);
  }

  async #runDiskLoss(loss: ChaosEvent): Promise<void> {
    const { nowMs, converged } = this.#context;
    const beganMs = nowMs();
    await this.#drain();
    await converged();
    this.#count(loss.name);
    await loss.run(this.#context);
    await converged();
    this.#lostMs = nowMs();
    this.#lossMs = this.#lostMs - beganMs;
  }

  /** Injects a temporary fault into a random node, provided that enough healthy nodes remain. */
  #injectRandomFault(): void {
    const { fleet, prng, print } = this.#context;
    if (fleet.healthy.length <= SPARED) return;
    const healthy = fleet.targets.filter(({ activeFault }) => activeFault === undefined);
    const target = prng.pick(healthy);
    const others = healthy.filter((other) => other !== target);
    this.#count('faults');
    const ms = prng.between(FAULT_MS_MIN, FAULT_MS_MAX);
    this.#track(injectFault(target, randomFault(target, others, ms, prng), ms, print));
  }

  #track(task: Promise<void>): void {
    const tracked = task.catch((error: unknown) => {
      this.#failure ??= error;
    });
    this.#running.add(tracked);
    void tracked.finally(() => this.#running.delete(tracked));
  }

  async #drain(): Promise<void> {
    await Promise.all(this.#running);
    if (this.#failure !== undefined) throw this.#failure;
  }

  #count(name: string): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
  }
}

export async function injectFault(
  target: Target,
  fault: Fault,
  ms: number,
  print: (line: string) => void,
): Promise<void> {
  target.activeFault = fault.text;
  print(`${target.port}: ${fault.text} for ${ms} ms`);
  await fault.begin();
  await pause(ms);
  await fault.end();
  // Wait for a restarting node to respond before making it available for the next fault.
  await target.waitUntilUp();
  target.activeFault = undefined;
}

/**
 * Returns the nodes that can rejoin after a wipe. A wiped node knows only the peers on its command line, and those may
 * have left.
 */
function withSeeds({ fleet }: RunContext): Target[] {
  const hasSeed = ({ process }: Target, other: Target): boolean =>
    process.start.args.join().includes(`${other.ports.peerPort}`);
  return fleet.staying.filter((target) => fleet.staying.some((other) => other !== target && hasSeed(target, other)));
}

async function wipeDisk(context: RunContext): Promise<void> {
  const { prng, print, converged } = context;
  const target = prng.pick(withSeeds(context));
  print(`${target.port}: kill -9, and its data folder is emptied`);
  target.activeFault = 'emptied';
  await target.kill();
  target.wipeData();
  target.launch();
  await converged();
  target.activeFault = undefined;
}
