/**
 * Faults and membership changes that are injected one at a time while clients update keys that need a single leader.
 */

import { pendingConvergence } from '../../checkers/pending-convergence.js';
import { Scenario } from '../../fixtures/scenario.js';
import type { SmallCluster } from '../../fixtures/small-cluster.js';
import { Prng } from '../../world/prng.js';
import type { RunOptions, ServerResult } from '../run-workloads.js';
import { serializedUpdates, type Transfers } from '../workloads/serialized-updates.js';
import { type Load, runProfile, underLoad } from './run-profile.js';

export const LEADER_LOAD: Load = { clients: 12, thinkUsMax: 4_000, successesMin: 100 };

const DURATION_MS = 4_200;
const TRANSFER_POLL_US = 1_000;
const QUIET_US_MAX = 600_000;
const POLL_US = 50_000;
/** Durations range from below to above the failure detection timeout. */
const UNREACHABLE_US_MAX = 4_000_000;
const DOWN_US_MAX = 2_000_000;
const CHANGE_US_MAX = 3_000_000;
const SETTLE_US_MAX = 10_000_000;

interface Context {
  readonly small: SmallCluster;
  readonly changes: Pick<Scenario, 'join' | 'leave'>;
  readonly chance: Prng;
  readonly transfers: Transfers;
}

/** Each function resolves when its event is over. */
const EVENTS = {
  async join({ small, changes, chance }: Context): Promise<void> {
    changes.join();
    await pass(small, chance.below(CHANGE_US_MAX));
  },
  async leave({ small, changes, chance }: Context): Promise<void> {
    changes.leave(chance.pick(small.machines));
    await pass(small, chance.below(CHANGE_US_MAX));
  },
  async stall({ small, chance }: Context): Promise<void> {
    const forUs = chance.below(UNREACHABLE_US_MAX);
    chance.pick(small.machines).freeze(forUs);
    await pass(small, forUs);
  },
  /** Blocks the link between two nodes in one or both directions. All other nodes still reach both. */
  async cut({ small, chance }: Context): Promise<void> {
    const [one, other] = [chance.pick(small.machines), chance.pick(small.machines)];
    const forUs = chance.below(UNREACHABLE_US_MAX);
    const { network } = small.cluster;
    network.stall(one.host, other.host, forUs);
    if (chance.chance(0.7)) network.stall(other.host, one.host, forUs);
    await pass(small, forUs);
  },
  /** Wipes a node's disk once the cluster has converged, so no write may be lost. */
  async empty({ small, chance }: Context): Promise<void> {
    const untilUs = small.scheduler.nowUs + SETTLE_US_MAX;
    while (pendingConvergence(small.cluster).length > 0) {
      if (small.isOver || small.scheduler.nowUs > untilUs) return;
      await pass(small, POLL_US);
    }
    const machine = chance.pick(small.machines);
    machine.crash('power');
    machine.replaceDisk(undefined);
    await pass(small, chance.below(DOWN_US_MAX));
    machine.start();
  },
  /** Kills and restarts a node. Its link to one peer may come up late. */
  async restart({ small, chance }: Context): Promise<void> {
    const [machine, other] = [chance.pick(small.machines), chance.pick(small.machines)];
    machine.crash('process');
    await pass(small, chance.below(DOWN_US_MAX));
    const lateUs = chance.pick([0, chance.below(DOWN_US_MAX)]);
    small.cluster.network.stall(machine.host, other.host, lateUs);
    small.cluster.network.stall(other.host, machine.host, lateUs);
    machine.start();
    await pass(small, lateUs);
  },
  /**
   * Kills all nodes and restarts them one by one in random order. Waits until no transfer is in flight, since one could
   * be left partly applied.
   */
  async starts({ small, chance, transfers }: Context): Promise<void> {
    transfers.arePaused = true;
    while (transfers.inFlight > 0) await pass(small, TRANSFER_POLL_US);
    transfers.arePaused = false;
    const left = small.isOver ? [] : [...small.machines];
    for (const machine of left) machine.crash('process');
    while (left.length > 0) {
      const [next] = left.splice(chance.below(left.length), 1);
      next?.start();
      await pass(small, chance.below(DOWN_US_MAX));
    }
  },
} as const;

type ClusterEvent = keyof typeof EVENTS;
const NO_CRASH_EVENTS: readonly ClusterEvent[] = ['join', 'leave', 'stall', 'cut'];
const ALL_EVENTS = Object.keys(EVENTS) as readonly ClusterEvent[];

export function simulateLeaders(options: RunOptions & { readonly durationMs?: number }): Promise<ServerResult> {
  const { seed, print, durationMs = DURATION_MS } = options;
  const random = new Prng(seed);
  const kinds = seed % 2 === 0 ? NO_CRASH_EVENTS : ALL_EVENTS;
  const settings = { nodes: random.pick([3, 5]), jitterUs: random.pick([0, 2_000]), isElastic: true };
  const transfers = { inFlight: 0, arePaused: false };
  const workloads = [serializedUpdates(transfers)];
  return runProfile({ random, settings, workloads, title: kinds.join(', '), durationMs, print }, (stage, step) =>
    underLoad(stage, step, LEADER_LOAD, () => {
      const { small } = stage.cluster;
      void injectEvents({ small, changes: new Scenario(small), chance: random.fork(), transfers }, kinds);
      return stage.sleep(durationMs * 1_000);
    }),
  );
}

/** Injects random events until the run ends. Each starts only when the cluster is fully connected again. */
async function injectEvents(context: Context, kinds: readonly ClusterEvent[]): Promise<void> {
  const { small, chance } = context;
  while (!small.isOver) {
    await pass(small, chance.below(QUIET_US_MAX));
    if (small.isOver || !small.cluster.isFullyConnected()) continue;
    const kind = chance.pick(kinds);
    small.trace.line('all', `${kind} begins`);
    await EVENTS[kind](context);
  }
}

function pass({ scheduler }: SmallCluster, us: number): Promise<void> {
  return new Promise((resolve) => void scheduler.after(us, undefined, resolve));
}
