/** The index's memory, and the steps of its work, each of which takes about 0.2 ms. */
import test from 'ava';
import { NO_STATISTICS, sumStatistics } from '../../../../../server/search/evaluation/statistics.js';
import { DocumentIndex } from '../../../../../server/search/index/document-index.js';
import { Meter } from '../../../../../server/search/index/meter.js';
import { SCORED_TERMS_MAX, SORTED_BYTES_MAX } from '../../../../../server/search/limits.js';
import { SearchError } from '../../../../../server/search/search-error.js';
import { finish } from '../../../../../server/search/work.js';
import { heapBytes } from '../../../heap-bytes.js';
import { type Argument, blobOf, definitionOf, type Members, requestOf, stepsOf, validDocument } from './samples.js';

const DEFINITION = definitionOf(
  'SCHEMA id TAG kind TAG n NUMERIC text TEXT v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2',
);
const SCOPE = { shards: Uint8Array.of(1), excluded: new Set<string>() };
const VECTOR = blobOf([1, 2]);
const DOCUMENTS = 40_000;

class Sample extends DocumentIndex {
  constructor() {
    super(DEFINITION);
  }

  putting(key: string, members: Members) {
    return this.put(validDocument(DEFINITION, key, members), 0);
  }

  /** Writes a document whose tag and word no other has. */
  write(key: number, id = key): void {
    finish(this.putting(`k${key}`, { id: `id${id}`, kind: 'all', n: `${id}`, text: `word${id}`, v: VECTOR }));
  }

  searching(count: number, ...args: Argument[]) {
    return this.search(requestOf(DEFINITION, ...args, 'PARAMS', 2, 'v', VECTOR), SCOPE, NO_STATISTICS, count);
  }
}

let filled: Sample | undefined;

function filledIndex(): Sample {
  if (filled !== undefined) return filled;
  filled = new Sample();
  for (let key = 0; key < DOCUMENTS; key++) filled.write(key);
  return filled;
}

test('documents and their unique tags take little of the heap, and `bytes` covers the rest', (t) => {
  filledIndex();
  const before = heapBytes();
  const index = new Sample();
  for (let key = 0; key < DOCUMENTS; key++) index.write(key);
  t.true(heapBytes() - before < 20 * DOCUMENTS);
  t.true(index.heapBytes < 5 * DOCUMENTS);
  t.true(index.bytes > 250 * DOCUMENTS && index.bytes < 500 * DOCUMENTS, `${index.bytes}`);
});

test('a lookup costs as much as its hits, also beside a common tag, a range or KNN', (t) => {
  const queries = [
    '@id:{id77}',
    'word77',
    '@kind:{all} @n:[0 +inf] -@id:{id5} @id:{id77}',
    '@id:{id77}=>[KNN 3 @v $v]',
  ];
  for (const query of queries) {
    t.is(stepsOf(filledIndex().searching(10, query)), 1, query);
    t.is(finish(filledIndex().searching(10, query)).best[0].key, 'k77');
  }
  t.is(stepsOf(filledIndex().searching(0, '*')), 1);
  t.is(finish(filledIndex().searching(0, '*')).total, DOCUMENTS);
});

test('searches that examine every document or term take several steps', (t) => {
  for (const query of ['*', '@kind:{all}', '@n:[0 +inf]', '*=>[KNN 3 @v $v]', '*zz*', '%zzz%', '@id:{id*}'])
    t.true(stepsOf(filledIndex().searching(10, query)) > 1, query);
});

test('a pattern with too many terms is an error if it is ranked, and works if it is sorted', (t) => {
  const statistics = (query: string) => finish(filledIndex().statistics(requestOf(DEFINITION, query), SCOPE));
  const error = { instanceOf: SearchError, message: new RegExp(`more than ${SCORED_TERMS_MAX} different words`) };
  t.throws(() => statistics('word*'), error);
  const parts = [...'0123'].map((digit) => statistics(`*${digit}`));
  t.throws(() => sumStatistics(parts), error);
  t.is(finish(filledIndex().searching(1, 'word*', 'SORTBY', 'n')).total, DOCUMENTS);
});

test('a large document is written in steps, and replaces its previous version in the last', (t) => {
  const index = new Sample();
  index.write(1);
  const terms = Array.from({ length: 20_000 }, (_, at) => `t${at}`).join(',');
  const put = index.putting('k1', { id: terms, text: terms });
  const total = (query: string) => finish(index.searching(0, query)).total;
  let steps = 0;
  for (; put.next().done !== true; steps++) t.deepEqual([total('word1'), total('t0')], [1, 0]);
  t.true(steps > 20);
  t.deepEqual([total('word1'), total('t0 @id:{t19999}')], [0, 1]);
});

test('memory follows the live documents under overwrites and deletes, while searches overlap', (t) => {
  const index = new Sample();
  const keys = 5000;
  for (let key = 0; key < keys; key++) index.write(key);
  const bytesMax = 3 * index.bytes + 3e6;
  let search = index.searching(keys, '*');
  search.next();
  for (let id = keys; id < 60_000; id++) {
    // Every fifth key is never overwritten, so it has to be moved.
    if (id % 5 !== 0) index.write(id % keys, id);
    if (id % 1000 !== 0) continue;
    finish(index.compact());
    const next = index.searching(keys, '*');
    next.next();
    t.is(new Set(finish(search).best.map(({ key }) => key)).size, keys);
    search = next;
    t.true(index.bytes < bytesMax, `${index.bytes} after ${id} writes`);
  }
  for (let key = 0; key < keys; key++) index.delete(`k${key}`);
  finish(index.compact());
  t.is(finish(index.searching(0, '*')).total, 0);
  t.false(index.needsCompaction);
  t.true(index.bytes < 3e6);
});

test('a failed allocation is an error that changes no document', (t) => {
  const { grown } = Meter.prototype;
  for (let failing = 1; failing < 60; failing++) {
    const index = new Sample();
    let allocations = 0;
    let written = 0;
    Meter.prototype.grown = function (array, length) {
      if (++allocations === failing) throw new RangeError('Array buffer allocation failed');
      return grown.call(this, array, length) as typeof array;
    };
    try {
      const fill = () => {
        for (; written < 1000; written++) index.write(written);
      };
      t.throws(fill, { instanceOf: SearchError, message: /^OOM/ });
    } finally {
      Meter.prototype.grown = grown;
    }
    t.is(finish(index.searching(0, '@kind:{all}')).total, written);
    index.write(written);
    finish(index.compact());
    t.is(finish(index.searching(0, '@kind:{all} word* @n:[0 +inf]')).total, written + 1);
  }
});

test('long strings are sorted by all their bytes, up to a limit for the hits together', (t) => {
  const index = new Sample();
  const start = 'x'.repeat(SORTED_BYTES_MAX / 32);
  const ends = Array.from({ length: 40 }, (_, at) => `${10 + ((at * 7) % 40)}`);
  for (const end of ends) finish(index.putting(end, { kind: start + end }));
  const keysOf = (count: number, direction: string) =>
    finish(index.searching(count, '*', 'SORTBY', 'kind', direction)).best.map(({ key }) => key);
  t.deepEqual(keysOf(5, 'ASC'), ends.toSorted().slice(0, 5));
  t.deepEqual(keysOf(5, 'DESC'), ends.toSorted().reverse().slice(0, 5));
  t.throws(() => keysOf(40, 'ASC'), { instanceOf: SearchError, message: /sorted text/ });
});
