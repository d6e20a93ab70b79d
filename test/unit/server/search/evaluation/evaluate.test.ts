/** What documents contain, and how they match and rank. The expectations follow RediSearch 8.0. */
import test from 'ava';
import { IndexingFailure } from '../../../../../server/search/documents/document.js';
import { evaluate } from '../../../../../server/search/evaluation/evaluate.js';
import type { Hit } from '../../../../../server/search/evaluation/hits.js';
import { pageOf, wantedHits } from '../../../../../server/search/evaluation/order.js';
import { needsStatistics, statisticsOf } from '../../../../../server/search/evaluation/statistics.js';
import { DOCUMENT_BYTES_MAX, DOCUMENT_VALUES_MAX } from '../../../../../server/search/limits.js';
import { finish } from '../../../../../server/search/work.js';
import { OBJECT } from '../../../../../server/types/searchable.js';
import {
  type Argument,
  blobOf,
  definitionOf,
  indexed,
  type Member,
  type Members,
  requestOf,
  validDocument,
} from './samples.js';

const vectorType = (metric: string) => `VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC ${metric}`;

/** The documents are written in their order. */
function indexOf(schema: string, members: Readonly<Record<string, Members>>) {
  const definition = definitionOf(schema);
  const documents = Object.entries(members).map(([key, each], at) => validDocument(definition, key, each, at));
  const hits = (...args: Argument[]): readonly Hit[] => {
    const request = requestOf(definition, ...args);
    const statistics = finish(statisticsOf(request, documents));
    return finish(pageOf(request, finish(evaluate(request, documents, statistics, wantedHits(request))))).hits;
  };
  return {
    hits,
    keys: (...args: Argument[]) => hits(...args).reduce((keys, { key }) => keys + key, ''),
    scores: (query: string) => hits(query, 'WITHSCORES').map(({ score }) => score),
  };
}

function termsOf(schema: string, value: Member): string[] {
  return validDocument(definitionOf(schema), 'k', { f: value })
    .values[0].terms.flatMap((terms) => [...terms].filter((term) => term !== ''))
    .map((term) => Buffer.from(term, 'latin1').toString());
}

test('text is split at punctuation that is not escaped, folded, and freed of stop words', (t) => {
  t.deepEqual(termsOf('SCHEMA f TEXT', 'The well-known CAFÉ_bar,\tfoo\\-Bar a\\ b c\\\\ one\ntwo.\nEnd\\'), [
    ...['well', 'known', 'café_bar', 'foo-bar', 'a b', 'c\\', 'onetwo', 'end'],
  ]);
  t.deepEqual(termsOf('STOPWORDS 1 Red SCHEMA f TEXT', 'the red'), ['the']);
  t.deepEqual(termsOf('SCHEMA f TEXT', 'x'.repeat(5000)), ['x'.repeat(4096)]);
});

test('tags are split, trimmed and folded, but those of JSON are whole unless there is a separator', (t) => {
  t.deepEqual(termsOf('SCHEMA f TAG', ' Red,, dark blue\n,voilà'), ['red', 'dark blue', 'voilà']);
  t.deepEqual(termsOf('SCHEMA f TAG SEPARATOR | CASESENSITIVE', 'Up|x,y'), ['Up', 'x,y']);
  t.deepEqual(termsOf('ON JSON SCHEMA $.f TAG', [' A,b', null, '', 'c']), [' a,b', 'c']);
  t.deepEqual(termsOf('ON JSON SCHEMA $.f[*] TAG SEPARATOR ,', [' A,b', 'c']), ['a', 'b', 'c']);
  t.deepEqual(termsOf('ON JSON SCHEMA $.f TAG', false), ['false']);
});

const VALUES: readonly (readonly [schema: string, valid: readonly Member[], invalid: readonly Member[]])[] = [
  ['SCHEMA f NUMERIC', ['1e3', '-inf', '0x10'], ['', ' 1', '1 ', 'nan', '1e999', '1'.repeat(2000)]],
  ['SCHEMA f GEO', ['1,2', '1 2', '1, 2', '-180,85'], ['', '1', '1,2,3', '181,0', '0,86', 'nan,0']],
  [`SCHEMA f ${vectorType('L2')}`, [blobOf([0, 0])], ['', blobOf([1]), blobOf([1, Number.NaN]), blobOf([1, 1e39])]],
  ['SCHEMA f TEXT', ['', 'x'.repeat(DOCUMENT_BYTES_MAX)], ['x'.repeat(DOCUMENT_BYTES_MAX + 1)]],
  ['ON JSON SCHEMA $.f NUMERIC', [1, null, [], [1, null]], ['1', true, [[1]], OBJECT]],
  ['ON JSON SCHEMA $.f TEXT', ['a', null, ['a', null]], [1, true, ['a', 1], OBJECT]],
  [
    'ON JSON SCHEMA $.f TAG',
    [true, Array(DOCUMENT_VALUES_MAX).fill('a')],
    [1, Array(DOCUMENT_VALUES_MAX + 1).fill('a')],
  ],
  ['ON JSON SCHEMA $.f GEO', ['1,2', ['1,2', '3,4']], [[1, 2]]],
  [
    `ON JSON SCHEMA $.f ${vectorType('IP')}`,
    [null, [1, 2], [[1, 2], null]],
    [[], [1], [1, '2'], [1, null], 'abcdefgh'],
  ],
];

test('one invalid value keeps a document out of the index', (t) => {
  for (const [schema, valid, invalid] of VALUES) {
    const fails = (f: Member) => indexed(definitionOf(schema), 'k', { f }) instanceof IndexingFailure;
    t.deepEqual(valid.filter(fails), [], schema);
    t.deepEqual(invalid.filter(fails), invalid, schema);
  }
});

const TEXTS = indexOf('SCHEMA a TEXT b TEXT NOSTEM WEIGHT 2', {
  1: { a: 'The runners were running to a well-known café_bar', b: 'jumping' },
  2: { a: 'she runs; known well', b: 'jump foo\\-bar' },
});

test('words match by their stem, and phrases, patterns and fuzzy words as they are written', (t) => {
  const expected = {
    run: '12',
    runs: '21',
    '@b:jump': '2',
    '@b:jumps': '',
    '"well known"': '1',
    '"running to a well"': '1',
    '"run well"': '',
    '"well jump"': '',
    'runn*': '1',
    '*ing': '1',
    '*oo*': '2',
    '%knwn%': '12',
    '%cafe_bar%': '1',
    '%kwn%': '',
    '-she runners': '1',
  };
  for (const [query, keys] of Object.entries(expected)) t.is(TEXTS.keys(query), keys, query);
  t.is(TEXTS.keys('run', 'VERBATIM'), '');
  t.is(indexOf('ON JSON SCHEMA $.f AS f TEXT', { 1: { f: ['red', 'fox'] } }).keys('"red fox"'), '');
});

test('scores are those of BM25STD', (t) => {
  // Recorded from RediSearch 8.0.2.
  t.deepEqual(TEXTS.scores('known'), [0.18232159653038368, 0.18232159653038368]);
  const { scores, keys } = indexOf('SCHEMA a TEXT WEIGHT 2 t TAG n NUMERIC', {
    1: { a: 'fox fox box', t: 'x,y', n: '1' },
    2: { a: 'box', t: 'x', n: '1' },
  });
  const bm25 = (idf: number, frequency: number, length: number) =>
    (idf * frequency * 2.2) / (frequency + 1.2 * (0.25 + (0.75 * length) / 4));
  const [rare, common] = [Math.log(2), Math.log(1.2)];
  const expected = {
    fox: [bm25(rare, 4, 6)],
    'fox box @n:[1 1] -cat': [bm25(rare, 4, 6) + bm25(common, 2, 6)],
    '*ox': [bm25(rare, 4, 6), bm25(common, 2, 2)],
    '@t:{x|y}': [bm25(common, 1, 6) + bm25(rare, 1, 6), bm25(common, 1, 2)],
    '*': [bm25(1, 1, 2), bm25(1, 1, 6)],
    '@n:[0 2]': [0, 0],
  };
  const rounded = (all: number[]) => all.map((score) => score.toFixed(5));
  for (const [query, all] of Object.entries(expected)) t.deepEqual(rounded(scores(query)), rounded(all), query);
  t.is(keys('*'), '21');
  t.deepEqual(indexOf('SCHEMA t TAG', { 1: {} }).scores('*'), [1]);
});

test('statistics are needed only if scores can change the reply', (t) => {
  const needs = (schema: string, ...args: Argument[]) => needsStatistics(requestOf(definitionOf(schema), ...args));
  t.false(needs('SCHEMA t TAG n NUMERIC', '@t:{x} @n:[1 2]'));
  t.true(needs('SCHEMA t TAG', '@t:{x}', 'WITHSCORES'));
  t.true(needs('SCHEMA t TAG', '@t:{x|y}'));
  t.true(needs('SCHEMA t TAG a TEXT', '@t:{x}'));
  t.false(needs('SCHEMA a TEXT', 'fox', 'SORTBY', 'a'));
  t.false(needs('SCHEMA a TEXT', 'fox', 'LIMIT', 0, 0));
  t.false(needs('SCHEMA a TEXT', '-fox'));
});

test('missing values sort last, ties follow the writes, and only sortable strings are folded', (t) => {
  const { keys } = indexOf('SCHEMA n NUMERIC folded TEXT SORTABLE raw TEXT SORTABLE UNF plain TAG', {
    b: { n: '10', folded: 'B', raw: 'B', plain: 'B' },
    x: {},
    c: { n: '9', folded: '', raw: '', plain: '' },
    a: { n: '10', folded: 'a', raw: 'a', plain: 'a' },
  });
  t.deepEqual(
    ['n', 'folded', 'raw', 'plain'].map((name) => [keys('*', 'SORTBY', name), keys('*', 'SORTBY', name, 'DESC')]),
    [
      ['cbax', 'abcx'],
      ['cabx', 'bacx'],
      ['cbax', 'abcx'],
      ['cbax', 'abcx'],
    ],
  );
});

test('a range or a radius matches if any value of the field does', (t) => {
  const { keys } = indexOf('ON JSON SCHEMA $.n AS n NUMERIC $.g AS g GEO', {
    1: { n: [1, 5], g: ['13.4,52.5', '2.35,48.85'] },
    2: { n: 3, g: '2.35,48.85' },
  });
  t.deepEqual([keys('@n:[2 4]'), keys('@n:[(3 5]'), keys('@n:[1 (3]')], ['2', '1', '1']);
  t.deepEqual(
    [keys('@g:[13 52 100 km]'), keys('@g:[2.35 48.85 1 m]'), keys('@g:[2.35 48.85 0.001 m]')],
    ['1', '12', ''],
  );
});

test('KNN keeps the nearest documents, which are then sorted like any others', (t) => {
  const members = { 1: { v: blobOf([0, 2]) }, 2: { v: blobOf([-4, 0]) }, 3: { v: blobOf([8, 0]) }, 4: {} };
  const nearest = (metric: string, count: number, ...args: Argument[]) =>
    indexOf(`SCHEMA v ${vectorType(metric)}`, { ...members, 5: { v: blobOf([0, 0]) } })
      .hits(`*=>[KNN ${count} @v $v AS far]`, 'PARAMS', 2, 'v', blobOf([1, 0]), ...args)
      .map(({ key, distances }) => `${key}:${distances}`);
  t.deepEqual(nearest('COSINE', 9, 'SORTBY', 'far'), ['3:0', '1:1', '5:1', '2:2']);
  t.deepEqual(nearest('L2', 9, 'SORTBY', 'far'), ['5:1', '1:5', '2:25', '3:49']);
  t.deepEqual(nearest('IP', 2, 'SORTBY', 'far', 'DESC'), ['1:1', '3:-7']);
  t.deepEqual(nearest('COSINE', 2), ['1:1', '3:0']);
});
