/**
 * Fixtures from Redis 8.8 and Valkey 9.1: an RDB file, DUMP payloads, and replies to queries on that data. `npm run
 * record` writes MODEL.rdb and MODEL.json next to this file.
 */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { ModelName } from '../reference.js';

const LIBRARY =
  "#!lua name=lib\\nredis.register_function{function_name='add', callback=function(_, n) return n[1] + n[2] end}";

/**
 * Creates every value type in its small and large encoding. A server rejects the commands it lacks, so its file omits
 * those values.
 */
export const SETUP_COMMANDS: readonly string[] = [
  ...['CONFIG SET hash-max-listpack-entries 2', 'CONFIG SET set-max-listpack-entries 3'],
  ...['CONFIG SET zset-max-listpack-entries 2', 'CONFIG SET maxmemory-policy allkeys-lru'],
  ...['SET text hello', 'SET number -70000', `SET long ${'abc'.repeat(30)}`, 'SET expires x PXAT 4102444800000'],
  ...['RPUSH list a 2 c', 'SADD integers 3 1 2', 'SADD set red green 7', 'SADD set:large a b c d'],
  ...['ZADD zset 1.5 a -inf b', 'ZADD zset:large 1.5 a 2 b -inf c'],
  ...['HSET hash a 1 b two', 'HSET hash:large a 1 b two c 3', 'HSET timed a 1 b two', 'HSET timed:large a 1 b two c 3'],
  ...['HPEXPIREAT timed 4102444800000 FIELDS 1 b', 'HPEXPIREAT timed:large 4102444800000 FIELDS 1 b'],
  'HPEXPIREAT timed:large 4102444800001 FIELDS 1 c',
  ...[
    'XADD stream 1-1 f 1',
    'XADD stream 2-1 f 2',
    'XADD stream 3-1 f 3 g 4',
    'XADD stream 4-1 f 5',
    'XDEL stream 4-1',
  ],
  ...['XGROUP CREATE stream workers 0', 'XREADGROUP GROUP workers alice COUNT 2 STREAMS stream >'],
  ...['XACK stream workers 1-1', 'XGROUP CREATECONSUMER stream workers idle'],
  ...['XADD released 1-1 f 1', 'XADD released 2-1 f 2', 'XGROUP CREATE released workers 0'],
  ...['XREADGROUP GROUP workers alice STREAMS released >', 'XNACK released workers FAIL IDS 1 1-1'],
  ...[
    'XADD produced IDMP producer one * f 1',
    'VADD vectors VALUES 3 1 2 3 one',
    'ARSET array 0 a 1 2.5',
    'ARSET array 900 b',
    'ARINSERT ring -7 100000000000 3.14 -0.0 0.0009765625 1234567.0 "" "a longer text"',
    'ARSET ring 18446744073709551614 last',
  ],
  `FUNCTION LOAD "${LIBRARY}"`,
  ...['SELECT 3', 'SET elsewhere 3'],
];

/** Sent to the reference server when recording, and to our server after the import. */
const QUERIES: readonly string[] = [
  ...['MGET text number long expires', 'PEXPIRETIME expires', 'LRANGE list 0 -1', 'SORT integers', 'SORT set ALPHA'],
  ...['SORT set:large ALPHA', 'ZRANGE zset 0 -1 WITHSCORES', 'ZRANGE zset:large 0 -1 WITHSCORES'],
  ...['hash', 'hash:large', 'timed', 'timed:large'].flatMap((key) => [
    ...[`HLEN ${key}`, `HMGET ${key} a b c`, `HPEXPIRETIME ${key} FIELDS 3 a b c`],
  ]),
  ...['XRANGE stream - +', 'XADD stream 4-1 f 6', 'XPENDING stream workers'],
  ...['XREADGROUP GROUP workers alice STREAMS stream 0', 'XREADGROUP GROUP workers idle STREAMS stream >'],
  ...['XGROUP DELCONSUMER stream workers idle', 'XAUTOCLAIM released workers bob 0 0 JUSTID', 'XLEN produced'],
  'FCALL add 0 2 3',
];

/** Only Redis has arrays. */
export function queriesFor(model: ModelName): readonly string[] {
  const ofArrays = ['array', 'ring'].flatMap((key) => [`ARSCAN ${key} 0 18446744073709551614`, `ARNEXT ${key}`]);
  return model === 'redis' ? [...QUERIES, ...ofArrays] : QUERIES;
}

export interface Saved {
  readonly version: string;
  readonly answers: Readonly<Record<string, string>>;
  /** The `DUMP` payload of each key in database 0, in base64. `libraries` holds the `FUNCTION DUMP` payload. */
  readonly dumps: Readonly<Record<string, string>>;
  readonly libraries: string;
}

/** Tests run from `dist`, but the fixtures stay in the source tree. */
export function savedPath(model: ModelName, kind: 'rdb' | 'json'): string {
  return fileURLToPath(new URL(`../../../../test/commands/saved/${model}.${kind}`, import.meta.url));
}

export function readSaved(model: ModelName): Saved {
  return JSON.parse(readFileSync(savedPath(model, 'json'), 'utf8'));
}
