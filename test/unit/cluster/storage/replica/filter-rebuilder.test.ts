import test from 'ava';
import { FILTER_BACKOFF_POLLS, FILTER_POLL_MS } from '../../../../../cluster/storage/replica/limits.js';
import { BUFFER } from '../../../../../cluster/storage/replica/replica.js';
import { addressAt } from '../../../address-at.js';
import { ManualWorld } from '../disk/manual-world.js';
import { OpenedReplica, partitionOfKey, shownValue } from './opened-replica.js';

const KEYS = Array.from({ length: 8_000 }, (_, i) => `k${i}`);

/** More keys than the filter takes. */
async function blinded() {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world, { memoryBytesMax: 100_000 });
  for (let at = 0; at < KEYS.length; at += 100) {
    for (const key of KEYS.slice(at, at + 100)) await opened.put(key, 'v', BUFFER);
    await world.timers.advance(2_000);
  }
  /** Whether this node knows without its store that a key does not exist. */
  const knowsNew = (): boolean => opened.replica.peek(addressAt(partitionOfKey('new'), 0, 'new')) === null;
  return { world, opened, knowsNew };
}

test('once there is room for all keys of the store, new ones are known again without it', async (t) => {
  const { world, opened, knowsNew } = await blinded();
  t.false(knowsNew());
  opened.replica.setMemoryLimit(10_000_000);
  await world.timers.advance(FILTER_POLL_MS * (FILTER_BACKOFF_POLLS + 2));
  t.true(knowsNew());
  for (const key of KEYS) t.is(shownValue(await opened.get(key)), 'v');
});

test('where there is none, each new key is looked for in the store', async (t) => {
  const { world, opened, knowsNew } = await blinded();
  await world.timers.advance(FILTER_POLL_MS);
  t.false(knowsNew());
  t.is(shownValue(await opened.get('k0')), 'v');
});
