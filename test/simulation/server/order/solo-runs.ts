/** Workloads that have a run to themselves, because they need special settings or stall the nodes of the others. */
import { Prng } from '../../world/prng.js';
import { type Configuration, recoversReplies } from '../configuration.js';
import type { NodeFaultKind } from '../reply-checker.js';
import type { CreateWorkload } from '../run-workloads.js';
import { cacheOutage } from '../workloads/cache-outage.js';
import { evictedKeys } from '../workloads/evicted-keys.js';
import { advancedTime, expiryEvents } from '../workloads/expiry-events.js';
import { failingLeaders } from '../workloads/failing-leaders.js';
import { fullMemory } from '../workloads/full-memory.js';
import { leasedReads, withLeases } from '../workloads/leased-reads.js';
import { shortTtls } from '../workloads/timed-histories.js';

const SALT = 0x5010;

export interface SoloRun {
  readonly create: CreateWorkload;
  /** Its share of all seeds. */
  readonly percent: number;
  /** Returns the settings that replace those drawn. */
  readonly settings?: (drawn: Configuration) => Partial<Configuration>;
  /** If set, one of these happens in the run, instead of the event that the seed draws. If empty, no fault does. */
  readonly faults?: readonly NodeFaultKind[];
}

/** All nodes agree on the time. */
const WITH_CLOCK = { settings: () => ({ clockReadUs: 0, hasExactClocks: true }), faults: [] };

/** Little is promised about a failed leader unless the quorums can spare it. */
function withSpareNode(drawn: Configuration): Partial<Configuration> {
  return recoversReplies(drawn) ? {} : { nodes: 3, origins: 3, keyspace: { ...drawn.keyspace, n: 3, r: 2, w: 2 } };
}

export const SOLO_RUNS: readonly SoloRun[] = [
  { create: shortTtls, percent: 12, ...WITH_CLOCK },
  { create: expiryEvents, percent: 4, ...WITH_CLOCK },
  { create: evictedKeys, percent: 2, faults: [] },
  { create: cacheOutage, percent: 1, settings: withSpareNode, faults: [] },
  { create: fullMemory, percent: 1, settings: () => ({ backgroundRate: 50 }), faults: [] },
  { create: failingLeaders, percent: 6, settings: withSpareNode, faults: ['crash', 'crash', 'pause'] },
  { create: leasedReads, percent: 6, settings: withLeases, faults: [] },
  { create: advancedTime, percent: 3, ...WITH_CLOCK },
];

/** Uses a generator of its own, so that the table does not affect the runs of other seeds. */
export function drawSoloRun(seed: number, workload: string | undefined): SoloRun | undefined {
  if (workload !== undefined) return SOLO_RUNS.find(({ create }) => create.name === workload);
  const byPercent = SOLO_RUNS.flatMap((run) => Array.from({ length: run.percent }, () => run));
  return byPercent[new Prng(seed ^ SALT).below(100)];
}

/** Replaces the faults that a seed has drawn by those that its solo run allows. */
export function faultsOf(solo: SoloRun | undefined, drawn: NodeFaultKind[], random: Prng): NodeFaultKind[] {
  const kinds = solo?.faults;
  if (kinds === undefined) return drawn;
  return kinds.length === 0 ? [] : drawn.map(() => random.pick(kinds));
}
