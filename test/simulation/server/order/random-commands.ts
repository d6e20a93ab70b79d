/** Draws commands that the model of Redis knows. */
import type { Prng } from '../../world/prng.js';
import type { Words } from './model-database.js';
import { DUMP, TTL_UNIT_S } from './redis-model.js';

/**
 * `k` and `j` are keys, `v` is a new number, `w` a new word, `m` a member, `d` a dump, `t` a long TTL
 * in seconds and `p` a short one in milliseconds. A part in brackets repeats.
 */
const FAMILIES = {
  register: ['GET k', 'GET k', 'SET k v'],
  string: [
    ...['GET k', 'STRLEN k', 'SET k v', 'SET k v EX t', 'SET k v NX', 'SET k v XX', 'SET k v GET'],
    ...['SET k v KEEPTTL', 'SETNX k v', 'INCR k', 'APPEND k w', 'GETDEL k'],
  ],
  lock: ['SET k v NX', 'SET k v NX EX t', 'DEL k'],
  several: ['MSET k v j v', 'MSET k v j v', 'MSETNX k v j v', 'MGET k j', 'EXISTS k j', 'DEL k j'],
  key: ['EXISTS k', 'TYPE k', 'TTL k', 'DEL k', 'EXPIRE k t', 'PERSIST k', 'RENAME k j'],
  hash: ['HGET k m', 'HGETALL k', 'HLEN k', 'HSET k [m v]', 'HSETNX k m v', 'HINCRBY k m 1', 'HDEL k [m]'],
  list: ['LRANGE k 0 -1', 'LLEN k', 'LPUSH k [v]', 'RPUSH k [v]', 'LPOP k', 'RPOP k', 'RPOPLPUSH k j'],
  set: ['SISMEMBER k m', 'SMEMBERS k', 'SCARD k', 'SADD k [m]', 'SADD k [m]', 'SREM k [m]'],
  zset: [
    'ZSCORE k m',
    'ZRANGE k 0 -1 WITHSCORES',
    'ZCARD k',
    'ZADD k [v m]',
    'ZADD k [v m]',
    'ZREM k [m]',
    'ZPOPMIN k',
  ],
};
const WEIGHTED = [...Object.values(FAMILIES), FAMILIES.register, FAMILIES.register, FAMILIES.key];
/** Commands for histories with a clock. */
export const EXPIRING = {
  lock: ['SET k v NX PX p', 'SET k v NX PX p', 'SET k v NX PX p', 'GET k', 'PTTL k'],
  string: [
    ...[
      'GET k',
      'GET k',
      'PTTL k',
      'SET k v PX p',
      'SET k v EX 1',
      'SET k v XX PX p',
      'SET k v GET PX p',
      'PSETEX k p v',
    ],
    ...['SET k v', 'SET k v KEEPTTL', 'INCR k', 'GETEX k PX p', 'GETEX k PERSIST', 'RESTORE k p d REPLACE'],
  ],
  several: [
    'MSETEX 2 k v j v PX p',
    'MSETEX 2 k v j v NX PX p',
    'MSETEX 1 k v XX PX p',
    'MGET k j',
    'PTTL k',
    'RENAME k j',
  ],
  key: ['SET k v PX p', 'EXISTS k', 'PTTL k', 'PEXPIRE k p', 'PEXPIRE k p NX', 'PEXPIRE k p XX', 'PERSIST k', 'DEL k'],
  collection: [
    'RPUSH k [v]',
    'LPOP k',
    'LRANGE k 0 -1',
    'SADD k [m]',
    'SCARD k',
    'PEXPIRE k p',
    'PEXPIRE k p',
    'PTTL k',
  ],
  field: [
    ...['HGET k m', 'HGETALL k', 'HPTTL k FIELDS 2 a b', 'HSET k [m v]', 'HINCRBY k m 1', 'HDEL k m'],
    ...['HSETEX k PX p FIELDS 2 a v b v', 'HSETEX k FNX PX p FIELDS 1 m v', 'HSETEX k FXX PX p FIELDS 1 m v'],
    ...['HPEXPIRE k p FIELDS 1 m', 'HPEXPIRE k p FIELDS 2 a b', 'HGETEX k PX p FIELDS 1 m', 'HPERSIST k FIELDS 1 m'],
  ],
};
export const MEMBERS = [...'abcdefghijkl'];
/** New numbers lie this far apart, so that increments do not reach the next one. */
const VALUE_STEP = 100;

/** Returns a source of commands from a few families (swarm testing). It needs at least two keys. */
export function randomCommands(random: Prng, keys: Words): () => Words {
  const templates = Array.from({ length: random.pick([1, 2, 2, 3, 3, 6]) }, () => random.pick(WEIGHTED));
  return commandsFrom(random, keys, templates);
}

/** Like `randomCommands`, for the given families. Short TTLs last up to `ttlMsMax`. */
export function commandsFrom(random: Prng, keys: Words, templates: readonly Words[], ttlMsMax = 1): () => Words {
  const hotShare = random.pick([0, 0.5, 1]);
  let count = random.below(100);
  return () => {
    const key = random.chance(hotShare) ? keys[0] : random.pick(keys);
    const repeats = random.pick([1, 1, 2, MEMBERS.length]);
    const placeholders: Record<string, (() => string) | undefined> = {
      k: () => key,
      j: () => random.pick(keys.filter((other) => other !== key)),
      v: () => `${++count * VALUE_STEP}`,
      w: () => `w${++count}`,
      m: () => random.pick(MEMBERS.slice(0, repeats + 2)),
      d: () => DUMP.payload,
      p: () => `${random.between(Math.ceil(ttlMsMax / 4), ttlMsMax)}`,
      t: () => `${++count * TTL_UNIT_S}`,
    };
    return random
      .pick(random.pick(templates))
      .replace(/ \[(.*)]/, ' $1'.repeat(repeats))
      .split(' ')
      .map((word) => placeholders[word]?.() ?? word);
  };
}

/** Together, these commands reveal all that the model knows of a key of the given type, except its fields' TTLs. */
export function fullReads(key: string, type: unknown, ttlCommand: 'TTL' | 'PTTL'): Words[] {
  const reads: Record<string, Words | undefined> = {
    hash: ['HGETALL', key],
    list: ['LRANGE', key, '0', '-1'],
    set: ['SMEMBERS', key],
    zset: ['ZRANGE', key, '0', '-1', 'WITHSCORES'],
  };
  return [reads[`${type}`] ?? ['GET', key], [ttlCommand, key]];
}
