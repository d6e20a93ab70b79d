import test from 'ava';
import * as fc from 'fast-check';
import { QUORUM_MET, Tally } from '../../../../cluster/quorum/tally.js';
import { canAcknowledge, type WriteRule, weakestRule } from '../../../../cluster/quorum/write-rule.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';

const NODES = fc
  .array(
    fc.record({ zone: fc.constantFrom(undefined, '', 'a', 'b', 'c'), machine: fc.constantFrom(undefined, 'x', 'y') }),
    { maxLength: 6 },
  )
  .map((nodes) => nodes.map((node, at) => ({ ...node, id: `${at}` as NodeId })));
const RULE = fc.record(
  { w: fc.integer({ min: 1, max: 4 }), writeZones: fc.integer({ min: 2, max: 3 }), writeMachines: fc.constant(2) },
  { requiredKeys: ['w'] },
);

type Nodes = Parameters<typeof canAcknowledge>[0];

function subsetsOf(nodes: Nodes): Nodes[] {
  return Array.from({ length: 2 ** nodes.length }, (_, mask) => nodes.filter((_node, at) => (mask >> at) & 1));
}

/** Whether the write path acknowledges a write that exactly these nodes have stored. */
function isAcknowledged(holders: Nodes, { w, writeZones, writeMachines }: WriteRule): boolean {
  const tally = new Tally(true, writeZones);
  tally.expect(holders.length);
  tally.expectMachines(writeMachines === 2 ? 'required' : 'ignored');
  for (const { id, machine, zone } of holders) {
    tally.countMachine(machine ?? id);
    tally.count();
    tally.countZone(zone || undefined);
  }
  return tally.verdict(w) === QUORUM_MET;
}

test('nodes can acknowledge a write exactly if the write path accepts the responses of some of them', async (t) => {
  const property = fc.property(NODES, RULE, (nodes, rule) => {
    return canAcknowledge(nodes, rule) === subsetsOf(nodes).some((holders) => isAcknowledged(holders, rule));
  });
  await t.notThrowsAsync(fc.assert(property, { numRuns: 1_000 }));
});

test('a write under any of several rules meets the weakest rule', async (t) => {
  const property = fc.property(NODES, fc.array(RULE, { maxLength: 3 }), (nodes, rules) => {
    return canAcknowledge(nodes, weakestRule(rules)) || !rules.some((rule) => isAcknowledged(nodes, rule));
  });
  await t.notThrowsAsync(fc.assert(property, { numRuns: 1_000 }));
});
