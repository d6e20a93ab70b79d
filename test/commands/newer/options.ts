import type { Case } from '../case.js';
import type { NewerFamily } from './newer-family.js';

const OPERATIONS = ['DIFF', 'DIFF1', 'ANDOR', 'ONE', 'one'];
const STRINGS = ['SET k "\\xff\\x0f\\x01\\x80\\x07"', 'SET k2 "\\x0f\\xff"', 'SET k3 "\\x11"'];

const bits: readonly Case[] = OPERATIONS.flatMap((operation): Case[] => [
  ...['k k2 k3', 'k3 k2 k', 'k2 {t}b k', '{t}b k', 'k {t}b', 'k k k', 'k', '{t}b', '{t}b {t}b'].map(
    (sources): Case => [...STRINGS, `BITOP ${operation} {t}a ${sources}`, 'GET {t}a'],
  ),
  [...STRINGS, `BITOP ${operation} k k2 k`, 'GET k', 'RPUSH {t}b a', `BITOP ${operation} k k2 {t}b`, 'GET k'],
]);

const ranks: readonly Case[] = ['ZRANK', 'ZREVRANK'].flatMap((name): Case[] => [
  ['ZADD k 1 a 2.5 b 3 c', ...['a', 'b', 'c', 'x'].map((member) => `${name} k ${member} WITHSCORE`)],
  [
    `${name} k a WITHSCORE`,
    `${name} k a FOO`,
    `${name} k a withscore x`,
    'SET k v',
    `${name} k a WITHSCORE`,
    `${name} k a FOO`,
  ],
]);

const ALONE = [
  'HSCAN k 0 NOVALUES',
  'HSCAN k 0 COUNT 5 NOVALUES',
  'HSCAN k 0 novalues MATCH a*',
  'HSCAN k 0 NOVALUES COUNT',
];
const names: readonly Case[] = [ALONE, ['HSET k a 1 b 2', ...ALONE]];
const membersAlone: readonly Case[] = [
  ['ZSCAN k 0 NOSCORES', 'ZADD k 1 a 2 b', 'ZSCAN k 0 NOSCORES', 'ZSCAN k 0 MATCH b NOSCORES', 'ZSCAN k 0 noscores'],
];

const SETS = ['ZADD k 5 a 6 b', 'ZADD k2 7 a 8 c', 'SADD k3 a d'];
const counts: readonly Case[] = ['', 'WEIGHTS 2 3 0.5', 'WEIGHTS -1 0 1'].flatMap((weights) => [
  [
    ...SETS,
    `ZUNION 3 k k2 k3 ${weights} AGGREGATE COUNT WITHSCORES`,
    `ZINTER 3 k k2 k3 ${weights} AGGREGATE count WITHSCORES`,
    `ZUNIONSTORE {t}a 3 k k2 k3 ${weights} AGGREGATE COUNT`,
    'ZRANGE {t}a 0 -1 WITHSCORES',
    `ZINTERSTORE {t}a 3 k k2 k3 AGGREGATE COUNT ${weights}`,
    'ZRANGE {t}a 0 -1 WITHSCORES',
  ],
]);

const PLACES = 'GEOADD k 13 38 p1 15 37 p2 13.5 37.5 p3 12.5 37.1 p4 12.9 38.7 p5 -70 -50 p6 179 10 p7';
/** A triangle, a self-intersecting star, a very large polygon, and one that contains no member. */
const POLYGONS = [
  '3 12 37 14 37 13 39',
  '5 12 37 15.5 36.5 12 39 14 36 14 39',
  '4 -100 -70 170 -60 160 80 -90 60',
  '3 1 1 2 2 1 2',
];
const polygons: readonly Case[] = [
  ...POLYGONS.map(
    (polygon): Case => [
      `GEOSEARCH k BYPOLYGON ${polygon}`,
      PLACES,
      `GEOSEARCH k BYPOLYGON ${polygon} ASC`,
      `GEOSEARCH k BYPOLYGON ${polygon} DESC WITHDIST WITHHASH`,
      `GEOSEARCH k COUNT 2 WITHCOORD BYPOLYGON ${polygon}`,
      `GEOSEARCHSTORE k2 k BYPOLYGON ${polygon} STOREDIST`,
      'ZRANGE k2 0 -1',
    ],
  ),
  [
    PLACES,
    ...['0 1 1 2 2', 'x 1 1 2 2', '2 1 1 2 2', '4 1 1 2 2 3 3', '-1 1 1 2 2', '3 1 1 2 2 3 99', '3 1 1 2 2 3 x'].map(
      (polygon) => `GEOSEARCH k BYPOLYGON ${polygon}`,
    ),
    ...['FROMMEMBER p1', 'FROMLONLAT 1 1', 'BYRADIUS 1 m', 'BYBOX 1 1 m'].flatMap((other) => [
      `GEOSEARCH k BYPOLYGON 3 12 37 14 37 13 39 ${other}`,
      `GEOSEARCH k ${other} BYPOLYGON 3 12 37 14 37 13 39`,
    ]),
  ],
];

/** Options added to existing commands after Redis 7.0. */
export const optionFamilies: readonly NewerFamily[] = [
  { name: 'BITOP with later operations', like: ['redis'], cases: bits },
  { name: 'ranks with scores', like: ['redis', 'valkey'], cases: ranks },
  { name: 'scans of fields alone', like: ['redis', 'valkey'], cases: names },
  { name: 'scans of members alone', like: ['valkey'], cases: membersAlone },
  { name: 'places in polygons', like: ['valkey'], cases: polygons },
  { name: 'AGGREGATE COUNT', like: ['redis'], cases: counts },
];
