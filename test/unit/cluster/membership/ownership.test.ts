import test from 'ava';
import * as fc from 'fast-check';
import {
  encodeOwnership,
  heldPartitions,
  mergeOwnership,
  type Ownership,
  readOwnership,
  versionOf,
  withChanges,
} from '../../../../cluster/membership/ownership.js';
import { OwnershipTable } from '../../../../cluster/membership/ownership-table.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import type { Partition } from '../../../../cluster/ring/slots.js';
import { eventsOf, forgets, founded, idAt, joins, PARTITIONS, viewOf } from './membership-fixtures.js';

const NODE = 'ab'.repeat(20) as NodeId;
const DIR_IDS = ['010203040506', '0a0b0c0d0e0f'];

/** The version determines the declared partitions, because a node never reuses a version. */
const anyOwnership: fc.Arbitrary<Ownership> = fc.oneof(
  fc.constantFrom(...DIR_IDS).map((dirId): Ownership => ({ node: NODE, kind: 'presumed', dirId })),
  fc.constant<Ownership>({ node: NODE, kind: 'lost' }),
  fc.integer({ min: 1, max: 5 }).map((version): Ownership => {
    const classes = new Map([
      [1, Buffer.alloc(8, version)],
      [3, Buffer.alloc(8, version * 2)],
    ]);
    return { node: NODE, kind: 'declared', version, classes };
  }),
);

test('the ownership encoding is stable', (t) => {
  const header = (kind: string, version: string, dirId: string) =>
    `01${kind}${'ab'.repeat(20)}${version}${dirId}10000000`;
  const golden: [string, Ownership][] = [
    [`${header('01', '0000000000000000', '010203040506')}00`, { node: NODE, kind: 'presumed', dirId: '010203040506' }],
    [`${header('02', '0000000000000000', '000000000000')}00`, { node: NODE, kind: 'lost' }],
    [
      `${header('03', '01401e18240a0600', '000000000000')}02${'010100'}${'03ff80'}`,
      {
        node: NODE,
        kind: 'declared',
        version: 1_700_000_000_000_001,
        classes: new Map([
          [1, Buffer.of(1, 0)],
          [3, Buffer.of(0xff, 0x80)],
        ]),
      },
    ],
  ];
  for (const [hex, ownership] of golden) {
    const bytes = encodeOwnership(ownership, 16);
    t.is(bytes.toString('hex'), hex);
    t.deepEqual(readOwnership(bytes, 16), ownership);
    for (let length = 0; length < bytes.length; length++)
      t.is(typeof readOwnership(bytes.subarray(0, length), 16), 'string');
    t.is(typeof readOwnership(bytes, 32), 'string');
  }
});

test('merging ownership is commutative, associative and idempotent', async (t) => {
  await fc.assert(
    fc.property(anyOwnership, anyOwnership, anyOwnership, (a, b, c) => {
      t.deepEqual(mergeOwnership(a, b), mergeOwnership(b, a));
      t.deepEqual(mergeOwnership(mergeOwnership(a, b), c), mergeOwnership(a, mergeOwnership(b, c)));
      t.deepEqual(mergeOwnership(a, a), a);
    }),
  );
});

test('ownership digests differ exactly when one node is ahead or behind', async (t) => {
  await fc.assert(
    fc.property(anyOwnership, anyOwnership, (a, b) => {
      const [one, other] = [new OwnershipTable(), new OwnershipTable()];
      one.merge(a);
      other.merge(b);
      const isBehind = one.isBehind(NODE, versionOf(b));
      const isAhead = one.isAheadOf(NODE, versionOf(b));
      t.is(isBehind || isAhead, !one.digest.equals(other.digest));
      if (one.merge(b)) t.true(isBehind);
      if (other.merge(a)) t.true(isAhead);
      t.deepEqual(one.digest, other.digest);
    }),
  );
});

test('the ownership digest is independent of merge order', async (t) => {
  await fc.assert(
    fc.property(fc.array(anyOwnership, { maxLength: 6 }), (received) => {
      const [one, other] = [new OwnershipTable(), new OwnershipTable()];
      for (const ownership of received) one.merge(ownership);
      for (const ownership of [...received].reverse()) other.merge(ownership);
      t.deepEqual(one.digest, other.digest);
      t.deepEqual(one.get(NODE), other.get(NODE));
    }),
  );
});

test('a founder is presumed to hold its partitions of the initial ring, but none after rejoining', (t) => {
  const knowledge = viewOf(founded(3), eventsOf([joins(4)]));
  const list = viewOf(founded(3))
    .ring()
    .preferenceList(5 as Partition);
  t.deepEqual(
    list.map((id) => knowledge.holds(id, 5 as Partition, 2)),
    [true, true, false],
  );
  t.false(knowledge.holds(idAt(4), 5 as Partition, 2));
  knowledge.addEvents(eventsOf([joins(4), forgets(1), joins(1)]));
  t.false(knowledge.holds(idAt(1), 5 as Partition, 3));
});

test('ownership declared before a node’s latest join is void', (t) => {
  const classes = new Map([[3, Buffer.alloc(PARTITIONS / 8, 0xff)]]);
  const holdsAfter = (version: number) => {
    const knowledge = viewOf(founded(3), eventsOf([joins(4), joins(4)]));
    knowledge.ownerships.merge({ node: idAt(4), kind: 'declared', version, classes });
    return knowledge.holds(idAt(4), 0 as Partition, 3);
  };
  t.false(holdsAfter(1));
  t.false(holdsAfter(2));
  t.true(holdsAfter(3));
});

test('ownership for an undeclared N follows the smallest declared N', (t) => {
  const knowledge = viewOf(founded(3));
  const classes = new Map([
    [2, Buffer.from([1, 0, 0, 0, 0, 0, 0, 0])],
    [3, Buffer.alloc(8, 0)],
  ]);
  knowledge.ownerships.merge({ node: idAt(1), kind: 'declared', version: 5, classes });
  t.true(knowledge.holds(idAt(1), 0 as Partition, 4));
  t.false(knowledge.holds(idAt(1), 0 as Partition, 3));
  t.false(knowledge.holds(idAt(1), 1 as Partition, 4));
});

test('ownership for an unused N is dropped, and derived from current ownership if the N returns', (t) => {
  const all = new Map([2, 3].map((n) => [n, Buffer.alloc(PARTITIONS / 8, 0xff)]));
  const released = [{ partition: 5 as Partition, n: 3, holds: false }];
  const without = withChanges(PARTITIONS, all, [3], released, () => t.fail());
  t.deepEqual([...without.keys()], [3]);
  const restored = withChanges(PARTITIONS, without, [2, 3], [], (partition, n) =>
    heldPartitions(without, n).includes(partition),
  );
  t.false(heldPartitions(restored, 2).includes(5 as Partition), 'its rows may have been dropped meanwhile');
  t.true(heldPartitions(restored, 2).includes(6 as Partition));
});
