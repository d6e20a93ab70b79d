import { type Case, type CaseFamily, NUMBERS } from '../case.js';

const BINARY = '"\\x00\\xff\\r\\n"';
const WITHOUT_ARGUMENTS = [
  ...['HSET', 'HMSET', 'HSETNX', 'HGET', 'HMGET', 'HDEL', 'HEXISTS', 'HGETALL', 'HKEYS', 'HVALS', 'HLEN', 'HSTRLEN'],
  ...['HINCRBY', 'HINCRBYFLOAT', 'HRANDFIELD', 'HSCAN'],
];
/** A minimal valid call of each hash command. */
const EACH = [
  ...['HSET k a 1', 'HMSET k a 1', 'HSETNX k a 1', 'HGET k a', 'HMGET k a b', 'HDEL k a', 'HEXISTS k a', 'HGETALL k'],
  ...['HKEYS k', 'HVALS k', 'HLEN k', 'HSTRLEN k a', 'HINCRBY k a 1', 'HINCRBYFLOAT k a 1', 'HSCAN k 0'],
  ...['HRANDFIELD k', 'HRANDFIELD k 1', 'HRANDFIELD k 1 WITHVALUES'],
];
/** Invalid calls. Some of their errors take precedence over WRONGTYPE, others do not. */
const WRONG = [
  ...['HSET k a', 'HSET k a 1 b', 'HMSET k a 1 b', 'HINCRBY k a x', 'HINCRBYFLOAT k a x', 'HINCRBYFLOAT k a inf'],
  ...['HRANDFIELD k x', 'HRANDFIELD k 1 x', 'HRANDFIELD k 1 WITHVALUES x', 'HSCAN k x', 'HSCAN k 0 x', 'HSCAN k 0 x y'],
  ...['HSCAN k 0 COUNT 0', 'HSCAN k 0 COUNT x', 'HSCAN k 0 TYPE hash', 'HSCAN k 0 MATCH'],
];
const ALL = ['HGETALL k', 'HKEYS k', 'HVALS k', 'HLEN k'];

const fields: readonly Case[] = [
  [...WITHOUT_ARGUMENTS, ...WITHOUT_ARGUMENTS.map((name) => `${name} k`)],
  ...EACH.map((command): Case => [command, command, `${command} x`, 'HGETALL k', 'EXISTS k', 'TTL k']),
  WRONG,
  ['HSET k a 1', ...WRONG, ...EACH],
  ['SET k v', ...WRONG, ...EACH, 'GET k'],
  ['HSET k a 1 b 2 a 3', ...ALL, 'HSET k c 4 b 5', ...ALL, 'HDEL k a a x', ...ALL, 'HSET k a 6', ...ALL],
  ['HMGET k a b', 'HMSET k a 1 b ""', 'HMGET k a x b a', 'HSTRLEN k b', 'HSTRLEN k x', 'HEXISTS k b', 'HEXISTS k x'],
  ['HSETNX k a 1', 'HSETNX k a 2', 'HSETNX k b 3', 'HGETALL k', 'HDEL k a b', 'EXISTS k', 'HGETALL k', 'HSETNX k a 4'],
  [`HSET k ${BINARY} ${BINARY} "" ""`, ...ALL, `HGET k ${BINARY}`, 'HGET k ""', `HDEL k ${BINARY}`, 'HGETALL k'],
  ['HSET k a 1', 'EXPIREAT k 4102444800', 'HSET k b 2', 'HDEL k a', 'EXPIRETIME k', 'HDEL k b', 'HSET k c 3', 'TTL k'],
  ['HSET k a 1', 'SET k v', 'HGETALL k', 'DEL k', 'HSET k b 2', 'HGETALL k'],
  ['MULTI', 'HSET k a 1 b 2', 'HINCRBY k a 5', 'HGETALL k', 'HSET k c', 'HDEL k a b', 'HLEN k', 'EXEC', 'EXISTS k'],
  [
    "EVAL \"redis.call('hset', KEYS[1], 'a', 1) return redis.call('hgetall', KEYS[1])\" 1 k",
    "EVAL \"return redis.call('hincrbyfloat', KEYS[1], 'a', '0.5')\" 1 k",
    'EVAL "return redis.call(\'hscan\', KEYS[1], 0)" 1 k',
  ],
  [`HSET k ${Array.from({ length: 1_000 }, (_, index) => `f${index} ${index}`).join(' ')}`, 'HLEN k', 'HGET k f999'],
];

const numbers: readonly Case[] = [
  ...NUMBERS.map((by): Case => [`HINCRBY k a ${by}`, 'HSET k a -2', `HINCRBY k a ${by}`, 'HGET k a']),
  ...NUMBERS.map((value): Case => [`HSET k a ${value}`, 'HINCRBY k a 1', 'HINCRBY k a -2', 'HGET k a']),
  ...[
    '0.1',
    '-0.1',
    '1e3',
    '.5',
    '5.',
    '+1',
    '0x',
    '0x1.8',
    'nan',
    'abc',
    '""',
    '" 1"',
    '"1 "',
    'inf',
    '-inf',
    '3.0',
  ].map(
    (value): Case => [
      ...[`HINCRBYFLOAT k a ${value}`, `HINCRBYFLOAT k a ${value}`, 'HGET k a'],
      ...[`HSET k a ${value}`, 'HINCRBYFLOAT k a 1', 'HINCRBYFLOAT k a -0.25', 'HGET k a', 'HINCRBY k a 1'],
    ],
  ),
  ['HSET k a 10.50', 'HINCRBYFLOAT k a 0.1', 'HINCRBYFLOAT k a -5', 'HSET k a 5.0e3', 'HINCRBYFLOAT k a 2.0e2'],
];

const scans: readonly Case[] = [
  [
    'HSET k a 1 b 2 ab 3 "" 4',
    'HSCAN k 0',
    'HSCAN k 0 COUNT 1',
    'HSCAN k 17',
    'HSCAN k 0 MATCH a*',
    'HSCAN k 0 MATCH ""',
  ],
  ['HSET k a 1', 'HSCAN k 0 MATCH [a COUNT 5', 'HSCAN k 0 match x count 100', 'HSCAN k 0 MATCH * MATCH b'],
  ...NUMBERS.map(
    (number): Case => [`HSCAN k ${number}`, 'HSET k a 1', `HSCAN k ${number}`, `HSCAN k 0 COUNT ${number}`],
  ),
];

const draws: readonly Case[] = [
  ['HSET k a 1', 'HRANDFIELD k', 'HRANDFIELD k -3', 'HRANDFIELD k -2 WITHVALUES', 'HRANDFIELD k 1 withvalues'],
  ['HSET k b 2 a 1', 'HRANDFIELD k 2', 'HRANDFIELD k 9 WITHVALUES', 'HRANDFIELD k 0', 'HRANDFIELD k 0 WITHVALUES'],
  [
    'HSET k a 1',
    // Skip huge negative counts: both servers would try to return that many fields.
    ...NUMBERS.filter((number) => !/^-\d{10}/.test(number)).flatMap((number) => [
      `HRANDFIELD k ${number}`,
      `HRANDFIELD k ${number} WITHVALUES`,
    ]),
    ...['HRANDFIELD k -9223372036854775808', 'HRANDFIELD k -9223372036854775807 WITHVALUES'],
  ],
];

export const hashFamilies: readonly CaseFamily[] = [
  { name: 'fields of hashes', cases: fields },
  { name: 'numbers in hashes', cases: numbers },
  { name: 'random fields of hashes', cases: draws },
  { name: 'scans of hashes', cases: scans },
];
