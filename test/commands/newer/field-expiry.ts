import type { Case } from '../case.js';
import type { NewerFamily } from './newer-family.js';

const SETTERS = ['HEXPIRE', 'HPEXPIRE', 'HEXPIREAT', 'HPEXPIREAT'];
const READERS = ['HTTL', 'HPTTL', 'HEXPIRETIME', 'HPEXPIRETIME', 'HPERSIST'];
const FAR: Readonly<Record<string, string>> = { HEXPIREAT: '4102444800', HPEXPIREAT: '4102444800000' };
const ENDS = ['HEXPIRETIME k FIELDS 3 a b x', 'HGETALL k'];

const fields: readonly Case[] = [
  ...SETTERS.map((name): Case => [name, `${name} k`, `${name} k 1`, `${name} k 1 FIELDS`, `${name} k 1 FIELDS 1`]),
  ...READERS.map((name): Case => [name, `${name} k`, `${name} k FIELDS`, `${name} k FIELDS 1`, `${name} k FIELDS 1 a`]),
  ...READERS.map((name): Case => ['HSET k a 1 b 2', `${name} k FIELDS 3 a b x`, ...ENDS]),
  ...Object.entries(FAR).flatMap(([name, far]) =>
    ['', 'NX', 'XX', 'GT', 'LT'].map(
      (condition): Case => [
        ...['HSET k a 1 b 2', 'HEXPIREAT k 4102444000 FIELDS 1 b'],
        ...[`${name} k ${far} ${condition} FIELDS 3 a b x`, ...ENDS, 'HPERSIST k FIELDS 2 a b', ...ENDS],
      ],
    ),
  ),
  ...SETTERS.map(
    (name): Case => ['HSET k a 1 b 2', `${name} k 0 FIELDS 1 a`, ...ENDS, `${name} k 0 FIELDS 1 b`, 'EXISTS k'],
  ),
  ['SET k v', 'HEXPIRE k 100 FIELDS 1 a', 'HTTL k FIELDS 1 a', 'HPERSIST k FIELDS 1 a'],
];

/** Hash field expiry: in Redis since 7.4, in Valkey since 9.0. */
export const fieldExpiryFamilies: readonly NewerFamily[] = [
  { name: 'fields that expire', like: ['redis', 'valkey'], cases: fields },
];
