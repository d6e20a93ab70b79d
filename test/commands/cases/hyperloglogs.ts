import type { Case, CaseFamily } from '../case.js';

const BINARY = '"\\x00\\xff\\r\\n"';
const elements = (from: number, to: number): string =>
  Array.from({ length: to - from }, (_, index) => `element-${from + index}`).join(' ');
/** Sets `k` to a string that starts with the HyperLogLog magic bytes. */
const started = (rest: string): string => `SET k "HYLL${rest}"`;

const sketches: readonly Case[] = [
  [
    'PFADD',
    'PFCOUNT',
    'PFMERGE',
    'PFADD k',
    'GET k',
    'PFADD k',
    'PFCOUNT k',
    'TYPE k',
    'TTL k',
    'STRLEN k',
    'PFCOUNT k2',
  ],
  [
    'PFADD k a b c',
    'GET k',
    'DUMP k',
    'PFADD k a b',
    'PFADD k d',
    'GET k',
    'PFCOUNT k',
    'PFCOUNT k k2',
    'PFCOUNT k2 k3',
  ],
  [`PFADD k ${BINARY} "" 1234567 12345678 123456789`, 'GET k', 'PFCOUNT k'],
  // Element lengths 8 to 16 cover every remainder of the hash function's 8-byte block.
  ...Array.from({ length: 9 }, (_, length): Case => [`PFADD k ${'abcdefghijklmnopq'.slice(0, 8 + length)}`, 'GET k']),
  ...[10, 100, 500, 1_000].map((count): Case => [`PFADD k ${elements(0, count)}`, 'GET k', 'PFCOUNT k']),
  Array.from({ length: 40 }, (_, index) => [`PFADD k ${elements(index * 50, index * 50 + 50)}`, 'STRLEN k']).flat(),
  [
    ...Array.from({ length: 60 }, (_, index) => `PFADD k ${elements(index * 1_000, index * 1_000 + 1_000)}`),
    'GET k',
    'PFCOUNT k',
  ],
  ['PFADD k a', 'EXPIREAT k 4102444800', 'PFADD k b', 'PFMERGE k k2', 'EXPIRETIME k', 'SET k2 v', 'PFCOUNT k2 k'],
];

const merges: readonly Case[] = [
  ['PFMERGE k', 'GET k', 'PFMERGE k', 'PFADD k2 a b', 'PFADD k3 b c', 'PFMERGE k k2 k3', 'GET k', 'PFCOUNT k k2 k3'],
  [`PFADD k ${elements(0, 200)}`, `PFADD k2 ${elements(100, 300)}`, 'PFMERGE k k2', 'GET k', 'PFCOUNT k'],
  [`PFADD k ${elements(0, 900)}`, `PFADD k2 ${elements(800, 1_700)}`, 'PFMERGE k k2', 'STRLEN k', 'GET k', 'PFCOUNT k'],
  [
    ...Array.from({ length: 3 }, (_, index) => `PFADD k2 ${elements(index * 1_000, index * 1_000 + 1_000)}`),
    ...['PFADD k3 x', 'PFMERGE k k3 k2', 'GET k', 'PFCOUNT k', 'PFMERGE k3', 'STRLEN k3', 'PFMERGE k3 k2', 'GET k3'],
  ],
  [
    "EVAL \"return redis.call('pfadd', KEYS[1], 'a')\" 1 k",
    "EVAL \"redis.call('pfmerge', KEYS[2], KEYS[1]) return redis.call('pfcount', KEYS[1], KEYS[2])\" 2 k k2",
    'GET k2',
  ],
  ['MULTI', 'PFADD k a', 'PFADD k2 b', 'PFMERGE k3 k k2', 'PFCOUNT k3', 'PFCOUNT k k2', 'GET k3', 'EXEC'],
];

const others: readonly Case[] = [
  ...['SET k v', 'SET k ""', 'SET k 5', 'INCR k', 'HSET k a 1', 'SET k HYLLxxxxxxxxxxxxxxxxxxxx'].map(
    (command): Case => [command, 'PFADD k a', 'PFADD k', 'PFCOUNT k', 'PFCOUNT k2 k', 'PFMERGE k2 k', 'PFMERGE k k2'],
  ),
  ...[
    '\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00',
    '\\x01\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x80',
    '\\x02\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x80\\x7f\\xff',
    '\\x01\\x00\\x00\\x00\\x07\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x7f\\xff',
  ].map((rest): Case => [started(rest), 'PFCOUNT k', 'PFCOUNT k k2', 'PFADD k a', 'PFMERGE k2 k', 'PFCOUNT k']),
  [
    started('\\x01\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x00\\x80\\x7f'),
    'PFCOUNT k',
    'PFCOUNT k k2',
    'PFMERGE k2 k',
  ],
];

/** Dense HyperLogLogs filled with one byte value, including register values that no real element produces. */
const crafted: readonly Case[] = ['\\xff', '\\xf3', '\\xcf', '\\x55', '\\x24', '\\x00'].map(
  (byte): Case => [
    started(`\\x00${'\\x00'.repeat(10)}\\x80${byte.repeat(12_288)}`),
    ...['PFCOUNT k', 'PFCOUNT k k2', 'PFADD k a', 'PFADD k2 a b', 'PFMERGE k2 k', 'PFCOUNT k2'],
  ],
);

export const hyperloglogFamilies: readonly CaseFamily[] = [
  { name: 'HyperLogLogs', cases: sketches },
  { name: 'merges of HyperLogLogs', cases: merges },
  { name: 'crafted HyperLogLogs', cases: crafted },
  { name: 'strings that are no HyperLogLogs', cases: others },
];
