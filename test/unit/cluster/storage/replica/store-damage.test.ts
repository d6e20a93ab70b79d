import test from 'ava';
import { STORAGE_KIND, storageKey } from '../../../../../cluster/storage/disk/layout.js';
import { ManualWorld } from '../disk/manual-world.js';
import { write } from '../disk/store-contract.js';
import { foreignObject, OpenedReplica, partitionOfKey } from './opened-replica.js';

const PARTITION = partitionOfKey('k');
const ROW = { key: storageKey(STORAGE_KIND.data, PARTITION, 0, 'k'), value: Buffer.from('not a record') };

/** Starts a replica whose row of `k` is damaged, when the highest counter is 5. Database 0 was last flushed up to `flushedUpTo`. */
async function openDamaged(world: ManualWorld, flushedUpTo = 0): Promise<OpenedReplica> {
  const first = await OpenedReplica.openWarm(world);
  await world.timers.until(write(first.store, [ROW]));
  const opened = await OpenedReplica.open(world, { disk: await first.stop(), starts: false, highestCounter: () => 5 });
  if (flushedUpTo > 0) opened.replica.flushUpTo(0, flushedUpTo);
  opened.replica.lifecycle.start();
  await world.timers.until(opened.replica.whenWarm());
  return opened;
}

test('a sweep removes a damaged row only if it was found before the flush', async (t) => {
  const world = new ManualWorld();
  const opened = await openDamaged(world, 5);
  const sweep = () => world.timers.until(opened.replica.flushedRows().scan(PARTITION, [0], async () => true));
  await sweep();
  await t.throwsAsync(opened.get('k'), { message: 'StoreFailed' });
  opened.replica.flushUpTo(0, 6);
  await sweep();
  t.is(await opened.get('k'), null);
});

test('a sweep keeps a damaged row that may be newer than a flush which arrives late', async (t) => {
  const world = new ManualWorld();
  const opened = await openDamaged(world);
  opened.replica.flushUpTo(0, 3);
  await world.timers.until(opened.replica.flushedRows().scan(PARTITION, [0], async () => true));
  await t.throwsAsync(opened.get('k'), { message: 'StoreFailed' });
});

test('a write that may not replace a damaged row marks its partition', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.open(world, { starts: false });
  await world.timers.until(write(opened.store, [ROW]));
  opened.replica.damage.beforeReplace = async () => false;
  opened.merge('k', foreignObject('ff00000000000001', 1, 'v'));
  await world.timers.advance(100);
  t.true(opened.replica.damage.has(PARTITION));
});

test('a sweep removes a damaged row that only a read has found', async (t) => {
  const world = new ManualWorld();
  const opened = await OpenedReplica.open(world, { starts: false });
  await world.timers.until(write(opened.store, [ROW]));
  await t.throwsAsync(opened.get('k'), { message: 'StoreFailed' });
  opened.replica.flushUpTo(0, 6);
  await world.timers.until(opened.replica.flushedRows().scan(PARTITION, [0], async () => true));
  t.is(await opened.get('k'), null);
});

for (const { mayReplace, answer } of [
  { mayReplace: true, answer: 'stored' },
  { mayReplace: false, answer: 'StoreFailed' },
]) {
  test(`a write of a damaged row waits for beforeReplace, and then ends as ${answer}`, async (t) => {
    const world = new ManualWorld();
    const opened = await openDamaged(world);
    const { promise, resolve } = Promise.withResolvers<boolean>();
    opened.replica.damage.beforeReplace = () => promise;
    const { acknowledgement } = opened.merge('k', foreignObject('ff00000000000001', 1, 'v'));
    await world.timers.advance(1_000);
    t.is(acknowledgement.answer, 'waiting');
    resolve(mayReplace);
    await world.timers.advance(1_000);
    t.is<string, string>(acknowledgement.answer, answer);
  });
}
