/** Which elements commands look at. Where these are few of a million, nobody has to read the rest. */
import { ARRAY_CURSOR } from '../../cluster/version/collection.js';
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

/** `args`: with the command's name and the key. Undefined: it may look at all elements. */
export function namesLookedAt(args: readonly Buffer[]): readonly string[] | undefined {
  const command = args[0]?.toString('latin1').toLowerCase() ?? '';
  const indexes = BY_INDEX.get(command)?.(args.slice(2));
  // The cursor must not be counted as an element.
  if (indexes !== undefined) return [ARRAY_CURSOR, ...indexes.filter((index) => index <= INDEX_MAX).map(nameOfIndex)];
  const isOfPairs = PAIRS.has(command);
  if (!isOfPairs && !BY_NAME.has(command)) return undefined;
  return args.slice(2).flatMap((word, at) => (isOfPairs && at % 2 === 1 ? [] : [word.toString('latin1')]));
}

/** Whether a command, by its name in lower case, looks at no other elements than it names. */
export function goesByNames(command: string): boolean {
  return BY_NAME.has(command) || PAIRS.has(command) || BY_INDEX.has(command);
}

/** Whether a command only reads the elements that it names, and does not count any. `args`: as above. */
export function onlyLooks(args: readonly Buffer[]): boolean {
  return LOOKS.has(args[0]?.toString('latin1').toLowerCase() ?? '');
}

const ADDS: ReadonlySet<string> = new Set(['sadd', 'lpush', 'rpush', 'arset', 'armset', ...PAIRS]);
const NUMBER = /^[-+]?(?:[\d.]|inf)/i;

/** Whether a command adds elements without looking at any: it merges with whatever other nodes hold. `args`: as above. */
export function onlyAdds(args: readonly Buffer[]): boolean {
  const command = args[0]?.toString('latin1').toLowerCase() ?? '';
  const first = args[2]?.toString('latin1') ?? '';
  // With options they depend on what is there.
  if (command === 'zadd') return NUMBER.test(first);
  return command === 'xadd' ? first === '*' : ADDS.has(command);
}
