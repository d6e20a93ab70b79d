import test from 'ava';
import { StoreError } from '../../../../cluster/ports/store.js';
import { DISK_FORMAT, STORAGE_KIND, storageKey } from '../../../../cluster/storage/disk/layout.js';
import { Upgrade } from '../../../../cluster/upgrade/upgrade.js';
import { VERSION_MAX, VERSION_MIN } from '../../../../cluster/wire/versions.js';
import { MemoryStore } from '../../../simulation/world/memory-store.js';
import { ManualWorld } from '../storage/disk/manual-world.js';
import { write } from '../storage/disk/store-contract.js';

const NO_PEERS = { get: () => undefined, values: () => [], onAdded: () => undefined, onRemoved: () => undefined };

function row(name: string, value: number) {
  return { key: storageKey(STORAGE_KIND.meta, 0, 0, name), value: Buffer.from([value, 0]) };
}

function valueIn(store: MemoryStore, name: string): number | undefined {
  return store.disk.rows.get(row(name, 0).key.toString('latin1'))?.readUInt16LE(0);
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

/** Starts a node without peers on the store. */
async function start(world: ManualWorld, store: MemoryStore, versionMax: number): Promise<Upgrade> {
  const upgrade = await world.timers.until(Upgrade.open(store, world.log, versionMax));
  await world.timers.until(upgrade.makeCurrent(async () => undefined));
  upgrade.watch(NO_PEERS);
  await world.timers.advance(1_000);
  return upgrade;
}

for (const [name, rows] of [
  ['that is new', []],
  ['of format 7', [row('format', 7)]],
  ['of release 0.3.0', [row('format', 8), row('spoken', 11)]],
  ['of release 1.0.0', [row('format', 10), row('spoken', 14)]],
  ['of release 1.1.0', [row('format', 11), row('spoken', 15), row('histories', 1)]],
] as const) {
  test(`a directory ${name} stays usable by 1.1.0 while protocol-version-max holds it, and not after`, async (t) => {
    const world = new ManualWorld();
    const store = new MemoryStore(world.timers);
    await world.timers.until(write(store, rows));
    for (const [versionMax, finalized, warning] of [
      [VERSION_MIN - 1, VERSION_MIN, /^protocol-version-max is too low/],
      [VERSION_MIN, VERSION_MIN, /^protocol-version-max prevents the cluster upgrade from being finalized/],
      [VERSION_MAX, VERSION_MAX, /^all nodes speak the latest version/],
      [VERSION_MIN, VERSION_MAX, /^protocol-version-max has no effect: .* does not keep a downgrade to it possible$/],
    ] as const) {
      const upgrade = await start(world, store, versionMax);
      t.regex(world.log.lines.at(-1)?.message ?? '', warning);
      t.deepEqual([upgrade.versionMin, upgrade.has('ordering')], [finalized, finalized === VERSION_MAX]);
      t.deepEqual(
        ['format', 'spoken', 'histories'].map((each) => valueIn(store, each)),
        [DISK_FORMAT, finalized, 1],
      );
    }
  });
}
