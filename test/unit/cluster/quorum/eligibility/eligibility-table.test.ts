import test from 'ava';
import fc from 'fast-check';
import { type Eligibility, EligibilityTable } from '../../../../../cluster/quorum/eligibility/eligibility-table.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';

const NODES = ['a', 'b', 'c'].map((digit) => digit.repeat(40) as NodeId);
const NUMBER = fc.nat({ max: 5 });
const SAYING: fc.Arbitrary<Eligibility> = fc.record({
  node: fc.constantFrom(...NODES),
  epoch: NUMBER,
  revoked: NUMBER,
  caughtUp: NUMBER,
});
const SAYINGS = fc.array(SAYING, { maxLength: 12 });

function after(...parts: readonly (readonly Eligibility[])[]): EligibilityTable {
  const standings = new EligibilityTable();
  for (const part of parts) for (const saying of part) standings.merge(saying);
  return standings;
}

function known(standings: EligibilityTable): Eligibility[] {
  return NODES.map((node) => standings.of(node));
}

test('in whatever order, and however often, it is said who is in: all know the same in the end', (t) => {
  fc.assert(
    fc.property(SAYINGS, SAYINGS, SAYINGS, (a, b, c) => {
      const all = known(after(a, b, c));
      t.deepEqual(known(after(c, b, a)), all);
      t.deepEqual(known(after(a, known(after(b, c)))), all);
      t.deepEqual(known(after(a, b, c, a, b)), all);
    }),
  );
});

test('what comes late or twice changes nothing, and is no news', (t) => {
  fc.assert(
    fc.property(SAYINGS, (sayings) => {
      const standings = after(sayings);
      const before = known(standings);
      for (const saying of sayings) t.is(standings.merge(saying), undefined);
      t.deepEqual(known(standings), before);
    }),
  );
});

test('an "out" ends the "in" that it names, and no later one', (t) => {
  const [node = '' as NodeId] = NODES;
  const standings = new EligibilityTable();
  t.false(standings.isEligible(node));
  t.is(standings.merge({ node, epoch: 5 }), 'eligibility');
  t.is(standings.merge({ node, revoked: 4 }), 'eligibility');
  t.true(standings.isEligible(node));
  standings.merge({ node, revoked: 5 });
  t.false(standings.isEligible(node));
  standings.merge({ node, epoch: 6 });
  t.true(standings.isEligible(node));
  t.is(standings.merge({ node, revoked: 5 }), undefined);
  t.true(standings.isEligible(node));
});

test('a node has missed nothing if it said so of its last "in", until that is ended', (t) => {
  const [node = '' as NodeId] = NODES;
  const standings = new EligibilityTable();
  standings.merge({ node, epoch: 5 });
  t.false(standings.isCaughtUp(node));
  t.is(standings.merge({ node, caughtUp: 5 }), 'caught up');
  t.true(standings.isCaughtUp(node));
  standings.merge({ node, revoked: 5 });
  t.false(standings.isCaughtUp(node));
  standings.merge({ node, epoch: 6 });
  t.false(standings.isCaughtUp(node), 'it may have missed something meanwhile');
});

test('another node reads what was written', (t) => {
  fc.assert(
    fc.property(SAYINGS, (sayings) => {
      const standings = after(sayings);
      t.deepEqual(known(after(standings.changedSince(0))), known(standings));
    }),
  );
});
