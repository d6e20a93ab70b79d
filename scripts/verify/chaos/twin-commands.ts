/** What `twin-workload.ts` sends: commands of every type whose replies leave nothing to chance or to an order of their own. */
import type { Prng } from '../../../test/simulation/prng.js';

export type Words = readonly (string | number)[];

/** `key` and `other` are of one type. `a` and `b` are about the elements that `fill` gives. */
type Make = (key: string, other: string, a: number, b: number) => Words;

export interface TwinType {
  /** The commands that add these elements. */
  readonly fill: (key: string, elements: readonly number[]) => readonly Words[];
  readonly commands: readonly Make[];
  /** Gives all of it, in an order that follows from its content. */
  readonly all: (key: string) => Words;
}

const SORTED = 'local all = redis.call(ARGV[1], KEYS[1]); table.sort(all); return all';

let lastId = 0;

/** The ids that a stream makes itself depend on its lead. */
function nextId(): string {
  return `2-${++lastId}`;
}

export const TWIN_TYPES: readonly TwinType[] = [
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
    all: (key) => ['eval', SORTED, 1, key, 'hvals'],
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
    all: (key) => ['sort', key],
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
    all: (key) => ['zrange', key, 0, -1, 'WITHSCORES'],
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
    all: (key) => ['lrange', key, 0, -1],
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
    all: (key) => ['xrange', key, '-', '+'],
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
    all: (key) => ['get', key],
  },
];

/** Most commands meet the same few elements. */
const NEAR = 8;

export function drawCommand({ commands }: TwinType, key: string, other: string, size: number, prng: Prng): Words {
  const element = (): number => prng.below(prng.chance(0.7) ? NEAR : size + NEAR);
  return prng.pick(commands)(key, other, element(), element());
}
