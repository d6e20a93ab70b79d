import test from 'ava';
import { StoreError } from '../../../../cluster/ports/store.js';
import { DISK_FORMAT, STORAGE_KIND, storageKey } from '../../../../cluster/storage/disk/layout.js';
import { MemoryStore } from '../../../../cluster/storage/disk/memory-store.js';
import { Upgrade } from '../../../../cluster/upgrade/upgrade.js';
import {
  VERSION_BATCHES,
  VERSION_MAX,
  VERSION_MIN,
  VERSION_RECORDS,
  VERSION_SITES,
} from '../../../../cluster/wire/versions.js';
import { ManualWorld } from '../storage/disk/manual-world.js';
import { write } from '../storage/disk/store-contract.js';

const NO_PEERS = { get: () => undefined, values: () => [], onAdded: () => undefined, onRemoved: () => undefined };

function row(name: string, value: number) {
  return { key: storageKey(STORAGE_KIND.meta, 0, 0, name), value: Buffer.from([value, 0]) };
}

function formatIn(store: MemoryStore): number | undefined {
  return store.disk.rows.get(row('format', 0).key.toString('latin1'))?.readUInt16LE(0);
}

for (const [rows, reason] of [
  [[row('format', 6)], /has format 6, .* start it once with release 0.1.0/],
  [[row('format', DISK_FORMAT + 1)], /has format \d+, .* start the newer version/],
  [[row('format', 8), row('spoken', VERSION_MAX + 1)], /speaks version \d+ .* start the newer one/],
] as const) {
  test(`a data directory that needs another release is rejected: ${reason.source}`, async (t) => {
    const world = new ManualWorld();
    const store = new MemoryStore(world.timers);
    await world.timers.until(write(store, rows));
    const opened = Upgrade.open(store, world.log, VERSION_MAX);
    await t.throwsAsync(world.timers.until(opened), { instanceOf: StoreError, message: reason });
  });
}

test('a new data directory starts with the latest format', async (t) => {
  const world = new ManualWorld();
  const store = new MemoryStore(world.timers);
  await world.timers.until(Upgrade.open(store, world.log, VERSION_SITES));
  t.is(formatIn(store), DISK_FORMAT);
});

for (const [name, rows] of [
  ['of format 7', [row('format', 7)]],
  ['of release 0.3.0', [row('format', 8), row('spoken', 11)]],
  ['whose last upgrade ended at an unsupported version', [row('format', 8), row('spoken', VERSION_MIN - 1)]],
] as const) {
  test(`a single node finishes the upgrade of a data directory ${name}`, async (t) => {
    const world = new ManualWorld();
    const store = new MemoryStore(world.timers);
    await world.timers.until(write(store, rows));
    const open = () => world.timers.until(Upgrade.open(store, world.log, VERSION_MAX));
    const upgrade = await open();
    t.is(upgrade.versionMin, VERSION_MIN);
    t.false(upgrade.isFinalized);
    upgrade.watch(NO_PEERS);
    await world.timers.advance(1_000);
    t.is(formatIn(store), DISK_FORMAT);
    t.true((await open()).isFinalized);
  });
}

for (const [versionMax, warning] of [
  [VERSION_BATCHES - 1, /^protocol-version-max prevents the cluster upgrade from being finalized/],
  [VERSION_MIN - 1, /^protocol-version-max is too low: .* lowest supported version, and its upgrade does not end/],
] as const) {
  test(`protocol-version-max ${versionMax} keeps a single node from finishing its upgrade, and the log says so`, async (t) => {
    const world = new ManualWorld();
    const store = new MemoryStore(world.timers);
    await world.timers.until(write(store, [row('format', 8)]));
    const upgrade = await world.timers.until(Upgrade.open(store, world.log, versionMax));
    t.regex(world.log.lines[0].message, warning);
    upgrade.watch(NO_PEERS);
    await world.timers.advance(1_000);
    t.is(formatIn(store), 8);
    t.is(upgrade.versionMin, VERSION_MIN);
    t.false(upgrade.isFinalized);
  });
}

test('protocol-version-max has no effect once the upgrade has ended, and the log says so', async (t) => {
  const world = new ManualWorld();
  const store = new MemoryStore(world.timers);
  await world.timers.until(write(store, [row('format', DISK_FORMAT), row('spoken', VERSION_MAX)]));
  const upgrade = await world.timers.until(Upgrade.open(store, world.log, VERSION_MAX - 1));
  t.regex(
    world.log.lines[0].message,
    /^protocol-version-max has no effect: .* does not keep a downgrade to it possible$/,
  );
  t.is(upgrade.versionMin, VERSION_MAX);
  t.true(upgrade.isFinalized);
});

for (const [name, rows, format] of [
  ['a directory of the 1.0.0 pre-release', [row('format', 9), row('spoken', 13)], 9],
  ['a directory of 0.3.0', [row('format', 8), row('spoken', 11)], 9],
  ['a new directory', [], DISK_FORMAT],
] as const) {
  test(`${name} uses all of protocol 13 while held at it, and supports sites once 14 is on disk`, async (t) => {
    const world = new ManualWorld();
    const store = new MemoryStore(world.timers);
    await world.timers.until(write(store, rows));
    const stateAfterStart = async (versionMax: number) => {
      const upgrade = await world.timers.until(Upgrade.open(store, world.log, versionMax));
      upgrade.watch(NO_PEERS);
      await world.timers.advance(1_000);
      return [upgrade.isFinalized, upgrade.supportsSites, formatIn(store)];
    };
    t.deepEqual(await stateAfterStart(VERSION_BATCHES), [true, false, format]);
    store.failWrites = 'the disk is broken';
    t.deepEqual(await stateAfterStart(VERSION_MAX), [true, false, format]);
    store.failWrites = undefined;
    t.deepEqual(await stateAfterStart(VERSION_MAX), [true, true, DISK_FORMAT]);
  });
}

for (const [release, rows] of [
  ['1.0.0', [row('format', 10), row('spoken', VERSION_SITES)]],
  ['1.1.0', [row('format', 11), row('spoken', VERSION_RECORDS)]],
] as const) {
  test(`a directory of ${release} uses all of protocol 15 while held at it, and ordering only from 16`, async (t) => {
    const world = new ManualWorld();
    const store = new MemoryStore(world.timers);
    await world.timers.until(write(store, rows));
    const start = async (versionMax: number) => {
      const upgrade = await world.timers.until(Upgrade.open(store, world.log, versionMax));
      let calls = 0;
      upgrade.watch(NO_PEERS, () => calls++);
      await world.timers.advance(1_000);
      t.deepEqual([calls, upgrade.hasCommitRecords, upgrade.hasLatestFormat, formatIn(store)], [1, true, true, 11]);
      return upgrade;
    };
    t.like(await start(VERSION_RECORDS), { hasOrdering: false, versionMin: VERSION_RECORDS });
    t.like(await start(VERSION_MAX), { hasOrdering: true, versionMin: VERSION_MAX });
    t.like(await start(VERSION_RECORDS), { hasOrdering: true, versionMin: VERSION_MAX });
  });
}
