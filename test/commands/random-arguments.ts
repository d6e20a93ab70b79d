/** Commands with arbitrary arguments: too few or too many, options without values, keys in place of numbers. */
import fc from 'fast-check';
import { key, several, time, value, words } from './random-words.js';

/** Commands whose replies match on both servers for any arguments. */
const NAMES = [
  ...['GET', 'SET', 'MGET', 'MSET', 'MSETNX', 'STRLEN', 'SETNX', 'SETEX', 'PSETEX', 'GETSET', 'GETDEL', 'GETEX'],
  ...['GETRANGE', 'SUBSTR', 'SETRANGE', 'APPEND', 'LCS', 'SETBIT', 'GETBIT', 'BITCOUNT', 'BITPOS', 'BITOP', 'BITFIELD'],
  ...['BITFIELD_RO', 'INCR', 'DECR', 'INCRBY', 'DECRBY', 'DEL', 'UNLINK', 'EXISTS', 'TOUCH', 'TYPE'],
  ...['RENAME', 'RENAMENX', 'COPY', 'MOVE', 'DUMP', 'RESTORE', 'OBJECT', 'OBJECT ENCODING', 'OBJECT FREQ', 'KEYS'],
  ...['RANDOMKEY', 'EXPIRE', 'PEXPIRE', 'EXPIREAT', 'PEXPIREAT', 'TTL', 'PTTL', 'EXPIRETIME', 'PEXPIRETIME', 'PERSIST'],
  ...['FLUSHDB', 'FLUSHALL', 'SWAPDB', 'SELECT', 'PING', 'ECHO', 'AUTH', 'TIME', 'DBSIZE', 'CLIENT GETNAME'],
  ...['CLIENT SETNAME', 'CLIENT NO-EVICT', 'COMMAND GETKEYS', 'COMMAND GETKEYSANDFLAGS', 'ACL WHOAMI', 'ACL USERS'],
  ...['SADD', 'SREM', 'SMEMBERS', 'SISMEMBER', 'SMISMEMBER', 'SCARD', 'SMOVE', 'SINTER', 'SUNION', 'SDIFF', 'SORT'],
  ...['SINTERSTORE', 'SUNIONSTORE', 'SDIFFSTORE', 'SINTERCARD'],
  ...['ACL GETUSER', 'ACL DRYRUN', 'ACL DELUSER', 'SLOWLOG RESET', 'LATENCY HISTORY', 'OBJECT REFCOUNT'],
];
const TOKENS = [
  ...['NX', 'XX', 'GT', 'LT', 'EX', 'PX', 'EXAT', 'PXAT', 'KEEPTTL', 'GET', 'SET', 'INCRBY', 'OVERFLOW', 'WRAP', 'SAT'],
  ...[
    'FAIL',
    'LEN',
    'IDX',
    'MINMATCHLEN',
    'WITHMATCHLEN',
    'BYTE',
    'BIT',
    'AND',
    'NOT',
    'REPLACE',
    'DB',
    'COUNT',
    'MATCH',
  ],
  ...['ASYNC', 'SYNC', 'PERSIST', 'ABSTTL', 'IDLETIME', 'FREQ', 'u8', 'i5', '#1', '*', 'default', 'foo', '+inf'],
];
const NUMBERS = [
  '0',
  '1',
  '-1',
  '2',
  '16',
  '63',
  '-9223372036854775808',
  '9223372036854775808',
  '007',
  '1e2',
  '0x1',
  '3.0',
];

const word = fc.oneof(
  { weight: 5, arbitrary: key },
  { weight: 3, arbitrary: fc.constantFrom(...TOKENS).chain((token) => words(token)) },
  { weight: 3, arbitrary: fc.constantFrom(...NUMBERS) },
  { weight: 1, arbitrary: value },
  { weight: 1, arbitrary: time(false, false) },
);

/** Matches commands that may set a short TTL, where either server could expire the key first. */
const SHORT_TTL = /^(?:SET|GETEX|P?SETEX|P?EXPIRE|RESTORE)\b.* "?[+]?0*\d{1,3}"?(?: |$)/i;

export const fuzzedCommand: fc.Arbitrary<string> = words(
  fc.constantFrom(...NAMES).chain((name) => words(name)),
  several(word, 5),
).map((line) => (SHORT_TTL.test(line) ? `${line} ""` : line));
