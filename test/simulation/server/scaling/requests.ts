/** The kinds of request whose traffic is counted. Each is sent alone, so that none shares a frame with another. */

import { createHash } from 'node:crypto';
import { WINDOW } from '../../../../server/net/connection/limits.js';
import type { Client, Command, Reply } from '../client.js';
import { type Bench, succeed } from './bench.js';

export const STRICT_PREFIX = 'strict:';
const MANY_KEYS = 300;
const LARGE_ELEMENTS = 520;
const BLOCK_US = 10_000;
const COUNT = "redis.call('incr', KEYS[1]) return redis.call('expire', KEYS[1], 600)";
const RANK = "redis.call('zincrby', KEYS[1], 1, ARGV[1]) return redis.call('zrevrank', KEYS[1], ARGV[1])";
/** Like a queue library, this script derives a job's key from its id. */
const ADD_JOB = `local id = redis.call('incr', KEYS[1])
redis.call('hset', ARGV[1] .. id, 'data', 'x')
redis.call('lpush', KEYS[2], id)
return redis.call('xadd', KEYS[3], 'maxlen', 100, '*', 'added', id)`;

export interface RequestKind {
  /** Runs before the count, once for all keys. */
  prepare?(bench: Bench, keys: readonly string[]): Promise<unknown>;
  /** `key` is new, unless `prepare` has written it. */
  send(bench: Bench, key: string): Promise<Reply | readonly Reply[]>;
  restore?(bench: Bench): Promise<unknown>;
  /** Why the request involves all nodes, and the most frames that it may need for each. */
  readonly linear?: { readonly reason: string; readonly framesPerNode: number; readonly otherFrames?: number };
}

type Commands = (key: string) => readonly Command[];
type Preparation = NonNullable<RequestKind['prepare']>;

function plain(commands: Commands, prepare?: Preparation): RequestKind {
  return { send: (bench, key) => bench.plain(key).pipeline(commands(key)), ...(prepare && { prepare }) };
}

function aware(commands: Commands, prepare?: Preparation): RequestKind {
  return { send: (bench, key) => bench.aware(key).pipeline(commands(key)), ...(prepare && { prepare }) };
}

function withAllNodes(reason: string, framesPerNode: number, commands: Commands): RequestKind {
  return { ...plain(commands), linear: { reason, framesPerNode } };
}

function written(commands: Commands): Preparation {
  return (bench, keys) => Promise.all(keys.map((key) => succeed(bench.aware(key).pipeline(commands(key)))));
}

/** Opens a further connection at each node. */
function listeners(commands: (keys: readonly string[]) => readonly Command[]): Preparation {
  return (bench, keys) =>
    Promise.all(bench.machines.map(async (machine) => succeed((await bench.open(machine)).pipeline(commands(keys)))));
}

/** Opens one further connection for each key, away from the key and from the client that `plain` uses. */
function listener(commands: Commands): Preparation {
  return (bench, keys) =>
    Promise.all(keys.map(async (key) => succeed((await openElsewhere(bench, key)).pipeline(commands(key)))));
}

function openElsewhere(bench: Bench, key: string): Promise<Client> {
  const { length } = bench.machines;
  return bench.open(bench.stage.cluster.small.cluster.primariesOf(key, length)[length - 2]);
}

function blocking(wait: (key: string) => Command, wake: (key: string) => Command): RequestKind {
  return {
    async send(bench, key) {
      const woken = (await openElsewhere(bench, key)).call(...wait(key));
      await bench.stage.sleep(BLOCK_US);
      return Promise.all([bench.plain(key).call(...wake(key)), woken]);
    },
  };
}

function subscription(command: string): RequestKind {
  return { send: async (bench, key) => (await openElsewhere(bench, key)).call(command, key) };
}

function withEvents(kind: RequestKind): RequestKind {
  return {
    ...kind,
    async prepare(bench, keys) {
      await bench.everywhere('CONFIG', 'SET', 'notify-keyspace-events', 'KA');
      await listener((key) => [['SUBSCRIBE', `__keyspace@0__:${key}`]])(bench, keys);
    },
    restore: (bench) => bench.everywhere('CONFIG', 'SET', 'notify-keyspace-events', ''),
  };
}

function indexed(kind: RequestKind): RequestKind {
  return {
    ...kind,
    prepare: (bench) =>
      succeed(
        bench
          .plain('index')
          .pipeline([
            ['FT.CREATE', 'index', 'PREFIX', 1, 'document:', 'SCHEMA', 't', 'TAG'],
            ...times(10, (at) => ['HSET', `document:${at}`, 't', 1]),
            ['FT.INFO', 'index'],
          ]),
      ),
    restore: (bench) => succeed(bench.plain('index').call('FT.DROPINDEX', 'index')),
  };
}

const times = <T>(length: number, item: (at: number) => T): T[] => Array.from({ length }, (_, at) => item(at));
const spread = (key: string, count: number): string[] => times(count, (at) => `${key}.${at}`);
const tagged = (key: string, count: number): string[] => times(count, (at) => `{${key}}${at}`);
const multi = (...commands: Command[]): Command[] => [['MULTI'], ...commands, ['EXEC']];
const shaOf = (script: string): string => createHash('sha1').update(script).digest('hex');
const addJob = (prefix: string): Command => [
  'EVAL',
  ADD_JOB,
  3,
  `${prefix}id`,
  `${prefix}wait`,
  `${prefix}log`,
  prefix,
];
const get: Commands = (key) => [['GET', key]];
const set: Commands = (key) => [['SET', key, 1]];
const incr: Commands = (key) => [['INCR', key]];
const strict = (key: string): string => `${STRICT_PREFIX}{${key}}`;
const largeSet = written((key) => [['ZADD', key, ...times(LARGE_ELEMENTS, (at) => [at, `m${at}`]).flat()]]);
const tracking = (...options: string[]): Command[] => [
  ['HELLO', 3],
  ['CLIENT', 'TRACKING', 'ON', ...options],
];
const EVERY_LEADER = 'every node leads some of the keys';
const ALL_KEYS = 'it concerns the keys of every node';

export const REQUESTS: Readonly<Record<string, RequestKind>> = {
  'aware GET': aware(get, written(set)),
  'plain GET': plain(get, written(set)),
  'aware SET': aware(set),
  'plain SET': plain(set),
  'aware INCR': aware(incr),
  'plain INCR': plain(incr),
  'SET NX with a TTL': plain((key) => [['SET', key, 1, 'NX', 'EX', 600]]),
  DEL: plain((key) => [['DEL', key]], written(set)),
  HSET: plain((key) => [['HSET', key, 'field', 1]]),
  HGETALL: plain(
    (key) => [['HGETALL', key]],
    written((key) => [['HSET', key, 'field', 1]]),
  ),
  XADD: plain((key) => [['XADD', key, '*', 'field', 1]]),
  'ZADD to a large set': plain((key) => [['ZADD', key, 1, 'new']], largeSet),
  'ZRANGE of a large set': plain((key) => [['ZRANGE', key, 0, 9]], largeSet),
  'a script on one key': plain((key) => [['EVAL', COUNT, 1, key]]),
  'a script on a large set': plain((key) => [['EVAL', RANK, 1, key, 'm1']], largeSet),
  'a script of a queue with a hash tag': plain((key) => [addJob(`{${key}}:`)]),
  'a script of a queue with a placement pattern': {
    // The first match of a pattern is announced, once in the life of a cluster.
    prepare: written(() => set('group:first:')),
    send: (bench, key) => bench.plain(`group:${key}:`).call(...addJob(`group:${key}:`)),
  },
  'EVALSHA of a known script': plain(
    (key) => [['EVALSHA', shaOf(COUNT), 1, key]],
    (bench) => bench.everywhere('EVAL', COUNT, 1, 'known'),
  ),
  'EVAL of a new script': plain((key) => [['EVAL', `${COUNT} -- ${key}`, 1, key]]),
  'SCRIPT LOAD': plain((key) => [['SCRIPT', 'LOAD', `return '${key}'`]]),
  'MULTI on one key': plain((key) => multi(['INCR', key], ['EXPIRE', key, 600])),
  'MULTI on two keys': plain((key) => multi(['DECR', key], ['INCR', `${key}.to`])),
  'WATCH and MULTI': plain((key) => [['WATCH', key], ...multi(['INCR', key])]),
  RENAME: plain((key) => [['RENAME', key, `${key}.to`]], written(set)),
  'MGET of keys with one hash tag': plain((key) => [['MGET', ...tagged(key, 20)]]),
  'MSET of keys with one hash tag': plain((key) => [['MSET', ...tagged(key, 20).flatMap((each) => [each, 1])]]),
  // A longer pipeline would be split at the nodes whose admission window is still small after the load.
  'a pipeline on one key': plain((key) => times(WINDOW.min, () => ['INCR', key])),
  'a pipeline of SET on four keys': plain((key) => spread(key, 4).flatMap(set)),
  'a pipeline of INCR on four keys': plain((key) => spread(key, 4).flatMap(incr)),
  'BRPOP and LPUSH': blocking(
    (key) => ['BRPOP', key, 0],
    (key) => ['LPUSH', key, 1],
  ),
  'XREAD BLOCK and XADD': blocking(
    (key) => ['XREAD', 'BLOCK', 0, 'STREAMS', key, 0],
    (key) => ['XADD', key, '*', 'a', 1],
  ),
  'PUBLISH without subscribers': plain((key) => [['PUBLISH', key, 1]]),
  'PUBLISH to one subscriber': plain(
    (key) => [['PUBLISH', key, 1]],
    listener((key) => [['SUBSCRIBE', key]]),
  ),
  'PUBSUB NUMSUB': plain((key) => [['PUBSUB', 'NUMSUB', key]]),
  // A node announces its first subscription to all others.
  SSUBSCRIBE: { ...subscription('SSUBSCRIBE'), prepare: listener((key) => [['SSUBSCRIBE', `${key}.first`]]) },
  'SPUBLISH to one subscriber': plain(
    (key) => [['SPUBLISH', key, 1]],
    listener((key) => [['SSUBSCRIBE', key]]),
  ),
  'strict GET': plain(
    (key) => get(strict(key)),
    written((key) => set(strict(key))),
  ),
  'strict INCR': plain(
    (key) => incr(strict(key)),
    written((key) => set(strict(key))),
  ),
  'SET with a subscriber to its keyspace events': withEvents(plain(set)),
  'INCR with a subscriber to its keyspace events': withEvents(plain(incr)),
  'SET beside tracking clients on all nodes': plain(
    set,
    listeners(() => [...tracking(), ['GET', 'other']]),
  ),
  'SET beside BCAST clients of other prefixes': plain(
    set,
    listeners(() => tracking('BCAST', 'PREFIX', 'other:')),
  ),
  'SET of a key that one client tracks': plain(
    set,
    listener((key) => [...tracking(), ['GET', key]]),
  ),

  'MGET of 300 keys': withAllNodes(EVERY_LEADER, 12, (key) => [['MGET', ...spread(key, MANY_KEYS)]]),
  'EXISTS of 300 keys': withAllNodes(EVERY_LEADER, 12, (key) => [['EXISTS', ...spread(key, MANY_KEYS)]]),
  'DEL of 300 keys': {
    ...plain((key) => [['DEL', ...spread(key, MANY_KEYS)]]),
    // Each key has a reply frame of its own.
    linear: { reason: EVERY_LEADER, framesPerNode: 12, otherFrames: MANY_KEYS },
  },
  SUBSCRIBE: { ...subscription('SUBSCRIBE'), linear: { reason: 'any node may publish', framesPerNode: 2 } },
  'PUBLISH to subscribers on all nodes': {
    ...withAllNodes('every node has a subscriber', 2, () => [['PUBLISH', 'all', 1]]),
    prepare: listeners(() => [['SUBSCRIBE', 'all']]),
  },
  'EVALSHA of a script that only another node knows': {
    ...withAllNodes('any node may have the script', 2, (key) => [['EVALSHA', shaOf(`return '${key}'`), 0]]),
    prepare: written((key) => [['EVAL', `return '${key}'`, 0]]),
  },
  DBSIZE: withAllNodes(ALL_KEYS, 2, () => [['DBSIZE']]),
  KEYS: withAllNodes(ALL_KEYS, 24, (key) => [['KEYS', `${key}*`]]),
  RANDOMKEY: withAllNodes(ALL_KEYS, 8, () => [['RANDOMKEY']]),
  'a step of SCAN': withAllNodes(ALL_KEYS, 8, () => [['SCAN', 0]]),
  'FT.SEARCH': indexed(withAllNodes(ALL_KEYS, 6, () => [['FT.SEARCH', 'index', '@t:{1}', 'LIMIT', 0, 1]])),
  'FT.INFO': indexed(withAllNodes(ALL_KEYS, 6, () => [['FT.INFO', 'index']])),
  FLUSHALL: withAllNodes(ALL_KEYS, 12, () => [['FLUSHALL']]),
};
