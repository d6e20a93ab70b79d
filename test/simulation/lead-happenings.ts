/** What happens to the nodes, one thing after the other, while clients change keys that need one lead. */
import { leftToSettle } from './all-settled.js';
import type { Changes } from './changes.js';
import type { LeadClients } from './lead-clients.js';
import type { Machine } from './machine.js';
import type { Prng } from './prng.js';
import type { SmallCluster } from './small-cluster.js';

const CALM_US_MAX = 600_000;
const LOOK_US = 50_000;
/** Shorter than what anybody notices, and longer. */
const AWAY_US_MAX = 4_000_000;
const DOWN_US_MAX = 2_000_000;
const CHANGE_US_MAX = 3_000_000;
const SETTLE_US_MAX = 10_000_000;

interface Stage {
  readonly small: SmallCluster;
  readonly changes: Changes;
  readonly chance: Prng;
  readonly clients: Pick<LeadClients, 'betweenTransfers'>;
}

/** Each resolves when it is over. */
const HAPPENINGS = {
  async join({ small, changes, chance }: Stage): Promise<void> {
    changes.join();
    await pass(small, chance.below(CHANGE_US_MAX));
  },
  async leave({ small, changes, chance }: Stage): Promise<void> {
    changes.leave(chance.pick(small.machines));
    await pass(small, chance.below(CHANGE_US_MAX));
  },
  /** A node stands still. */
  async stall({ small, chance }: Stage): Promise<void> {
    const forUs = chance.below(AWAY_US_MAX);
    chance.pick(small.machines).freeze(forUs);
    await pass(small, forUs);
  },
  /** Two nodes can't see each other, or only one of them the other. The rest sees both. */
  async cut({ small, chance }: Stage): Promise<void> {
    const [one, other] = [chance.pick(small.machines), chance.pick(small.machines)];
    const forUs = chance.below(AWAY_US_MAX);
    const { network } = small.cluster;
    network.stall(one.host, other.host, forUs);
    if (chance.chance(0.7)) network.stall(other.host, one.host, forUs);
    await pass(small, forUs);
  },
  /** Other copies are whole by then, so nothing may be lost. */
  async empty({ small, chance }: Stage): Promise<void> {
    const untilUs = small.scheduler.nowUs + SETTLE_US_MAX;
    while (leftToSettle(small.cluster).length > 0) {
      if (small.isOver || small.scheduler.nowUs > untilUs) return;
      await pass(small, LOOK_US);
    }
    const machine = chance.pick(small.machines);
    machine.crash('power');
    machine.replaceDisk(undefined);
    await pass(small, chance.below(DOWN_US_MAX));
    machine.start();
  },
  /** A node is killed, and starts again. Its link to one other may come late. */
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
  /** All are killed, and start one after the other, in any order. A part of a transaction that is under way could remain. */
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

export type Happening = keyof typeof HAPPENINGS;
export const NOBODY_DIES: readonly Happening[] = ['join', 'leave', 'stall', 'cut'];
export const ALL_HAPPENINGS = Object.keys(HAPPENINGS) as readonly Happening[];

/** Goes on until the run is over. The next thing begins when all nodes see each other again. */
export async function happen(stage: Stage, kinds: readonly Happening[]): Promise<void> {
  const { small, chance } = stage;
  while (!small.isOver) {
    await pass(small, chance.below(CALM_US_MAX));
    if (small.isOver || !small.cluster.isWhole()) continue;
    const kind = chance.pick(kinds);
    small.trace.line('all', `${kind} begins`);
    await HAPPENINGS[kind](stage);
  }
}

function pass({ scheduler }: SmallCluster, us: number): Promise<void> {
  return new Promise((resolve) => void scheduler.after(us, undefined, resolve));
}
