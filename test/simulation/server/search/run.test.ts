/** The short form of `npm run simulate -- --only search`, and the bugs that it must find. */
import test, { type ExecutionContext } from 'ava';
import { Attempt } from '../../../../server/search/coordination/attempt.js';
import type { ResultOf } from '../../../../server/search/coordination/messages.js';
import { ArrivalLog } from '../../../../server/search/feed/arrival-log.js';
import { DeadlineHeap } from '../../../../server/search/feed/deadline-heap.js';
import { DocumentIndex } from '../../../../server/search/index/document-index.js';
import { byMode, SEED } from '../../../run-mode.js';
import { stubMethod } from '../../fixtures/stub-method.js';
import { TEST_TIMEOUT_MS } from '../../fixtures/test-timeout.js';
import { type Mutation, testMutations } from '../order/mutation-search.js';
import { simulateSearch } from './run.js';

async function runSeeds(t: ExecutionContext, first: number, count: number): Promise<void> {
  for (let seed = first; seed < first + count; seed++) {
    t.timeout(TEST_TIMEOUT_MS);
    const { violations } = await simulateSearch({ seed });
    t.deepEqual(violations, [], `replay: npm run simulate -- --only search --seed ${seed}`);
  }
}

test.serial('searches agree with the pure evaluator, under writes and faults', (t) => runSeeds(t, 2, 5));

test.serial('searches agree with the pure evaluator in further runs', (t) =>
  runSeeds(t, byMode(7, SEED), byMode(30, 400)),
);

test.serial('a large hash that two sites have left without fields fails no search', (t) => runSeeds(t, 301, 1));

test.serial('a search ends although reads do not repair its differing keys', (t) => runSeeds(t, 479, 1));

test.serial('a seed determines a run of searches', async (t) => {
  t.is((await simulateSearch({ seed: 2 })).traceHash, (await simulateSearch({ seed: 2 })).traceHash);
});

/** Only the replies count, not the final comparison of each index with its rows. */
const expected = /^wrong /;

const MUTATIONS: Readonly<Record<string, Mutation>> = {
  'a skipped digest': {
    expected,
    firstSeed: 6,
    plant(t: ExecutionContext) {
      const { round } = Attempt.prototype;
      stubMethod(t, Attempt.prototype, 'round', async function (this: Attempt, ...args) {
        const results = await Reflect.apply(round, this, args);
        const opened = args[0] === 'open' ? (results as Map<unknown, ResultOf<'open'>>).values() : [];
        for (const { head } of opened) Object.assign(head, { digests: head.digests.map(() => ({ count: 0, sum: 0 })) });
        return results;
      });
    },
  },
  'a trusted late arrival': {
    expected,
    firstSeed: 17,
    plant: (t) => stubMethod(t, ArrivalLog.prototype, 'add', () => undefined),
  },
  'a missed removal': {
    expected,
    firstSeed: 2,
    plant: (t) => stubMethod(t, DocumentIndex.prototype, 'delete', () => undefined),
  },
  'an ignored expiry': {
    expected,
    firstSeed: 7,
    plant: (t) => stubMethod(t, DeadlineHeap.prototype, 'set', () => undefined),
  },
};

testMutations(MUTATIONS, 'search', simulateSearch);
