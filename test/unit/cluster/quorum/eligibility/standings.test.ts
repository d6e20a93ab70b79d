import test from 'ava';
import fc from 'fast-check';
import { type Standing, Standings } from '../../../../../cluster/quorum/eligibility/standings.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';

const NODES = ['a', 'b', 'c'].map((digit) => digit.repeat(40) as NodeId);
const NUMBER = fc.nat({ max: 5 });
const SAYING: fc.Arbitrary<Standing> = fc.record({
  node: fc.constantFrom(...NODES),
  in: NUMBER,
  out: NUMBER,
  whole: NUMBER,
});
const SAYINGS = fc.array(SAYING, { maxLength: 12 });

function after(...parts: readonly (readonly Standing[])[]): Standings {
  const standings = new Standings();
  for (const part of parts) for (const saying of part) standings.take(saying);
  return standings;
}

function known(standings: Standings): Standing[] {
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
      for (const saying of sayings) t.is(standings.take(saying), undefined);
      t.deepEqual(known(standings), before);
    }),
  );
});

test('an "out" ends the "in" that it names, and no later one', (t) => {
  const [node = '' as NodeId] = NODES;
  const standings = new Standings();
  t.false(standings.isIn(node));
  t.is(standings.take({ node, in: 5 }), 'who is in');
  t.is(standings.take({ node, out: 4 }), 'who is in');
  t.true(standings.isIn(node));
  standings.take({ node, out: 5 });
  t.false(standings.isIn(node));
  standings.take({ node, in: 6 });
  t.true(standings.isIn(node));
  t.is(standings.take({ node, out: 5 }), undefined);
  t.true(standings.isIn(node));
});

test('a node has missed nothing if it said so of its last "in", until that is ended', (t) => {
  const [node = '' as NodeId] = NODES;
  const standings = new Standings();
  standings.take({ node, in: 5 });
  t.false(standings.isWhole(node));
  t.is(standings.take({ node, whole: 5 }), 'who is whole');
  t.true(standings.isWhole(node));
  standings.take({ node, out: 5 });
  t.false(standings.isWhole(node));
  standings.take({ node, in: 6 });
  t.false(standings.isWhole(node), 'it may have missed something meanwhile');
});

test('another node reads what was written', (t) => {
  fc.assert(
    fc.property(SAYINGS, (sayings) => {
      const standings = after(sayings);
      t.deepEqual(known(after(standings.changedSince(0))), known(standings));
    }),
  );
});
