import test from 'ava';
import { ExpirySweep } from '../../../../../cluster/repair/tombstones/expiry-sweep.js';
import { STORAGE_KIND } from '../../../../../cluster/storage/disk/layout.js';
import type { ActorId } from '../../../../../cluster/versioning/actor.js';
import { encodeObject } from '../../../../../cluster/versioning/codec.js';
import { versionFingerprint } from '../../../../../cluster/versioning/encoded.js';
import { ManualWorld } from '../../storage/disk/manual-world.js';
import { copyOfDisk, OpenedReplica, type OpenOptions } from '../../storage/replica/opened-replica.js';

const OPEN_THROTTLE = { admit: () => Promise.resolve(true) };
const TTL_MS = 5_000;
/** Long enough for the TTL to pass and a sweep to run. */
const SWEPT_MS = 12_000;
const VALUE = Buffer.alloc(300, 'v');

function valueUntil(expiryMs: number): Buffer {
  const dot = { actor: '00112233445566ff' as ActorId, counter: 1 };
  return encodeObject({
    clock: new Map([[dot.actor, dot.counter]]),
    siblings: [{ dot, tombstone: false, expiryMs, value: VALUE }],
  });
}

async function open(world: ManualWorld, options: OpenOptions = {}) {
  const opened = await OpenedReplica.openWarm(world, options);
  const sweep = new ExpirySweep(world, opened.replica, OPEN_THROTTLE);
  sweep.start();
  return { opened, sweep };
}

/** Counts the expiry index rows on disk. */
function expiriesIn({ store }: OpenedReplica): number {
  return [...store.disk.rows.keys()].filter((key) => key.charCodeAt(0) === STORAGE_KIND.expiry).length;
}

test('the sweep frees an expired value and updates the counts within seconds, but keeps its version', async (t) => {
  const world = new ManualWorld();
  const { opened } = await open(world);
  const expiryMs = world.clock.nowMs() + TTL_MS;
  for (let i = 0; i < 1_000; i++) opened.merge(`k${i}`, valueUntil(expiryMs));
  opened.merge('later', valueUntil(expiryMs + 3_600_000));
  opened.merge('always', valueUntil(0));
  const before = opened.replica.stats().bytes;
  t.deepEqual([opened.count(), opened.countExpiring()], [1_002, 1_001]);
  await world.timers.advance(SWEPT_MS);
  t.deepEqual([opened.count(), opened.countExpiring(), opened.countDead()], [2, 1, 1_000]);
  t.is(opened.replica.stats().bytes, before - 1_000 * VALUE.length);
  t.is(opened.replica.expiry.expired, 1_000);
  t.is(versionFingerprint(opened.peek('k7') ?? Buffer.alloc(0)), versionFingerprint(valueUntil(expiryMs)));
});

test('reading an expired value frees it immediately', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world);
  opened.merge('k', valueUntil(world.clock.nowMs() + 1_500));
  await world.timers.advance(1_499);
  t.true(opened.peek('k')?.includes(VALUE));
  t.is(opened.count(), 1);
  await world.timers.advance(1);
  t.false(opened.peek('k')?.includes(VALUE));
  t.is(opened.count(), 0);
});

test('a replica that is behind does not bring an expired value back', async (t) => {
  const world = new ManualWorld();
  const { opened } = await open(world);
  const value = valueUntil(world.clock.nowMs() + TTL_MS);
  opened.merge('k', value);
  await world.timers.advance(SWEPT_MS);
  const { batchedRows } = opened.replica.stats();
  opened.merge('k', value);
  t.false(opened.peek('k')?.includes(VALUE));
  t.is(opened.count(), 0);
  await world.timers.advance(SWEPT_MS);
  t.is(opened.replica.stats().batchedRows, batchedRows, 'and nothing is written for it');
});

for (const crashes of [false, true]) {
  test(`values that are only on disk expire too${crashes ? ', also after a crash' : ''}`, async (t) => {
    const world = new ManualWorld();
    const memoryBytesMax = 50_000;
    let { opened, sweep } = await open(world, { memoryBytesMax });
    const expiryMs = world.clock.nowMs() + 300_000;
    for (let i = 0; i < 500; i++) {
      opened.merge(`k${i}`, valueUntil(i % 2 === 0 ? expiryMs : 0));
      await world.timers.advance(2);
    }
    await world.timers.advance(120_000);
    t.true(opened.replica.stats().evictions > 300);
    if (crashes) {
      const disk = copyOfDisk(opened.store.disk);
      for (const key of disk.rows.keys()) if (key.charCodeAt(0) === STORAGE_KIND.expiry) disk.rows.delete(key);
      await world.timers.until(sweep.stop());
      ({ opened, sweep } = await open(world, { memoryBytesMax, disk }));
    }
    await world.timers.advance(1_000);
    t.true(expiriesIn(opened) > 100);
    t.is(opened.count(), 500);
    await world.timers.advance(300_000 + SWEPT_MS);
    t.deepEqual([opened.count(), opened.countDead()], [250, 250]);
    await world.timers.advance(120_000);
    t.is(expiriesIn(opened), 0, 'past expiry index rows are deleted');
    t.true((await opened.get('k1'))?.includes(VALUE));
  });
}

for (const [where, options, expected] of [
  ['in memory', { memoryBytesMax: 2 ** 26 }, [64, 192]],
  ['on disk', { memoryBytesMax: 500_000 }, [32, 128]],
] as const) {
  test(`a step of the sweep ${where} grows with the writes during the previous step`, async (t) => {
    const world = new ManualWorld();
    const opened = await OpenedReplica.openWarm(world, options);
    const startMs = world.clock.nowMs();
    // The later keys push the earlier ones out of a small cache.
    for (let i = 0; i < 4_500; i++) {
      opened.merge(`k${i}`, valueUntil(i < 2_100 ? startMs + 60_000 : 0));
      if (i % 100 === 0) await world.timers.advance(200);
      if (i === 2_100) await world.timers.until(opened.replica.flush());
    }
    await world.timers.until(opened.replica.flush());
    await world.timers.advance(60_000);
    const charges: number[] = [];
    const admit = async (_work: string, units: number): Promise<boolean> => {
      if (charges.push(units) > 1) return true;
      for (let i = 0; i < 600; i++) opened.merge(`new${i}`, valueUntil(startMs + 3_600_000));
      return true;
    };
    new ExpirySweep(world, opened.replica, { admit }).start();
    await world.timers.advance(SWEPT_MS);
    t.deepEqual(charges.slice(0, 2), [...expected]);
    t.is(opened.countDead(), 2_100);
  });
}
