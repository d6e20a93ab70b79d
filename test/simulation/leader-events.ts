/**
 * Faults and membership changes that are injected one at a time while clients update keys that need a single leader.
 */

import type { LeaderClients } from './leader-clients.js';
import type { Machine } from './machine.js';
import type { MembershipChanges } from './membership-changes.js';
import { pendingConvergence } from './pending-convergence.js';
import type { Prng } from './prng.js';
import type { SmallCluster } from './small-cluster.js';

const QUIET_US_MAX = 600_000;
const POLL_US = 50_000;
/** Durations range from below to above the failure detection timeout. */
const UNREACHABLE_US_MAX = 4_000_000;
const DOWN_US_MAX = 2_000_000;
const CHANGE_US_MAX = 3_000_000;
const SETTLE_US_MAX = 10_000_000;

interface Stage {
  readonly small: SmallCluster;
  readonly changes: MembershipChanges;
  readonly chance: Prng;
  readonly clients: Pick<LeaderClients, 'betweenTransfers'>;
}

/** Each function resolves when its event is over. */
const EVENTS = {
  async join({ small, changes, chance }: Stage): Promise<void> {
    changes.join();
    await pass(small, chance.below(CHANGE_US_MAX));
  },
  async leave({ small, changes, chance }: Stage): Promise<void> {
    changes.leave(chance.pick(small.machines));
    await pass(small, chance.below(CHANGE_US_MAX));
  },
  async stall({ small, chance }: Stage): Promise<void> {
    const forUs = chance.below(UNREACHABLE_US_MAX);
    chance.pick(small.machines).freeze(forUs);
    await pass(small, forUs);
  },
  /** Blocks the link between two nodes in one or both directions. All other nodes still reach both. */
  async cut({ small, chance }: Stage): Promise<void> {
    const [one, other] = [chance.pick(small.machines), chance.pick(small.machines)];
    const forUs = chance.below(UNREACHABLE_US_MAX);
    const { network } = small.cluster;
    network.stall(one.host, other.host, forUs);
    if (chance.chance(0.7)) network.stall(other.host, one.host, forUs);
    await pass(small, forUs);
  },
  /** Wipes a node's disk once the cluster has converged, so no write may be lost. */
  async empty({ small, chance }: Stage): Promise<void> {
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
  async restart({ small, chance }: Stage): Promise<void> {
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
  async starts({ small, chance, clients }: Stage): Promise<void> {
    const left: Machine[] = [];
    await clients.betweenTransfers(() => {
      if (!small.isOver) left.push(...small.machines);
      for (const machine of left) machine.crash('process');
    });
    while (left.length > 0) {
      const [next] = left.splice(chance.below(left.length), 1);
      next?.start();
      await pass(small, chance.below(DOWN_US_MAX));
    }
  },
} as const;

export type ClusterEvent = keyof typeof EVENTS;
export const NO_CRASH_EVENTS: readonly ClusterEvent[] = ['join', 'leave', 'stall', 'cut'];
export const ALL_EVENTS = Object.keys(EVENTS) as readonly ClusterEvent[];

/** Injects random events until the run ends. Each starts only when the cluster is fully connected again. */
export async function injectEvents(stage: Stage, kinds: readonly ClusterEvent[]): Promise<void> {
  const { small, chance } = stage;
  while (!small.isOver) {
    await pass(small, chance.below(QUIET_US_MAX));
    if (small.isOver || !small.cluster.isFullyConnected()) continue;
    const kind = chance.pick(kinds);
    small.trace.line('all', `${kind} begins`);
    await EVENTS[kind](stage);
  }
}

function pass({ scheduler }: SmallCluster, us: number): Promise<void> {
  return new Promise((resolve) => void scheduler.after(us, undefined, resolve));
}
