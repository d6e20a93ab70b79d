/** The index must return the evaluator's results, bit for bit. */
import assert from 'node:assert/strict';
import test from 'ava';
import type { Document } from '../../../../../server/search/documents/document.js';
import { evaluate } from '../../../../../server/search/evaluation/evaluate.js';
import { mergeHits, rankingOf, wantedHits } from '../../../../../server/search/evaluation/order.js';
import { statisticsOf, sumStatistics } from '../../../../../server/search/evaluation/statistics.js';
import { DocumentIndex } from '../../../../../server/search/index/document-index.js';
import { finish, Pace, type Work } from '../../../../../server/search/work.js';
import { byMode, SEED } from '../../../../run-mode.js';
import { Prng } from '../../../../simulation/world/prng.js';
import { drawMembers, drawSchema, drawSearch } from './random-searches.js';
import { definitionOf, requestOf, validDocument } from './samples.js';

const SEEDS = byMode(40, 500);
const SHARDS = 3;

/** Interleaves writes, compactions and searches step by step, and abandons some. Returns the number of hits. */
function runHistory(seed: number): number {
  const random = new Prng(seed);
  const definition = definitionOf(drawSchema(random));
  const sizes = { documentsMax: random.pick([3, 20, 400]), wasteBytesMin: random.pick([0, 2000, 1e6]) };
  const index = new DocumentIndex(definition, { seed, ...sizes });
  const keyCount = random.pick([5, 40, 300]);
  const live = new Map<string, { document: Document; shard: number }>();
  const written = new Set<string>();
  const drawKey = () => `k${random.below(keyCount)}`;
  let hits = 0;

  function* write(key: string): Work<void> {
    if (written.has(key)) return;
    written.add(key);
    try {
      if (random.chance(0.2)) {
        index.delete(key);
        live.delete(key);
        return;
      }
      const document = validDocument(definition, key, drawMembers(random, definition), random.below(30));
      const shard = random.below(SHARDS);
      yield* index.put(document, shard);
      live.set(key, { document, shard });
    } finally {
      written.delete(key);
    }
  }

  function* search(): Work<void> {
    const request = requestOf(definition, ...drawSearch(random, definition));
    const shards = Uint8Array.from({ length: SHARDS }, () => Number(random.chance(0.8)));
    const scope = { shards, excluded: new Set(Array.from({ length: random.pick([0, 0, 3]) }, drawKey)) };
    const visible = () =>
      [...live.values()]
        .filter(({ document, shard }) => shards[shard] === 1 && !scope.excluded.has(document.key))
        .map(({ document }) => document);
    const halvesOf = (all: Document[]) => [all.slice(0, all.length >> 1), all.slice(all.length >> 1)];
    const statistics = sumStatistics(halvesOf(visible()).map((half) => finish(statisticsOf(request, half))));
    assert.deepEqual(yield* index.statistics(request, scope), statistics);
    if (random.chance(0.3)) yield;

    const count = wantedHits(request);
    const parts = halvesOf(visible()).map((half) => finish(evaluate(request, half, statistics, count)));
    const expected = finish(mergeHits(request, parts, count));
    assert.deepEqual(yield* index.search(request, scope, statistics, count), expected, request.args.join(' '));
    assert.deepEqual(expected.best.toSorted(rankingOf(request).compareHits), expected.best);
    assert(expected.best.every(({ score }) => Number.isFinite(score) && score >= 0));
    hits += expected.best.length;
  }

  const running = new Set<Work<void>>();
  for (let step = 0; step < 700 || running.size > 0; step++) {
    if (step < 700)
      running.add(random.chance(0.04) ? search() : random.chance(0.03) ? index.compact() : write(drawKey()));
    for (const work of [...running].reverse()) {
      if (random.chance(0.3)) continue;
      if ((random.chance(0.03) ? work.return() : work.next()).done === true) running.delete(work);
    }
  }
  return hits;
}

test('the index agrees with the evaluator while writes, compactions and searches interleave', (t) => {
  const { isDue } = Pace.prototype;
  let hits = 0;
  for (let seed = SEED; seed < SEED + SEEDS; seed++) {
    // These indexes are too small to pause, unless their work is overestimated.
    const factor = [1, 30, 300][seed % 3];
    Pace.prototype.isDue = function (estimatedNs) {
      return isDue.call(this, factor * estimatedNs);
    };
    try {
      hits += runHistory(seed);
    } catch (error) {
      t.log(`TEST_SEED=${seed} npx ava dist/test/unit/server/search/evaluation/agreement.test.js`);
      throw error;
    } finally {
      Pace.prototype.isDue = isDue;
    }
  }
  t.true(hits > 20 * SEEDS, `${hits} hits`);
});
