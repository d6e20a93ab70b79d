/** Staged: transactions want a key without a pause, as those of a busy queue do. */
import test from 'ava';
import { heapBytes } from '../unit/heap-bytes.js';
import { BUSY_MS } from './busy.js';
import { ROW } from './small-cluster.js';
import { add, Story } from './story.js';

const TRANSACTIONS = 24;
/** What each of them holds, as a script does its arguments. */
const NUMBERS = 128 * 1024;

test('a node forgets the transactions that have ended, also while others follow them without a gap', async (t) => {
  t.timeout(BUSY_MS);
  const story = await Story.begin([ROW]);
  const [key, lead] = story.key();
  const heap: number[] = [];
  const ask = (): void => {
    const held = new Array<number>(NUMBERS).fill(0.5);
    story.transact(lead, [key], async (within) => {
      if (heap.push(heapBytes()) < TRANSACTIONS) ask();
      await add(within, key, held.length);
    });
  };
  ask();
  await story.until('all transactions', () => heap.length === TRANSACTIONS);
  const allBytes = TRANSACTIONS * NUMBERS * 8;
  t.true(heap[TRANSACTIONS - 1] - heap[0] < allBytes / 4);
});
