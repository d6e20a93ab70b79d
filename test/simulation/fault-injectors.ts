/** Fault injectors for a `SmallCluster`. Each repeats its fault until the run ends. */

import type { Machine } from './machine.js';
import { MembershipChanges } from './membership-changes.js';
import type { Prng } from './prng.js';
import type { SmallCluster } from './small-cluster.js';

const PAUSE_US_MIN = 20_000;
const PAUSE_US_MAX = 450_000;
const CALM_US_MAX = 600_000;
/** Longer than the failure detection timeout. */
const FREEZE_US_MIN = 1_100_000;
const FREEZE_US_MAX = 3_000_000;
const POLL_US = 100_000;
const DOWN_US_MAX = 1_500_000;
/** Maximum clock errors: ten minutes, or about three years. */
const CLOCK_ERRORS_MS = [600_000, 100_000_000_000];
const CLOCKS_RIGHT_US_MAX = 1_000_000;
const FULL_US_MIN = 50_000;
const FULL_US_MAX = 450_000;
/** Allows network partitions both shorter and longer than the failure detection timeout. */
const CUT_US_MAX = 4_000_000;
const MEMBERS_SAME_US_MAX = 3_000_000;

type Injector = (small: SmallCluster, rng: Prng) => void;

/** Pauses several nodes at once, as in a GC pause, too briefly for failure detection. */
export const pauses: Injector = (small, rng) => {
  const { machines, scheduler } = small;
  if (small.isOver) return;
  const count = rng.between(1, machines.length - 1);
  for (let i = 0; i < count; i++) rng.pick(machines).freeze(rng.between(PAUSE_US_MIN, PAUSE_US_MAX));
  scheduler.after(rng.below(PAUSE_US_MAX + CALM_US_MAX), undefined, () => pauses(small, rng));
};

/**
 * Freezes one node long enough for others to take over; it then resumes where it stopped. Repeats once all nodes are
 * reconnected.
 */
const freezes: Injector = (small, rng) => {
  const { machines, scheduler } = small;
  if (small.isOver) return;
  const forUs = rng.between(FREEZE_US_MIN, FREEZE_US_MAX);
  rng.pick(machines).freeze(forUs);
  const next = (): void => {
    const areConnected = machines.every(({ node }) => machines.every(({ id }) => node?.isReachable(id)));
    if (areConnected || small.isOver) scheduler.after(rng.below(CALM_US_MAX), undefined, () => freezes(small, rng));
    else scheduler.after(POLL_US, undefined, next);
  };
  scheduler.after(forUs + POLL_US, undefined, next);
};

/** Nodes are killed, one at a time, and started again. */
export const kills: Injector = (small, rng) => {
  const { machines, scheduler } = small;
  if (small.isOver) return;
  const machine = rng.pick(machines);
  machine.crash('process');
  scheduler.after(rng.below(DOWN_US_MAX), undefined, () => {
    machine.start();
    scheduler.after(rng.below(DOWN_US_MAX), undefined, () => kills(small, rng));
  });
};

/** Skews the clock of one machine, or of all, by up to years. */
export const wrongClocks: Injector = (small, rng) => {
  const { machines, scheduler } = small;
  if (small.isOver) return;
  const errorMs = rng.pick(CLOCK_ERRORS_MS);
  const affectsAll = rng.chance(0.3);
  const commonMs = rng.between(-errorMs, errorMs);
  for (const machine of affectsAll ? machines : [rng.pick(machines)]) machine.skewMs = commonMs;
  scheduler.after(rng.below(CLOCKS_RIGHT_US_MAX), undefined, () => wrongClocks(small, rng));
};

/** Briefly makes the disk of one node at a time nearly full. */
const fullDisks: Injector = (small, rng) => {
  const { machines, scheduler } = small;
  if (small.isOver) return;
  const machine = rng.pick(machines);
  machine.isDiskLow = true;
  scheduler.after(rng.between(FULL_US_MIN, FULL_US_MAX), undefined, () => {
    machine.isDiskLow = false;
    scheduler.after(rng.below(FULL_US_MAX), undefined, () => fullDisks(small, rng));
  });
};

/** Isolates one node at a time for a few seconds. */
const cutsOff: Injector = (small, rng) => {
  const { machines } = small;
  const alone = rng.pick(machines);
  cut(
    small,
    [alone],
    machines.filter((machine) => machine !== alone),
    rng,
    cutsOff,
  );
};

/** Repeatedly partitions the network into two random sides for a few seconds. */
const splits: Injector = (small, rng) => {
  const { machines } = small;
  const side = machines.filter(() => rng.chance(0.5));
  cut(
    small,
    side,
    machines.filter((machine) => !side.includes(machine)),
    rng,
    splits,
  );
};

function cut(
  small: SmallCluster,
  side: readonly Machine[],
  otherSide: readonly Machine[],
  rng: Prng,
  repeat: Injector,
): void {
  if (small.isOver) return;
  const { network } = small.cluster;
  const forUs = rng.below(CUT_US_MAX);
  for (const one of side) {
    for (const other of otherSide) {
      network.stall(one.host, other.host, forUs);
      network.stall(other.host, one.host, forUs);
    }
  }
  small.scheduler.after(forUs + rng.below(CALM_US_MAX), undefined, () => repeat(small, rng));
}

/** Nodes join, and others leave. */
const members: Injector = (small, rng) => {
  const { cluster, scheduler, trace } = small;
  const changes = new MembershipChanges(rng.fork(), { cluster, scheduler, trace, losses: { mayLose: () => false } });
  const next = (): void => {
    if (small.isOver) return;
    if (rng.chance(0.5)) changes.join();
    else changes.leave(rng.pick(cluster.machines));
    scheduler.after(rng.below(MEMBERS_SAME_US_MAX), undefined, next);
  };
  next();
};

/** `isSteady` means that the fault leaves the network connected and the ring unchanged. */
export const INJECTORS = {
  pauses: { begin: pauses, isSteady: true },
  wrongClocks: { begin: wrongClocks, isSteady: true },
  fullDisks: { begin: fullDisks, isSteady: true },
  freezes: { begin: freezes, isSteady: true },
  kills: { begin: kills, isSteady: false },
  cutsOff: { begin: cutsOff, isSteady: false },
  splits: { begin: splits, isSteady: false },
  members: { begin: members, isSteady: false },
} as const;
export type InjectorKind = keyof typeof INJECTORS;
