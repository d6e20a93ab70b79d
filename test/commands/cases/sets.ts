import { type Case, type CaseFamily, NUMBERS } from '../case.js';

const BINARY = '"\\x00\\xff\\r\\n"';
/** Integers up to the 64-bit limits, which Redis keeps sorted in an intset. */
const INTEGERS = ['10', '9', '-1', '0', '-20', '9223372036854775807', '-9223372036854775808', '9223372036854775806'];
const COMBINED = ['SINTER', 'SUNION', 'SDIFF'];
const MANY = Array.from({ length: 600 }, (_, index) => (index * 7) % 600);

const members: readonly Case[] = [
  ['SADD', 'SADD k', 'SREM k', 'SMEMBERS', 'SMEMBERS k k2', 'SISMEMBER k', 'SISMEMBER k a b', 'SMISMEMBER k', 'SCARD'],
  ['SADD k a', 'SADD k a', 'SMEMBERS k', 'SCARD k', 'TTL k', 'sadd k a b a c', 'SCARD k', 'SMEMBERS k'],
  ['SREM k a', 'SADD k a b 1', 'SREM k a a x', 'SREM k b 1 c', 'EXISTS k', 'SMEMBERS k', 'SCARD k', 'SADD k 1 b'],
  [`SADD k ${BINARY}`, 'SADD k ""', `SISMEMBER k ${BINARY}`, 'SISMEMBER k ""', 'SREM k ""', 'SMEMBERS k'],
  [
    `SADD k ${INTEGERS.join(' ')}`,
    'SMEMBERS k',
    'SREM k 9 0',
    'SMEMBERS k',
    'SADD k 9223372036854775808',
    'SMEMBERS k',
  ],
  ...NUMBERS.map((number): Case => [`SADD k ${number}`, 'SMEMBERS k', `SISMEMBER k ${number}`, 'SISMEMBER k 0']),
  [`SADD k ${MANY.slice(0, 512).join(' ')}`, 'SMEMBERS k', `SADD k ${MANY.join(' ')}`, 'SCARD k', 'SMEMBERS k'],
  ['SMISMEMBER k a b', 'SADD k a 1', 'SMISMEMBER k a b 1 a', 'SISMEMBER k a', 'SISMEMBER k b', 'SISMEMBER k2 a'],
  ['SADD k a', 'EXPIREAT k 4102444800', 'SADD k b', 'SREM k a', 'EXPIRETIME k', 'SREM k b', 'SADD k c', 'EXPIRETIME k'],
  [
    'SET k v',
    ...['SADD k a', 'SREM k a', 'SMEMBERS k', 'SISMEMBER k a', 'SMISMEMBER k a', 'SCARD k', 'SADD k', 'GET k'],
    ...['SPOP k', 'SPOP k 1', 'SPOP k x', 'SRANDMEMBER k', 'SRANDMEMBER k 1', 'SRANDMEMBER k x', 'SMOVE k k2 a'],
  ],
  ['SADD k a', 'SET k v', 'SMEMBERS k', 'GET k', 'DEL k', 'SADD k b', 'SMEMBERS k'],
];

const draws: readonly Case[] = [
  ['SPOP', 'SPOP k 1 2', 'SPOP k', 'SPOP k 0', 'SPOP k 1', 'SRANDMEMBER', 'SRANDMEMBER k', 'SRANDMEMBER k 5'],
  ['SADD k a', 'SRANDMEMBER k', 'SRANDMEMBER k -3', 'SRANDMEMBER k 1 2', 'SPOP k', 'SPOP k', 'EXISTS k'],
  ['SADD k 3 1 2', 'SRANDMEMBER k 3', 'SRANDMEMBER k 9', 'SRANDMEMBER k 0', 'SPOP k 0', 'SPOP k 3', 'EXISTS k'],
  [
    'SADD k 1',
    // Skip huge negative counts: both servers would try to return that many members.
    ...NUMBERS.filter((number) => !/^-\d{10}/.test(number)).map((number) => `SRANDMEMBER k ${number}`),
    'SRANDMEMBER k -9223372036854775808',
    'SRANDMEMBER k -9223372036854775809',
  ],
  ...NUMBERS.map((number): Case => ['SADD k 2 1', `SPOP k ${number === '1' ? '2' : number}`, 'SMEMBERS k']),
];

const moves: readonly Case[] = [
  ['SMOVE', 'SMOVE k k2', 'SMOVE k k2 a b', 'SMOVE k k2 a', 'SADD k a 1', 'SMOVE k k2 x', 'EXISTS k2'],
  ['SADD k a 1', 'SMOVE k k2 1', 'SMEMBERS k', 'SMEMBERS k2', 'SMOVE k k2 a', 'EXISTS k', 'SMEMBERS k2'],
  ['SADD k 1 2', 'SMOVE k k 1', 'SMOVE k k 3', 'SMEMBERS k', 'SADD k2 1', 'SMOVE k k2 1', 'SMEMBERS k2', 'SMEMBERS k'],
  ['SET k v', 'SMOVE k2 k a', 'SADD k2 a', 'SMOVE k2 k a', 'SMOVE k2 k x', 'SMOVE k k2 a', 'SMOVE k k a', 'GET k'],
  [`SADD k ${BINARY}`, `SMOVE k k2 ${BINARY}`, 'SMEMBERS k2'],
];

const combinations: readonly Case[] = [
  [...COMBINED, ...COMBINED.flatMap((name) => [`${name}STORE`, `${name}STORE k`, `${name} k`, `${name} k k2`])],
  ...COMBINED.map(
    (name): Case => [
      'SADD k 5 1 3 4',
      'SADD k2 4 3 9',
      'SADD k3 7 3',
      ...[`${name} k`, `${name} k k2`, `${name} k2 k`, `${name} k k2 k3`, `${name} k {t}a`, `${name} {t}a k`],
      ...[
        `${name} k k`,
        `${name} k k2 k`,
        `${name}STORE {t}b k k2`,
        'SMEMBERS {t}b',
        `${name}STORE k k k3`,
        'SMEMBERS k',
      ],
      ...[`${name}STORE k k k`, 'EXISTS k', `${name}STORE k {t}a`, 'EXISTS k'],
    ],
  ),
  ...COMBINED.map(
    (name): Case => [
      `SADD k a b 1 ${BINARY}`,
      `SADD k2 b 1 c ${BINARY}`,
      ...[`${name} k`, `${name} k k2`, `${name} k2 k`, `${name}STORE k3 k k2`, 'SMEMBERS k3', 'SCARD k3'],
    ],
  ),
  ...COMBINED.map(
    (name): Case => [
      'SET k v',
      'SADD k2 1',
      ...[`${name} k`, `${name} k2 k`, `${name} k3 k`, `${name} k k3`, `${name}STORE k2 k`, `${name}STORE k2 k3 k`],
      ...['SMEMBERS k2', 'EXPIREAT k 4102444800', `${name}STORE k k2`, 'SMEMBERS k', 'TTL k', 'SET k v'],
      ...[`${name}STORE k k3`, 'EXISTS k'],
    ],
  ),
];

const counts: readonly Case[] = [
  ['SINTERCARD', 'SINTERCARD 1', 'SINTERCARD 1 k', 'SINTERCARD 0 k', 'SINTERCARD 2 k', 'SINTERCARD 1 k k2'],
  [
    'SADD k 1 2 3 a',
    'SADD k2 2 3 a b',
    ...[
      'SINTERCARD 1 k',
      'SINTERCARD 2 k k2',
      'SINTERCARD 2 k k3',
      'SINTERCARD 2 k k2 LIMIT',
      'SINTERCARD 2 k k2 FOO 1',
    ],
    ...NUMBERS.flatMap((number) => [`SINTERCARD 2 k k2 LIMIT ${number}`, `SINTERCARD ${number} k`]),
    ...['SINTERCARD 2 k k2 limit 2 LIMIT 0', 'SINTERCARD 2 k k2 LIMIT 1 2', 'SET k3 v', 'SINTERCARD 2 {t}a k3'],
  ],
];

const large: readonly Case[] = [
  [
    `SADD k ${MANY.join(' ')}`,
    'SADD k2 5 7 a',
    ...[
      'SINTER k k2',
      'SINTERCARD 2 k k2',
      'SUNIONSTORE k3 k k2',
      'SCARD k3',
      'SMOVE k k2 9',
      'SMOVE k2 k a',
      'SCARD k',
    ],
    ...['SDIFFSTORE k k3 k2', 'SCARD k', 'SISMEMBER k 8', 'SORT k LIMIT 3 4', 'SORT k BY k* DESC GET # LIMIT 0 3'],
    ...['SORT k ALPHA LIMIT 590 5 STORE {t}a', 'LRANGE {t}a 0 -1', 'SINTERSTORE k k k2', 'EXISTS k', 'SPOP k3 1000'],
    'EXISTS k3',
  ],
  [`HSET k2 f 7 ${MANY.map((field) => `${field} x`).join(' ')}`, 'RPUSH k 2 1', 'SORT k BY k*->f GET k*->f GET k*->9'],
];

const scans: readonly Case[] = [
  [
    'SSCAN',
    'SSCAN k',
    'SSCAN k x',
    'SSCAN k 0',
    'SSCAN k 0 foo',
    'SADD k a',
    'SSCAN k 0',
    'SSCAN k 0 foo',
    'SSCAN k x',
  ],
  [
    'SADD k 3 1 20 10',
    'SSCAN k 0',
    'SSCAN k 0 MATCH 1*',
    'SSCAN k 0 COUNT 1',
    'SSCAN k 0 COUNT 0',
    'SSCAN k 7 COUNT x',
  ],
  ['SET k v', 'SSCAN k 0', 'SSCAN k x', 'SSCAN k 0 foo', 'SSCAN k 0 TYPE set'],
];

const inOneStep: readonly Case[] = [
  [
    'MULTI',
    ...['SADD k 2 1', 'SADD k2 2 3', 'SMOVE k k2 1', 'SUNION k k2', 'SINTERSTORE k3 k k2', 'SMEMBERS k3', 'SPOP k3'],
    ...['SCARD k3', 'SDIFF k2 k', 'SET k v', 'SINTER k k2', 'SADD k 1', 'SRANDMEMBER k2 x', 'SINTERCARD 1 k2'],
    'EXEC',
    'SMEMBERS k2',
  ],
  [
    "EVAL \"redis.call('SADD', KEYS[1], 3, 1) return redis.call('SMEMBERS', KEYS[1])\" 1 k",
    'EVAL "return redis.call(\'SUNIONSTORE\', KEYS[2], KEYS[1], KEYS[1])" 2 k k2',
    'SMEMBERS k2',
    'EVAL "return redis.call(\'SMOVE\', KEYS[1], KEYS[2], 1)" 2 k k3',
    'SMEMBERS k3',
  ],
];

export const setFamilies: readonly CaseFamily[] = [
  { name: 'members of sets', cases: members },
  { name: 'SPOP and SRANDMEMBER', cases: draws },
  { name: 'SMOVE', cases: moves },
  { name: 'SINTER, SUNION and SDIFF', cases: combinations },
  { name: 'SINTERCARD', cases: counts },
  { name: 'large sets', cases: large },
  { name: 'SSCAN', cases: scans },
  { name: 'sets in transactions and scripts', cases: inOneStep },
];
