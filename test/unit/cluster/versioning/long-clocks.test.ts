import test from 'ava';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import { decodeObject, encodeObject } from '../../../../cluster/versioning/codec.js';
import { joinBytes } from '../../../../cluster/versioning/encoded.js';
import {
  ENCODABLE_CLOCK_ENTRIES_MAX,
  put,
  truncateClock,
  type VersionedObject,
} from '../../../../cluster/versioning/object.js';

test("a replica merges the writes of a leader's thousand restarts, and converges with it", (t) => {
  let leader: VersionedObject | undefined;
  let replica: Buffer | undefined;
  for (let counter = 1; counter <= 1_000; counter++) {
    const dot = { actor: counter.toString(16).padStart(16, '0') as ActorId, counter };
    const written = { dot, tombstone: false, expiryMs: 0, value: Buffer.from(`${counter}`) };
    leader = truncateClock(put(leader, undefined, written), 10, () => true);
    replica = replica === undefined ? encodeObject(leader) : joinBytes(replica, encodeObject(leader));
  }
  if (leader === undefined || replica === undefined) throw new Error('nothing was written');
  const { clock, siblings } = decodeObject(replica);
  t.is(clock.size, ENCODABLE_CLOCK_ENTRIES_MAX);
  t.deepEqual(
    siblings.map(({ value }) => `${value}`),
    ['1000'],
  );
  t.deepEqual(joinBytes(encodeObject(leader), replica), replica);
});
