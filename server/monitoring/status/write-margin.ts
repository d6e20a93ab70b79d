/** How many more nodes can fail before a keyspace rejects writes. Pure. */

import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import { machineOfTarget, secondMachine } from '../../../cluster/placement/machines.js';
import type { Placement } from '../../../cluster/placement/placement.js';
import { isReachable, type Target } from '../../../cluster/placement/target.js';
import { majoritiesSpan } from '../../../cluster/placement/zones.js';

type WriteRule = Pick<KeyspaceRow, 'w' | 'sloppy' | 'strict' | 'writeZones'>;
type Replicas = Pick<Placement, 'targets' | 'n' | 'written' | 'sharedMachines'>;

export interface WriteMargin {
  /** How many more nodes may fail, whichever they are, with every partition still writable. */
  readonly failuresTolerated: number;
  /** The number of partitions that reject writes now. */
  readonly partitionsStopped: number;
}

/** `placements` has one entry per partition. */
export function writeMargin(fullRule: WriteRule, placements: readonly Replicas[]): WriteMargin {
  const { writeZones: _, ...withoutZones } = fullRule;
  // A sloppy quorum can use any node, so partitions differ only in the zones of their primaries.
  const sloppyByZones = new Map<string, number>();
  const failures = placements.map((placement) => {
    const { targets, n, written } = placement;
    const primaries = targets.slice(0, n);
    // The zones of a moving partition's primaries are transient, and its other replicas make up for them.
    const rule = written > n ? withoutZones : fullRule;
    if (rule.strict) return failuresToStopStrict(rule, primaries);
    const toLoseMachine = failuresToLoseSecondMachine(rule, placement);
    if (!rule.sloppy) return Math.min(toLoseMachine, failuresToStop(rule, primaries, primaries));
    const zones = [written > n, ...primaries.map(({ zone }) => zone)].join();
    const count = sloppyByZones.get(zones) ?? failuresToStop(rule, primaries, targets);
    sloppyByZones.set(zones, count);
    return Math.min(toLoseMachine, count);
  });
  return {
    failuresTolerated: Math.max(0, Math.min(...failures) - 1),
    partitionsStopped: failures.filter((count) => count <= 0).length,
  };
}

export function majorityOf(n: number): number {
  return Math.floor(n / 2) + 1;
}

/** Whether one machine has `quorum` primaries of the partition, and at least two. */
export function isQuorumOnOneMachine({ targets, n }: Replicas, quorum: number): boolean {
  return mostOnOneMachine(targets.slice(0, n)) >= Math.max(2, quorum);
}

function mostOnOneMachine(targets: readonly Target[]): number {
  const counts = new Map<string, number>();
  for (const machine of targets.map(machineOfTarget)) counts.set(machine, (counts.get(machine) ?? 0) + 1);
  return Math.max(0, ...counts.values());
}

/** In the worst case, only the machine with the most nodes is left. */
function failuresToLoseSecondMachine(rule: WriteRule, placement: Replicas): number {
  if (secondMachine(placement, rule) !== 'required') return Number.POSITIVE_INFINITY;
  const { targets, written } = placement;
  const reachable = (rule.sloppy ? targets : targets.slice(0, written)).filter(isReachable);
  return reachable.length - mostOnOneMachine(reachable);
}

/** The fewest failures that stop writes to a partition. `candidates` are the nodes that may acknowledge them. */
function failuresToStop(
  { w, writeZones }: WriteRule,
  primaries: readonly Target[],
  candidates: readonly Target[],
): number {
  const reachable = candidates.filter(isReachable);
  const toLoseW = reachable.length - Math.min(w, primaries.length) + 1;
  if (writeZones === undefined) return toLoseW;
  // Only the zones of primaries count. In the worst case the smallest fail, until one zone too few is left.
  const toLoseZones = [...new Set(primaries.flatMap(({ zone }) => zone ?? []))]
    .map((zone) => reachable.filter((target) => target.zone === zone).length)
    .sort((a, b) => b - a)
    .slice(writeZones - 1)
    .reduce((sum, size) => sum + size, 0);
  return Math.min(toLoseW, toLoseZones);
}

function failuresToStopStrict({ writeZones }: WriteRule, voters: readonly Target[]): number {
  const zones = voters.map(({ zone }) => zone);
  if (writeZones !== undefined && !majoritiesSpan(writeZones, voters.length, zones)) return 0;
  return voters.filter(isReachable).length - majorityOf(voters.length) + 1;
}
