/** The configuration that a seed draws, and what `guarantees.md` promises for it. */
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import type { PlacementScheme } from '../../../cluster/ring/ring.js';
import type { Thresholds } from '../../../cluster/thresholds.js';
import { VERSION_MAX, VERSION_MIN } from '../../../cluster/wire/versions.js';
import { ROW } from '../fixtures/small-cluster.js';
import type { ClusterOptions, Times } from '../world/cluster.js';
import type { Prng } from '../world/prng.js';

const NODE_COUNTS = [1, 2, 3, 3, 3, 3, 3, 3, 3, 4, 4, 4, 5, 5, 5, 5, 6, 7];
type DrawnThreshold = Exclude<keyof Thresholds, 'patchSavesBytesMin' | 'stallCheckMs' | 'readsPerRenewalMin'>;
const SMALL_THRESHOLDS: Readonly<Record<DrawnThreshold, readonly number[]>> = {
  keyJobsMax: [1, 2, 5],
  programJobsMax: [1, 2, 5],
  sharedWritesMax: [1, 3, 8],
  keysPerStep: [1, 2, 4],
  rerunsBeforeWaiting: [0, 1],
  commandsPerRequestMax: [1, 2, 5],
  syncEncodeMax: [3, 8],
  writeRowsPerStep: [1, 2, 4],
  batchRowsMax: [4, 12],
  batchBytesMax: [512, 4_096],
  groupRowsMax: [4, 12],
  smallBytesMax: [64, 512],
  comparedWithAllBelow: [1, 8],
  fetchBytes: [64, 512],
  loadedBytesMin: [1, 4_096],
  loadedShare: [0],
  dumpRowsMax: [1, 4],
  replyObjectBytesMax: [1, 64],
};

export interface Configuration {
  readonly nodes: number;
  /** The nodes are assigned to this many zones in turn. */
  readonly zones?: number;
  /** The nodes run on this many machines in turn. Needs `isElastic`. */
  readonly machines?: number;
  readonly keyspace: KeyspaceRow;
  /** Keys with these prefixes have N = 1. */
  readonly unreplicatedPrefixes?: readonly string[];
  /** A second keyspace, with R + W <= N. */
  readonly cacheKeyspace?: KeyspaceRow;
  /** Keys with this prefix are strict. */
  readonly strictPrefix?: string;
  /** Set if the cluster shares its network with other sites. */
  readonly site?: ClusterOptions['site'];
  readonly times?: Times;
  readonly exchangePeriodMs?: number;
  /** Clients connect to this many of the nodes. */
  readonly origins: number;
  /** Whether nodes can join. */
  readonly isElastic?: boolean;
  /** The placement with which the cluster is founded. By default that of the protocol version. */
  readonly scheme?: PlacementScheme;
  readonly partitionCount: number;
  readonly jitterUs: number;
  /** The chance that a message takes ten times as long. It delays only one of the connections between two nodes. */
  readonly slowChance?: number;
  /** Now and then, one direction of a link stalls for up to this long. That is not a fault. */
  readonly stallUsMax: number;
  /** How long a reading of the clock takes. Unless it is 0, time passes during a script. */
  readonly clockReadUs: number;
  /** See `InterruptibleProcess`. Needs a `clockReadUs` of 0. */
  readonly hasExactClocks?: boolean;
  /** See `InterruptibleProcess`. */
  readonly cpuUsPerByte?: number;
  /** Keys per second of hinted handoff and other background work. */
  readonly backgroundRate: number;
  readonly smallElementsMax: number | undefined;
  readonly thresholds: Partial<Thresholds>;
  readonly protocolVersionMax: number;
  /** Whether some clients log in as a user with key restrictions. */
  readonly hasRestrictedUser: boolean;
}

/** The configuration of runs that draw none. */
export function defaultConfiguration(nodes: number): Configuration {
  return {
    nodes,
    origins: nodes,
    keyspace: ROW,
    partitionCount: 256,
    protocolVersionMax: VERSION_MAX,
    jitterUs: 200,
    stallUsMax: 0,
    clockReadUs: 0,
    backgroundRate: 500,
    smallElementsMax: undefined,
    thresholds: {},
    hasRestrictedUser: false,
  };
}

export function drawConfiguration(random: Prng, nodes = random.pick(NODE_COUNTS)): Configuration {
  const isUsual = nodes >= 3 && random.chance(0.75);
  const n = isUsual ? 3 : random.between(1, Math.min(nodes, 5));
  const [r, w] = isUsual ? [2, 2] : [random.between(1, n), random.between(1, n)];
  const smallShare = random.pick([0, 0, 0.3, 0.7, 1]);
  const thresholds = Object.entries(SMALL_THRESHOLDS)
    .filter(() => random.chance(smallShare))
    .map(([name, values]) => [name, random.pick(values)]);
  // Even a patch that is longer than its row.
  if (smallShare > 0) thresholds.push(['patchSavesBytesMin', -1_000]);
  // Even rare reads get a lease.
  const hasLeases = smallShare > 0.5;
  if (hasLeases) thresholds.push(['readsPerRenewalMin', 0]);
  // Even a round trip counts as a stall.
  if (smallShare === 1) thresholds.push(['stallCheckMs', 2]);
  return {
    nodes,
    keyspace: {
      ...ROW,
      n,
      r,
      w,
      durability: random.chance(0.2) ? 'fsync' : 'log',
      sloppy: random.chance(0.85),
      hasLeases,
    },
    origins: random.chance(0.6) ? nodes : random.between(1, nodes),
    partitionCount: nodes > n ? random.pick([8, 16, 32]) : 8,
    jitterUs: random.pick([0, 200, 2_000]),
    clockReadUs: random.pick([0, 0, 2, 40]),
    backgroundRate: random.pick([5, 50, 500, 50_000]),
    smallElementsMax: random.chance(0.8) ? random.pick([2, 4, 8]) : undefined,
    thresholds: Object.fromEntries(thresholds),
    protocolVersionMax: [VERSION_MIN, VERSION_MIN, VERSION_MAX - 1][random.below(10)] ?? VERSION_MAX,
    hasRestrictedUser: random.chance(0.2),
    stallUsMax: random.pick([0, 0, 4_000, 20_000]),
  };
}

export function buffered(configuration: Configuration): Configuration {
  return { ...configuration, keyspace: { ...configuration.keyspace, durability: 'buffer' } };
}

/** "A read sees every write acknowledged before it", while all replicas are up. */
export function hasFreshReads({ keyspace: { n, r, w } }: Configuration): boolean {
  return r + w > n;
}

/** Whether the node that takes over a key from a failed leader finds every acknowledged write. */
export function survivesLeaderChange(configuration: Configuration): boolean {
  return configuration.nodes === 1 || (hasFreshReads(configuration) && configuration.keyspace.w > 1);
}

/** "A command takes effect once": whether a client gets its reply although another node fails. */
export function recoversReplies({ nodes, keyspace: { n, r, w, sloppy } }: Configuration): boolean {
  const hasSpareReplica = (sloppy ? nodes : n) > Math.max(r, w);
  return w > 1 && hasSpareReplica;
}

/** `zones.md`: whether writes continue after a whole zone or machine is lost. */
export function writesWithoutDomain({ zones }: Configuration): boolean {
  return zones !== 2;
}

/** The `machine` option of the node at `host`. */
export function machineOption({ machines }: Configuration, host: string): string | undefined {
  return machines === undefined ? undefined : `machine-${Number.parseInt(host.slice(1), 10) % machines}`;
}

export function describeConfiguration({ keyspace, cacheKeyspace, thresholds, site, ...rest }: Configuration): string {
  const { n, r, w, durability, sloppy } = keyspace;
  return Object.entries({
    ...rest,
    site: site?.name,
    n,
    r,
    w,
    durability,
    sloppy,
    cacheN: cacheKeyspace?.n,
    ...thresholds,
  })
    .flatMap(([name, value]) => (value === undefined ? [] : `${name} ${value}`))
    .join(', ');
}
