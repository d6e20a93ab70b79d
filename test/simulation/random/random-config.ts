/** Derives the configuration of a run from its seed: keyspaces and quorums, keys, and network and disk behaviour. */
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import type { ClusterOptions, Times } from '../world/cluster.js';
import type { Prng } from '../world/prng.js';

type Quorum = readonly [n: number, r: number, w: number];

const NODE_COUNTS = [3, 3, 3, 4, 5, 6];
const QUORUMS: readonly Quorum[] = [
  [3, 2, 2],
  [3, 2, 2],
  [3, 2, 2],
  [3, 3, 2],
  [3, 2, 3],
  [3, 3, 1],
];
const OTHER_QUORUMS: readonly Quorum[] = [
  [1, 1, 1],
  [2, 2, 1],
  [4, 2, 3],
  [5, 3, 3],
];
const SIBLINGS_PREFIX = 'cart:';
const OTHER_PREFIX = 'other:';

export const DEFAULT_TIMES: Times = {
  tombstoneGraceMs: 86_400_000,
  hintWindowMs: 10_800_000,
  clockDriftMaxMs: 60_000,
  skewMsMax: 20_000,
};
/**
 * Periods so short that tombstones are reaped during a run, once they are older than the grace period plus twice the
 * clock drift.
 */
export const SHORT_GRACE: Times = {
  tombstoneGraceMs: 4_000,
  hintWindowMs: 2_000,
  clockDriftMaxMs: 1_000,
  skewMsMax: 400,
};
/** Low, constant latency and no version vector truncation, so replicas diverge only because of injected faults. */
export const GENTLE = {
  networkProfile: { delayUs: 500, jitterUs: 0, grainUs: 1, slowChance: 0, refuseChance: 0, fragmentChance: 0 },
  diskMs: () => 1,
  diskMsMax: 1,
  requestTimeoutMs: 1_000,
  clockEntriesMax: 100,
} as const;
/**
 * Like `GENTLE`, but with high jitter, so replicas receive a put at very different times. This exposes reads that rely
 * on the first replica alone.
 */
export const UNEVEN = {
  ...GENTLE,
  networkProfile: { ...GENTLE.networkProfile, jitterUs: 20_000 },
  requestTimeoutMs: 5_000,
  // A new owner starts serving a sixth of this time after it learns of the change, by when all nodes know of it.
  retireAfterMs: 12_000,
} as const;
/** Runs with a short grace period are always stretched, so that they last long enough for reaping. */
const SHORT_GRACE_TIME_SCALE = 4;

export function drawNodeCount(random: Prng): number {
  return random.pick(NODE_COUNTS);
}

/**
 * Returns the factor by which the run is stretched in time. In a stretched run, faults last long enough to be detected
 * and to have consequences.
 */
export function drawTimeScale(random: Prng, times: Times): number {
  return times === SHORT_GRACE ? SHORT_GRACE_TIME_SCALE : random.pick([1, 1, 1, 4]);
}

/** Whether nodes may join and leave. */
export function drawElastic(random: Prng): boolean {
  return random.chance(0.5);
}

/** Picks either the production periods, under which nothing is reaped during a run, or `SHORT_GRACE`. */
export function drawTimes(random: Prng): Times {
  return random.chance(0.25) ? SHORT_GRACE : DEFAULT_TIMES;
}

/** Returns the default keyspace, one that keeps siblings, and sometimes one with a different N. */
export function drawKeyspaces(
  random: Prng,
  nodes: number,
  durability: KeyspaceRow['durability'] | undefined,
): KeyspaceRow[] {
  const drawn = random.pick(['buffer', 'log', 'log', 'fsync-one', 'fsync'] as const);
  const common = { durability: durability ?? drawn, sloppy: random.chance(0.7) };
  const quorum = quorumOf(random.pick(QUORUMS), nodes);
  const rows: KeyspaceRow[] = [
    { prefix: '', reconcile: 'newest', ...quorum, ...common },
    { prefix: SIBLINGS_PREFIX, reconcile: 'siblings', ...quorum, ...common },
  ];
  if (random.chance(0.3)) {
    const reconcile = random.pick(['newest', 'siblings'] as const);
    rows.push({ prefix: OTHER_PREFIX, reconcile, ...quorumOf(random.pick(OTHER_QUORUMS), nodes), ...common });
  }
  return rows;
}

/**
 * Returns `count` keys, spread round-robin over the keyspaces. Every third names an element row (see `row-name.ts`).
 */
export function keysOf(rows: readonly KeyspaceRow[], count: number): string[] {
  return Array.from(
    { length: count },
    (_, i) => `${rows[i % rows.length]?.prefix ?? ''}${i}${i % 3 === 1 ? '/e' : ''}`,
  );
}

function quorumOf([n, r, w]: Quorum, nodes: number): Pick<KeyspaceRow, 'n' | 'r' | 'w'> {
  return { n: Math.min(n, nodes), r: Math.min(r, nodes), w: Math.min(w, nodes) };
}

export function drawCluster(
  random: Prng,
  nodes: number,
  keyspaces: readonly KeyspaceRow[],
  times: Times,
  isElastic: boolean,
): ClusterOptions {
  const typicalDiskMs = random.pick([0, 1, 20]);
  const grainUs = random.pick([1, 100, 1_000]);
  return {
    nodes,
    times,
    isElastic,
    partitionCount: isElastic ? 16 : 8,
    keyspaces,
    networkProfile: {
      delayUs: random.pick([50, 500, 5_000]),
      jitterUs: random.pick([0, 500, 20_000]),
      grainUs,
      slowChance: random.pick([0, 0.01, 0.1]),
      refuseChance: random.pick([0, 0.05]),
      fragmentChance: random.pick([0, 0.1, 0.5]),
    },
    diskMs: (disk) => (disk.chance(0.01) ? disk.below(typicalDiskMs * 10 + 1) : disk.below(typicalDiskMs + 1)),
    diskMsMax: typicalDiskMs * 10,
    exchangePeriodMs: random.pick([500, 2_000]),
    requestTimeoutMs: random.pick([250, 1_000]),
    clockEntriesMax: random.pick([3, 10]),
    memoryBytesMax: random.pick([2 ** 20, 2 ** 26]),
    flushPeriodMs: random.pick([100, 1_000]),
    retireAfterMs: 2_000,
  };
}
