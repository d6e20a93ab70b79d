/** Determines which elements a command accesses, so that only those are loaded from a large collection. */

import { binaryText } from '../../cluster/bytes/short-bytes.js';
import type { Need } from '../../cluster/collections/key-command.js';
import { ARRAY_CURSOR } from '../../cluster/types/array.js';
import { INDEX_MAX, nameOfIndex, parseIndex } from '../types/array/names.js';

/** Read-only commands whose arguments name elements. Treating their other arguments as names too is harmless. */
const LOOKUPS: ReadonlySet<string> = new Set([
  ...['sismember', 'smismember', 'zscore', 'zmscore', 'geodist', 'geohash', 'geopos'],
  ...['hget', 'hmget', 'hexists', 'hstrlen', 'httl', 'hpttl', 'hexpiretime', 'hpexpiretime'],
]);
/** All commands whose arguments name elements, including those that write them or need the element count. */
const BY_NAME: ReadonlySet<string> = new Set([
  ...LOOKUPS,
  ...['sadd', 'srem', 'scard', 'zadd', 'zincrby', 'zrem', 'zcard', 'geoadd'],
  ...['hsetnx', 'hdel', 'hlen', 'hincrby', 'hincrbyfloat', 'hgetex', 'hsetex', 'hgetdel'],
  ...['hexpire', 'hpexpire', 'hexpireat', 'hpexpireat', 'hpersist'],
]);
/** Commands with name-value pairs. The values may be large and are skipped. */
const PAIRS: ReadonlySet<string> = new Set(['hset', 'hmset']);
/** Commands that select members of a sorted set by score or rank. */
const RANGES: ReadonlySet<string> = new Set([
  ...['zrange', 'zrevrange', 'zrangebyscore', 'zrevrangebyscore', 'zrangebylex', 'zrevrangebylex'],
  ...['zcount', 'zlexcount', 'zremrangebyrank', 'zremrangebyscore', 'zremrangebylex', 'zpopmin', 'zpopmax', 'zmpop'],
  ...['georadius', 'georadius_ro'],
]);
/** Like `RANGES`, but their arguments also name members. */
const RANKS: ReadonlySet<string> = new Set([
  'zrank',
  'zrevrank',
  'geosearch',
  'georadiusbymember',
  'georadiusbymember_ro',
]);

const indexesIn = (words: readonly Buffer[]): bigint[] => words.flatMap((word) => parseIndex(word) ?? []);

/** For each array command, extracts the accessed indexes from the arguments after the key. */
const BY_INDEX = new Map<string, (words: readonly Buffer[]) => readonly bigint[]>([
  ['arget', indexesIn],
  ['armget', indexesIn],
  ['ardel', indexesIn],
  ['armset', (words) => indexesIn(words.filter((_word, at) => at % 2 === 0))],
  [
    'arset',
    (words) => indexesIn(words.slice(0, 1)).flatMap((first) => words.slice(1).map((_, at) => first + BigInt(at))),
  ],
  ['arcount', () => []],
  ['arnext', () => []],
  ['arseek', () => []],
]);

const ANY: Need = { kind: 'any' };
const ORDER: Need = { kind: 'order', names: [] };

/** Which elements a command needs. `command` is its name in lower case, and `args` start with the name and the key. */
export function elementsNeeded(command: string, args: readonly Buffer[]): Need {
  const indexes = BY_INDEX.get(command)?.(args.slice(2));
  if (indexes !== undefined) {
    // Also load the insert cursor, so that it can be excluded from the element count.
    const names = [ARRAY_CURSOR, ...indexes.filter((index) => index <= INDEX_MAX).map(nameOfIndex)];
    return { kind: 'names', names, isLookup: false };
  }
  if (RANGES.has(command)) return ORDER;
  if (RANKS.has(command)) return { kind: 'order', names: args.slice(2).map((word) => binaryText(word)) };
  const step = PAIRS.has(command) ? 2 : 1;
  if (step === 1 && !BY_NAME.has(command)) return ANY;
  const names: string[] = [];
  for (let at = 2; at < args.length; at += step) names.push(binaryText(args[at]));
  return { kind: 'names', names, isLookup: LOOKUPS.has(command) };
}

/** Whether a command accesses only the elements named in its arguments. */
export function accessesByName(command: string): boolean {
  return BY_NAME.has(command) || PAIRS.has(command) || BY_INDEX.has(command);
}

export function accessesByOrder(command: string): boolean {
  return RANGES.has(command) || RANKS.has(command);
}

const ADDS: ReadonlySet<string> = new Set(['sadd', 'lpush', 'rpush', 'arset', 'armset', ...PAIRS]);
const NUMBER = /^[-+]?(?:[\d.]|inf)/i;

/**
 * Whether a command only adds elements without reading any, so that it merges with any state on other nodes. `args`
 * starts with the command name and key.
 */
export function onlyAdds(command: string, args: readonly Buffer[]): boolean {
  const first = args[2]?.toString('latin1') ?? '';
  // With options, `ZADD` and `XADD` depend on the existing elements.
  if (command === 'zadd') return NUMBER.test(first);
  return command === 'xadd' ? first === '*' : ADDS.has(command);
}
