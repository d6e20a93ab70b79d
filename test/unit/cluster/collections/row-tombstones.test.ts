import assert from 'node:assert/strict';
import test from 'ava';
import { withoutObsolete } from '../../../../cluster/collections/row-tombstones.js';
import { isLiveRecord } from '../../../../cluster/storage/cache/record.js';
import { joinBytes } from '../../../../cluster/versioning/encoded.js';
import type { Dot } from '../../../../cluster/versioning/object.js';
import { foreignObject, visibleValue } from '../storage/replica/opened-replica.js';

const LEADER = 'ff00000000000001';
const OTHER = 'ff00000000000002';
const isObsolete = ({ counter }: Dot): boolean => counter <= 10;

function swept(object: Buffer, counter: number): Buffer {
  const left = withoutObsolete(isObsolete, object, () => counter);
  assert(left !== undefined);
  return left;
}

test('a sweep deletes only the versions that it read, not later writes', (t) => {
  const old = foreignObject(LEADER, 5, 'old');
  const tombstone = swept(old, 30);
  t.false(isLiveRecord(joinBytes(old, tombstone)));
  t.is(visibleValue(joinBytes(foreignObject(LEADER, 20, 'new'), tombstone)), 'new');
});

test('sweeps by two leaders merge, whichever versions each has seen', (t) => {
  const [one, other] = [foreignObject(LEADER, 5, 'one'), foreignObject(OTHER, 6, 'other')];
  for (const counter of [29, 30, 31]) {
    const [first, second] = [swept(one, 30), swept(other, counter)];
    t.deepEqual(joinBytes(first, second), joinBytes(second, first));
    t.false(isLiveRecord([first, one, second, other].reduce(joinBytes)));
  }
});

test('a sweep keeps the sibling that is not obsolete', (t) => {
  const fresh = foreignObject(OTHER, 20, 'new');
  const both = joinBytes(foreignObject(LEADER, 5, 'old'), fresh);
  t.is(visibleValue(joinBytes(both, swept(both, 30))), 'new');
  t.is(
    withoutObsolete(isObsolete, fresh, () => 30),
    undefined,
  );
});
