import { type Case, NUMBERS } from '../case.js';
import type { NewerFamily } from './newer-family.js';

const LAST = '18446744073709551614';
const BEYOND = '18446744073709551615';
const ALL = [`ARSCAN k 0 ${LAST}`, 'ARNEXT k', 'ARLEN k', 'ARCOUNT k', 'EXISTS k'];
const FILLED = 'ARMSET k 0 a 1 b 3 "" 255 d 256 "\\x00\\xff" 70000 f';
const INDEXES = [...NUMBERS, LAST, BEYOND, '18446744073709551616', `-${LAST}`, '-'];

/** A valid call of each array command. */
const RIGHT = [
  ...['ARGET k 1', 'ARMGET k 1 2', 'ARGETRANGE k 0 2', 'ARSCAN k 0 9', 'ARLEN k', 'ARCOUNT k', 'ARNEXT k', 'ARINFO k'],
  ...['ARLASTITEMS k 2', 'AROP k 0 9 USED', 'ARGREP k - + MATCH a', 'ARDEL k 1', 'ARDELRANGE k 0 1', 'ARSEEK k 2'],
  ...['ARSET k 0 a', 'ARMSET k 0 a', 'ARINSERT k a', 'ARRING k 2 a'],
];
const NAMES = RIGHT.map((line) => line.replace(/ .*/, ''));
const WRONG = [
  ...['ARGET k x', 'ARMGET k 1 x', 'ARGETRANGE k x 1', 'ARGETRANGE k 0 1000000', 'ARGETRANGE k 1000000 0'],
  ...['ARSCAN k 0 x', 'ARSCAN k 0 1 LIMIT', 'ARSCAN k 0 1 x 1', 'ARSCAN k 0 1 LIMIT x', 'ARSCAN k 0 1 LIMIT 0'],
  ...['ARSET k x a', `ARSET k ${LAST} a b`, 'ARMSET k 7 a x b', 'ARMSET k 7 a 8', 'ARDEL k 0 x', 'ARDELRANGE k 0 1 2'],
  ...['ARDELRANGE k 0 1 2 x', 'ARSEEK k -1', 'ARRING k x a', 'ARRING k 0 a', 'ARINFO k x', 'ARINFO k FULL x'],
  ...['ARLASTITEMS k x', 'ARLASTITEMS k 0 x y', 'ARLASTITEMS k -1', 'ARLASTITEMS k 1 x', 'ARLASTITEMS k 1 REV x'],
  ...['AROP k x 1 SUM', 'AROP k 0 1 x', 'AROP k 0 1 MATCH', 'AROP k 0 1 MATCH a b', 'AROP k 0 1 SUM a'],
  ...['ARGREP k x + MATCH a', 'ARGREP k - + x a', 'ARGREP k - + NOCASE AND', 'ARGREP k - + NOCASE MATCH'],
  ...[
    'ARGREP k - + MATCH a LIMIT',
    'ARGREP k - + MATCH a LIMIT x',
    'ARGREP k - + MATCH a LIMIT 0',
    'ARGREP k - + RE ""',
  ],
];

const elements: readonly Case[] = [
  NAMES.flatMap((name) => [name, `${name} k`]),
  RIGHT,
  ['SET k v', ...RIGHT, ...WRONG, 'GET k'],
  [...WRONG, 'EXISTS k'],
  [FILLED, ...WRONG, ...ALL],
  [FILLED, ...INDEXES.map((index) => `ARGET k ${index}`)],
  [...INDEXES.map((index, at) => `ARSET k ${index} v${at}`), ...ALL, `ARGREP k + - MATCH v`, 'ARINFO k'],
  ['ARSET k 5 a b c', 'ARSET k 7 x y', 'ARMSET k 1 a 1 b 5 c', 'ARMGET k 1 1 2 8', ...ALL, 'ARDEL k 8 8 9', ...ALL],
  [FILLED, 'ARGETRANGE k 0 5', 'ARGETRANGE k 257 254', 'ARGETRANGE k 1 1', `ARGETRANGE k ${LAST} ${LAST}`],
  [FILLED, 'ARSCAN k 256 1', 'ARSCAN k 1 256 LIMIT 2', 'ARSCAN k 99999 0 limit 2', 'ARSCAN k 4 254', 'ARSCAN k 3 3'],
  [FILLED, 'ARDELRANGE k 255 1 3 256', ...ALL, 'ARDELRANGE k 1 9', `ARDELRANGE k 0 ${LAST}`, ...ALL],
];

const cursors: readonly Case[] = [
  [
    'ARINSERT k a b',
    'ARSET k 9 z',
    'ARINSERT k c',
    ...ALL,
    'ARSEEK k 20',
    'ARINSERT k d',
    'ARSEEK k 0',
    'ARINSERT k e',
    ...ALL,
  ],
  ['ARINSERT k a b', 'ARDEL k 1', 'ARNEXT k', 'ARDEL k 0', ...ALL, 'ARINSERT k c', 'DEL k', 'ARINSERT k d'],
  ['ARSET k 0 a', `ARSEEK k ${LAST}`, 'ARINSERT k b c', ...ALL, 'ARINSERT k b', ...ALL, 'ARINSERT k c', 'ARINFO k'],
  ['ARSET k 0 a', `ARSEEK k ${BEYOND}`, 'ARNEXT k', 'ARINSERT k b', 'ARLASTITEMS k 2', 'ARRING k 7 b', ...ALL],
  ...['ARNEXT k', 'ARSEEK k 0', 'ARSEEK k 1', 'ARSEEK k 9', 'ARDEL k 0', 'ARDEL k 3', 'ARSET k 8 z'].flatMap((change) =>
    [1, 3, 5, 7].map(
      (size): Case => [
        ...['ARRING k 5 a b c d e f g', change, 'ARLASTITEMS k 3', 'ARLASTITEMS k 99', 'ARLASTITEMS k 99 rev'],
        ...[`ARRING k ${size} x y`, `ARSCAN k 0 ${LAST}`, 'ARNEXT k'],
      ],
    ),
  ),
];

const OPERATIONS = ['SUM', 'MIN', 'max', 'AND', 'OR', 'XOR', 'USED', 'MATCH 1'];
const operations: readonly Case[] = [
  ...['1 6 3 x', 'x ""', '0.1 0.2', '-2.5 7.9 1', '9223372036854775807 9223372036854775807 1', '1e30 1 -1e30', 'inf 1'],
  ...[
    'inf -inf',
    '-0.0 -0',
    '0x1f.8p1 +3 " 4" 010 nan',
    '1e-7 1e-5000 1e5000',
    '1e4000 1e-4000',
    '0.3 1.1 1.7 2.2 9.3',
  ],
].map((values) => [`ARSET k 2 ${values}`, ...OPERATIONS.map((name) => `AROP k 0 9 ${name}`), 'AROP k 9 3 SUM']);

const TEXTS = 'ARSET k 0 a ab "a\\nb" "a b" A1 ( a{ "" "\\xe4" a) * abab B-2 _';
const EXPRESSIONS =
  String.raw`a ^a$ b$ ^b a.b a|B a| () (ab)+$ ^(ab){2} a{,2}b a{2,} a{0} a*?b * ^.?$ ) a) [a-b]{2} [^a] []a] [a-] [\d]
  [[:upper:]] [[:punct:][:digit:]] \d \W \s \w\w \<b\> \bb \B \x41 \x{e4} \n \( \Qa{\E (?i)a1 (?:a)b (?i:b)- (?#x)b (a*)*b
  ( (a [ [a a{ a{1 a{x} a{} a{2,1} a{256} a** a\ (a)\1 \1 [[:foo:]] [b-a] [[.a.]] (?=a)`.split(/\s+/);
const searches: readonly Case[] = [
  [TEXTS, ...EXPRESSIONS.map((expression) => `ARGREP k - + RE ${expression}`)],
  [TEXTS, ...['a1', '[^a]', '[a-b]-', '[[:lower:]]1', '"\\xc4"'].map((text) => `ARGREP k - + NOCASE RE ${text}`)],
  [
    TEXTS,
    ...[
      'EXACT a',
      'EXACT ""',
      'MATCH b',
      'MATCH ""',
      'GLOB *',
      'GLOB ""',
      'GLOB a?',
      'GLOB [a-b]*[0-9]',
      'MATCH "\\xc4"',
    ].flatMap((predicate) => [`ARGREP k - + ${predicate}`, `ARGREP k + - ${predicate} NOCASE LIMIT 3 WITHVALUES`]),
    ...['', 'AND', 'AND OR', 'or and'].map((joined) => `ARGREP k 1 99 MATCH a ${joined} GLOB *b RE ^a`),
    ...['ARGREP k 99 + MATCH ""', 'ARGREP k - - MATCH a'],
  ],
  [`ARGREP k - + ${'EXACT a '.repeat(251)}`, `ARGREP k - + RE ${'a'.repeat(2049)}`],
];

const keys: readonly Case[] = [
  [FILLED, 'TYPE k', 'OBJECT ENCODING k', 'GET k', 'HGET k a', 'LPUSH k a', 'SORT k', 'ARINFO k FULL'],
  [
    `ARINSERT k ${'v '.repeat(13)}`,
    'ARINFO k full',
    'ARSET k 8388607 a',
    'ARINFO k',
    'ARSET k 8388608 a',
    'ARINFO k FULL',
  ],
  ['ARINSERT k2 a b', 'COPY k2 k', 'ARINSERT k c', ...ALL, 'RENAME k2 k', ...ALL, 'SET k v', 'TYPE k'],
  [
    'ARSET k 0 a',
    'EXPIREAT k 4102444800',
    'ARRING k 9 b c d',
    'ARDEL k 0',
    'ARRING k 1 e',
    'EXPIRETIME k',
    'EXPIREAT k 1',
    ...ALL,
  ],
  ['ARSET k 0 a', 'EXPIREAT k 4102444800', 'ARDEL k 0', 'ARSET k 1 b', 'EXPIRETIME k'],
  [`EVAL "redis.call('arinsert', KEYS[1], 'a', 'b') return redis.call('argetrange', KEYS[1], 0, 2)" 1 k`, ...ALL],
  NAMES.flatMap((name) => [`COMMAND INFO ${name}`, `COMMAND DOCS ${name}`]),
];

/** Arrays: in Redis since 8.8. */
export const arrayFamilies: readonly NewerFamily[] = [
  { name: 'elements of arrays', like: ['redis'], cases: elements },
  { name: 'cursors of arrays', like: ['redis'], cases: cursors },
  { name: 'AROP', like: ['redis'], cases: operations },
  { name: 'ARGREP', like: ['redis'], cases: searches },
  { name: 'arrays as keys', like: ['redis'], cases: keys },
];
