import test from 'ava';
import * as fc from 'fast-check';
import { JOURNAL_EXCESS_BYTES_MAX } from '../../../../../cluster/storage/replica/limits.js';
import { BUFFER, type Durability, FSYNC, LOG } from '../../../../../cluster/storage/replica/replica.js';
import { mergeTogether, whenKnown } from '../../../../../cluster/storage/replica/when-known.js';
import { decodeObject } from '../../../../../cluster/versioning/codec.js';
import { type Dot, hasSeen } from '../../../../../cluster/versioning/object.js';
import { byMode } from '../../../../run-mode.js';
import { viewOf } from '../../../../simulation/world/disk-view.js';
import { addressAt } from '../../../address-at.js';
import { ManualWorld } from '../disk/manual-world.js';
import { Acknowledgement, foreignObject, OpenedReplica, partitionOfKey, visibleValue } from './opened-replica.js';

const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];
/** More rows than fit in one store batch. */
const MANY = 1_100;

type Step =
  | { kind: 'together'; keys: string[]; isLong: boolean; merges: boolean; durability: Durability }
  | { kind: 'put'; key: string; isLong: boolean; durability: Durability }
  | { kind: 'fill' }
  | { kind: 'fail'; fails: boolean }
  | { kind: 'advance'; ms: number };

const durability = fc.constantFrom<Durability[]>(BUFFER, LOG, FSYNC);
const isLong = fc.boolean();
const steps: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({
      kind: fc.constant('together' as const),
      keys: fc.uniqueArray(fc.constantFrom(...KEYS), { minLength: 2, maxLength: 4 }),
      isLong,
      merges: fc.boolean(),
      durability,
    }),
  },
  {
    weight: 5,
    arbitrary: fc.record({ kind: fc.constant('put' as const), key: fc.constantFrom(...KEYS), isLong, durability }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('fill' as const) }) },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('fail' as const), fails: fc.boolean() }) },
  {
    weight: 6,
    arbitrary: fc.record({ kind: fc.constant('advance' as const), ms: fc.constantFrom(1, 2, 30, 200, 40_000) }),
  },
);

interface WrittenRow {
  readonly key: string;
  readonly dot: Dot;
}

/** Throws if the disk holds only part of an atomic write. */
function checkDisk(opened: OpenedReplica, groups: readonly (readonly WrittenRow[])[]): void {
  const view = viewOf(opened.store.disk);
  const clocks = new Map([...view].map(([key, record]) => [key, decodeObject(record).clock]));
  for (const group of groups) {
    const held = group.filter(({ key, dot }) => hasSeen(clocks.get(key) ?? new Map(), dot));
    if (held.length === 0 || held.length === group.length) continue;
    throw new Error(`the disk has ${held.map(({ key }) => key)} of ${group.map(({ key }) => key)}`);
  }
}

test('a kill at any moment leaves all rows of an atomic write on disk, or none', async (t) => {
  await fc.assert(
    fc.property(fc.array(steps, { minLength: 1, maxLength: 40 }), async (list) => {
      const opened = await OpenedReplica.openWarm(new ManualWorld(), { memoryBytesMax: 10_000_000 });
      const groups: WrittenRow[][] = [];
      for (const step of list) {
        if (step.kind === 'together') {
          const value = 'x'.repeat(step.isLong ? 3_000 : 10);
          const { dots } = opened.putTogether(step.keys, value, step.durability, step.merges);
          groups.push(dots.map(({ key, actor, counter }) => ({ key, dot: { actor, counter } })));
        } else if (step.kind === 'put') {
          opened.putKnown(step.key, 'y'.repeat(step.isLong ? 3_000 : 10), step.durability);
        } else if (step.kind === 'fill') {
          for (let i = 0; i < MANY; i++) opened.putKnown(`other ${i}`, 'v', LOG);
        } else if (step.kind === 'fail') {
          opened.store.failWrites = step.fails ? 'no space' : undefined;
        } else {
          // A batch takes 1 ms, so this loop observes every disk state.
          for (let ms = 0; ms < Math.min(step.ms, 200); ms++) {
            await opened.world.timers.advance(1);
            checkDisk(opened, groups);
          }
          if (step.ms > 200) await opened.world.timers.advance(step.ms);
          checkDisk(opened, groups);
        }
      }
      opened.store.failWrites = undefined;
      await opened.world.timers.advance(10_000);
      checkDisk(opened, groups);
      for (const { key, dot } of groups.flat()) {
        const record = viewOf(opened.store.disk).get(key);
        if (record === undefined || !hasSeen(decodeObject(record).clock, dot)) throw new Error(`${key} was lost`);
      }
    }),
    { numRuns: byMode(37, 150) },
  );
  t.pass();
});

test('after a store failure, rewriting one row of an atomic write also writes the others', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld());
  opened.store.failWrites = 'no space';
  const { dots } = opened.putTogether(['a', 'b'], 'v', LOG);
  await opened.world.timers.advance(2);
  opened.store.failWrites = undefined;
  opened.putKnown('a', 'w', LOG);
  await opened.world.timers.advance(2);
  const group = dots.map(({ key, actor, counter }) => ({ key, dot: { actor, counter } }));
  checkDisk(opened, [group]);
  t.true(viewOf(opened.store.disk).has('a'));
});

test('the rows of a non-atomic write are stored independently', async (t) => {
  for (const isAtomic of [true, false]) {
    const opened = await OpenedReplica.openWarm(new ManualWorld());
    opened.putTogether(['a', 'b'], 'v', BUFFER, true, isAtomic);
    t.deepEqual([visibleValue(opened.peek('a')), visibleValue(opened.peek('b'))], ['v', 'v']);
    opened.putKnown('a', 'w', LOG);
    await opened.world.timers.advance(2);
    const view = viewOf(opened.store.disk);
    t.deepEqual([view.has('a'), view.has('b')], [true, isAtomic]);
  }
});

test('an atomic write stays atomic if its rows are already queued in different batches', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld(), { memoryBytesMax: 10_000_000 });
  const fill = (name: string) => {
    for (let i = 0; i < MANY; i++) opened.putKnown(`${name} ${i}`, 'v', LOG);
  };
  opened.putKnown('a', 'v', LOG);
  fill('first');
  opened.putKnown('b', 'v', LOG);
  fill('second');
  const groups = [opened.putTogether(['a', 'b'], 'w', LOG).dots];
  await opened.world.timers.advance(0);
  groups.push(opened.putTogether(['b', 'c'], 'x', LOG).dots);
  for (let ms = 0; ms < 10; ms++) {
    await opened.world.timers.advance(1);
    checkDisk(
      opened,
      groups.map((dots) => dots.map(({ key, actor, counter }) => ({ key, dot: { actor, counter } }))),
    );
  }
  t.is(visibleValue(viewOf(opened.store.disk).get('c')), 'x');
});

test('an atomic write stays atomic if the journal releases one of its rows while it waits', async (t) => {
  let latencyMs = 1;
  const opened = await OpenedReplica.openWarm(new ManualWorld(), { latencyMs: () => latencyMs });
  const { timers } = opened.world;
  opened.putKnown('a', 'old', LOG);
  await timers.advance(60_000);
  while (opened.replica.stats().journalBytes > 0) await timers.advance(1);
  const { dots } = opened.putTogether(['a', 'b'], 'x'.repeat(3_000), BUFFER);
  latencyMs = 1_000;
  await timers.advance(500);
  // In-flight journal writes survive this crash; in-flight writes of data rows do not.
  opened.store.crash('process', 'journal');
  checkDisk(opened, [dots.map(({ key, actor, counter }) => ({ key, dot: { actor, counter } }))]);
  t.is(visibleValue(viewOf(opened.store.disk).get('b'))?.length, 3_000);
});

test('an atomic write is acknowledged once, at the requested durability', async (t) => {
  for (const [level, answer] of [
    [BUFFER, 'stored'],
    [LOG, 'waiting'],
    [FSYNC, 'waiting'],
  ] as const) {
    const opened = await OpenedReplica.openWarm(new ManualWorld());
    const { acknowledgement } = opened.putTogether(['a', 'b'], 'v', level);
    t.is(acknowledgement.answer, answer);
    t.deepEqual([visibleValue(opened.peek('a')), visibleValue(opened.peek('b'))], ['v', 'v']);
    t.is(opened.store.disk.rows.has('a'), false);
    await opened.world.timers.advance(200);
    t.is(acknowledgement.answer, 'stored');
    t.is(acknowledgement.calls, answer === 'stored' ? 0 : 1);
    const left = opened.store.crash(level === FSYNC ? 'power' : 'process');
    const next = await OpenedReplica.open(new ManualWorld(), { disk: left });
    t.deepEqual([visibleValue(await next.get('a')), visibleValue(await next.get('b'))], ['v', 'v']);
  }
});

test('unchanged objects are rewritten only to reach a higher durability', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld());
  const { objects } = opened.putTogether(['a', 'b'], 'v', LOG, true);
  await opened.world.timers.advance(5);
  const addresses = ['a', 'b'].map((key) => addressAt(partitionOfKey(key), 0, key));
  const rewrite = (level: Durability) => {
    const waiter = new Acknowledgement();
    return {
      waiter,
      answer: opened.replica.writeTogether({ addresses, objects, isAtomic: true }, true, level, waiter),
    };
  };
  t.is(rewrite(LOG).answer, 0);
  const synced = rewrite(FSYNC);
  t.is(synced.waiter.answer, 'waiting');
  await opened.world.timers.advance(5);
  t.is(synced.waiter.answer, 'stored');
});

test('an atomic write loads uncached keys first, then applies all rows in one tick', async (t) => {
  const before = await OpenedReplica.openWarm(new ManualWorld());
  for (const key of KEYS) await before.put(key, 'old');
  const disk = await before.stop();
  const opened = await OpenedReplica.open(new ManualWorld(), { disk, starts: false });
  const addresses = KEYS.map((key) => addressAt(partitionOfKey(key), 0, key));
  const objects = KEYS.map(() => foreignObject('ff00000000000001', 2 ** 40, 'new'));
  const waiter = new Acknowledgement();
  let answer: unknown;
  const values = () => KEYS.map((key) => visibleValue(opened.peek(key)));
  const write = () => opened.replica.writeTogether({ addresses, objects, isAtomic: true }, true, BUFFER, waiter);
  t.is(write(), undefined);
  whenKnown(opened.replica, addresses, (failure) => {
    t.is(failure, undefined);
    t.is(write(), 0);
    answer = values();
  });
  t.is(answer, undefined);
  await opened.world.timers.advance(5);
  t.deepEqual(
    answer,
    KEYS.map(() => 'new'),
  );
});

test('rows that can not be loaded are not written', async (t) => {
  const before = await OpenedReplica.openWarm(new ManualWorld());
  await before.put('a', 'old');
  const opened = await OpenedReplica.open(new ManualWorld(), { disk: await before.stop(), starts: false });
  opened.store.failReads = 'broken';
  const received: string[] = [];
  const addresses = ['a', 'b'].map((key) => addressAt(partitionOfKey(key), 0, key));
  whenKnown(opened.replica, addresses, (failure) => received.push(failure?.code ?? 'known'));
  await opened.world.timers.advance(5);
  t.deepEqual(received, ['StoreFailed']);
});

test('rows that a link delivers faster than they are checkpointed do not overfill the cache', async (t) => {
  const memoryBytesMax = 4_000_000;
  const opened = await OpenedReplica.openWarm(new ManualWorld(), { memoryBytesMax });
  const { replica, world } = opened;
  const object = foreignObject('ff00000000000002', 1, 'v'.repeat(100));
  for (let round = 0; round < 12; round++) {
    const keys = Array.from({ length: 2_500 }, (_, at) => `${round}:${at}`);
    const addresses = keys.map((key) => addressAt(partitionOfKey(key), 0, key));
    const rows = { addresses, objects: addresses.map(() => object), isAtomic: false, isFromLink: true };
    t.is(await world.timers.until(new Promise((stored) => mergeTogether(replica, rows, LOG, { stored }))), undefined);
  }
  t.is(opened.count(), 30_000);
  t.true(replica.stats().bytes < 1.25 * memoryBytesMax);
});

function writeAtomically({ replica, world }: OpenedReplica, prefix: string, count: number, valueBytes: number) {
  const object = foreignObject('ff00000000000002', 1, 'v'.repeat(valueBytes));
  const addresses = Array.from({ length: count }, (_, at) => addressAt(partitionOfKey(prefix + at), 0, prefix + at));
  const rows = { addresses, objects: addresses.map(() => object), isAtomic: true };
  return world.timers.until(new Promise((stored) => mergeTogether(replica, rows, LOG, { stored })));
}

test('checkpoints keep up with a stream of large atomic writes, and a crash loses none of them', async (t) => {
  const memoryBytesMax = 6_000_000;
  const opened = await OpenedReplica.openWarm(new ManualWorld(), { memoryBytesMax, latencyMs: () => 50 });
  let peak = 0;
  for (let round = 0; round < 40; round++) {
    t.is(await writeAtomically(opened, `${round}:`, 2_000, 100), undefined);
    peak = Math.max(peak, opened.replica.stats().bytes);
  }
  t.true(peak < 1.5 * memoryBytesMax, `${peak} bytes`);
  const next = await OpenedReplica.openWarm(opened.world, { memoryBytesMax, disk: opened.store.crash('process') });
  t.is(next.count(), 80_000);
});

test('clients wait while journaled records far exceed the memory limit', async (t) => {
  const opened = await OpenedReplica.openWarm(new ManualWorld());
  await writeAtomically(opened, 'k', 36, JOURNAL_EXCESS_BYTES_MAX / 32);
  t.is(opened.replica.stats().dirtyEntries, 0);
  t.true(opened.replica.health.isBacklogged);
  await opened.world.timers.advance(1_000);
  t.false(opened.replica.health.isBacklogged);
});
