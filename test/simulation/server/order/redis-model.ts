/** A sequential model of Redis that shares no code with the server. No time passes in it, so no key expires. */

/** Commands use multiples of this TTL, which is longer than any run. */
export const TTL_UNIT_S = 10_000;

export type Words = readonly string[];
type Type = 'string' | 'list' | 'hash' | 'set' | 'zset';

interface Entry {
  readonly type: Type;
  /** A string is one item. Hashes and sorted sets have `name=value` items. Only lists are unsorted. */
  readonly items: Words;
  readonly ttl: number;
}

export type Data = Readonly<Record<string, Entry | undefined>>;

/** Thrown instead of an `Error`, whose stack trace would dominate the search. */
class ErrorReply {
  constructor(readonly code: string) {}
}

export class RedisModel {
  /** The keys whose watchers Redis would abort. */
  readonly touched = new Set<string>();

  constructor(public data: Data) {}

  /** Returns the reply in the form of `normalized`. */
  run([name, key, ...args]: Words): unknown {
    try {
      return (READS[name] ?? WRITES[name])(this, key, args);
    } catch (error) {
      if (error instanceof ErrorReply) return `-${error.code}`;
      throw error;
    }
  }

  has(key: string): boolean {
    return this.data[key] !== undefined;
  }

  items(key: string, type: Type): Words {
    const entry = this.data[key];
    if (entry !== undefined && entry.type !== type) throw new ErrorReply('WRONGTYPE');
    return entry?.items ?? [];
  }

  put(key: string, entry: Entry | undefined): void {
    this.data = { ...this.data, [key]: entry };
    this.touched.add(key);
  }

  /** Returns the number of items. Without any, the key is deleted. */
  store(key: string, type: Type, items: Words, ttl = this.data[key]?.ttl ?? -1): number {
    this.put(key, items.length === 0 ? undefined : { type, items: type === 'list' ? items : items.toSorted(), ttl });
    return items.length;
  }
}

type Handler = (db: RedisModel, key: string, args: Words) => unknown;

const nameIn = (item: string): string => item.split('=')[0];
const valueIn = (item: string): string => item.split('=')[1];
const get = (db: RedisModel, key: string): string | null => db.items(key, 'string')[0] ?? null;
const byScore = (items: Words): Words => items.toSorted((a, b) => Number(valueIn(a)) - Number(valueIn(b)));

function pairsOf(words: Words): Words[] {
  return words.flatMap((word, at) => (at % 2 === 0 ? [[word, words[at + 1]]] : []));
}

function lookUp(items: Words, name: string): string | null {
  const item = items.find((each) => nameIn(each) === name);
  return item === undefined ? null : valueIn(item);
}

function incremented(text: string | null): number {
  if (text !== null && !/^\d+$/.test(text)) throw new ErrorReply('ERR');
  return Number(text) + 1;
}

function add(db: RedisModel, key: string, type: Type, added: Words): number {
  const old = db.items(key, type);
  if (type !== 'hash' && added.every((item) => old.includes(item))) return 0;
  const byName = new Map([...old, ...added].map((item) => [nameIn(item), item]));
  return db.store(key, type, [...byName.values()]) - old.length;
}

function remove(db: RedisModel, key: string, type: Type, names: Words): number {
  const old = db.items(key, type);
  const kept = old.filter((item) => !names.includes(nameIn(item)));
  return kept.length === old.length ? 0 : old.length - db.store(key, type, kept);
}

function pop(db: RedisModel, key: string, type: Type, at: number): string | null {
  const items = db.items(key, type);
  if (items.length > 0) db.store(key, type, items.toSpliced(at, 1));
  return items.at(at) ?? null;
}

function setTtl(db: RedisModel, key: string, ttl: number): number {
  const entry = db.data[key];
  if (entry === undefined || (ttl < 0 && entry.ttl < 0)) return 0;
  db.put(key, { ...entry, ttl });
  return 1;
}

/** Range commands always return the whole collection. */
const READS: Readonly<Record<string, Handler>> = {
  GET: get,
  STRLEN: (db, key) => get(db, key)?.length ?? 0,
  MGET: (db, key, more) => [key, ...more].map((each) => (db.data[each]?.type === 'string' ? get(db, each) : null)),
  EXISTS: (db, key, more) => [key, ...more].filter((each) => db.has(each)).length,
  TYPE: (db, key) => db.data[key]?.type ?? 'none',
  TTL: (db, key) => db.data[key]?.ttl ?? -2,
  HGET: (db, key, [field]) => lookUp(db.items(key, 'hash'), field),
  HGETALL: (db, key) => db.items(key, 'hash'),
  HLEN: (db, key) => db.items(key, 'hash').length,
  LRANGE: (db, key) => db.items(key, 'list'),
  LLEN: (db, key) => db.items(key, 'list').length,
  SISMEMBER: (db, key, [member]) => Number(db.items(key, 'set').includes(member)),
  SMEMBERS: (db, key) => db.items(key, 'set'),
  SCARD: (db, key) => db.items(key, 'set').length,
  ZSCORE: (db, key, [member]) => lookUp(db.items(key, 'zset'), member),
  ZRANGE: (db, key) => byScore(db.items(key, 'zset')).flatMap((item) => item.split('=')),
  ZCARD: (db, key) => db.items(key, 'zset').length,
};

const WRITES: Readonly<Record<string, Handler>> = {
  SET(db, key, [value, ...options]) {
    const isSkipped = options.includes(db.has(key) ? 'NX' : 'XX');
    const reply = options.includes('GET') ? get(db, key) : isSkipped ? null : 'OK';
    const ttl = options.includes('EX') ? Number(options[options.indexOf('EX') + 1]) : -1;
    if (!isSkipped) db.store(key, 'string', [value], options.includes('KEEPTTL') ? undefined : ttl);
    return reply;
  },
  SETNX: (db, key, args) => WRITES.MSETNX(db, key, args),
  MSET(db, first, args) {
    for (const [key, value] of pairsOf([first, ...args])) db.store(key, 'string', [value], -1);
    return 'OK';
  },
  MSETNX(db, first, args) {
    if (pairsOf([first, ...args]).some(([key]) => db.has(key))) return 0;
    WRITES.MSET(db, first, args);
    return 1;
  },
  DEL(db, first, more) {
    const present = [first, ...more].filter((key) => db.has(key));
    for (const key of present) db.put(key, undefined);
    return present.length;
  },
  INCR(db, key) {
    const sum = incremented(get(db, key));
    db.store(key, 'string', [`${sum}`]);
    return sum;
  },
  APPEND(db, key, [suffix]) {
    const text = (get(db, key) ?? '') + suffix;
    db.store(key, 'string', [text]);
    return text.length;
  },
  GETDEL: (db, key) => pop(db, key, 'string', 0),
  EXPIRE: (db, key, [seconds]) => setTtl(db, key, Number(seconds)),
  PERSIST: (db, key) => setTtl(db, key, -1),
  RENAME(db, key, [target]) {
    if (!db.has(key)) throw new ErrorReply('ERR');
    if (target === key) return 'OK';
    db.put(target, db.data[key]);
    db.put(key, undefined);
    return 'OK';
  },
  HSET: (db, key, args) => add(db, key, 'hash', fieldsOf(args)),
  HSETNX: (db, key, args) => (READS.HGET(db, key, args) === null ? WRITES.HSET(db, key, args) : 0),
  HINCRBY(db, key, [field]) {
    const sum = incremented(lookUp(db.items(key, 'hash'), field));
    add(db, key, 'hash', [`${field}=${sum}`]);
    return sum;
  },
  HDEL: (db, key, fields) => remove(db, key, 'hash', fields),
  LPUSH: (db, key, items) => db.store(key, 'list', [...items.toReversed(), ...db.items(key, 'list')]),
  RPUSH: (db, key, items) => db.store(key, 'list', [...db.items(key, 'list'), ...items]),
  LPOP: (db, key) => pop(db, key, 'list', 0),
  RPOP: (db, key) => pop(db, key, 'list', -1),
  RPOPLPUSH(db, key, [target]) {
    const item = db.items(key, 'list').at(-1);
    if (item !== undefined) WRITES.LPUSH(db, target, [item]);
    return pop(db, key, 'list', -1);
  },
  SADD: (db, key, members) => add(db, key, 'set', members),
  SREM: (db, key, members) => remove(db, key, 'set', members),
  ZADD: (db, key, args) => add(db, key, 'zset', fieldsOf(args.toReversed()).toReversed()),
  ZREM: (db, key, members) => remove(db, key, 'zset', members),
  ZPOPMIN(db, key) {
    const lowest = byScore(db.items(key, 'zset')).slice(0, 1);
    remove(db, key, 'zset', lowest.map(nameIn));
    return lowest.flatMap((item) => item.split('='));
  },
};

function fieldsOf(words: Words): Words {
  return pairsOf(words).map((pair) => pair.join('='));
}

export function isRead([name]: Words): boolean {
  return name in READS;
}

export function keysOf([name, ...args]: Words): Words {
  if (name.startsWith('MSET')) return pairsOf(args).map(([key]) => key);
  return ['MGET', 'EXISTS', 'DEL', 'RENAME', 'RPOPLPUSH', 'WATCH'].includes(name) ? args : [args[0]];
}

/**
 * Removes from a server's reply what the model leaves open: error texts, elapsed time and the order of a hash or set.
 */
export function normalized([name]: Words, reply: unknown): unknown {
  if (reply instanceof Error) return `-${reply.message.split(' ')[0]}`;
  if (name === 'TTL' && Number(reply) > 0) return Math.ceil(Number(reply) / TTL_UNIT_S) * TTL_UNIT_S;
  if (name === 'HGETALL' && Array.isArray(reply)) return fieldsOf(reply).toSorted();
  return name === 'SMEMBERS' && Array.isArray(reply) ? reply.toSorted() : reply;
}
