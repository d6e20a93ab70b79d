/** How many more nodes can fail before a keyspace rejects writes. Pure. */
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import type { Placement } from '../../../cluster/placement/placement.js';

type WriteRule = Pick<KeyspaceRow, 'w' | 'sloppy' | 'strict' | 'writeZones'>;
type Replicas = Pick<Placement, 'targets' | 'n'>;

export interface WriteMargin {
  /** How many more nodes may fail, whichever they are, with every partition still writable. */
  readonly failuresTolerated: number;
  /** The number of partitions that reject writes now. */
  readonly partitionsStopped: number;
}

/** `placements` has one entry per partition. `reachable` maps the id of each reachable node to its zone. */
export function writeMargin(
  rule: WriteRule,
  placements: readonly Replicas[],
  reachable: ReadonlyMap<string, string>,
): WriteMargin {
  const isSloppy = rule.sloppy && !rule.strict;
  // A sloppy quorum can use any node, so partitions differ only in their number of primaries.
  const sloppyByN = new Map<number, number>();
  const failures = placements.map(({ targets, n }) => {
    const known = sloppyByN.get(n);
    if (known !== undefined) return known;
    const zones = (isSloppy ? targets : targets.slice(0, n)).flatMap(({ id }) => reachable.get(id) ?? []);
    const count = failuresToStop(rule, n, zones);
    if (isSloppy) sloppyByN.set(n, count);
    return count;
  });
  return {
    failuresTolerated: Math.max(0, Math.min(...failures) - 1),
    partitionsStopped: failures.filter((count) => count <= 0).length,
  };
}

export function majorityOf(n: number): number {
  return Math.floor(n / 2) + 1;
}

/** The fewest failures that stop a partition with `n` primaries. `zones` has one entry per node that can acknowledge. */
function failuresToStop({ w, strict, writeZones = 1 }: WriteRule, n: number, zones: readonly string[]): number {
  if (strict) return zones.length - majorityOf(n) + 1;
  const sizes = new Map<string, number>();
  for (const zone of zones) sizes.set(zone, (sizes.get(zone) ?? 0) + 1);
  // In the worst case the smallest zones fail, until one zone too few is left.
  const smallest = [...sizes.values()].sort((a, b) => b - a).slice(writeZones - 1);
  return Math.min(
    zones.length - Math.min(w, n) + 1,
    smallest.reduce((sum, size) => sum + size, 0),
  );
}
