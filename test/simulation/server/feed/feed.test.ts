/** Runs the simulation of the feed, and checks that it finds planted bugs. */
import test from 'ava';
import { isElement } from '../../../../cluster/ring/address.js';
import { Replica } from '../../../../cluster/storage/replica/replica.js';
import { DeadlineHeap } from '../../../../server/search/feed/deadline-heap.js';
import { IndexedKeys } from '../../../../server/search/feed/indexed-keys.js';
import { byMode, SEED } from '../../../run-mode.js';
import { stubMethod } from '../../fixtures/stub-method.js';
import { simulateFeed } from './run.js';

const SEARCHED_SEEDS_MAX = 200;

async function isFound(): Promise<boolean> {
  for (let seed = 1; seed <= SEARCHED_SEEDS_MAX; seed++) if ((await simulateFeed(seed)).length > 0) return true;
  return false;
}

test.serial('indexes equal the rows of their node, and what clients read', async (t) => {
  for (let seed = SEED; seed < SEED + byMode(6, 200); seed++) t.deepEqual(await simulateFeed(seed), [], `seed ${seed}`);
});

test.serial('the simulation finds a missed removal', async (t) => {
  stubMethod(t, IndexedKeys.prototype, 'remove', () => undefined);
  t.true(await isFound());
});

test.serial('the simulation finds an ignored deadline', async (t) => {
  stubMethod(t, DeadlineHeap.prototype, 'set', () => undefined);
  t.true(await isFound());
});

test.serial('the simulation finds a missed element row', async (t) => {
  const { onRowChanged } = Replica.prototype;
  stubMethod(t, Replica.prototype, 'onRowChanged', function (this: Replica, listener) {
    onRowChanged.call(this, listener && ((row, record) => isElement(row) || listener(row, record)));
  });
  t.true(await isFound());
});
