import type { Case, CaseFamily } from '../case.js';

/** Commands that create a one-element collection at `k`. */
const COLLECTIONS = ['HSET k f v', 'SADD k 1', 'RPUSH k a'];

/** String and bitmap commands, to be run while `k` holds a collection. */
const ON_STRINGS = [
  'GET k',
  'GETRANGE k 0 -1',
  'SUBSTR k 0 -1',
  'STRLEN k',
  'GETEX k',
  'GETEX k EX 100',
  'GETEX k PERSIST',
  'GETEX k EXAT 1',
  'GETEX k EX 0',
  'GETDEL k',
  'GETSET k v',
  'SET k v GET',
  'SET k v NX GET',
  'SET k v XX GET',
  'SET k v NX',
  'SETNX k v',
  'MSETNX k v k2 v',
  'APPEND k v',
  'SETRANGE k 1 v',
  'SETRANGE k 0 ""',
  'INCR k',
  'DECRBY k 2',
  'INCRBYFLOAT k 1.5',
  'MGET k k2',
  'LCS k k2',
  'LCS k2 k',
  'LCS k k2 NONSENSE',
  'GETBIT k 0',
  'SETBIT k 0 1',
  'BITCOUNT k',
  'BITCOUNT k 0 NONSENSE',
  'BITPOS k 1',
  'BITFIELD k GET u8 0',
  'BITFIELD k SET u8 0 1',
  'BITFIELD_RO k GET u8 0',
  'BITOP AND k3 k k2',
  'BITOP AND k3 k2 k',
  'BITOP NOT k3 k',
];

const ON_KEYS = [
  'TYPE k',
  'EXISTS k',
  'TTL k',
  'OBJECT ENCODING k',
  'OBJECT REFCOUNT k',
  'OBJECT IDLETIME k',
  'OBJECT FREQ k',
  'EXPIRE k 0',
  'DEL k',
  'SET k v',
  'SET k v XX',
  'BITOP NOT k k2',
  'MSET k v k2 v',
];

/** Commands that inspect `k` afterwards, whatever its type. */
const LOOK = ['TYPE k', 'TTL k', 'HGET k f', 'SMEMBERS k', 'LPOP k', 'TYPE k'];

/** Builds one case for each combination of collection type and command. */
const ofEach = (commands: readonly string[]): Case[] =>
  COLLECTIONS.flatMap((create) => commands.map((command): Case => [create, command, ...LOOK, 'TYPE k3']));

const MOVES = [
  'RENAME k k2',
  'RENAME k k',
  'RENAMENX k k2',
  'COPY k k2',
  'COPY k k2 REPLACE',
  'COPY k k2 DB 1',
  'MOVE k 1',
];

const moved: Case[] = COLLECTIONS.flatMap((create) =>
  ['DEL k2', 'SET k2 v', 'RPUSH k2 x y', 'HSET k2 g w'].flatMap((other) =>
    MOVES.map(
      (move): Case => [
        create,
        'EXPIRE k 1000',
        other,
        move,
        'TYPE k',
        'TYPE k2',
        'TTL k2',
        'HGETALL k2',
        'SMEMBERS k2',
        'LPOP k2',
        'SELECT 1',
        'TYPE k',
        'TYPE k2',
        'DEL k k2',
      ],
    ),
  ),
);

const kept: Case[] = COLLECTIONS.flatMap((create) => [
  [create, 'EXPIRE k 1000', 'TTL k', ...LOOK],
  [create, 'EXPIRE k 1000', 'PERSIST k', ...LOOK],
  [create, 'EXPIRE k 1000', create.replace(/\S+$/, 'another'), 'TTL k'],
  [create, 'MULTI', 'GET k', 'TYPE k', 'RENAME k k2', 'TYPE k2', 'EXEC', 'TYPE k2'],
  [create, 'WATCH k', 'MULTI', 'TYPE k', 'EXEC'],
  [create, 'WATCH k', create.replace(/\S+$/, 'another'), 'MULTI', 'TYPE k', 'EXEC'],
]);

const long = (bytes: number): string => 'x'.repeat(bytes);
const numbers = (count: number): string => Array.from({ length: count }, (_, index) => index).join(' ');
const pairs = (count: number): string => Array.from({ length: count }, (_, index) => `f${index} v`).join(' ');

const encodings: Case[] = [
  `HSET k f ${long(64)}`,
  `HSET k f ${long(65)}`,
  `HSET k ${long(65)} v`,
  `SADD k ${numbers(512)}`,
  `SADD k ${numbers(513)}`,
  'SADD k 1 a',
  'SADD k 01',
  'SADD k 9223372036854775807 -9223372036854775808',
  'SADD k 9223372036854775808',
  `RPUSH k ${long(100)}`,
].map((create): Case => [create, 'OBJECT ENCODING k']);

/** Only compact encodings, for which Redis reports exact sizes. */
const sizes: Case[] = [
  'HSET k f v',
  `HSET k f ${long(64)} g 12 h 128 i -5000 j 40000 k 9000000 l 3000000000`,
  'SADD k 1 2 3',
  'SADD k 1 40000',
  'SADD k 1 4000000000',
  'ZADD k 1 a 1.5 b -7 c',
  'RPUSH k a b c',
  `RPUSH k ${long(100)} ${long(5000)}`,
].map((create): Case => [create, 'MEMORY USAGE k', 'DUMP k']);

const limits: Case[] = [
  [
    `HSET k ${pairs(500)}`,
    `HSET k ${pairs(12).replaceAll('f', 'g')}`,
    'OBJECT ENCODING k',
    'HSET k h v',
    'OBJECT ENCODING k',
  ],
  ['CONFIG GET hash-max-listpack-entries', 'CONFIG GET hash-max-listpack-value', 'CONFIG GET set-max-intset-entries'],
  ['CONFIG GET zset-max-listpack-entries', 'CONFIG GET zset-max-listpack-value', 'CONFIG GET list-max-listpack-size'],
  ['CONFIG SET set-max-intset-entries 2', 'SADD k 1 2 3', 'OBJECT ENCODING k', 'CONFIG SET set-max-intset-entries 512'],
];

const scans: Case[] = ['string', 'hash', 'HASH', 'set', 'list', 'zset', 'stream', 'nonsense'].map(
  (type): Case => [
    'SELECT 9',
    'MSET a 1 b 2',
    'HSET h f v',
    'SADD s m',
    'RPUSH l v',
    `SCAN 0 COUNT 1000 TYPE ${type} MATCH [hsl]`,
    'DEL a b h s l',
  ],
);

export const typeFamilies: readonly CaseFamily[] = [
  { name: 'collections under string commands', cases: ofEach(ON_STRINGS) },
  { name: 'collections under commands on keys', cases: ofEach(ON_KEYS) },
  { name: 'collections that move', cases: moved },
  { name: 'collections that are kept', cases: kept },
  { name: 'encodings of collections', cases: [...encodings, ...limits] },
  { name: 'sizes of collections', cases: sizes },
  { name: 'types in SCAN', cases: scans },
];
