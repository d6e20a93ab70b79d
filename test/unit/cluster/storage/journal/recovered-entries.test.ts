import test from 'ava';
import { ManualWorld } from '../disk/manual-world.js';
import { copyOfDisk, OpenedReplica, PARTITIONS, visibleValue } from '../replica/opened-replica.js';

const AMPLE = 1_000_000;

test('a recovered key is available synchronously, so pipelined requests keep their order', async (t) => {
  const world = new ManualWorld();
  const before = await OpenedReplica.openWarm(world);
  await before.put('key', 'before the crash');
  await world.timers.advance(5);
  const opened = await OpenedReplica.open(world, { disk: copyOfDisk(before.store.disk), starts: false });
  t.is(visibleValue(opened.peek('key')), 'before the crash');
  opened.putKnown('key', 'first');
  opened.putKnown('key', 'second');
  await world.timers.advance(5);
  t.is(visibleValue(await opened.get('key')), 'second');
});

test('incremental recovery never replaces a newer record with an older one', async (t) => {
  const KEYS = 2_000;
  const ROUNDS = 4;
  for (const memoryBytesMax of [AMPLE * 10, AMPLE * 2]) {
    const world = new ManualWorld();
    const first = await OpenedReplica.openWarm(world);
    const expected = new Map<string, string>();
    const put = async (opened: OpenedReplica, key: string, value: string): Promise<void> => {
      await opened.put(key, value);
      expected.set(key, value);
    };
    for (let round = 0; round < ROUNDS; round++) {
      for (let i = 0; i < KEYS; i++) await put(first, `key${i}`, `${round} of ${i}`);
      await world.timers.advance(1);
    }
    await world.timers.advance(5);
    const opened = await OpenedReplica.open(world, { disk: copyOfDisk(first.store.disk), memoryBytesMax });
    // Each millisecond recovers another slice, while clients read, write and cause cache evictions.
    let ticks = 0;
    for (; !opened.replica.warm; ticks++) {
      const key = `key${(ticks * 7) % KEYS}`;
      t.is(visibleValue(await opened.get(key)), expected.get(key));
      await put(opened, `key${(ticks * 13) % KEYS}`, `later ${ticks}`);
      await put(opened, `new${ticks}`, 'x'.repeat(1_000));
      await world.timers.advance(1);
    }
    t.true(ticks > PARTITIONS, 'recovery was incremental');
    await world.timers.until(opened.replica.flush());
    const wrong: string[] = [];
    for (const [key, value] of expected) if (visibleValue(await opened.get(key)) !== value) wrong.push(key);
    t.deepEqual(wrong, []);
    t.is(opened.count(), expected.size);
  }
});

test('a flush during recovery followed by a second crash loses nothing', async (t) => {
  const KEYS = 3_000;
  const world = new ManualWorld();
  const first = await OpenedReplica.openWarm(world);
  for (let i = 0; i < KEYS; i++) await first.put(`key${i}`, `before ${i}`);
  await world.timers.advance(5);
  const second = await OpenedReplica.open(world, { disk: copyOfDisk(first.store.disk) });
  await world.timers.advance(2);
  for (let i = 0; i < KEYS; i += 10) await second.put(`key${i}`, `after ${i}`);
  t.false(second.replica.warm);
  await world.timers.until(second.replica.flush());
  const third = await OpenedReplica.openWarm(world, { disk: copyOfDisk(second.store.disk) });
  for (const opened of [second, third]) {
    const wrong: number[] = [];
    for (let i = 0; i < KEYS; i++) {
      const value = visibleValue(await opened.get(`key${i}`));
      if (value !== `${i % 10 === 0 ? 'after' : 'before'} ${i}`) wrong.push(i);
    }
    t.deepEqual(wrong, []);
  }
});

test('the journal keeps its rows until their records are in memory, however long that takes', async (t) => {
  const world = new ManualWorld();
  const first = await OpenedReplica.openWarm(world);
  for (let i = 0; i < 50; i++) await first.put(`key${i}`, `${i}`);
  await world.timers.advance(5);
  const second = await OpenedReplica.open(world, { disk: copyOfDisk(first.store.disk), starts: false });
  // Longer than the lifetime of a journal generation.
  await world.timers.advance(60_000);
  const third = await OpenedReplica.open(world, { disk: copyOfDisk(second.store.disk) });
  for (const opened of [second, third]) {
    for (let i = 0; i < 50; i++) t.is(visibleValue(await opened.get(`key${i}`)), `${i}`);
  }
});
