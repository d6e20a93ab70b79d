import assert from 'node:assert/strict';
import test from 'ava';
import { withoutObsolete } from '../../../../cluster/collections/row-tombstones.js';
import { isLiveRecord } from '../../../../cluster/storage/cache/record.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { decodeObject, encodeObject, objectError } from '../../../../cluster/versioning/codec.js';
import { joinBytes } from '../../../../cluster/versioning/encoded.js';
import { type Dot, ENCODABLE_CLOCK_ENTRIES_MAX } from '../../../../cluster/versioning/object.js';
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

test('a sweep deletes a row whose version vector is full', (t) => {
  const written = decodeObject(foreignObject(LEADER, 5, 'old'));
  const clock = new Map(written.clock);
  while (clock.size < ENCODABLE_CLOCK_ENTRIES_MAX) clock.set(clock.size.toString(16).padStart(16, '0') as ActorId, 1);
  const old = encodeObject({ ...written, clock });
  const tombstone = swept(old, 30);
  t.is(objectError(tombstone), undefined);
  t.false(isLiveRecord(joinBytes(old, tombstone)));
});
