import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { NodeTimers } from '../../../../../cluster/ports/node-timers.js';
import { openDirectoryStore } from '../../../../../cluster/storage/disk/node-directory-store.js';
import { BUFFER, type Durability, LOG } from '../../../../../cluster/storage/replica/replica.js';
import { Prng } from '../../../../simulation/world/prng.js';
import { addressAt } from '../../../address-at.js';
import { ManualWorld } from '../disk/manual-world.js';
import { ElementModel } from './element-model.js';
import { copyOfDisk, foreignObject, OpenedReplica, partitionOfKey } from './opened-replica.js';
import { StoredReplica } from './stored-replica.js';

const RUNS = 12;
const STEPS = 300;
const MEMORY_BYTES = 20_000;
const QUEUE_LENGTH = 3_000;
const ACTOR = 'ff00000000000001';
const IGNORE_RESULT = { stored: () => undefined };

test('element ranges and counts match a model under writes, flushes, evictions and restarts', async (t) => {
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
      await model.drain();
      const isCleanStop = random.chance(0.5);
      // A crash may lose buffered writes, so flush them first.
      if (!isCleanStop && durabilities.includes(BUFFER)) await world.timers.until(opened.replica.flush());
      const disk = isCleanStop ? await opened.stop() : copyOfDisk(opened.store.crash('process'));
      opened = await OpenedReplica.open(world, { memoryBytesMax, disk, starts: false });
      model.attach(opened.replica);
      opened.replica.lifecycle.start();
    }
    await model.drain();
  }
});

test('element ranges and counts match the model on a real data directory, across restarts', async (t) => {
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
    await model.drain();
    await opened.close();
    opened = await open();
    model.attach(opened.replica);
  }
  await opened.close();
});

test('finding the head of a queue stays cheap after thousands of pops', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.openWarm(world, { memoryBytesMax: 100_000 });
  const { replica, store } = opened;
  const queue = addressAt(partitionOfKey('queue'), 0, 'queue');
  const write = (index: number, isDeletion: boolean): void => {
    const name = String(index).padStart(6, '0');
    replica.merge(
      queue.element(name),
      foreignObject(ACTOR, index * 2 + Number(isDeletion), '', isDeletion),
      LOG,
      IGNORE_RESULT,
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
  for (let index = 0; index < QUEUE_LENGTH; index++) {
    write(index, false);
    if (index % 100 === 0) await world.timers.advance(10);
  }
  for (let index = 0; index < QUEUE_LENGTH - 1; index++) {
    write(index, true);
    if (index % 100 !== 0) continue;
    await world.timers.advance(10);
    rows = 0;
    t.is(await first(), String(index + 1).padStart(6, '0'));
    t.true(rows < 200, `${rows} rows were read after ${index} deletions`);
  }
  await world.timers.advance(100);
  t.is(await world.timers.until(replica.elements.count(queue)), 1);
});
