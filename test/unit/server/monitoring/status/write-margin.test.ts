import test from 'ava';
import fc from 'fast-check';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import { writeMargin } from '../../../../../server/monitoring/status/write-margin.js';

const IDS = ['a', 'b', 'c', 'd', 'e', 'f'] as NodeId[];

test('the write margin equals the result of trying every set of failures', (t) => {
  const upTo = (max: number) => fc.integer({ min: 1, max });
  const rules = fc.record({ w: upTo(4), writeZones: upTo(3), sloppy: fc.boolean(), strict: fc.boolean() });
  const placement = fc.record({ ids: fc.shuffledSubarray(IDS, { minLength: IDS.length }), n: upTo(5) });
  const zoneLists = fc.array(fc.constantFrom('', 'x', 'y'), { minLength: IDS.length });
  const property = fc.property(
    rules,
    fc.array(placement, { minLength: 1, maxLength: 3 }),
    zoneLists,
    fc.subarray(IDS),
    (rule, lists, zones, up) => {
      const reachable = new Map(up.map((id, at) => [id, zones[at]]));
      const stoppedWith = (alive: readonly NodeId[]): number =>
        lists.filter(({ ids, n }) => {
          const primaries = ids.slice(0, n).filter((id) => alive.includes(id));
          if (rule.strict) return 2 * primaries.length <= n;
          const writers = rule.sloppy ? alive : primaries;
          return (
            writers.length < Math.min(rule.w, n) ||
            new Set(writers.map((id) => reachable.get(id))).size < rule.writeZones
          );
        }).length;
      const subsets = Array.from({ length: 2 ** up.length }, (_, bits) => up.filter((_id, at) => bits & (1 << at)));
      const fewest = Math.min(
        ...subsets.filter((alive) => stoppedWith(alive) > 0).map((alive) => up.length - alive.length),
      );
      const placements = lists.map(({ ids, n }) => ({ n, targets: ids.map((id) => ({ id, peer: undefined })) }));
      t.deepEqual(writeMargin(rule, placements, reachable), {
        failuresTolerated: Math.max(0, fewest - 1),
        partitionsStopped: stoppedWith(up),
      });
    },
  );
  fc.assert(property, { numRuns: 500 });
});
