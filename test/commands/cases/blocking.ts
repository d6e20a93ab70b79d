import type { Case, CaseFamily } from '../case.js';

/** Timeout in seconds for commands that are expected to time out. */
const SHORT = '0.01';
const TIMEOUTS = [
  'x',
  '""',
  '-1',
  '-0.5',
  '1e30',
  'inf',
  '-inf',
  'nan',
  '9223372036854776',
  '" 1"',
  '"1 "',
  '0.001',
  '1e-3',
  '0x0.01',
];

const lists: readonly Case[] = [
  [
    'RPUSH k a b c d',
    'BLPOP k 0',
    'BRPOP k2 k 0',
    'BLPOP k k2 1',
    'LRANGE k 0 -1',
    `BLPOP k2 ${SHORT}`,
    `BRPOP k2 k3 ${SHORT}`,
  ],
  [
    'RPUSH k a b c d',
    'BLMPOP 0 1 k LEFT',
    'BLMPOP 0 2 k2 k RIGHT COUNT 2',
    `BLMPOP ${SHORT} 2 k2 k3 LEFT COUNT 2`,
    'LRANGE k 0 -1',
  ],
  [
    'RPUSH k a b c d',
    'BLMOVE k k2 LEFT RIGHT 0',
    'BRPOPLPUSH k k 0',
    'LRANGE k 0 -1',
    'LRANGE k2 0 -1',
    `BLMOVE k3 k LEFT LEFT ${SHORT}`,
  ],
  [`BRPOPLPUSH k k2 ${SHORT}`, `BLMOVE k k LEFT RIGHT ${SHORT}`, 'EXISTS k k2'],
  ...TIMEOUTS.map((timeout) => [
    `BLPOP k ${timeout}`,
    `BLMOVE k k2 LEFT LEFT ${timeout}`,
    `BLMPOP ${timeout} 1 k LEFT`,
  ]),
  [
    'SET k v',
    'BLPOP k 0',
    'BLPOP k 0 x',
    'BLPOP k2 k 0',
    'BLMPOP 0 2 k2 k LEFT',
    'BLMOVE k k2 LEFT LEFT 0',
    'BRPOPLPUSH k k2 0',
  ],
  ['SET k v', 'RPUSH k2 a', 'BLMOVE k2 k LEFT LEFT 0', 'BLPOP k2 k 0', `BLMOVE k2 k LEFT LEFT ${SHORT}`],
  ['BLPOP k', 'BLPOP', 'BLMOVE k k2 LEFT LEFT', 'BLMOVE k k2 foo LEFT 0', 'BLMOVE k k2 foo LEFT x', 'BRPOPLPUSH k k2'],
  [
    'BLMPOP 0 0 k LEFT',
    'BLMPOP x 0 k LEFT',
    'BLMPOP 0 2 k LEFT',
    'BLMPOP 0 1 k foo',
    'BLMPOP 0 1 k LEFT COUNT 0',
    'BLMPOP x 1 k LEFT',
  ],
];

const sortedSets: readonly Case[] = [
  [
    'ZADD k 1 a 2.5 b 3 c 4 d',
    'BZPOPMIN k 0',
    'BZPOPMAX k2 k 0',
    'BZPOPMIN k k2 1',
    'ZRANGE k 0 -1',
    `BZPOPMIN k2 ${SHORT}`,
  ],
  [
    'ZADD k 1 a 2.5 b 3 c 4 d',
    'BZMPOP 0 1 k MIN',
    'BZMPOP 0 2 k2 k MAX COUNT 2',
    `BZMPOP ${SHORT} 2 k2 k3 MIN`,
    'ZRANGE k 0 -1',
  ],
  [
    'SET k v',
    'BZPOPMIN k 0',
    'BZPOPMAX k2 k 0',
    'BZMPOP 0 1 k MIN',
    'BZPOPMIN k x',
    'BZMPOP x 1 k MIN',
    'BZMPOP 0 1 k LEFT',
    'BZPOPMIN k',
  ],
];

const inTransactions: readonly Case[] = [
  [{ raw: 'MULTI\r\nBLPOP k 0\r\nBLMOVE k k2 LEFT LEFT 0\r\nBLMPOP 0 1 k LEFT\r\nBRPOPLPUSH k k2 0\r\nEXEC\r\n' }],
  [
    {
      raw: 'MULTI\r\nBZPOPMIN k 0\r\nBZMPOP 0 1 k MIN\r\nRPUSH k a b\r\nBLPOP k 0\r\nBLMOVE k k2 LEFT LEFT 0\r\nEXEC\r\n',
    },
  ],
  [
    "EVAL \"return redis.call('BLMPOP', 0, 1, KEYS[1], 'LEFT')\" 1 k",
    'EVAL "return redis.call(\'BLPOP\', KEYS[1], 0)" 1 k',
  ],
];

const keysOf: readonly Case[] = [
  [
    'BLPOP a b 0',
    'BLMOVE a b LEFT LEFT 0',
    'LMPOP 2 a b LEFT',
    'BLMPOP 0 2 a b LEFT',
    'BZMPOP 0 1 a MIN',
    'LMPOP 0 LEFT x',
  ].map((command) => `COMMAND GETKEYSANDFLAGS ${command}`),
];

export const blockingFamilies: readonly CaseFamily[] = [
  { name: 'lists that wait', cases: lists },
  { name: 'sorted sets that wait', cases: sortedSets },
  { name: 'blocking commands in transactions', cases: inTransactions },
  { name: 'keys of lists that wait', cases: keysOf },
];
