import assert from 'node:assert/strict';
import test from 'ava';
import { withoutObsolete } from '../../../../cluster/collections/row-tombstones.js';
import { isLiveRecord } from '../../../../cluster/storage/cache/record.js';
import { joinBytes } from '../../../../cluster/versioning/encoded.js';
import type { Dot } from '../../../../cluster/versioning/object.js';
import { foreignObject, shownValue } from '../storage/replica/opened-replica.js';

const LEAD = 'ff00000000000001';
const OTHER = 'ff00000000000002';
const isOver = ({ counter }: Dot): boolean => counter <= 10;

function swept(object: Buffer, counter: number): Buffer {
  const left = withoutObsolete(isOver, object, () => counter);
  assert(left !== undefined);
  return left;
}

test('a sweep that has read a row too early deletes what it has seen, and not what was written since', (t) => {
  const old = foreignObject(LEAD, 5, 'old');
  const tombstone = swept(old, 30);
  t.false(isLiveRecord(joinBytes(old, tombstone)));
  t.is(shownValue(joinBytes(foreignObject(LEAD, 20, 'new'), tombstone)), 'new');
});

test('the sweeps of two leads merge, whatever each has seen', (t) => {
  const [one, other] = [foreignObject(LEAD, 5, 'one'), foreignObject(OTHER, 6, 'other')];
  for (const counter of [29, 30, 31]) {
    const [first, second] = [swept(one, 30), swept(other, counter)];
    t.deepEqual(joinBytes(first, second), joinBytes(second, first));
    t.false(isLiveRecord([first, one, second, other].reduce(joinBytes)));
  }
});

test('of two versions the one that is not over stays', (t) => {
  const fresh = foreignObject(OTHER, 20, 'new');
  const both = joinBytes(foreignObject(LEAD, 5, 'old'), fresh);
  t.is(shownValue(joinBytes(both, swept(both, 30))), 'new');
  t.is(
    withoutObsolete(isOver, fresh, () => 30),
    undefined,
  );
});
