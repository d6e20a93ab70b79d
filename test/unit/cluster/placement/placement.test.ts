import test from 'ava';
import * as fc from 'fast-check';
import { assignRoles, type Placement, roleAt } from '../../../../cluster/placement/placement.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import { draws } from '../../draws.js';

const LETTERS = 'ABCDEFGHIJ';

function idsOf(letters: string): NodeId[] {
  return letters.split('') as NodeId[];
}

/**
 * Formats the roles as "primaries receivers retiring fallbacks". Only the first `members` nodes of `list` are on the
 * ring.
 */
function describeRoles(list: string, holders: string, n = 3, members = list.length): string {
  const roles = assignRoles(idsOf(list), members, n, (id) => holders.includes(id));
  const groups = [roles.primaries, roles.receivers, roles.retiring, roles.fallbacks];
  return `${groups.map((ids) => ids.join('')).join(' ')}${roles.isMoving ? ' moves' : ''}`;
}

test('a partition moves in four steps, and always has N primaries that hold it', (t) => {
  t.is(describeRoles('BCDE', 'BCD'), 'BCD   E', 'before');
  t.is(describeRoles('ABCDE', 'BCD'), 'BCD A  E moves', 'a node has joined');
  t.is(describeRoles('ABCDE', 'ABCD'), 'ABC  D E moves', 'it holds all keys');
  t.is(describeRoles('ABCDE', 'ABC'), 'ABC   DE', 'the displaced one has handed over');
});

test('a leaving node serves until its successors hold the partition', (t) => {
  t.is(describeRoles('BCDA', 'ABC', 3, 3), 'BCA D   moves');
  t.is(describeRoles('BCDA', 'ABCD', 3, 3), 'BCD  A  moves');
  t.is(describeRoles('BCD', 'BCD', 3, 3), 'BCD   ');
});

test('a cluster of fewer nodes than N has as many primaries as hold a partition', (t) => {
  t.is(describeRoles('A', 'A'), 'A   ');
  t.is(describeRoles('AB', 'A'), 'A B   moves');
  t.is(describeRoles('AB', 'AB'), 'AB   ');
  t.is(describeRoles('ABC', 'AC'), 'AC B   moves', 'B has lost its disk');
});

test('a partition without holders gets the primaries of the ring', (t) => {
  t.is(describeRoles('ABCD', ''), 'ABC   D moves');
});

const situations = fc
  .record({
    size: fc.integer({ min: 1, max: LETTERS.length }),
    leaving: fc.nat(3),
    n: fc.integer({ min: 1, max: 5 }),
    held: draws(fc.boolean()),
  })
  .map(({ size, leaving, n, held }) => {
    const list = idsOf(LETTERS.slice(0, size));
    const holders = list.filter(() => held());
    const members = Math.max(1, size - leaving);
    return { list, members, n, holders, roles: assignRoles(list, members, n, (id) => holders.includes(id)) };
  });

test('each node has one role, and the primaries hold the partition if any node does', async (t) => {
  await fc.assert(
    fc.property(situations, ({ list, members, n, holders, roles }) => {
      const { primaries, receivers, retiring, fallbacks } = roles;
      t.deepEqual([...primaries, ...receivers, ...retiring, ...fallbacks].toSorted(), list.toSorted());
      t.true(primaries.length > 0 && primaries.length <= Math.min(n, members));
      t.true(holders.length === 0 || primaries.every((id) => holders.includes(id)));
      t.is(primaries.length, Math.min(n, members, holders.length || members));
    }),
  );
});

test('every assigned owner is a primary or receiver, and every holder receives writes', async (t) => {
  await fc.assert(
    fc.property(situations, ({ list, members, n, holders, roles }) => {
      const wanted = list.slice(0, Math.min(n, members));
      for (const id of wanted) t.true(roles.primaries.includes(id) || roles.receivers.includes(id));
      for (const id of roles.receivers) t.false(holders.includes(id));
      for (const id of roles.fallbacks) t.false(holders.includes(id) || wanted.includes(id));
      const same = wanted.length === holders.length && wanted.every((id) => holders.includes(id));
      t.is(roles.isMoving, !same);
    }),
  );
});

test('without rebalancing, roles follow the ring', async (t) => {
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 10 }), fc.integer({ min: 1, max: 5 }), (size, n) => {
      const list = idsOf(LETTERS.slice(0, size));
      const roles = assignRoles(list, size, n, (id) => list.indexOf(id) < n);
      t.deepEqual(roles.primaries, list.slice(0, n));
      t.deepEqual(roles.fallbacks, list.slice(n));
      t.false(roles.isMoving);
    }),
  );
});

test('all membership views write to the same nodes until a holder retires', async (t) => {
  await fc.assert(
    fc.property(
      fc.shuffledSubarray(idsOf(LETTERS), { minLength: 4 }),
      fc.shuffledSubarray(idsOf(LETTERS), { minLength: 3, maxLength: 3 }),
      draws(fc.boolean()),
      (list, before, declared) => {
        const wanted = list.slice(0, 3);
        const all = [...new Set([...before.filter((id) => list.includes(id)), ...wanted])].toSorted();
        fc.pre(before.every((id) => list.includes(id)));
        // Any subset of the new owners has declared ownership. All previous holders still hold the partition.
        const holders = all.filter((id) => before.includes(id) || declared());
        const { primaries, receivers, retiring } = assignRoles(list, list.length, 3, (id) => holders.includes(id));
        t.deepEqual([...primaries, ...receivers, ...retiring].toSorted(), all);
        t.is(primaries.length, 3);
      },
    ),
  );
});

test('the position in a placement determines the role', (t) => {
  const placement = { n: 2, receivers: 1, retiring: 1, written: 4 } as Placement;
  t.deepEqual(
    [0, 1, 2, 3, 4].map((position) => roleAt(placement, position)),
    ['primary', 'primary', 'receiver', 'retiring', 'fallback'],
  );
});
