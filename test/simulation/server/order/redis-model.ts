/** The commands of a sequential model of Redis that shares no code with the server. */
import type { Interval } from './instant.js';
import {
  ErrorReply,
  type Handler,
  type ModelDatabase,
  nameIn,
  pairsOf,
  type Type,
  WHOLE_KEY,
  type Words,
} from './model-database.js';

/** Histories without a clock use multiples of this TTL, which is longer than any run. */
export const TTL_UNIT_S = 10_000;
/** The only payload of `RESTORE` that the model knows. Its checksum happens to be ASCII. */
export const DUMP = { value: 'restored1876', payload: '\0\frestored1876\t\0]#>BqJ#}' };

const NO_DEADLINE = -1;
export const MISSING = -2;

/** Returns the reply in the form of `normalized`. See `Handler` for `replied`. */
export function run(db: ModelDatabase, [name, key, ...args]: Words, replied?: unknown): unknown {
  try {
    return (READS[name] ?? WRITES[name])(db, key, args, replied);
  } catch (error) {
    if (error instanceof ErrorReply) return `-${error.code}`;
    throw error;
  }
}

const valueIn = (item: string): string => item.split('=')[1];
const get = (db: ModelDatabase, key: string): string | null => db.items(key, 'string')[0] ?? null;
const byScore = (items: Words): Words => items.toSorted((a, b) => Number(valueIn(a)) - Number(valueIn(b)));

function lookUp(items: Words, name: string): string | null {
  const item = items.find((each) => nameIn(each) === name);
  return item === undefined ? null : valueIn(item);
}

function incremented(text: string | null): number {
  if (text !== null && !/^\d+$/.test(text)) throw new ErrorReply('ERR');
  return Number(text) + 1;
}

function add(db: ModelDatabase, key: string, type: Type, added: Words): number {
  const old = db.items(key, type);
  if (type !== 'hash' && added.every((item) => old.includes(item))) return 0;
  const byName = new Map([...old, ...added].map((item) => [nameIn(item), item]));
  return db.store(key, type, [...byName.values()]) - old.length;
}

function remove(db: ModelDatabase, key: string, type: Type, names: Words): number {
  const old = db.items(key, type);
  const kept = old.filter((item) => !names.includes(nameIn(item)));
  for (const name of names) db.setDeadline(key, name, undefined);
  return kept.length === old.length ? 0 : old.length - db.store(key, type, kept);
}

function pop(db: ModelDatabase, key: string, type: Type, at: number): string | null {
  const items = db.items(key, type);
  if (items.length > 0) db.store(key, type, items.toSpliced(at, 1));
  return items.at(at) ?? null;
}

function setString(db: ModelDatabase, key: string, value: string, deadline?: Interval): 'OK' {
  db.store(key, 'string', [value], deadline ? { [WHOLE_KEY]: deadline } : {});
  return 'OK';
}

function remainingMs(db: ModelDatabase, key: string, name: string, replied: unknown): number {
  const deadline = db.data[key]?.deadlines[name];
  return deadline ? db.now.remainingMs(deadline, Number(replied) || 0) : NO_DEADLINE;
}

/** The words after `FIELDS count`. */
function fieldWords(args: Words): Words {
  return args.slice(args.indexOf('FIELDS') + 2);
}

function perField(db: ModelDatabase, key: string, args: Words, reply: (field: string, at: number) => number): number[] {
  const items = db.items(key, 'hash');
  return fieldWords(args).map((field, at) => (lookUp(items, field) === null ? MISSING : reply(field, at)));
}

function setFields(db: ModelDatabase, key: string, pairs: Words, deadline?: Interval): number {
  const added = add(db, key, 'hash', fieldsOf(pairs));
  for (const [field] of pairsOf(pairs)) db.setDeadline(key, field, deadline);
  return added;
}

/** Range commands always return the whole collection. */
const READS: Readonly<Record<string, Handler>> = {
  GET: get,
  STRLEN: (db, key) => get(db, key)?.length ?? 0,
  MGET: (db, key, more) => [key, ...more].map((each) => (db.data[each]?.type === 'string' ? get(db, each) : null)),
  EXISTS: (db, key, more) => [key, ...more].filter((each) => db.has(each)).length,
  TYPE: (db, key) => db.data[key]?.type ?? 'none',
  /** Only for histories without a clock. */
  TTL(db, key) {
    const ms = Number(READS.PTTL(db, key, []));
    return ms < 0 ? ms : ms / 1_000;
  },
  PTTL: (db, key, _, replied) => (db.has(key) ? remainingMs(db, key, WHOLE_KEY, replied) : MISSING),
  HPTTL: (db, key, args, replied) =>
    perField(db, key, args, (field, at) => remainingMs(db, key, field, [replied].flat()[at])),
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
    const deadline = options.includes('KEEPTTL') ? db.data[key]?.deadlines[WHOLE_KEY] : db.deadlineIn(options);
    if (!isSkipped) setString(db, key, value, deadline);
    return reply;
  },
  PSETEX: (db, key, [ttlMs, value]) => setString(db, key, value, db.deadlineIn(['PX', ttlMs])),
  /** Only with `REPLACE`. */
  RESTORE: (db, key, [ttlMs]) => setString(db, key, DUMP.value, db.deadlineIn(['PX', ttlMs])),
  MSETEX(db, count, args) {
    const [pairs, options] = [pairsOf(args).slice(0, Number(count)), args.slice(2 * Number(count))];
    if (pairs.some(([key]) => options.includes(db.has(key) ? 'NX' : 'XX'))) return 0;
    const deadline = db.deadlineIn(options);
    for (const [key, value] of pairs) setString(db, key, value, deadline);
    return 1;
  },
  SETNX: (db, key, args) => WRITES.MSETNX(db, key, args),
  MSET(db, first, args) {
    for (const [key, value] of pairsOf([first, ...args])) setString(db, key, value);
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
  GETEX(db, key, options) {
    const value = get(db, key);
    db.setDeadline(key, WHOLE_KEY, db.deadlineIn(options));
    return value;
  },
  EXPIRE: (db, key, [seconds]) => WRITES.PEXPIRE(db, key, [`${Number(seconds) * 1_000}`]),
  PEXPIRE(db, key, [ttlMs, condition]) {
    if (condition === (db.data[key]?.deadlines[WHOLE_KEY] ? 'NX' : 'XX')) return 0;
    return Number(db.setDeadline(key, WHOLE_KEY, db.deadlineIn(['PX', ttlMs])));
  },
  PERSIST: (db, key) => Number(db.setDeadline(key, WHOLE_KEY, undefined)),
  RENAME(db, key, [target]) {
    if (!db.has(key)) throw new ErrorReply('ERR');
    if (target === key) return 'OK';
    db.put(target, db.data[key]);
    db.put(key, undefined);
    return 'OK';
  },
  HSET: (db, key, args) => setFields(db, key, args),
  HSETEX(db, key, args) {
    const [items, pairs] = [db.items(key, 'hash'), fieldWords(args)];
    if (pairsOf(pairs).some(([field]) => args.includes(lookUp(items, field) === null ? 'FXX' : 'FNX'))) return 0;
    setFields(db, key, pairs, db.deadlineIn(args));
    return 1;
  },
  HGETEX(db, key, args) {
    const deadline = db.deadlineIn(args);
    perField(db, key, args, (field) => Number(db.setDeadline(key, field, deadline)));
    return fieldWords(args).map((field) => READS.HGET(db, key, [field]));
  },
  HPEXPIRE(db, key, [ttlMs, ...args]) {
    const deadline = db.deadlineIn(['PX', ttlMs]);
    return perField(db, key, args, (field) => Number(db.setDeadline(key, field, deadline)));
  },
  HPERSIST: (db, key, args) =>
    perField(db, key, args, (field) => (db.setDeadline(key, field, undefined) ? 1 : NO_DEADLINE)),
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
  if (name === 'MSETEX') return keysOf(['MSET', ...args.slice(1, 1 + 2 * Number(args[0]))]);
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
