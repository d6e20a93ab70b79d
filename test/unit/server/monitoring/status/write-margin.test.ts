import test from 'ava';
import * as fc from 'fast-check';
import type { KeyspaceRow } from '../../../../../cluster/placement/keyspaces/keyspaces.js';
import { sharedMachinesOf } from '../../../../../cluster/placement/machines.js';
import type { Placement } from '../../../../../cluster/placement/placement.js';
import { countReachable, type Target } from '../../../../../cluster/placement/target.js';
import { majoritiesSpan } from '../../../../../cluster/placement/zones.js';
import { missingWriters } from '../../../../../cluster/quorum/key-placement.js';
import { writeMargin } from '../../../../../server/monitoring/status/write-margin.js';

const NODES = [0, 1, 2, 3, 4, 5];
const upTo = (max: number) => fc.integer({ min: 1, max });
const CLUSTERS = fc.record({
  rule: fc.record({
    w: upTo(3),
    writeZones: fc.constantFrom(undefined, 2, 3),
    sloppy: fc.boolean(),
    strict: fc.boolean(),
  }),
  lists: fc.array(fc.record({ order: fc.shuffledSubarray(NODES, { minLength: NODES.length }), n: upTo(5) }), {
    minLength: 1,
    maxLength: 3,
  }),
  zones: fc.array(fc.constantFrom(undefined, 'x', 'y', 'z'), { minLength: NODES.length }),
  machines: fc.array(fc.constantFrom(...'abcdef'), { minLength: NODES.length }),
  up: fc.subarray(NODES, { minLength: 2 }),
});

function rejectsWrites(placement: Placement, rule: KeyspaceRow): boolean {
  if (!rule.strict) return missingWriters(placement, rule) !== undefined;
  const { targets, n } = placement;
  const zones = targets.slice(0, n).map(({ zone }) => zone);
  return (
    2 * countReachable(targets, 0, n) <= n ||
    (rule.writeZones !== undefined && !majoritiesSpan(rule.writeZones, n, zones))
  );
}

test("the write margin agrees with the write path's own check under every set of failures", async (t) => {
  const property = fc.property(CLUSTERS, ({ rule, lists, zones, machines, up }) => {
    const placementsWith = (alive: readonly number[]) =>
      lists.map(({ order, n }) => {
        const targets = order.map((node) => ({
          zone: zones[node],
          machine: machines[node],
          peer: { reachable: () => alive.includes(node) },
        })) as Target[];
        return { n, written: n, targets, sharedMachines: sharedMachinesOf(targets, n) } as unknown as Placement;
      });
    const stoppedWith = (alive: readonly number[]): number =>
      placementsWith(alive).filter((placement) => rejectsWrites(placement, rule as KeyspaceRow)).length;
    const subsets = Array.from({ length: 2 ** up.length }, (_, bits) => up.filter((_node, at) => bits & (1 << at)));
    const fatalCounts = subsets.filter((alive) => stoppedWith(alive) > 0).map((alive) => up.length - alive.length);
    t.deepEqual(writeMargin(rule as KeyspaceRow, placementsWith(up)), {
      failuresTolerated: Math.max(0, Math.min(...fatalCounts) - 1),
      partitionsStopped: stoppedWith(up),
    });
  });
  await fc.assert(property, { numRuns: 1000 });
});
