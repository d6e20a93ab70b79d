/** The options of `FT.CREATE` and `FT.SEARCH`. */
import test from 'ava';
import { parseDefinition } from '../../../../../server/search/definition/parse-definition.js';
import { bytesOf, errorOf, requestOf, VECTOR } from './query-text.js';

const define = (text: string) => parseDefinition(bytesOf(text.split(/\s+/)));
const times = (count: number, item: (at: number) => string): string =>
  Array.from({ length: count }, (_, at) => item(at)).join(' ');
const vector = (attributes: string): string => `i SCHEMA v VECTOR FLAT ${attributes.split(' ').length} ${attributes}`;

test('a definition has the defaults of its type, and accepts options that change nothing', (t) => {
  const hash = define(`i prefix 2 a: b: SCORE 1.0 LANGUAGE English NOHL STOPWORDS 1 The SCHEMA
    a AS b text NOSTEM SORTABLE WEIGHT 2 WITHSUFFIXTRIE t TAG n NUMERIC SORTABLE NOINDEX
    v VECTOR HNSW 12 TYPE float32 DIM 3 DISTANCE_METRIC cosine M 4 EF_RUNTIME 5 INITIAL_CAP 9`);
  t.like(hash, { name: 'i', type: 'hash', prefixes: ['a:', 'b:'], hasOwnStopWords: true });
  t.deepEqual([...hash.stopWords], ['the']);
  t.like(hash.fields, [
    { name: 'b', selector: { identifier: 'a' }, weight: 2, isStemmed: false, isSortable: true, isUnnormalized: false },
    { position: 1, separator: ',', isCaseSensitive: false },
    { isIndexed: false, isUnnormalized: true },
    { dimensions: 3, metric: 'COSINE', graph: { m: 4, efConstruction: 200 } },
  ]);
  const json = define('i ON JSON SCHEMA $.t AS t TAG SORTABLE');
  t.like(json, { prefixes: [''], fields: [{ separator: '', isUnnormalized: true }] });
  t.true(json.stopWords.has('the'));
});

test('a field may have the name of an option', (t) => {
  const { fields } = define('i SCHEMA a TEXT SORTABLE weight NUMERIC b TAG separator AS s TAG phonetic TEXT WEIGHT 2');
  t.deepEqual(
    fields.map(({ name, type }) => `${name} ${type}`),
    ['a TEXT', 'weight NUMERIC', 'b TAG', 's TAG', 'phonetic TEXT'],
  );
});

test('an invalid definition is refused with its reason', (t) => {
  const errors: Readonly<Record<string, RegExp>> = {
    i: /^No schema found/,
    'i SCHEMA': /^Fields arguments are missing/,
    'i SCHEMA t': /^Field `t` does not have a type/,
    'i SCHEMA t WORDS': /^Invalid field type for field `t`$/,
    'i SCHEMA t TEXT u AS t TAG': /^Duplicate field in schema - t$/,
    'i ON SET SCHEMA t TAG': /^Invalid rule type/,
    'i ON JSON SCHEMA $[ AS t TAG': /^Invalid path in field `t`/,
    'i PREFIX 9 a SCHEMA t TAG': /^Bad arguments for PREFIX/,
    'i WHAT SCHEMA t TAG': /^Unknown argument `WHAT`/,
    'i SCHEMA t TAG SEPARATOR ab': /single character/,
    'i SCHEMA t TEXT WEIGHT -1': /^Bad arguments for weight/,
    'i FILTER x SCHEMA t TAG': /FILTER is not supported/,
    'i LANGUAGE german SCHEMA t TAG': /LANGUAGE german is not supported/,
    'i SCORE 0.5 SCHEMA t TAG': /SCORE other than 1 is not supported/,
    'i SCHEMA t TEXT PHONETIC dm:en': /PHONETIC is not supported/,
    'i SCHEMA t TAG INDEXEMPTY': /INDEXEMPTY is not supported/,
    'i SCHEMA t GEOSHAPE': /GEOSHAPE is not supported/,
    'i SCHEMA v VECTOR SVS-VAMANA 0': /SVS-VAMANA is not supported/,
    [vector('TYPE FLOAT64')]: /FLOAT64 is not supported/,
    [vector('TYPE FLOAT32 DIM 2')]: /without specifying DISTANCE_METRIC/,
    [vector('DIM 0')]: /outside acceptable bounds/,
    [vector('DIM 32769')]: /limited to 32768 dimensions/,
    [`i SCHEMA ${times(257, (at) => `f${at} TAG`)}`]: /limited to 256 fields/,
    [`i PREFIX 65 ${times(65, String)} SCHEMA t TAG`]: /PREFIX is limited to 64/,
    [`i STOPWORDS 1025 ${times(1025, String)} SCHEMA t TAG`]: /STOPWORDS is limited to 1024/,
    [`i SCHEMA ${'t'.repeat(1025)} TAG`]: /limited to 1024 bytes/,
    [`i ${times(20_000, () => 'NOHL')} SCHEMA t TAG`]: /definition is limited/,
  };
  for (const [text, error] of Object.entries(errors)) t.regex(`${errorOf(() => define(text))}`, error);
});

test('the options of a search choose its order, page and content', (t) => {
  const search = (text: string) => requestOf('x', ...text.split(' '));
  t.like(requestOf('x'), { order: { by: 'score' }, offset: 0, limit: 10, returned: undefined, withScores: false });
  t.like(search('sortby n desc LIMIT 5 7 WITHSCORES VERBATIM TIMEOUT 9 SCORER BM25STD LANGUAGE english'), {
    order: { field: { name: 'n' }, isDescending: true },
    query: { isVerbatim: true },
    ...{ offset: 5, limit: 7, withScores: true, timeoutMs: 9 },
  });
  for (const text of ['RETURN 0', 'NOCONTENT RETURN 1 n']) t.deepEqual(search(text).returned, []);
  const options = 'SORTBY d RETURN 6 d n AS m other m DIALECT 2 PARAMS 2 v'.split(' ');
  const { order, returned } = requestOf('*=>[KNN 1 @v $v AS d]', ...options, VECTOR);
  t.deepEqual(order, { by: 'distance', yields: 0, isDescending: false });
  t.deepEqual(returned, [
    { name: 'd', yields: 0 },
    { name: 'm', selector: { identifier: 'n' } },
    { name: 'other', selector: { identifier: 'other' } },
  ]);
  const errors: Readonly<Record<string, RegExp>> = {
    'LIMIT 0': /^Bad arguments for LIMIT/,
    'LIMIT -1 1': /^Bad arguments for LIMIT/,
    'LIMIT 1 1000000': /^LIMIT exceeds maximum of 1000000$/,
    'SORTBY none': /^Property `none` not loaded nor in schema/,
    'SORTBY v': /VECTOR field is not supported/,
    'PARAMS 1 a': /pairs/,
    'PARAMS 4 a 1 a 2': /^Duplicate parameter `a`/,
    'RETURN 2 a AS': /^Bad arguments for RETURN/,
    'DIALECT 3': /DIALECT 3 is not supported/,
    'SCORER TFIDF': /SCORER TFIDF is not supported/,
    HIGHLIGHT: /HIGHLIGHT is not supported/,
    constructor: /^Unknown argument `constructor`/,
    [times(5000, () => 'VERBATIM')]: /limited to 4096 arguments/,
    [`PARAMS 2 a ${'x'.repeat(2 ** 20)}`]: /a search is limited to \d+ bytes/,
  };
  for (const [text, error] of Object.entries(errors)) t.regex(`${errorOf(() => search(text))}`, error);
});
