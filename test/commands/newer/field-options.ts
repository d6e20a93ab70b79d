import type { Case } from '../case.js';
import type { NewerFamily } from './newer-family.js';

const LOOK = ['HEXPIRETIME k FIELDS 3 a b c', 'HMGET k a b c', 'HLEN k'];
const HELD = ['HSET k a 1 b 2', 'HEXPIREAT k 4102444000 FIELDS 1 a'];
/** Each time is in the past or the far future, so nothing expires in the middle of a test. */
const EXPIRIES = ['', 'EXAT 4102444800', 'PXAT 4102444800000', 'exat 1', 'PXAT 1'];
const NAMES = ['HGETEX', 'HSETEX', 'HGETDEL'];

const both: readonly Case[] = [
  ...NAMES.map((name): Case => [name, `${name} k`, `${name} k FIELDS`, `${name} k FIELDS 1`]),
  ...[...EXPIRIES, 'PERSIST'].flatMap((expiry): Case[] => [
    [...HELD, `HGETEX k ${expiry} FIELDS 3 a b c`, ...LOOK, `HGETEX k ${expiry} FIELDS 2 b b`, ...LOOK],
    [`HGETEX k ${expiry} FIELDS 2 a b`, 'EXISTS k'],
  ]),
  ...[...EXPIRIES, 'KEEPTTL'].flatMap((expiry) =>
    ['', 'FNX', 'FXX', 'fxx'].flatMap((condition): Case[] => [
      [...HELD, `HSETEX k ${condition} ${expiry} FIELDS 2 a 3 b 4`, ...LOOK],
      [...HELD, `HSETEX k ${expiry} ${condition} FIELDS 2 a 3 c 4`, ...LOOK],
      [`HSETEX k ${expiry} ${condition} FIELDS 2 c 3 c 4`, ...LOOK, 'EXISTS k'],
    ]),
  ),
  [...HELD, 'HGETDEL k FIELDS 2 a c', ...LOOK, 'HGETDEL k FIELDS 3 b b a', 'EXISTS k', 'HGETDEL k FIELDS 1 a'],
  ['HSETEX k EX 100 FIELDS 1 a 1', 'HTTL k FIELDS 1 a', 'HGETEX k PX 200000 FIELDS 1 a', 'HTTL k FIELDS 1 a'],
  ['SET k v', 'HGETEX k FIELDS 1 a', 'HSETEX k FIELDS 1 a 1', 'HSETEX k FNX FIELDS 1 a 1', 'HGETDEL k FIELDS 1 a'],
  ["EVAL \"return redis.call('hsetex', KEYS[1], 'FIELDS', 1, 'a', 5)\" 1 k", 'HGETALL k'],
  ["EVAL \"return redis.call('hgetdel', KEYS[1], 'FIELDS', 1, 'a')\" 1 k", 'EXISTS k'],
  ['COMMAND INFO hgetdel', 'COMMAND GETKEYS HSETEX k FIELDS 1 a 1', 'COMMAND GETKEYS HGETEX k FIELDS 1 a'],
];

const WRONG = [
  ...['FOO', 'EX', 'EX x', 'EX -1', 'EXAT -1', 'EX 999999999999999', 'PXAT 70368744177664', 'EX 1 EX 2', 'EX 1 PX 1'],
  ...['KEEPTTL', 'PERSIST', 'KEEPTTL KEEPTTL', 'PERSIST PERSIST', 'PERSIST EX 1', 'KEEPTTL EX 1', 'FNX FNX', 'FNX FXX'],
].flatMap((options) => [`HGETEX k ${options} FIELDS 1 a`, `HSETEX k ${options} FIELDS 1 a 1`]);
const COUNTS = ['0', '-1', 'x', '2', '3', '99999999999', '2147483647'].flatMap((count) => [
  ...[`HGETEX k FIELDS ${count} a`, `HSETEX k FIELDS ${count} a 1`, `HSETEX k FIELDS ${count} a 1 b`],
  ...[`HGETDEL k FIELDS ${count} a`, `HGETDEL k FOO ${count} a`],
]);
const BEHIND = ['EX 100', 'EX', 'PERSIST', 'KEEPTTL', 'FXX', 'b', 'b 2', 'FIELDS 1 b', 'FIELDS 1 b 2'].flatMap(
  (more) => [...[`HGETEX k FIELDS 1 a ${more}`, `HSETEX k FIELDS 1 a 1 ${more}`, `HGETDEL k FIELDS 1 a ${more}`]],
);

const ofRedis: readonly Case[] = [
  [...WRONG, ...COUNTS, ...BEHIND],
  [...HELD, ...WRONG, ...COUNTS, ...BEHIND, ...LOOK],
  ['SET k v', ...WRONG, ...COUNTS, ...BEHIND],
  ['COMMAND INFO hgetex hsetex', 'HSETEX k FNX EX 100 FIELDS', 'HSETEX k FNX EX 100 FIELDS 1'],
];

const ofValkey: readonly Case[] = ['NX', 'XX', 'nx FXX', 'XX FNX', 'XX XX', 'XX NX'].flatMap((condition): Case[] => [
  [...HELD, `HSETEX k ${condition} FIELDS 2 a 3 b 4`, ...LOOK],
  [...HELD, `HSETEX k ${condition} FIELDS 1 c 4`, ...LOOK],
  [`HSETEX k EXAT 4102444800 ${condition} FIELDS 1 c 4`, ...LOOK],
]);

/** HGETEX, HSETEX and HGETDEL: in Redis since 8.0, in Valkey since 9.0 and 9.1. */
export const fieldOptionFamilies: readonly NewerFamily[] = [
  { name: 'fields with options', like: ['redis', 'valkey'], cases: both },
  { name: 'fields with wrong options', like: ['redis'], cases: ofRedis },
  { name: 'fields with conditions about the key', like: ['valkey'], cases: ofValkey },
];
