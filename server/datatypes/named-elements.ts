/** Which elements commands look at. Where these are few of a million, nobody has to read the rest. */

import { binaryText } from '../../cluster/bytes/short-bytes.js';
import type { Need } from '../../cluster/collections/key-command.js';
import { ARRAY_CURSOR } from '../../cluster/versioning/collection.js';
import { INDEX_MAX, nameOfIndex, parseIndex } from './array-names.js';

/** They read the elements that their arguments name. Some arguments are no names, which does no harm. */
const LOOKS: ReadonlySet<string> = new Set([
  ...['sismember', 'smismember', 'zscore', 'zmscore', 'geodist', 'geohash', 'geopos'],
  ...['hget', 'hmget', 'hexists', 'hstrlen', 'httl', 'hpttl', 'hexpiretime', 'hpexpiretime'],
]);
/** The others may also write them, and look at how many there are. */
const BY_NAME: ReadonlySet<string> = new Set([
  ...LOOKS,
  ...['sadd', 'srem', 'scard', 'zadd', 'zincrby', 'zrem', 'zcard', 'geoadd'],
  ...['hsetnx', 'hdel', 'hlen', 'hincrby', 'hincrbyfloat', 'hgetex', 'hsetex', 'hgetdel'],
  ...['hexpire', 'hpexpire', 'hexpireat', 'hpexpireat', 'hpersist'],
]);
/** Every other argument is a value, which may be long. */
const PAIRS: ReadonlySet<string> = new Set(['hset', 'hmset']);

const indexesIn = (words: readonly Buffer[]): bigint[] => words.flatMap((word) => parseIndex(word) ?? []);

/** The indexes at which commands on arrays look, from what follows the key. */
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

/** Which elements a command needs. `command` is its name in lower case, and `args` start with the name and the key. */
export function elementsNeeded(command: string, args: readonly Buffer[]): Need {
  const indexes = BY_INDEX.get(command)?.(args.slice(2));
  if (indexes !== undefined) {
    // The cursor must not be counted as an element.
    const names = [ARRAY_CURSOR, ...indexes.filter((index) => index <= INDEX_MAX).map(nameOfIndex)];
    return { kind: 'names', names, isLookup: false };
  }
  const step = PAIRS.has(command) ? 2 : 1;
  if (step === 1 && !BY_NAME.has(command)) return ANY;
  const names: string[] = [];
  for (let at = 2; at < args.length; at += step) names.push(binaryText(args[at]));
  return { kind: 'names', names, isLookup: LOOKS.has(command) };
}

/** Whether a command looks at no other elements than it names. */
export function goesByNames(command: string): boolean {
  return BY_NAME.has(command) || PAIRS.has(command) || BY_INDEX.has(command);
}

const ADDS: ReadonlySet<string> = new Set(['sadd', 'lpush', 'rpush', 'arset', 'armset', ...PAIRS]);
const NUMBER = /^[-+]?(?:[\d.]|inf)/i;

/** Whether a command adds elements without looking at any: it merges with whatever other nodes hold. `args`: as above. */
export function onlyAdds(command: string, args: readonly Buffer[]): boolean {
  const first = args[2]?.toString('latin1') ?? '';
  // With options they depend on what is there.
  if (command === 'zadd') return NUMBER.test(first);
  return command === 'xadd' ? first === '*' : ADDS.has(command);
}
