/** Clients of strict keys (`strict-clients.ts`) under faults that overlap. Nothing is excused, whatever is lost or cut off. */
import type { KeyspaceRow } from '../../cluster/placement/keyspaces/keyspaces.js';
import { leftToSettle } from './all-settled.js';
import { Changes } from './changes.js';
import type { LeadsResult } from './leads.js';
import type { Machine } from './machine.js';
import { Prng } from './prng.js';
import { ROW, SmallCluster } from './small-cluster.js';
import { StrictClients } from './strict-clients.js';

/** Its durability has no effect on strict keys. */
export const STRICT_KEYS: KeyspaceRow = { ...ROW, strict: true };

const CALM_US_MAX = 1_200_000;
const AWAY_US_MAX = 3_000_000;
const SKEW_MS_MAX = 5_000;
const LOOK_US = 50_000;
const SETTLE_US_MAX = 90_000_000;
/** So many faults may be under way. */
const AT_ONCE = 2;

interface Stage {
  readonly small: SmallCluster;
  readonly changes: Changes;
  readonly chance: Prng;
  /** The one that is hit, and for how long. */
  readonly machine: Machine;
  readonly forUs: number;
}

/** Each resolves when it is over. */
const FAULTS = {
  async stall({ small, machine, forUs }: Stage): Promise<void> {
    machine.freeze(forUs);
    await pass(small, forUs);
  },
  /** One does not hear another. */
  async cut({ small, chance, machine, forUs }: Stage): Promise<void> {
    const other = chance.pick(small.machines);
    small.cluster.network.stall(machine.host, other.host, forUs);
    if (chance.chance(0.5)) small.cluster.network.stall(other.host, machine.host, forUs);
    await pass(small, forUs);
  },
  /** Two sides. */
  async split({ small, chance, machine, forUs }: Stage): Promise<void> {
    const side = new Set([machine, chance.pick(small.machines)]);
    const how = chance.pick(['stall', 'drop'] as const);
    for (const one of side) {
      for (const other of small.machines.filter((each) => !side.has(each))) {
        small.cluster.network[how](one.host, other.host, forUs);
        small.cluster.network[how](other.host, one.host, forUs);
      }
    }
    await pass(small, forUs);
  },
  async reset({ small, chance, machine }: Stage): Promise<void> {
    small.cluster.network.reset(machine.host, chance.pick(small.machines).host);
  },
  async kill({ small, chance, machine, forUs }: Stage): Promise<void> {
    machine.crash(chance.pick(['process', 'power'] as const));
    await pass(small, forUs);
    machine.start();
  },
  /** All lose power at once, and start one after the other. */
  async blackout({ small, chance, forUs }: Stage): Promise<void> {
    for (const machine of small.machines) machine.crash('power');
    await Promise.all(small.machines.map((machine) => pass(small, chance.below(forUs)).then(() => machine.start())));
  },
  async clock({ chance, machine }: Stage): Promise<void> {
    machine.skewMs = chance.between(-SKEW_MS_MAX, SKEW_MS_MAX);
  },
  async join({ small, changes, forUs }: Stage): Promise<void> {
    changes.join();
    await pass(small, forUs);
  },
  async leave({ small, changes, machine, forUs }: Stage): Promise<void> {
    changes.leave(machine);
    await pass(small, forUs);
  },
  /** It comes back with an empty disk, or with an older copy. Two of these at once may be a majority that has forgotten. */
  async forget({ small, chance, machine, forUs }: Stage): Promise<void> {
    if (machine.node === undefined) return;
    const copy = chance.chance(0.5) ? machine.copyOfDisk() : undefined;
    await pass(small, forUs);
    if (small.isOver || !small.cluster.isWhole() || leftOfStrict(small).length > 0) return;
    machine.crash('power');
    machine.replaceDisk(copy);
    await pass(small, chance.below(forUs));
    machine.start();
    while (!small.isOver && (!small.cluster.isWhole() || leftOfStrict(small).length > 0)) await pass(small, LOOK_US);
  },
} as const;

export type StrictFault = keyof typeof FAULTS;
const ALL_FAULTS = Object.keys(FAULTS) as readonly StrictFault[];

export interface StrictOptions {
  readonly seed: number;
  /** For how long clients work, in simulated ms. */
  readonly durationMs: number;
  /** All if absent. */
  readonly faults?: readonly StrictFault[];
  readonly print?: ((line: string) => void) | undefined;
}

export async function simulateStrict({
  seed,
  durationMs,
  faults = ALL_FAULTS,
  print,
}: StrictOptions): Promise<LeadsResult> {
  const random = new Prng(seed);
  const small = new SmallCluster({
    nodes: random.pick([3, 5]),
    random,
    jitterUs: random.pick([0, 2_000, 10_000]),
    isElastic: true,
    keyspaces: [STRICT_KEYS],
    smallElementsMax: random.chance(0.5) ? 4 : undefined,
    print,
  });
  const { cluster, scheduler, trace } = small;
  await small.open();
  const clients = new StrictClients(small);
  const violations = await settled(small);
  clients.begin(random.fork());
  const changes = new Changes(random.fork(), { cluster, scheduler, trace, losses: { mayLose: () => false } });
  for (let at = 0; at < AT_ONCE; at++) {
    const kinds = faults.filter((kind) => at === 0 || kind !== 'forget');
    if (kinds.length > 0) void strike({ small, changes, chance: random.fork() }, kinds);
  }
  await small.live(durationMs);
  violations.push(...(await judged(small, clients)));
  return { violations, events: scheduler.executed, done: clients.done, recent: trace.recent(), traceHash: trace.hash };
}

/** Ends all work and all troubles, and says what is wrong. */
export async function judged(small: SmallCluster, clients: StrictClients): Promise<string[]> {
  const { scheduler, violations } = small;
  await small.live(0);
  await small.calm(0);
  const left = await settled(small);
  let wrong: string[] | undefined;
  void clients.judge(new Prng(1)).then((found) => {
    wrong = found;
  });
  const untilUs = scheduler.nowUs + SETTLE_US_MAX;
  while (wrong === undefined && scheduler.nowUs < untilUs) await scheduler.run(scheduler.nowUs + LOOK_US);
  return [...violations, ...(wrong ?? ['unread: a node does not answer']), ...left];
}

/** Waits until all keys are strict, have the voters that the ring wants, and no vote is open. The answer is what is not so then. */
export async function settled(small: SmallCluster): Promise<string[]> {
  const { cluster, scheduler } = small;
  const untilUs = scheduler.nowUs + SETTLE_US_MAX;
  for (;;) {
    const left = [...leftOfStrict(small), ...leftOfVotes(small), ...leftToSettle(cluster)];
    if (left.length === 0 || scheduler.nowUs >= untilUs) return left;
    await scheduler.run(scheduler.nowUs + LOOK_US);
  }
}

function leftOfStrict({ machines }: SmallCluster): string[] {
  return machines.flatMap(({ host, node }) => {
    if (node === undefined) return [];
    const { keyspaces, withoutMajority, shortOfVoters } = node.strict.stats();
    const isServed = keyspaces.every((each) => each.isServed);
    return isServed && withoutMajority + shortOfVoters === 0
      ? []
      : `unsettled: ${host} ${JSON.stringify(node.strict.stats())}`;
  });
}

function leftOfVotes({ machines }: SmallCluster): string[] {
  return machines.flatMap(({ host, node }) =>
    node?.strict.stats().openVotes ? `unsettled: ${host} has open votes` : [],
  );
}

async function strike(stage: Omit<Stage, 'machine' | 'forUs'>, kinds: readonly StrictFault[]): Promise<void> {
  const { small, chance } = stage;
  for (await pass(small, chance.below(CALM_US_MAX)); !small.isOver; await pass(small, chance.below(CALM_US_MAX))) {
    const [kind, machine, forUs] = [chance.pick(kinds), chance.pick(small.machines), 1 + chance.below(AWAY_US_MAX)];
    small.trace.line('all', `${kind} begins at ${machine.host}, for ${forUs} µs`);
    await FAULTS[kind]({ ...stage, machine, forUs });
  }
}

function pass({ scheduler }: SmallCluster, us: number): Promise<void> {
  return new Promise((resolve) => void scheduler.after(us, undefined, resolve));
}
