import test from 'ava';
import type { Membership } from '../../../../../cluster/membership/membership.js';
import {
  awaitedFor,
  isComplete,
  mustReceive,
  rolesOf,
  sourcesOf,
} from '../../../../../cluster/repair/rebalance/roles.js';
import type { NodeId } from '../../../../../cluster/ring/ring.js';
import type { Partition } from '../../../../../cluster/ring/slots.js';

const GROUP = { partition: 0 as Partition, n: 3 };

function ids(names: string): NodeId[] {
  return [...names] as NodeId[];
}

/**
 * Builds a membership with one letter per node, from the preference list, the group's holders and the leaving nodes.
 */
function membershipOf(list: string, holders: string, leaving = '', self = 'A'): Membership {
  const ring = { preferenceList: () => ids(list), firstOf: (_: Partition, n: number) => ids(list).slice(0, n) };
  const member = (id: NodeId) => ({ id, host: id, port: 1, peerPort: 2, zone: '', weight: 1 });
  return {
    self: member(self as NodeId),
    members: () => ids(list).map(member),
    nodes: () => ids(list + leaving).map(member),
    ring: () => ring as unknown as ReturnType<Membership['ring']>,
    holds: (id) => holders.includes(id),
    onChange: () => undefined,
  };
}

function comparedWith(names: string): Set<NodeId> {
  return new Set(ids(names));
}

test('the k-th receiver pulls from the k-th displaced node, then from the other primaries', (t) => {
  const roles = rolesOf(membershipOf('ADECB', 'ABC'), GROUP);
  t.deepEqual(roles.primaries, ids('ACB'));
  t.deepEqual(roles.receivers, ids('DE'));
  t.deepEqual(sourcesOf(roles, 'D' as NodeId), ids('CAB'));
  t.deepEqual(sourcesOf(roles, 'E' as NodeId), ids('BAC'));
});

test('a receiver pulls from the primaries if no node is displaced', (t) => {
  const roles = rolesOf(membershipOf('ABD', 'AB'), GROUP);
  t.deepEqual(roles.displaced, []);
  t.deepEqual(sourcesOf(roles, 'D' as NodeId), ids('AB'));
});

test('a leaving node is a source for its partitions', (t) => {
  const roles = rolesOf(membershipOf('ABD', 'ABC', 'C'), GROUP);
  t.deepEqual(roles.primaries, ids('ABC'));
  t.deepEqual(sourcesOf(roles, 'D' as NodeId), ids('CAB'));
});

test('a replication group without holders has no source', (t) => {
  const roles = rolesOf(membershipOf('ABC', ''), GROUP);
  t.true(roles.isLost);
  t.deepEqual(sourcesOf(roles, 'A' as NodeId), []);
});

test('a node receives the groups it lacks, and releases a group once all new owners hold it', (t) => {
  t.true(mustReceive(membershipOf('BAC', 'BCD'), GROUP));
  t.false(mustReceive(membershipOf('BAC', 'ABC'), GROUP));
  t.false(mustReceive(membershipOf('BCDA', 'BCD'), GROUP));
  t.deepEqual(awaitedFor(membershipOf('BCDA', 'ABCD'), GROUP), []);
  t.deepEqual(awaitedFor(membershipOf('BCDA', 'ABC'), GROUP), ['D' as NodeId], 'one new owner is not ready');
  t.is(awaitedFor(membershipOf('ABCD', 'ABCD'), GROUP), undefined, 'the node remains an owner');
  t.is(awaitedFor(membershipOf('BCDA', 'BCD'), GROUP), undefined, 'it holds nothing');
  t.deepEqual(awaitedFor(membershipOf('BCD', 'ABCD', 'A'), GROUP), [], 'it leaves');
});

test('a replica is complete once compared with the source it displaces, or with a member of every write quorum', (t) => {
  const roles = rolesOf(membershipOf('ABDC', 'ABC'), GROUP);
  const complete = (names: string, source: string, w = 2): boolean =>
    isComplete(roles, 'D' as NodeId, { n: 3, w }, source as NodeId | '', comparedWith(names));
  t.true(complete('C', 'C'));
  t.false(complete('C', ''), 'rows from several sources may lack writes of the displaced node');
  t.false(complete('A', 'A'));
  t.false(complete('', 'C'), 'it was not compared');
  t.true(complete('AB', 'A'));
  t.true(complete('AC', ''));
  t.false(complete('AB', 'A', 1), 'with W = 1 any of them may have taken a write alone');
  t.true(complete('A', 'A', 3));
});

test('with fewer than N primaries, a receiver must compare with all of them', (t) => {
  const roles = rolesOf(membershipOf('ABD', 'AB'), GROUP);
  const complete = (names: string): boolean =>
    isComplete(roles, 'D' as NodeId, { n: 3, w: 2 }, '', comparedWith(names));
  t.false(complete('A'));
  t.true(complete('AB'));
});
