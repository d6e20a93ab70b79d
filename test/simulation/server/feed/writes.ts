/** Random writes of hashes and JSON documents, by every command that can change what an index should hold. */
import type { Prng } from '../../world/prng.js';
import type { Command } from '../client.js';

export const TAGS = ['red', 'green', 'blue'];
/** The indexes cover `d:`, and `s:` is strict in some runs. */
const PREFIXES = ['d:', 'd:{tag}', 'd:one:', 's:', 'other:'];
export const KEYS = PREFIXES.flatMap((prefix) => [0, 1, 2].map((number) => prefix + number));
/** A TTL is either shorter than this, or outlasts the run. */
export const SHORT_TTL_MS_MAX = 1500;

const COVERED = ['PREFIX', 3, 'd:', 'd:one:', 's:'];
export const DEFINITIONS: readonly Command[] = [
  ['FT.CREATE', 'hashes', ...COVERED, 'SCHEMA', 't', 'TAG', 'n', 'NUMERIC', 'text', 'TEXT'],
  ['FT.CREATE', 'json', 'ON', 'JSON', ...COVERED, 'SCHEMA', '$.t', 'AS', 't', 'TAG', '$.n', 'AS', 'n', 'NUMERIC'],
];

export function randomWrite(random: Prng, keys: readonly string[]): Command[] {
  const [key, other] = [random.pick(keys), random.pick(keys)];
  const [tag, number] = [random.pick(TAGS), random.below(10)];
  const field = random.pick(['t', 'n', 'f0', 'f1']);
  const ttlMs = random.pick([1, 30, 300, SHORT_TTL_MS_MAX, 3_600_000]);
  const filler = Array.from({ length: random.pick([1, 5, 9, 80]) }, (_, at) => [`f${at}`, at]).flat();
  const choices: Command[][] = [
    [['HSET', key, 't', tag, 'n', number]],
    [['HSET', key, 't', tag]],
    [['HSET', key, 'n', random.pick([number, number, 'no number'])]],
    [['HSET', key, 'text', `some ${tag} words`, ...filler]],
    [['HSET', key, 't', tag, ...filler]],
    [['HSET', key, ...filler]],
    [['HINCRBY', key, 'n', 1]],
    [['HDEL', key, field]],
    [['HDEL', key, 't', 'n', 'text', ...filler.filter((_, at) => at > 1 && at % 2 === 0)]],
    [['HPEXPIRE', key, ttlMs, 'FIELDS', 1, field]],
    [['HPEXPIRE', key, ttlMs, 'FIELDS', 5, 't', 'n', 'text', 'f0', 'f1']],
    [['HPERSIST', key, 'FIELDS', 1, field]],
    [['PEXPIRE', key, ttlMs]],
    [['PERSIST', key]],
    [['DEL', key]],
    [['MULTI'], ['DEL', key], ['HSET', key, 't', tag, ...filler], ['EXEC']],
    [['MULTI'], ['DEL', key], ['JSON.SET', key, '$', `{"t":"${tag}","n":${number}}`], ['EXEC']],
    [['JSON.SET', key, '$.t', `"${tag}"`]],
    [['JSON.NUMINCRBY', key, '$.n', 1]],
    [['JSON.DEL', key, '$.t']],
    [
      random.pick<Command>([
        ['SET', key, 'v'],
        ['SET', key, 'v', 'PX', ttlMs],
        ['SADD', key, ...filler],
      ]),
    ],
    [
      random.pick<Command>([
        ['RENAME', key, other],
        ['COPY', key, other, 'REPLACE'],
        ['MOVE', key, 1],
      ]),
    ],
  ];
  return random.pick(choices);
}
