import test from 'ava';
import { StoreError } from '../../../../../cluster/ports/store.js';
import { loadCounters, startAfter } from '../../../../../cluster/storage/disk/counter-watermark.js';
import { Identity } from '../../../../../cluster/storage/disk/identity.js';
import { type MemoryDisk, MemoryStore } from '../../../../simulation/world/memory-store.js';
import { ManualWorld } from './manual-world.js';

const SECOND_US = 1_000_000;
const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

async function open(world: ManualWorld, disk?: MemoryDisk, downtimeMaxMs?: number, partitions = 256) {
  const store = new MemoryStore(world.timers, disk === undefined ? {} : { disk });
  const identity = await world.timers.until(Identity.open(store, world, partitions, downtimeMaxMs));
  return { store, identity };
}

/** Shuts down cleanly and returns the disk for the next start. */
async function stop(world: ManualWorld, { store, identity }: Awaited<ReturnType<typeof open>>, counter = 1) {
  await world.timers.until(identity.close(counter));
  await world.timers.until(store.close());
  return store.disk;
}

test('a new data directory gets a new incarnation, which is synced first', async (t) => {
  const world = new ManualWorld();
  const { store, identity } = await open(world);
  t.is(identity.actor.toString(), '0101010101010000');
  t.is(identity.actorBytes.toString('hex'), identity.actor);
  t.is(identity.counterFloor, 0);
  t.is(identity.bornMs, world.clock.nowMs());
  t.is(identity.quarantine, undefined);
  t.true(store.disk.synced.size > 0);
  t.is(store.disk.unsynced.length, 0);
});

test('a start after a clean shutdown is a new incarnation, because the directory may be an older copy', async (t) => {
  const world = new ManualWorld();
  const first = await open(world);
  const counter = world.clock.nowMs() * 1000 + 5;
  const disk = await stop(world, first, counter);
  const copy = { rows: new Map(disk.rows), unsynced: [], synced: new Map(disk.synced) };
  const second = await open(world, disk);
  const third = await open(world, copy);
  t.is(second.identity.counterFloor, counter);
  t.is(new Set([first, second, third].map(({ identity }) => identity.actor)).size, 3);
});

for (const lost of ['process', 'power'] as const) {
  test(`a start after a crash (${lost}) is a new incarnation`, async (t) => {
    const world = new ManualWorld();
    const first = await open(world);
    const second = await open(world, first.store.crash(lost));
    t.not(second.identity.actor, first.identity.actor);
  });
}

test('a counter that is saved late does not set the clock back after a crash', async (t) => {
  const world = new ManualWorld();
  const { store, identity } = await open(world);
  const wallMs = world.clock.nowMs();
  identity.saveWithCounter(() => ({ counter: wallMs * 1000, wallMs, leaps: [] }));
  identity.noteCounter(wallMs * 1000 - 5 * SECOND_US);
  await world.timers.advance(100);
  const saved = await world.timers.until(loadCounters(store));
  t.is(startAfter(saved, wallMs + HOUR_MS).atUs, (wallMs + HOUR_MS) * 1000);
});

test('after a crash, counters resume near the last one, even if the clock was set back', async (t) => {
  const world = new ManualWorld();
  const first = await open(world);
  const counter = world.clock.nowMs() * 1000;
  first.identity.noteCounter(counter);
  await world.timers.advance(0);
  first.identity.noteCounter(counter + 1 * SECOND_US);
  await world.timers.advance(0);
  world.timers.wallMs -= 3_600_000;
  const second = await open(world, first.store.crash('process'));
  t.is(second.identity.counterFloor, counter, 'the watermark is saved only every few seconds');
});

test('a crash loop does not push counters into the future', async (t) => {
  const world = new ManualWorld();
  let { store, identity } = await open(world);
  const counter = world.clock.nowMs() * 1000;
  identity.noteCounter(counter);
  await world.timers.advance(0);
  for (let crash = 0; crash < 20; crash++) ({ store, identity } = await open(world, store.crash('process')));
  t.is(identity.counterFloor, counter);
});

test('a failed watermark write is retried a few seconds later', async (t) => {
  const world = new ManualWorld();
  const { store, identity } = await open(world);
  const counter = world.clock.nowMs() * 1000;
  store.failWrites = 'no space';
  identity.noteCounter(counter);
  await world.timers.advance(0);
  store.failWrites = undefined;
  identity.noteCounter(counter + 10 * SECOND_US);
  await world.timers.advance(0);
  const next = await open(world, store.crash('process'));
  t.is(next.identity.counterFloor, counter + 10 * SECOND_US);
});

test('requireNewEpoch advances the actor epoch once, on next use', async (t) => {
  const { identity } = await open(new ManualWorld());
  identity.requireNewEpoch();
  identity.requireNewEpoch();
  t.is(identity.actor.toString(), '0101010101010001');
  t.is(identity.actorBytes.toString('hex'), '0101010101010001');
  identity.requireNewEpoch();
  t.is(identity.actorBytes.toString('hex'), '0101010101010002');
});

test('a new incarnation starts after 65,536 actor epochs', async (t) => {
  const { identity } = await open(new ManualWorld());
  for (let epoch = 1; epoch <= 0xffff; epoch++) {
    identity.requireNewEpoch();
    t.is(identity.actor.slice(0, 12), '010101010101');
  }
  identity.requireNewEpoch();
  t.is(identity.actor.toString(), '0202020202020000');
});

test('excessive downtime starts a quarantine, which persists across restarts', async (t) => {
  const world = new ManualWorld();
  const first = await open(world, undefined, DAY_MS);
  const aliveMs = world.clock.nowMs();
  const disk = await stop(world, first);
  await world.timers.advance(DAY_MS - 1);
  const early = await open(world, { ...disk, rows: new Map(disk.rows) }, DAY_MS);
  t.is(early.identity.quarantine, undefined);
  await world.timers.advance(1);
  const late = await open(world, disk, DAY_MS);
  const foundMs = aliveMs + DAY_MS;
  t.deepEqual(late.identity.quarantine, { moving: true, sinceMs: aliveMs, foundMs });
  t.deepEqual(late.identity.gap, { fromMs: aliveMs, toMs: aliveMs + DAY_MS });
  await world.timers.advance(5000);

  const crashed = await open(world, late.store.crash('power'), DAY_MS);
  t.deepEqual(crashed.identity.quarantine, { moving: true, sinceMs: aliveMs, foundMs });
  await world.timers.until(crashed.identity.markQuarantined());
  const moved = await open(world, crashed.store.crash('power'), DAY_MS);
  t.deepEqual(moved.identity.quarantine, { moving: false, sinceMs: aliveMs, foundMs });
  t.deepEqual(
    moved.identity.gap,
    { fromMs: aliveMs, toMs: aliveMs + DAY_MS },
    'the longer, earlier downtime is still reported',
  );

  await world.timers.advance(2 * DAY_MS);
  const again = await open(world, moved.store.crash('power'), DAY_MS);
  const found = { moving: true, sinceMs: aliveMs, foundMs: again.identity.gap.toMs };
  t.deepEqual(again.identity.quarantine, found, 'rows written since the first quarantine are now stale too');
  await world.timers.until(again.identity.endQuarantine());
  const after = await open(world, again.store.crash('power'), DAY_MS);
  t.is(after.identity.quarantine, undefined);
});

test('a heartbeat prevents quarantine even without writes, as does having no downtime limit', async (t) => {
  const world = new ManualWorld();
  const first = await open(world, undefined, DAY_MS);
  await world.timers.advance(DAY_MS);
  first.identity.markAlive();
  await world.timers.advance(1000);
  const disk = first.store.crash('process');
  const second = await open(world, { ...disk, rows: new Map(disk.rows) }, DAY_MS);
  t.is(second.identity.quarantine, undefined);
  t.is(second.identity.gap.toMs - second.identity.gap.fromMs, 1000);
  t.is(second.identity.bornMs, first.identity.bornMs);
  await world.timers.advance(10 * DAY_MS);
  t.is((await open(world, disk)).identity.quarantine, undefined);
});

test('a long downtime is reported until it ages out, then the latest downtime is', async (t) => {
  const world = new ManualWorld();
  const first = await open(world, undefined, DAY_MS);
  const second = await (async () => {
    await world.timers.advance(DAY_MS / 2);
    return open(world, first.store.crash('process'), DAY_MS);
  })();
  const long = second.identity.gap;
  t.is(long.toMs - long.fromMs, DAY_MS / 2);
  const third = await open(world, second.store.crash('process'), DAY_MS);
  t.deepEqual(third.identity.gap, long);
  for (let hour = 0; hour < 24; hour++) {
    await world.timers.advance(HOUR_MS);
    third.identity.markAlive();
  }
  await world.timers.advance(1000);
  const fourth = await open(world, third.store.crash('process'), DAY_MS);
  t.is(fourth.identity.gap.toMs - fourth.identity.gap.fromMs, 1000);
});

test('a data directory with a different partition count is rejected', async (t) => {
  const world = new ManualWorld();
  const { store } = await open(world);
  await t.throwsAsync(world.timers.until(Identity.open(store, world, 128)), {
    instanceOf: StoreError,
    message: /made for 256 partitions, not for 128/,
  });
});

test('Identity reports read and write errors at startup', async (t) => {
  const world = new ManualWorld();
  const store = new MemoryStore(world.timers);
  store.failReads = 'bad sector';
  await t.throwsAsync(world.timers.until(Identity.open(store, world, 256)), { message: 'bad sector' });
  store.failReads = undefined;
  store.failWrites = 'read-only';
  const identity = await world.timers.until(Identity.open(store, world, 256));
  await t.throwsAsync(world.timers.until(identity.saved()), { message: 'read-only' });
});
