import test from 'ava';
import * as fc from 'fast-check';
import { keepsSecondMachine, lacksSecondMachine, sharedMachinesOf } from '../../../../cluster/placement/machines.js';
import type { Placement } from '../../../../cluster/placement/placement.js';
import type { Target } from '../../../../cluster/placement/target.js';
import { isQuorumOnOneMachine } from '../../../../server/monitoring/status/write-margin.js';

const N = 3;
const LAYOUTS = fc.array(fc.constantFrom(...'abcd'), { minLength: N + 1, maxLength: 7 });

/** The last node is the local one. */
function placementOn(layout: readonly string[]): Placement {
  const targets = layout.map((machine, at) => ({ id: `${at}`, machine })) as Target[];
  const sharedMachines = sharedMachinesOf(targets, N);
  return { targets, n: N, written: N, ownPosition: layout.length - 1, sharedMachines } as unknown as Placement;
}

test('the loss of one machine never leaves a write without its second machine', async (t) => {
  const property = fc.property(LAYOUTS, fc.boolean(), (layout, sloppy) => {
    for (const lost of layout)
      t.false(lacksSecondMachine(placementOn(layout), { w: 2, sloppy }, ({ machine }) => machine !== lost));
  });
  await fc.assert(property);
});

test("a former replica keeps a row while it is the row's second machine, unless no primary could replace it", async (t) => {
  const property = fc.property(LAYOUTS, fc.subarray([0, 1, 2], { minLength: 2 }), (layout, holding) => {
    const placement = placementOn(layout);
    const after = new Set(holding.map((at) => layout[at]));
    const isSecond = after.size === 1 && !after.has(layout[placement.ownPosition]);
    const holders = holding.map((at) => placement.targets[at]);
    const mustKeep = isSecond && new Set(layout.slice(0, N)).size > 1;
    t.is(keepsSecondMachine(placement, { w: 2, sloppy: true }, holders), !mustKeep);
  });
  await fc.assert(property, { numRuns: 500 });
});

test('a machine holds a quorum if it has W primaries, and at least two', (t) => {
  const holdsQuorum = (layout: string) => [1, 2, 3].map((w) => isQuorumOnOneMachine(placementOn([...layout]), w));
  t.deepEqual(holdsQuorum('abca'), [false, false, false]);
  t.deepEqual(holdsQuorum('abac'), [true, true, false]);
  t.deepEqual(holdsQuorum('aaab'), [true, true, true]);
});
