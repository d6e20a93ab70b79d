/**
 * Commands for `differential-workload.ts`. They cover every data type, and their replies involve no randomness or
 * unspecified ordering.
 */
import type { Prng } from '../../../test/simulation/world/prng.js';

export type CommandArgs = readonly (string | number)[];

/** `key` and `other` have the same type. `a` and `b` are roughly within the range of elements added by `fill`. */
type CommandFactory = (key: string, other: string, a: number, b: number) => CommandArgs;

export interface KeyType {
  /** Returns the commands that add `elements` to the key. */
  readonly fill: (key: string, elements: readonly number[]) => readonly CommandArgs[];
  readonly commands: readonly CommandFactory[];
  /** Returns a command that reads the whole value in a deterministic order. */
  readonly readAll: (key: string) => CommandArgs;
}

const SORTED = 'local all = redis.call(ARGV[1], KEYS[1]); table.sort(all); return all';

let lastId = 0;

/** Returns an explicit stream id, because auto-generated ids depend on the key's leader. */
function nextId(): string {
  return `2-${++lastId}`;
}

export const KEY_TYPES: readonly KeyType[] = [
  {
    fill: (key, all) => [['hset', key, ...all.flatMap((at) => [at, at])]],
    commands: [
      (key, _, a, b) => ['hset', key, a, b],
      (key, _, a, b) => ['hmget', key, a, b],
      (key, _, a, b) => ['hincrby', key, a, b],
      (key, _, a, b) => ['hsetnx', key, a, b],
      (key, _, a) => ['hdel', key, a],
      (key) => ['hlen', key],
      (key, other) => ['exists', key, other],
      (key) => ['type', key],
    ],
    readAll: (key) => ['eval', SORTED, 1, key, 'hvals'],
  },
  {
    fill: (key, all) => [['sadd', key, ...all]],
    commands: [
      (key, _, a, b) => ['sadd', key, a, b],
      (key, _, a, b) => ['smismember', key, a, b],
      (key, _, a) => ['srem', key, a],
      (key, other, a) => ['smove', key, other, a],
      (key, other) => ['sintercard', 2, key, other],
      (key) => ['scard', key],
      (key, _, a) => ['sort', key, 'LIMIT', a, 2],
    ],
    readAll: (key) => ['sort', key],
  },
  {
    fill: (key, all) => [['zadd', key, ...all.flatMap((at) => [at % 100, at])]],
    commands: [
      (key, _, a, b) => ['zadd', key, 'GT', 'CH', a, b],
      (key, _, a, b) => ['zincrby', key, a, b],
      (key, _, a) => ['zrem', key, a],
      (key, _, a) => ['zrank', key, a],
      (key, _, a) => ['zrange', key, a, a + 2],
      (key) => ['zpopmin', key],
      (key, other) => ['zintercard', 2, key, other],
      (key, _, a, b) => ['zcount', key, a, b],
      (key) => ['zcard', key],
    ],
    readAll: (key) => ['zrange', key, 0, -1, 'WITHSCORES'],
  },
  {
    fill: (key, all) => [['rpush', key, ...all]],
    commands: [
      (key, _, a, b) => ['rpush', key, a, b],
      (key, _, a) => ['lpush', key, a],
      (key) => ['lpop', key],
      (key) => ['rpop', key],
      (key, other) => ['lmove', key, other, 'LEFT', 'RIGHT'],
      (key, _, a) => ['lrange', key, a, a + 2],
      (key, _, a) => ['lrem', key, 1, a],
      (key, other) => ['lmpop', 2, key, other, 'RIGHT'],
      (key, _, a) => ['lpos', key, a],
      (key) => ['llen', key],
    ],
    readAll: (key) => ['lrange', key, 0, -1],
  },
  {
    fill: (key, all) => all.map((at) => ['xadd', key, `1-${at}`, at, at]),
    commands: [
      (key, _, a) => ['xadd', key, nextId(), a, a],
      (key, _, a) => ['xadd', key, 'MAXLEN', 700, nextId(), a, a],
      (key, _, a) => ['xdel', key, `1-${a}`],
      (key, _, a) => ['xrange', key, `1-${a}`, '+', 'COUNT', 2],
      (key) => ['xrevrange', key, '+', '-', 'COUNT', 1],
      (key, other, a) => ['xread', 'COUNT', 1, 'STREAMS', key, other, `1-${a}`, `1-${a}`],
      (key) => ['xlen', key],
    ],
    readAll: (key) => ['xrange', key, '-', '+'],
  },
  {
    fill: (key, all) => [['append', key, all.length]],
    commands: [
      (key, _, a) => ['set', key, a],
      (key, other, a, b) => ['mset', key, a, other, b],
      (key, other) => ['mget', key, other],
      (key, _, a) => ['set', key, a, 'NX'],
      (key, _, a) => ['append', key, a],
      (key, _, a) => ['getset', key, a],
      (key, other) => ['copy', key, other, 'REPLACE'],
      (key) => ['getdel', key],
    ],
    readAll: (key) => ['get', key],
  },
];

/** Most commands target the first few elements, so that they interact. */
const HOT_ELEMENTS = 8;

export function randomCommand(
  { commands }: KeyType,
  key: string,
  other: string,
  size: number,
  prng: Prng,
): CommandArgs {
  const element = (): number => prng.below(prng.chance(0.7) ? HOT_ELEMENTS : size + HOT_ELEMENTS);
  return prng.pick(commands)(key, other, element(), element());
}
