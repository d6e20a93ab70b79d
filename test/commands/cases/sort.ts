import { type Case, type CaseFamily, NUMBERS } from '../case.js';

const ORDERS = ['', 'ASC', 'DESC', 'ALPHA', 'ALPHA DESC', 'desc ASC', 'BY nosort', 'BY nosort DESC'];
const LIMITS = ['', 'LIMIT 0 2', 'LIMIT 1 2', 'LIMIT 1 -1', 'LIMIT -3 2', 'LIMIT 5 5', 'LIMIT 0 0', 'LIMIT 4 1'];

/** Commands that create a list, a set and a sorted set of numbers. */
const COLLECTIONS = ['RPUSH {t}a 10 9 -1 2 3', 'SADD {t}a 10 9 -1 2 3', 'ZADD {t}a 1 10 2 9 3 -1 3 2 4 3'];

const orders: readonly Case[] = [
  ['SORT', 'SORT_RO', 'SORT k', 'SORT_RO k', 'SORT k STORE k2', 'SORT k ALPHA', 'SORT k BY', 'SORT k foo'],
  ...COLLECTIONS.map(
    (make): Case => [
      make,
      ...ORDERS.flatMap((order) => LIMITS.map((limit) => `SORT {t}a ${order} ${limit}`)),
      ...ORDERS.flatMap((order) => [
        `SORT {t}a ${order} LIMIT 1 3 STORE k`,
        'SORT k BY nosort',
        `SORT_RO {t}a ${order}`,
      ]),
    ],
  ),
  ['RPUSH k b a "" B "\\xff" "a b"', 'SORT k', 'SORT k ALPHA', 'SORT k ALPHA DESC LIMIT 0 3', 'SORT k BY nosort'],
  ['SET k v', 'SORT k', 'SORT k BY', 'SORT k STORE k2', 'HSET k2 f v', 'SORT k2', 'SORT_RO k2 ALPHA', 'EXISTS k2'],
  ...NUMBERS.map((number): Case => [`RPUSH k 5 ${number} 3`, 'SORT k', 'SORT k DESC']),
  ...['inf', '-INF', 'infinity', 'nan', '0x1F', '.5', '5.', '1e2', '1e400', '1e-400', '"  7"', '"7 "', '" "', '+5'].map(
    (number): Case => [`RPUSH k 5 ${number} -3.25`, 'SORT k', 'SORT k STORE k2', 'EXISTS k2'],
  ),
  ['RPUSH k 3 1 2', ...NUMBERS.flatMap((number) => [`SORT k LIMIT ${number} 2`, `SORT k LIMIT 1 ${number}`])],
  [
    'RPUSH k 1 2',
    ...['SORT k LIMIT 1', 'SORT k LIMIT', 'SORT k GET', 'SORT k STORE', 'SORT_RO k STORE k2', 'SORT k LIMIT a b c'],
    ...['SORT k STORE k2 STORE k3', 'EXISTS k2', 'EXISTS k3', 'SORT k STORE k', 'SORT k', 'SORT k3 LIMIT 5 5 STORE k3'],
    'EXISTS k3',
  ],
];

/** With the pattern `k*`, the elements 2, 3 and "" map to the keys k2, k3 and k. */
const weights = ['RPUSH {t}a 3 2 "" 1', 'SET k2 10', 'SET k3 9', 'HSET k f 3 g x'];
const PATTERNS = ['k*', 'k*->f', 'k*->', '*', '#', 'k', 'k*->f->g', '->*', 'x*k'];

const patterns: readonly Case[] = [
  [...weights, ...PATTERNS.flatMap((pattern) => [`SORT {t}a BY ${pattern}`, `SORT {t}a BY ${pattern} DESC LIMIT 0 2`])],
  [...weights, ...PATTERNS.map((pattern) => `SORT {t}a BY ${pattern} ALPHA`)],
  [...weights, ...PATTERNS.map((pattern) => `SORT {t}a GET ${pattern}`), 'SORT_RO {t}a BY k* GET # GET k* GET k*->f'],
  [...weights, 'SORT {t}a GET # GET k* GET k*->f STORE {t}b', 'SORT {t}b BY nosort', 'SORT {t}a BY k* STORE {t}a'],
  [...weights, 'SET k2 x', 'SORT {t}a BY k*', 'SORT {t}a BY k* ALPHA', 'SORT {t}a BY k* STORE {t}b', 'EXISTS {t}b'],
  ['SORT k BY k*', 'SORT k GET k*', 'SORT k GET k* STORE k2', 'SADD k 3 2 1', 'SET k3 0', 'SORT k BY k* GET # GET k*'],
];

const keys: readonly Case[] = [
  ...['GETKEYS', 'GETKEYSANDFLAGS'].map(
    (word): Case =>
      [
        'SORT k',
        'SORT k BY w* STORE k2',
        'SORT k STORE a STORE b',
        'SORT k BY STORE x',
        'SORT k LIMIT STORE a',
        'SORT_RO k STORE a',
      ].map((command) => `COMMAND ${word} ${command}`),
  ),
  [
    'ACL SETUSER u on nopass +@all resetkeys ~k*',
    ...['SORT k STORE k2', 'SORT k STORE x', 'SORT x', 'SINTERCARD 2 k x', 'ZUNIONSTORE k 1 x', 'ZINTER 1 k2'].map(
      (command) => `ACL DRYRUN u ${command}`,
    ),
    'ACL DELUSER u',
  ],
  ...['~k*', '~*', '%R~* ~k*', '%W~* ~k*', '~k* (+sort ~*)', '~k* (+get ~*)'].map(
    (rules): Case => [
      `ACL SETUSER u on nopass +@all resetkeys ${rules}`,
      'RPUSH k 2 3',
      'AUTH u x',
      ...[
        'SORT k',
        'SORT k BY nosort',
        'SORT k BY k*',
        'SORT k GET #',
        'SORT k BY nosort GET k*',
        'SORT_RO k BY k* foo',
      ],
      'ACL DELUSER u',
    ],
  ),
];

const inOneStep: readonly Case[] = [
  ['MULTI', ...weights, 'SORT {t}a BY k* GET #', 'SORT {t}a BY k* GET k* STORE {t}b', 'SORT {t}b BY nosort', 'EXEC'],
  [
    'SADD k 10 9 1',
    ...['nosort', 'nosort DESC', 'nosort GET #'].map(
      (order) =>
        `EVAL "return redis.call('SORT', KEYS[1], 'BY', ${order.replace(/\S+/g, "'$&'").replaceAll(' ', ', ')})" 1 k`,
    ),
  ],
  [...weights, `EVAL "return redis.call('SORT', KEYS[1], 'BY', 'k*', 'GET', 'k*->f')" 1 {t}a`],
];

export const sortFamilies: readonly CaseFamily[] = [
  { name: 'SORT', cases: orders },
  { name: 'SORT with patterns', cases: patterns },
  { name: 'the keys of SORT', cases: keys },
  { name: 'SORT in transactions and scripts', cases: inOneStep },
];
