import type { Case } from '../case.js';
import type { NewerFamily } from './newer-family.js';

const LOOK = ['GET k', 'EXPIRETIME k'];
const HELD = 'SET k old EXAT 4102444000';
const OPTIONS = ['', 'GET', 'KEEPTTL', 'EXAT 4102444800', 'GET KEEPTTL', 'PXAT 1'];

const compared: readonly Case[] = [
  ...['old', 'other', '""'].flatMap((value) =>
    OPTIONS.flatMap((options): Case[] => [
      [HELD, `SET k new IFEQ ${value} ${options}`, ...LOOK],
      [`SET k new ${options} IFEQ ${value}`, ...LOOK],
      ['HSET k a 1', `SET k new IFEQ ${value} ${options}`, 'TYPE k'],
    ]),
  ),
  [
    HELD,
    'SET k new IFEQ',
    'SET k new IFEQ old NX IFEQ',
    'SET k new NX IFEQ old',
    'SET k a IFEQ old EX 1 KEEPTTL',
    ...LOOK,
  ],
  ['INCR k', 'SET k 5 IFEQ 1', 'INCR k', 'SET k 7 IFEQ 6', 'GET k'],
  ["EVAL \"return redis.call('set', KEYS[1], 'b', 'IFEQ', 'a')\" 1 k", 'SET k a', 'set k b ifeq a', 'GET k'],
];

const ofRedis: readonly Case[] = [
  ...['old', 'other'].flatMap((value) =>
    OPTIONS.flatMap((options): Case[] => [
      [HELD, `SET k new IFNE ${value} ${options}`, ...LOOK],
      [`SET k new ${options} IFNE ${value}`, ...LOOK],
    ]),
  ),
  ...['IFDEQ', 'IFDNE'].flatMap((word) =>
    ['0f3ca07a8cc8bf40', '0000000000000000', 'abc', '""', 'zzzzzzzzzzzzzzzz'].flatMap((digest): Case[] => [
      [HELD, 'DIGEST k', `SET k new ${word} ${digest}`, ...LOOK, `DELEX k ${word} ${digest}`, 'EXISTS k'],
      [`SET k new ${word} ${digest}`, ...LOOK, 'DEL k', `DELEX k ${word} ${digest}`],
      ['HSET k a 1', `SET k new ${word} ${digest}`, `DELEX k ${word} ${digest}`, 'TYPE k'],
    ]),
  ),
  [HELD, 'SET k a IFEQ old IFNE old', 'SET k a IFEQ other IFEQ old', ...LOOK, 'SET k a IFNE b IFDNE c'],
  ['DELEX', 'DELEX k', 'DELEX k a', 'DELEX k a b c', 'DELEX k IFEQ a', 'DELEX k IFNE a'],
  [HELD, 'DELEX k a', 'DELEX k FOO a', 'DELEX k IFEQ other', 'DELEX k ifeq old', 'EXISTS k', HELD, 'DELEX k IFNE old'],
  [HELD, 'DELEX k IFNE other', 'EXISTS k', HELD, 'DELEX k', 'EXISTS k', 'RPUSH k a', 'DELEX k IFNE a', 'DELEX k'],
  ['DIGEST', 'DIGEST k k2', 'DIGEST k', 'SET k ""', 'DIGEST k', 'RPUSH k2 a', 'DIGEST k2', 'INCR k3', 'DIGEST k3'],
  ...[1, 8, 16, 17, 100, 200, 1_000, 5_000].map((length): Case => [`SET k ${'abc'.repeat(length)}`, 'DIGEST k']),
  ['COMMAND INFO digest', 'COMMAND GETKEYS DELEX k IFEQ a'],
  ['SET k v', 'SET k v IFEQ a', 'SET k v GET', 'SET k v IFDNE a GET', 'DELEX k', 'DELEX k IFEQ a'].map(
    (line) => `COMMAND GETKEYSANDFLAGS ${line}`,
  ),
];

const ofValkey: readonly Case[] = [
  ['DELIFEQ', 'DELIFEQ k', 'DELIFEQ k a b', 'DELIFEQ k a', HELD, 'DELIFEQ k other', 'delifeq k old', 'EXISTS k'],
  ['RPUSH k a', 'DELIFEQ k a', 'INCR k2', 'DELIFEQ k2 1', 'DELIFEQ k2 1', 'COMMAND INFO delifeq'],
];

const EXPIRIES = ['', 'EXAT 4102444800', 'PXAT 4102444800000', 'KEEPTTL', 'PXAT 1'];
const together: readonly Case[] = [
  ...EXPIRIES.flatMap((expiry) =>
    ['', 'NX', 'XX', 'xx XX'].flatMap((condition): Case[] => [
      [HELD, `MSETEX 2 k a k2 b ${condition} ${expiry}`, ...LOOK, 'GET k2', 'EXPIRETIME k2'],
      [HELD, 'HSET k2 a 1', `MSETEX 2 k a k2 b ${expiry} ${condition}`, ...LOOK, 'TYPE k2'],
      [`MSETEX 2 k a k b ${expiry} ${condition}`, ...LOOK],
    ]),
  ),
  ['MSETEX', 'MSETEX 1 k', 'MSETEX 2 k a k2 b NX XX', 'MSETEX 1 k a EX', 'MSETEX 1 k a EX x', 'MSETEX 1 k a EX 0'],
  ['MSETEX 1 k a GET', 'MSETEX 1 k a k2 b', 'MSETEX 1 k a EX 1 PX 1', 'MSETEX 1 k a EX 1 KEEPTTL', 'EXISTS k'],
  ["EVAL \"return redis.call('msetex', 2, KEYS[1], 'a', KEYS[2], 'b')\" 2 {t}a {t}b", 'MGET {t}a {t}b'],
  ['COMMAND INFO msetex', 'COMMAND GETKEYS MSETEX 2 k a k2 b NX', 'COMMAND GETKEYSANDFLAGS MSETEX 1 k a'],
];
const wronglyTogether: readonly Case[] = [
  ['0', '-1', 'x', '2', '3', '2147483648', '9223372036854775808'].map((count) => `MSETEX ${count} k a`),
  ['MSETEX 2 k a b', 'MSETEX 2 k a k2 b c', 'EXISTS k'],
];

/** Options for `INCREX k`, each tested against several initial values. */
const ADDING = [
  ...['', 'BYINT 5', 'BYINT -5', 'BYINT 0', 'BYINT x', 'BYINT 1.5', 'BYINT 9223372036854775807', 'BYINT'],
  ...['BYFLOAT 1.5', 'BYFLOAT -0.25', 'BYFLOAT x', 'BYFLOAT inf', 'BYINT 1 BYINT 2', 'BYINT 1 BYFLOAT 2', 'foo'],
  ...['UBOUND 12 BYINT 5', 'UBOUND 12 BYINT 5 SATURATE', 'LBOUND 50 BYINT -1 SATURATE', 'LBOUND 50', 'UBOUND x'],
  ...['UBOUND 1 LBOUND 2', 'BYFLOAT 3 UBOUND 11.5', 'BYFLOAT 3 UBOUND 11.5 SATURATE', 'BYFLOAT 1 LBOUND x', 'SATURATE'],
  ...['BYFLOAT 1 UBOUND inf', 'BYFLOAT 1 LBOUND -inf', 'LBOUND 1.5', 'SATURATE SATURATE', 'UBOUND 1 UBOUND 2'],
  ...['EXAT 4102444800', 'PXAT 4102444800000', 'ENX EXAT 4102444800', 'PERSIST', 'ENX', 'PERSIST ENX', 'PXAT 1'],
  ...['EX 0', 'EX x', 'EX', 'EX 1 PX 1', 'PERSIST EX 1', 'UBOUND 1 EXAT 4102444800', 'EXAT 4102444800 BYFLOAT 0.5'],
];
const increased: readonly Case[] = [
  ...ADDING.flatMap((options): Case[] => [
    [`INCREX k ${options}`, ...LOOK, `INCREX k ${options}`, ...LOOK],
    ['SET k 10', `INCREX k ${options}`, ...LOOK],
    ['SET k 10.5 EXAT 4102444000', `INCREX k ${options}`, ...LOOK],
    ['SET k 10 EXAT 4102444000', 'INCR k', `INCREX k ${options}`, ...LOOK, 'INCR k', ...LOOK],
  ]),
  ['SET k abc', 'INCREX k', 'INCREX k BYFLOAT 1', 'RPUSH k2 a', 'INCREX k2', 'INCREX k2 BYINT x', 'INCREX'],
  ['SET k 9223372036854775807', 'INCREX k', 'INCREX k SATURATE', 'INCREX k BYINT -9223372036854775808'],
  ["EVAL \"return redis.call('increx', KEYS[1], 'BYINT', 3)\" 1 k", 'GET k', 'COMMAND INFO increx'],
];

/** String commands and options added after Redis 7.0. */
export const stringFamilies: readonly NewerFamily[] = [
  { name: 'strings written if they are as expected', like: ['redis', 'valkey'], cases: compared },
  { name: 'strings compared as in Redis', like: ['redis'], cases: ofRedis },
  { name: 'DELIFEQ', like: ['valkey'], cases: ofValkey },
  { name: 'MSETEX', like: ['redis', 'valkey'], cases: together },
  { name: 'MSETEX with wrong counts', like: ['redis'], cases: wronglyTogether },
  { name: 'INCREX', like: ['redis'], cases: increased },
];
