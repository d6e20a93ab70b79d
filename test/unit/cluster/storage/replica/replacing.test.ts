import test from 'ava';
import { BUFFER } from '../../../../../cluster/storage/replica/replica.js';
import { encodeReplacing } from '../../../../../cluster/versioning/encoded.js';
import { addressAt } from '../../../address-at.js';
import { ManualWorld } from '../disk/manual-world.js';
import { foreignObject, OpenedReplica, objectOf, partitionOfKey } from './opened-replica.js';

const REMOTE_ACTOR = 'ff00000000000001';

/** Writes through `Replica.replace`, which encodes the record itself. */
function replace({ replica }: OpenedReplica, key: string, counter: number, value: string, expiryMs = 0): Buffer {
  const current = replica.peek(addressAt(partitionOfKey(key), 0, key));
  if (current === undefined) throw new Error(`${key} is not known`);
  const actor = replica.mintingActor(current);
  const written = { tombstone: false, expiryMs, value: Buffer.from(value) };
  return replica.replace(addressAt(partitionOfKey(key), 0, key), current, actor, counter, written);
}

test('replace encodes correctly over a previous record of any length from another actor', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld());
  const { actorBytes } = opened.identity;
  // For one of these lengths, the extra clock entry exactly offsets the shorter value, so the record size is unchanged.
  for (let bytes = 0; bytes <= 40; bytes++) {
    const key = `k${bytes}`;
    const before = foreignObject(REMOTE_ACTOR, 1, 'f'.repeat(bytes));
    opened.merge(key, before, BUFFER);
    const written = { tombstone: false, expiryMs: 0, value: Buffer.from('v'.repeat(20)) };
    const expected = encodeReplacing(before, actorBytes, 2, written);
    t.deepEqual(objectOf(replace(opened, key, 2, 'v'.repeat(20))), expected);
    t.deepEqual(objectOf(opened.peek(key) ?? Buffer.alloc(0)), expected);
  }
});

test('replacing an expired key counts as an expiration', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  replace(opened, 'k', 1, 'v', world.clock.nowMs() + 1_000);
  replace(opened, 'k', 2, 'w', world.clock.nowMs() + 1_000);
  t.is(opened.replica.expiry.expired, 0);
  await world.timers.advance(1_000);
  replace(opened, 'k', 3, 'v');
  t.is(opened.replica.expiry.expired, 1);
});

test('a retained object outlasts writes of the same length, and a large one is not copied', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld());
  for (const length of [10, 10_000]) {
    const key = `k${length}`;
    const record = replace(opened, key, 1, 'a'.repeat(length));
    const expected = Buffer.from(objectOf(record));
    const retained = opened.replica.retain(addressAt(partitionOfKey(key), 0, key), record);
    t.is(retained.buffer === record.buffer, length === 10_000);
    for (const counter of [2, 3]) replace(opened, key, counter, 'b'.repeat(length));
    t.deepEqual(retained, expected);
    t.true(opened.peek(key)?.includes('b'.repeat(length)));
  }
});
