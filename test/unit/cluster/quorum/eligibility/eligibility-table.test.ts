import test from 'ava';
import * as fc from 'fast-check';
import { type Eligibility, EligibilityTable } from '../../../../../cluster/quorum/eligibility/eligibility-table.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';

const NODES = ['a', 'b', 'c'].map((digit) => digit.repeat(40) as NodeId);
const NUMBER = fc.nat({ max: 5 });
const UPDATE: fc.Arbitrary<Eligibility> = fc.record({
  node: fc.constantFrom(...NODES),
  epoch: NUMBER,
  revoked: NUMBER,
  caughtUp: NUMBER,
});
const UPDATES = fc.array(UPDATE, { maxLength: 12 });

function after(...parts: readonly (readonly Eligibility[])[]): EligibilityTable {
  const table = new EligibilityTable();
  for (const part of parts) for (const update of part) table.merge(update);
  return table;
}

function known(table: EligibilityTable): Eligibility[] {
  return NODES.map((node) => table.of(node));
}

test('merging eligibility is commutative, associative and idempotent', async (t) => {
  await fc.assert(
    fc.property(UPDATES, UPDATES, UPDATES, (a, b, c) => {
      const all = known(after(a, b, c));
      t.deepEqual(known(after(c, b, a)), all);
      t.deepEqual(known(after(a, known(after(b, c)))), all);
      t.deepEqual(known(after(a, b, c, a, b)), all);
    }),
  );
});

test('a late or duplicate eligibility update changes nothing', async (t) => {
  await fc.assert(
    fc.property(UPDATES, (updates) => {
      const table = after(updates);
      const before = known(table);
      for (const update of updates) t.false(table.merge(update));
      t.deepEqual(known(table), before);
    }),
  );
});

test('a revocation ends the epoch that it names, and no later one', (t) => {
  const [node = '' as NodeId] = NODES;
  const table = new EligibilityTable();
  t.false(table.isEligible(node));
  t.true(table.merge({ node, epoch: 5 }));
  t.true(table.merge({ node, revoked: 4 }));
  t.true(table.isEligible(node));
  table.merge({ node, revoked: 5 });
  t.false(table.isEligible(node));
  table.merge({ node, epoch: 6 });
  t.true(table.isEligible(node));
  t.false(table.merge({ node, revoked: 5 }));
  t.true(table.isEligible(node));
});

test('the caught-up state applies to the current epoch until it is revoked', (t) => {
  const [node = '' as NodeId] = NODES;
  const table = new EligibilityTable();
  table.merge({ node, epoch: 5 });
  t.false(table.isCaughtUp(node));
  t.true(table.merge({ node, caughtUp: 5 }));
  t.true(table.isCaughtUp(node));
  table.merge({ node, revoked: 5 });
  t.false(table.isCaughtUp(node));
  table.merge({ node, epoch: 6 });
  t.false(table.isCaughtUp(node), 'it may have missed writes between the epochs');
});

test('changedSince(0) reproduces the whole eligibility table', async (t) => {
  await fc.assert(
    fc.property(UPDATES, (updates) => {
      const table = after(updates);
      t.deepEqual(known(after(table.changedSince(0))), known(table));
    }),
  );
});
