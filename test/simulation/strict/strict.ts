/**
 * Runs strict-key clients (`strict-clients.ts`) under overlapping faults. No anomaly is tolerated, whatever the fault.
 */
import { isElastic } from '../../../cluster/membership/membership.js';
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import { pendingConvergence } from '../checkers/pending-convergence.js';
import { ROW, SmallCluster } from '../fixtures/small-cluster.js';
import { MembershipChanges } from '../random/membership-changes.js';
import type { SimulationResult } from '../random/simulation.js';
import type { Machine } from '../world/machine.js';
import { Prng } from '../world/prng.js';
import { StrictClients } from './strict-clients.js';

/** The keyspace's `durability` has no effect on strict keys. */
export const STRICT_KEYS: KeyspaceRow = { ...ROW, strict: true };

const CALM_US_MAX = 1_200_000;
const FAULT_US_MAX = 3_000_000;
const SKEW_MS_MAX = 5_000;
const POLL_US = 50_000;
const SETTLE_US_MAX = 90_000_000;
const FAULT_CONCURRENCY = 2;

interface FaultContext {
  readonly small: SmallCluster;
  readonly changes: MembershipChanges;
  readonly rng: Prng;
  /** The machine that the fault hits. `forUs` is the fault's duration. */
  readonly machine: Machine;
  readonly forUs: number;
}

/** Each function injects a fault and resolves when the fault ends. */
const FAULTS = {
  async stall({ small, machine, forUs }: FaultContext): Promise<void> {
    machine.freeze(forUs);
    await sleep(small, forUs);
  },
  /** Stalls the link between two nodes, in one or both directions. */
  async cut({ small, rng, machine, forUs }: FaultContext): Promise<void> {
    const other = rng.pick(small.machines);
    small.cluster.network.stall(machine.host, other.host, forUs);
    if (rng.chance(0.5)) small.cluster.network.stall(other.host, machine.host, forUs);
    await sleep(small, forUs);
  },
  /** Partitions the network into two sides. */
  async split({ small, rng, machine, forUs }: FaultContext): Promise<void> {
    const side = new Set([machine, rng.pick(small.machines)]);
    const how = rng.pick(['stall', 'drop'] as const);
    for (const one of side) {
      for (const other of small.machines.filter((each) => !side.has(each))) {
        small.cluster.network[how](one.host, other.host, forUs);
        small.cluster.network[how](other.host, one.host, forUs);
      }
    }
    await sleep(small, forUs);
  },
  async reset({ small, rng, machine }: FaultContext): Promise<void> {
    small.cluster.network.reset(machine.host, rng.pick(small.machines).host);
  },
  async kill({ small, rng, machine, forUs }: FaultContext): Promise<void> {
    machine.crash(rng.pick(['process', 'power'] as const));
    await sleep(small, forUs);
    machine.start();
  },
  /** All machines lose power at once and restart at random times. */
  async blackout({ small, rng, forUs }: FaultContext): Promise<void> {
    for (const machine of small.machines) machine.crash('power');
    await Promise.all(small.machines.map((machine) => sleep(small, rng.below(forUs)).then(() => machine.start())));
  },
  async clock({ rng, machine }: FaultContext): Promise<void> {
    machine.skewMs = rng.between(-SKEW_MS_MAX, SKEW_MS_MAX);
  },
  async join({ small, changes, forUs }: FaultContext): Promise<void> {
    changes.join();
    await sleep(small, forUs);
  },
  async leave({ small, changes, machine, forUs }: FaultContext): Promise<void> {
    changes.leave(machine);
    await sleep(small, forUs);
  },
  /**
   * Restarts a node with an empty or outdated disk. Two such faults must not overlap, or a majority could lose data.
   */
  async forget({ small, rng, machine, forUs }: FaultContext): Promise<void> {
    if (machine.node === undefined) return;
    const copy = rng.chance(0.5) ? machine.snapshotDisk() : undefined;
    await sleep(small, forUs);
    if (small.isOver || !small.cluster.isFullyConnected() || strictProblems(small).length > 0) return;
    machine.crash('power');
    machine.replaceDisk(copy);
    await sleep(small, rng.below(forUs));
    machine.start();
    while (!small.isOver && (!small.cluster.isFullyConnected() || strictProblems(small).length > 0))
      await sleep(small, POLL_US);
  },
} as const;

export type StrictFault = keyof typeof FAULTS;
const ALL_FAULTS = Object.keys(FAULTS) as readonly StrictFault[];

export interface StrictOptions {
  readonly seed: number;
  /** How long the clients run, in simulated ms. */
  readonly durationMs: number;
  /** Defaults to all faults. */
  readonly faults?: readonly StrictFault[];
  /** Whether the cluster has scattered placement, and is converted during the run. */
  readonly converts?: boolean;
  readonly print?: ((line: string) => void) | undefined;
}

interface StrictResult extends Pick<SimulationResult, 'violations' | 'events' | 'recent' | 'traceHash'> {
  /** How many requests took effect. */
  readonly done: number;
}

export async function simulateStrict({
  seed,
  durationMs,
  faults = ALL_FAULTS,
  converts = false,
  print,
}: StrictOptions): Promise<StrictResult> {
  const random = new Prng(seed);
  const small = new SmallCluster({
    nodes: random.pick(converts ? [5, 7] : [3, 5]),
    scheme: converts ? 'scattered' : undefined,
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
  const violations = await awaitConvergence(small);
  clients.begin(random.fork());
  const changes = new MembershipChanges(random.fork(), { cluster, scheduler, trace, losses: { mayLose: () => false } });
  for (let at = 0; at < FAULT_CONCURRENCY; at++) {
    const kinds = faults.filter((kind) => at === 0 || kind !== 'forget');
    if (kinds.length > 0) void injectFaults({ small, changes, rng: random.fork() }, kinds);
  }
  if (converts) void convert(small, random.fork(), durationMs);
  await small.runFor(durationMs);
  violations.push(...(await finishAndCheck(small, clients)));
  if (cluster.membership().ring().scheme !== 'neighbours') violations.push('the placement is still scattered');
  return { violations, events: scheduler.executed, done: clients.done, recent: trace.recent(), traceHash: trace.hash };
}

/** Stops the clients and faults, and returns the violations. */
export async function finishAndCheck(small: SmallCluster, clients: StrictClients): Promise<string[]> {
  const { scheduler, violations } = small;
  await small.runFor(0);
  await small.recover(0);
  const left = await awaitConvergence(small);
  let wrong: string[] | undefined;
  void clients.check(new Prng(1)).then((found) => {
    wrong = found;
  });
  const untilUs = scheduler.nowUs + SETTLE_US_MAX;
  while (wrong === undefined && scheduler.nowUs < untilUs) await scheduler.run(scheduler.nowUs + POLL_US);
  return [...violations, ...(wrong ?? ['unread: a node does not answer']), ...left];
}

/**
 * Waits until all keys are strict, the voters match the ring and no prepared write is unresolved. On timeout, returns
 * the unmet conditions.
 */
export async function awaitConvergence(small: SmallCluster): Promise<string[]> {
  const { cluster, scheduler } = small;
  const untilUs = scheduler.nowUs + SETTLE_US_MAX;
  for (;;) {
    const left = [...strictProblems(small), ...voteProblems(small), ...pendingConvergence(cluster)];
    if (left.length === 0 || scheduler.nowUs >= untilUs) return left;
    await scheduler.run(scheduler.nowUs + POLL_US);
  }
}

export function strictProblems({ machines }: SmallCluster): string[] {
  return machines.flatMap(({ host, node }) => {
    if (node === undefined) return [];
    const { keyspaces, withoutMajority, shortOfVoters } = node.strict.stats();
    const isServed = keyspaces.every((each) => each.isServed);
    return isServed && withoutMajority + shortOfVoters === 0
      ? []
      : `unsettled: ${host} ${JSON.stringify(node.strict.stats())}`;
  });
}

function voteProblems({ machines }: SmallCluster): string[] {
  return machines.flatMap(({ host, node }) =>
    node?.strict.stats().openVotes ? `unsettled: ${host} has open votes` : [],
  );
}

async function injectFaults(
  context: Omit<FaultContext, 'machine' | 'forUs'>,
  kinds: readonly StrictFault[],
): Promise<void> {
  const { small, rng } = context;
  for (await sleep(small, rng.below(CALM_US_MAX)); !small.isOver; await sleep(small, rng.below(CALM_US_MAX))) {
    const [kind, machine, forUs] = [rng.pick(kinds), rng.pick(small.machines), 1 + rng.below(FAULT_US_MAX)];
    small.trace.line('all', `${kind} begins at ${machine.host}, for ${forUs} µs`);
    await FAULTS[kind]({ ...context, machine, forUs });
  }
}

/** Repeats the request, because a node can lose its disk before it has passed the event on. */
async function convert(small: SmallCluster, rng: Prng, durationMs: number): Promise<void> {
  for (await sleep(small, rng.below(durationMs * 400)); !small.isOver; await sleep(small, CALM_US_MAX / 4)) {
    const membership = rng.pick(small.machines).node?.membership;
    if (membership !== undefined && isElastic(membership)) membership.useNeighbours().catch(() => undefined);
  }
}

function sleep({ scheduler }: SmallCluster, us: number): Promise<void> {
  return new Promise((resolve) => void scheduler.after(us, undefined, resolve));
}
