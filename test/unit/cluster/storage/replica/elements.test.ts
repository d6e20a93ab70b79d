import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { NodeTimers } from '../../../../../cluster/ports/node-timers.js';
import { openDirectoryStore } from '../../../../../cluster/storage/disk/node-directory-store.js';
import { BUFFER, type Durability, LOG } from '../../../../../cluster/storage/replica/replica.js';
import { Prng } from '../../../../simulation/prng.js';
import { addressAt } from '../../../address-at.js';
import { ManualWorld } from '../disk/manual-world.js';
import { ElementModel } from './element-model.js';
import { copyOfDisk, foreignObject, OpenedReplica, partitionOfKey } from './opened-replica.js';
import { StoredReplica } from './stored-replica.js';

const RUNS = 12;
const STEPS = 300;
const MEMORY_BYTES = 20_000;
const PLACES = 3_000;
const ACTOR = 'ff00000000000001';
const NOBODY = { stored: () => undefined };

test('ranges and counts of elements are as a model has them, whatever is written, flushed, evicted or restarted meanwhile', async (t) => {
  for (let seed = 1; seed <= RUNS; seed++) {
    const random = new Prng(seed);
    const world = new ManualWorld();
    const memoryBytesMax = random.pick([20_000, 1_000_000]);
    let opened = await OpenedReplica.open(world, { memoryBytesMax });
    const durabilities = random.pick<Durability[]>([[LOG], [LOG, BUFFER]]);
    const model = new ElementModel(
      t,
      random,
      opened.replica,
      durabilities,
      () => world.clock.nowMs(),
      (promise) => world.timers.until(promise),
    );
    for (let step = 0; step < STEPS; step++) {
      await model.step();
      if (random.chance(0.3)) await world.timers.advance(random.pick([1, 5, 200]));
      if (!random.chance(0.02)) continue;
      await model.settle();
      const wasOrderly = random.chance(0.5);
      // What was only buffered may go with a crash.
      if (!wasOrderly && durabilities.includes(BUFFER)) await world.timers.until(opened.replica.flush());
      const disk = wasOrderly ? await opened.stop() : copyOfDisk(opened.store.crash('process'));
      opened = await OpenedReplica.open(world, { memoryBytesMax, disk, starts: false });
      model.goOnWith(opened.replica);
      opened.replica.start();
    }
    await model.settle();
  }
});

test('they are so on a folder of a node too, before and behind a restart', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-elements-'));
  t.teardown(() => rmSync(dir, { recursive: true, force: true }));
  const world = new ManualWorld();
  const open = async () =>
    StoredReplica.open(await openDirectoryStore(dir, new NodeTimers(), world.log), world, MEMORY_BYTES);
  const random = new Prng(7);
  let opened = await open();
  const model = new ElementModel(
    t,
    random,
    opened.replica,
    [LOG, BUFFER],
    () => world.clock.nowMs(),
    (promise) => promise,
  );
  for (let restart = 0; restart < 3; restart++) {
    for (let step = 0; step < STEPS; step++) await model.step();
    await model.settle();
    await opened.close();
    opened = await open();
    model.goOnWith(opened.replica);
  }
  await opened.close();
});

test('the first element of a queue takes no longer to find after thousands were taken from it', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world, { memoryBytesMax: 100_000 });
  const { replica, store } = opened;
  const queue = addressAt(partitionOfKey('queue'), 0, 'queue');
  const write = (place: number, isDeletion: boolean): void => {
    const name = String(place).padStart(6, '0');
    replica.merge(
      queue.element(name),
      foreignObject(ACTOR, place * 2 + Number(isDeletion), '', isDeletion),
      LOG,
      NOBODY,
    );
  };
  const first = async (): Promise<string | undefined> =>
    (await world.timers.until(replica.elements.read(queue, { limit: 1 })))[0]?.name;
  let rows = 0;
  const scan = store.scan.bind(store);
  store.scan = (...range) => {
    const scanned = scan(...range);
    const next = async (count: number) => {
      const found = await scanned.next(count);
      rows += found.length;
      return found;
    };
    return { next, close: () => scanned.close() };
  };
  for (let place = 0; place < PLACES; place++) {
    write(place, false);
    if (place % 100 === 0) await world.timers.advance(10);
  }
  for (let place = 0; place < PLACES - 1; place++) {
    write(place, true);
    if (place % 100 !== 0) continue;
    await world.timers.advance(10);
    rows = 0;
    t.is(await first(), String(place + 1).padStart(6, '0'));
    t.true(rows < 200, `${rows} rows were read behind ${place} deleted ones`);
  }
  await world.timers.advance(100);
  t.is(await world.timers.until(replica.elements.count(queue)), 1);
});
