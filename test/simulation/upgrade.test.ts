/** A cluster whose data directories have the previous format is stopped as a whole and started with this version. */
import test from 'ava';
import { DISK_FORMAT, STORAGE_KIND, storageKey } from '../../cluster/storage/layout.js';
import { BUSY_MS } from './busy.js';
import type { Machine } from './machine.js';
import { Story } from './story.js';

const NODES = 3;
const PREVIOUS_FORMAT = DISK_FORMAT - 1;
/** Longer than it takes to detect that a node is down, or back. */
const DETECTION_MS = 3_000;
const FORMAT_ROW = storageKey(STORAGE_KIND.meta, 0, 0, 'format').toString('latin1');
const SPOKEN_ROW = storageKey(STORAGE_KIND.meta, 0, 0, 'spoken').toString('latin1');

function formatOf({ disk }: Machine): number | undefined {
  return disk?.synced.get(FORMAT_ROW)?.readUInt16LE(0);
}

function usePreviousFormat({ disk }: Machine): void {
  for (const rows of [disk?.rows, disk?.synced]) {
    rows?.set(FORMAT_ROW, Buffer.from([PREVIOUS_FORMAT, 0]));
    rows?.delete(SPOKEN_ROW);
  }
}

test.serial('data directories keep their format until all nodes have met, and the data stays', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin(undefined, NODES);
  const [key, leader] = story.key();
  const set = story.set(leader, key, 'x');
  await story.until('SET', () => set.answer !== undefined);
  await story.pass(DETECTION_MS);
  for (const machine of story.machines) machine.crash('process');
  for (const machine of story.machines) usePreviousFormat(machine);
  const [first, second, last] = story.machines;
  first.start();
  second.start();
  await story.pass(DETECTION_MS);
  t.deepEqual(story.machines.map(formatOf), [PREVIOUS_FORMAT, PREVIOUS_FORMAT, PREVIOUS_FORMAT]);
  t.deepEqual(await story.read(first, key), ['x']);
  last.start();
  await story.pass(DETECTION_MS);
  t.deepEqual(story.machines.map(formatOf), [DISK_FORMAT, DISK_FORMAT, DISK_FORMAT]);
  for (const machine of story.machines) t.deepEqual(await story.read(machine, key), ['x']);
});
