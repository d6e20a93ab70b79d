/** Scripted scenario: back-to-back transactions on one key, as on a busy job queue. */
import test from 'ava';
import { heapBytes } from '../../unit/heap-bytes.js';
import { add, Scenario } from '../fixtures/scenario.js';
import { ROW } from '../fixtures/small-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';

const TRANSACTIONS = 24;
/** Length of the array that each transaction retains, like a script's arguments. */
const NUMBERS = 128 * 1024;

test('finished transactions are garbage collected even while their key is continuously locked', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const scenario = await Scenario.begin([ROW]);
  const [key, leader] = scenario.key();
  const heap: number[] = [];
  const submit = (): void => {
    const held = new Array<number>(NUMBERS).fill(0.5);
    scenario.transact(leader, [key], async (within) => {
      if (heap.push(heapBytes()) < TRANSACTIONS) submit();
      await add(within, key, held.length);
    });
  };
  submit();
  await scenario.until('all transactions', () => heap.length === TRANSACTIONS);
  const allBytes = TRANSACTIONS * NUMBERS * 8;
  t.true(heap[TRANSACTIONS - 1] - heap[0] < allBytes / 4);
});
