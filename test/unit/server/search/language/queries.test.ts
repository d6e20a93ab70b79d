/** The meaning of queries in both dialects. The expectations follow RediSearch 8.0's grammars. */
import test from 'ava';
import {
  QUERY_BYTES_MAX,
  QUERY_CLAUSES_MAX,
  QUERY_DEPTH_MAX,
  TERM_BYTES_MAX,
} from '../../../../../server/search/limits.js';
import { errorOf, printed, requestOf, VECTOR } from './query-text.js';

const PARAMETERS = Object.entries({ v: VECTOR, k: '3', w: 'Red', low: '(5', nan: '\0\0\xc0\x7f\0\0\0\0' }).flat();

function parse(query: string, dialect: number) {
  return requestOf(query, 'DIALECT', `${dialect}`, 'PARAMS', `${PARAMETERS.length}`, ...PARAMETERS);
}

function meaning(query: string, dialect: number): string {
  return errorOf(() => parse(query, dialect)) ?? printed(parse(query, dialect).query);
}

/** A query, and its meaning or error in dialect 1 and, if that differs, in dialect 2. */
type Row = readonly [query: string, first: string, second?: string];

const NOTHING = '@off:{x}';

const TABLES: Readonly<Record<string, readonly Row[]>> = {
  'operators bind as in RediSearch': [
    ['x y | z w', '(x y)|(z w)'],
    ['x y | "z" w', '((x y)|"z") w', '(x y)|("z" w)'],
    ['"x" "y" | "z" "w"', '"x" ("y"|"z") "w"', '("x" "y")|("z" "w")'],
    ['x in y|z', 'x (y|z)', '(x y)|z'],
    ['x y 1|2', 'x y (1|2)', '(x y 1)|2'],
    ['-x y', '-(x y)', '(-(x)) y'],
    ['-x -y', '(-(x)) (-(y))'],
    ['x | -"y" z', 'x|(-("y" z))', 'x|((-("y")) z)'],
    ['-@t:{x} @n:[1 2]', '-(@t:{x} @n:[1 2])', '(-(@t:{x})) @n:[1 2]'],
    ['@t:{x} @t:{y} | @t:{z}', '@t:{x} (@t:{y}|@t:{z})', '(@t:{x} @t:{y})|@t:{z}'],
    ['@f:x y @h:z', '(@f:x) (@f:y) (@h:z)', '(@f:x) y (@h:z)'],
    ['@f:x y* %z% w', '(@f:x) y* %z% w', '(@f:x) (@f:y*) (@f:%z%) w'],
    ['@f:(x) 1', '(@f:x) 1', '(@f:x) (@f:1)'],
    ['-x y* z', '-(x y* z)', '(-(x y*)) z'],
    ['@f:x|y', '(@f:x)|(@f:y)', '(@f:x)|y'],
    ['@f:x | @h:y', `(@f:x)|${NOTHING}`, '(@f:x)|(@h:y)'],
    ['@f|h:(x -y)', 'x (-(y))'],
    ['@f:(x @t:{y})', '(@f:x) @t:{y}', 'Syntax error at offset 6 near t'],
    ['( ( (@t:{x}) (-@n:[(1 +inf]) ) (@t:{y}) )', '@t:{x} (-(@n:[(1 inf])) @t:{y}'],
    ['(*) (@t:{k})', '(*) @t:{k}'],
    ['x=>{$weight: 1.0;} y', 'x y'],
  ],
  'words are folded, unescaped and rid of stop words': [
    ['', NOTHING],
    ['The', NOTHING],
    ['-the X', '-(x)', 'x'],
    ['(@f:(a)) (@t:{k})', '@t:{k}'],
    ['@f:(007 1e5 4e10x a_b)', '(@f:007) (@f:1e5) (@f:4e10x) (@f:a_b)'],
    ['x,y.z foo\\-bar CAF\xc3\x89', 'x y z foo\\-bar caf\xc3\xa9'],
    // A capital sigma has one lower case, also at the end of a prefix.
    ['\xce\x91\xce\xa3*', '\xce\xb1\xcf\x83*'],
    ['-info', '-(info)'],
    ["@f:'x the y'", '(@f:x) (@f:y)', '(@f:"x y")'],
    ['"x y the z"', '"x y z"'],
    ['@f:"the x"', 'Syntax error at offset 4 near the', '(@f:"x")'],
    ["it's", 's'],
    ['Re* *ed *e* %x% %%%the%%%', 're* *ed *e* %x% %%%the%%%'],
    ['$w $w* %$w%', 'Syntax error at offset 0 near w', 'red red* %red%'],
  ],
  'tags, ranges and places have their own syntax': [
    ['@t:{ Dark  blue | a | gr* | 1.5 }', '@t:{dark\\ blue|a|gr*|1\\.5}'],
    ['@c:{Up\\-1}', '@c:{Up\\-1}'],
    ['@t:{x*y}', '@t:{x\\*y}'],
    ['@t:{"x@y.z"}', 'Syntax error at offset 4 near t', '@t:{x\\@y\\.z}'],
    ['@c:{$w}', 'Syntax error at offset 4 near w', '@c:{Red}'],
    ['@m.d:({x}|{y})', '@m\\.d:{x|y}'],
    ['@n:[-inf (1e+21] @n:[(-5 1e-7] @n:[3]', '@n:[-inf (1e+21] @n:[(-5 1e-7] @n:[3 3]'],
    ['@n:[$low -$k]', 'Syntax error at offset 4 near low', '@n:[(5 -3]'],
    ['@n>1 @n <= $k', 'Syntax error at offset 3 near 1', '@n:[(1 inf] @n:[-inf 3]'],
    ['@n==1 | @n!=-2', 'Syntax error at offset 4 near 1', '@n:[1 1]|(-(@n:[-2 -2]))'],
    ['@g:[13 -52.5 2 KM]', '@g:[13 -52.5 2000 m]'],
    ['@v:[VECTOR_RANGE $k $v]', 'Syntax error at offset 4 near VECTOR_RANGE', '@v:[VECTOR_RANGE 3 $v]'],
    ['x @none:{y}', `x ${NOTHING}`, 'Unknown field at offset 2 near none'],
    ['@t:x', NOTHING, 'Expected a TEXT field at offset 0 near t'],
    ['@f:[1 2]', NOTHING, 'Expected a NUMERIC field at offset 0 near f'],
  ],
  'an error names its position, or the feature that is missing': [
    ['@t:{a-b}', 'Syntax error at offset 5 near a'],
    ['@t:{}', 'Syntax error at offset 4 near t'],
    ['(x y', 'Syntax error at offset 3 near y'],
    ['x)', 'Syntax error at offset 1 near x'],
    ['x * y', 'Syntax error at offset 2 near x'],
    ['@f:(*)', 'Syntax error at offset 4 near f'],
    ['%%x%', 'Syntax error at offset 3 near x'],
    ['@n:[a b]', 'Syntax error at offset 4 near a', 'Syntax error at offset 4 near a'],
    ['@g:[181 0 1 m]', 'Invalid GeoFilter lat/lon'],
    ['@g:[1 0 0 m]', 'Invalid GeoFilter radius'],
    ['@g:[1 0 1 yd]', 'Invalid GeoFilter unit `yd`'],
    ['@n:[$w 1]', 'Syntax error at offset 4 near w', 'Invalid numeric value (Red) for parameter `w`'],
    ['$none', 'Syntax error at offset 0 near none', 'No such parameter `none`'],
    ['x ~y', 'ERR the optional operator ~ at offset 2 is not supported'],
    ['x=>{$weight: 2}', 'ERR the attribute weight 2 at offset 4 is not supported'],
    ['ismissing(@t)', 'Syntax error at offset 12 near t', 'ERR ismissing at offset 0 is not supported'],
    ["w'x?'", 'w x', "ERR the wildcard pattern w'...' at offset 0 is not supported"],
    ['@t:{""}', 'Syntax error at offset 4 near t', 'ERR the empty tag at offset 4 is not supported'],
    ['*=>[KNN 1 @v $v]', 'Syntax error at offset 3 near >[: KNN needs DIALECT 2', '*'],
  ],
};

for (const [title, rows] of Object.entries(TABLES))
  test(`in a query, ${title}`, (t) => {
    const found = rows.map(([query]) => [query, meaning(query, 1), meaning(query, 2)]);
    t.deepEqual(
      found,
      rows.map(([query, first, second = first]) => [query, first, second]),
    );
  });

test('vector queries name their distances, and accept the attributes of approximate search', (t) => {
  const cases: Readonly<Record<string, readonly [string, ...string[]]>> = {
    '(*)=>[KNN $k @v $v]': ['*', '__v_score'],
    'the => [knn 3 @v $v EF_RUNTIME $k HYBRID_POLICY BATCHES BATCH_SIZE 5 AS d]': ['*', 'd'],
    '@t:{x} @n:[1 2] => [KNN 3 @v $v]=>{$YIELD_DISTANCE_AS: d; $ef_runtime: 9}': ['@t:{x} @n:[1 2]', 'd'],
    '@v:[VECTOR_RANGE 1 $v]=>{$yield_distance_as: r; $EPSILON: 0.1}=>[KNN 3 @v $v AS d]': [
      '@v:[VECTOR_RANGE 1 $v]',
      'r',
      'd',
    ],
  };
  for (const [text, [filter, ...names]] of Object.entries(cases)) {
    const { query, nearest, distanceNames } = parse(text, 2);
    t.deepEqual([printed(query), distanceNames], [filter, names], text);
    t.like(nearest, { count: 3, yields: names.length - 1, vector: Float32Array.of(1, 2) }, text);
  }
  const errors: Readonly<Record<string, RegExp>> = {
    '*=>[KNN 1 @v $w]': /blob size \(3\) does not match index's expected size \(8\)/,
    '*=>[KNN 1 @v $nan]': /not finite/,
    '*=>[KNN -1 @v $v]': /^Syntax error at offset 8/,
    '*=>[KNN 1000001 @v $v]': /KNN is limited/,
    '*=>[KNN 1 @t $v]': /^Expected a VECTOR field/,
    '*=>[KNN 1 @v $v AS n]': /already exists in schema/,
    '*=>[KNN 1 @v $v AS d]=>{$yield_distance_as: e}': /specified twice/,
    '*=>[KNN 1 @v $v SEARCH_WINDOW_SIZE 5]': /SEARCH_WINDOW_SIZE 5 at offset 16 is not supported/,
    '(*=>[KNN 1 @v $v]) x': /^Syntax error at offset 2/,
    'x=>{$yield_distance_as: d}': /not supported/,
    '@v:[VECTOR_RANGE -1 $v]': /negative radius/,
    '@g:[WITHIN $w]': /GEOSHAPE query at offset 4 is not supported/,
    ['@v:[VECTOR_RANGE 1 $v] '.repeat(9)]: /limited to 8 vectors/,
  };
  for (const [text, error] of Object.entries(errors)) t.regex(meaning(text, 2), error, text);
});

test('the length, depth and clauses of a query are limited, also through parameters', (t) => {
  const nested = (depth: number): string => `${'('.repeat(depth)}x${' y)'.repeat(depth)}`;
  for (const dialect of [1, 2]) {
    t.is(meaning(nested(QUERY_DEPTH_MAX), dialect), `x${' y'.repeat(QUERY_DEPTH_MAX)}`);
    t.regex(meaning(nested(QUERY_DEPTH_MAX + 1), dialect), /levels of nesting/);
    t.regex(meaning('-'.repeat(QUERY_BYTES_MAX), dialect), /levels of nesting/);
    t.regex(meaning('x'.repeat(QUERY_BYTES_MAX + 1), dialect), /a query is limited to \d+ bytes/);
    for (const text of ['#', '@t:{#}', '%#%'])
      t.regex(meaning(text.replace('#', 'x'.repeat(TERM_BYTES_MAX + 1)), dialect), /a word or tag/);
    const many = (item: string): string => item.repeat(QUERY_CLAUSES_MAX + 1);
    for (const text of [
      many('the '),
      `"${many('x ')}"`,
      `@t:{${many('x|')}x}`,
      `@f${many('|f')}:x`,
      `x${many('=>{}')}`,
    ])
      t.regex(meaning(text, dialect), /words, tags and ranges/);
  }
  const large = ['PARAMS', '2', 'p', 'x'.repeat(TERM_BYTES_MAX), 'DIALECT', '2'];
  t.regex(
    `${errorOf(() => requestOf('$p '.repeat(QUERY_BYTES_MAX / TERM_BYTES_MAX), ...large))}`,
    /a query is limited to \d+ bytes/,
  );
});
