import test from 'ava';
import { FILTER_BACKOFF_POLLS, FILTER_POLL_MS } from '../../../../../cluster/storage/replica/limits.js';
import { BUFFER } from '../../../../../cluster/storage/replica/replica.js';
import { addressAt } from '../../../address-at.js';
import { ManualWorld } from '../disk/manual-world.js';
import { OpenedReplica, partitionOfKey, visibleValue } from './opened-replica.js';

const KEYS = Array.from({ length: 8_000 }, (_, i) => `k${i}`);

/** Opens a replica with more keys than its key filter can hold. */
async function withFullFilter() {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world, { memoryBytesMax: 100_000 });
  for (let at = 0; at < KEYS.length; at += 100) {
    for (const key of KEYS.slice(at, at + 100)) await opened.put(key, 'v', BUFFER);
    await world.timers.advance(2_000);
  }
  /** Whether the replica knows that a key is absent without reading the store. */
  const isKnownAbsent = (): boolean => opened.replica.peek(addressAt(partitionOfKey('new'), 0, 'new')) === null;
  return { world, opened, knowsNew: isKnownAbsent };
}

test('the key filter is rebuilt once memory suffices, so new keys need no store read', async (t) => {
  const { world, opened, knowsNew: isKnownAbsent } = await withFullFilter();
  t.false(isKnownAbsent());
  opened.replica.setMemoryLimit(10_000_000);
  await world.timers.advance(FILTER_POLL_MS * (FILTER_BACKOFF_POLLS + 2));
  t.true(isKnownAbsent());
  for (const key of KEYS) t.is(visibleValue(await opened.get(key)), 'v');
});

test('while the key filter is full, each new key needs a store read', async (t) => {
  const { world, opened, knowsNew: isKnownAbsent } = await withFullFilter();
  await world.timers.advance(FILTER_POLL_MS);
  t.false(isKnownAbsent());
  t.is(visibleValue(await opened.get('k0')), 'v');
});
