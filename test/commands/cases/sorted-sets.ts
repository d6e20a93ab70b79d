import { type Case, type CaseFamily, NUMBERS } from '../case.js';

const SCORES = [
  ...['0', '-0', '+7', '.5', '5.', '1e3', '0x10', '0x1.8p-1', '0x', 'inf', '-INF', '+Infinity', 'nan', 'nan(1)', 'abc'],
  ...['""', '" 1"', '"1 "', '"1\\x00"', '1e', '1e17', '123456789012345678', '3e20', '1e-4', '1e-5', '0.00001234'],
  ...['1e400', '-1e400', '1e-400', '1e-320', '3.1', '2.98023223876953125e-08', '0.1', '17179869184.000001'],
];
const ALL = 'ZRANGE k 0 -1 WITHSCORES';
const FIVE = 'ZADD k 1 a 2 b 2 c 3.5 d inf e';
const EQUAL = 'ZADD k 0 a 0 b 0 "" 0 ab 0 "\\xff" 0 z 0 B';

const adding: readonly Case[] = [
  ['ZADD', 'ZADD k', 'ZADD k 1', 'ZADD k 1 a 2', 'ZADD k NX 1', 'ZADD k CH INCR', 'ZADD k a 1', 'EXISTS k'],
  [FIVE, FIVE, 'ZADD k 5 a 5 new', 'ZADD k CH 6 a 5 new 7 newer', 'TYPE k', ALL, 'ZCARD k', 'ZCARD k2'],
  [FIVE, 'ZADD k NX 9 a 9 x', 'ZADD k XX 9 b 9 y', 'ZADD k XX CH 8 b 9 y', 'ZADD k2 XX 1 a', 'EXISTS k2', ALL],
  [FIVE, 'ZADD k GT CH 0 a 3 b 1 new', 'ZADD k LT CH 0 a 9 b 1 newer', 'ZADD k XX GT 9 a 9 x', ALL],
  [
    'ZADD k NX XX 1 a',
    'ZADD k GT LT 1 a',
    'ZADD k NX GT 1 a',
    'ZADD k nx lt 1 a',
    'ZADD k NX XX GT x a',
    'ZADD k GT x a',
  ],
  ['ZADD k INCR 1 a', 'ZADD k INCR 1.5 a', 'ZADD k INCR 1 a 1 b', 'ZADD k NX INCR 1 a', 'ZADD k XX INCR 1 b', ALL],
  [
    FIVE,
    'ZADD k GT INCR -1 a',
    'ZADD k GT INCR 1 a',
    'ZADD k LT INCR 1 a',
    'ZADD k INCR -inf e',
    'ZINCRBY k -inf e',
    ALL,
  ],
  [
    'ZADD k 0.1 a',
    'ZINCRBY k 0.2 a',
    'ZSCORE k a',
    'ZINCRBY k 1 b',
    'ZINCRBY k -0 c',
    'ZINCRBY k x a',
    'ZINCRBY k 1',
    ALL,
  ],
  ['ZINCRBY k NX 1', 'ZINCRBY k 1 NX', 'ZINCRBY k2 nan a', 'ZADD k 1 nx', 'ZADD k 1 a 2 a', 'ZADD k CH 1 a 2 a', ALL],
  ...SCORES.map(
    (score): Case => [`ZADD k ${score} a`, `ZINCRBY k ${score} a`, `ZADD k INCR ${score} b`, ALL, 'ZSCORE k a'],
  ),
  ['SET k v', 'ZADD k x a', 'ZADD k 1 a', 'ZINCRBY k 1 a', 'ZREM k a', 'ZCARD k', 'ZSCORE k a', 'ZADD k NX XX 1 a'],
  ['ZADD k 1 a', 'GET k', 'SADD k a', 'HSET k a b', 'INCR k', 'APPEND k a', 'SETRANGE k 9223372036854775807 v'],
  [FIVE, 'ZREM k a nosuch b b', 'ZREM k', 'ZREM k2 a', 'ZREM k c d e', 'EXISTS k', 'ZADD k 1 a', 'ZREM k a'],
  ['ZADD "" 1 ""', 'ZADD "\\x00\\xff\\r\\n" 1 "\\x00\\xff\\r\\n"', 'ZRANGE "\\x00\\xff\\r\\n" 0 -1', 'ZRANGE "" 0 0'],
  [FIVE, 'EXPIRE k 100', 'ZADD k 1 x', 'TTL k', 'ZPOPMIN k 10', 'ZADD k 1 x', 'TTL k'],
];

/** More members than the argument limit of most commands. */
const MANY = Array.from({ length: 1_500 }, (_, index) => `${(index * 7) % 1_500} m${index}`).join(' ');

const many: readonly Case[] = [
  [
    `ZADD k ${MANY}`,
    'ZCARD k',
    'ZRANGE k 700 703 WITHSCORES',
    'ZPOPMIN k 3',
    'ZPOPMAX k 3',
    'ZCOUNT k 100 (900',
    'ZRANK k m9',
    'ZREMRANGEBYSCORE k 10 1400',
    'ZRANGEBYSCORE k 8 1402',
    'ZINCRBY k 2000 m0',
    'ZREVRANGE k 0 1 WITHSCORES',
    `ZREM k ${MANY}`,
    'EXISTS k',
  ],
];

const looking: readonly Case[] = [
  [
    FIVE,
    'ZSCORE k a',
    'ZSCORE k e',
    'ZSCORE k x',
    'ZSCORE k2 a',
    'ZSCORE k',
    'ZMSCORE k a x d',
    'ZMSCORE k2 a b',
    'ZMSCORE k',
  ],
  [
    FIVE,
    'ZRANK k a',
    'ZRANK k e',
    'ZRANK k x',
    'ZRANK k2 a',
    'ZREVRANK k a',
    'ZREVRANK k e',
    'ZREVRANK k x',
    'ZREVRANK k2 a',
  ],
  ['ZRANK k a WITHSCORE x', 'ZREVRANK k a WITHSCORE x', 'ZCARD', 'ZCARD k k', 'ZCOUNT k 1', 'ZLEXCOUNT k - + x'],
  [
    'SET k v',
    'ZMSCORE k a',
    'ZRANK k a',
    'ZREVRANK k a',
    'ZCOUNT k 0 1',
    'ZLEXCOUNT k - +',
    'ZCOUNT k a b',
    'ZRANDMEMBER k',
  ],
  [
    'ZADD k 1 a',
    'ZRANDMEMBER k',
    'ZRANDMEMBER k 1',
    'ZRANDMEMBER k -3',
    'ZRANDMEMBER k -2 WITHSCORES',
    'ZRANDMEMBER k 0',
  ],
  [FIVE, 'ZRANDMEMBER k 5', 'ZRANDMEMBER k 9 WITHSCORES', 'ZRANDMEMBER k 1 foo', 'ZRANDMEMBER k 1 WITHSCORES x'],
  ['ZRANDMEMBER k', 'ZRANDMEMBER k 5', 'ZRANDMEMBER k -5 WITHSCORES', 'ZRANDMEMBER', 'ZRANDMEMBER k x foo'],
  ...NUMBERS.map((number): Case => ['ZADD k 1 a', `ZRANDMEMBER k ${number.replace(/^-\d{10,}$/, '-1')}`]),
  ...['-9223372036854775808', '9223372036854775807', '4611686018427387904'].map(
    (number): Case => ['ZADD k 1 a', `ZRANDMEMBER k ${number} WITHSCORES`],
  ),
];

const scanning: readonly Case[] = [
  [
    FIVE,
    'ZSCAN k 0',
    'ZSCAN k 0 MATCH [ab]',
    'ZSCAN k 0 COUNT 1',
    'ZSCAN k 7 COUNT 1 MATCH *',
    'ZSCAN k 0 TYPE string',
  ],
  [
    'ZADD k 0.1 a -0 b 1e30 c',
    'ZSCAN k 0',
    'ZSCAN k x',
    'ZSCAN k -1',
    'ZSCAN k 0 COUNT 0',
    'ZSCAN k 0 COUNT',
    'ZSCAN k',
  ],
  ['ZSCAN k 0', 'ZSCAN k 0 foo', 'ZSCAN k x foo', 'SET k v', 'ZSCAN k 0', 'ZSCAN k x'],
];

const BOUNDS = [
  ...[
    '0 3',
    '(1 2',
    '1 (2',
    '(2 (2',
    '2 2',
    '3 1',
    '-inf +inf',
    '(3.5 inf',
    '3.5 (inf',
    '"" 5',
    '( 5',
    '" 1" 2',
    '"1 " 2',
  ],
  ...['nan 1', 'a b', '[1 2', '0 1e999', '0x1 0x2', '((1 2', '1 ""'],
];
const NAMES = [
  '- +',
  '+ -',
  '[a (b',
  '(a [b',
  '[a [z',
  '- (z',
  '[b +',
  '[z [a',
  '(a (a',
  'a b',
  '-a +',
  '[ (',
  '"" +',
  '[\\xff +',
].map((bounds) => bounds.replace('[\\xff', '"[\\xff"'));
const LIMITS = ['0 2', '1 1', '2 -1', '-1 5', '9 9', '0 0', '1 -2', '0 -1', '1', 'x 1', '1 x', '0 1 LIMIT 1 1'];

const ranges: readonly Case[] = [
  ...['0 -1', '0 0', '1 2', '-2 -1', '-9 1', '3 9', '9 10', '3 1', '-1 0', '0 x', '0 1.5', '0 9223372036854775808'].map(
    (ranks): Case => [
      FIVE,
      `ZRANGE k ${ranks}`,
      `ZRANGE k ${ranks} REV WITHSCORES`,
      `ZREVRANGE k ${ranks} WITHSCORES`,
      `ZRANGESTORE k2 k ${ranks}`,
      'ZRANGE k2 0 -1 WITHSCORES',
      `ZREMRANGEBYRANK k ${ranks}`,
      ALL,
    ],
  ),
  ...BOUNDS.map((bounds): Case => {
    const back = bounds.split(' ').reverse().join(' ');
    const swapped = bounds.includes('"') ? '5 0' : back;
    return [
      FIVE,
      `ZCOUNT k ${bounds}`,
      `ZRANGEBYSCORE k ${bounds} WITHSCORES`,
      `ZRANGE k ${bounds} BYSCORE`,
      `ZREVRANGEBYSCORE k ${swapped} WITHSCORES LIMIT 0 3`,
      `ZRANGE k ${swapped} REV BYSCORE LIMIT 1 2`,
      `ZRANGESTORE k2 k ${bounds} BYSCORE`,
      'ZRANGE k2 0 -1 WITHSCORES',
      `ZREMRANGEBYSCORE k ${bounds}`,
      ALL,
    ];
  }),
  ...NAMES.flatMap((bounds) =>
    [EQUAL, FIVE].map((filled): Case => {
      const back = bounds.includes('"') ? '+ -' : bounds.split(' ').reverse().join(' ');
      return [
        filled,
        `ZLEXCOUNT k ${bounds}`,
        `ZRANGEBYLEX k ${bounds}`,
        `ZRANGEBYLEX k ${bounds} LIMIT 1 2`,
        `ZRANGE k ${bounds} BYLEX`,
        `ZREVRANGEBYLEX k ${back} LIMIT 0 3`,
        `ZRANGE k ${back} BYLEX REV LIMIT 1 2`,
        `ZREMRANGEBYLEX k ${bounds}`,
        ALL,
      ];
    }),
  ),
  ...LIMITS.map(
    (limit): Case => [
      FIVE,
      `ZRANGEBYSCORE k 0 9 LIMIT ${limit}`,
      `ZREVRANGEBYSCORE k 9 0 LIMIT ${limit} WITHSCORES`,
      `ZRANGEBYLEX k - + LIMIT ${limit}`,
      `ZREVRANGEBYLEX k + - LIMIT ${limit}`,
      `ZRANGE k 0 9 LIMIT ${limit}`,
      `ZRANGE k 0 9 BYSCORE LIMIT ${limit}`,
      `ZRANGESTORE k2 k 0 9 BYSCORE LIMIT ${limit}`,
    ],
  ),
  [
    FIVE,
    'ZRANGE k 0',
    'ZRANGE k 0 1 BYLEX WITHSCORES',
    'ZRANGE k 0 1 BYSCORE BYLEX',
    'ZRANGE k 0 1 REV REV',
    'ZRANGE k 0 1 foo',
  ],
  [
    FIVE,
    'ZREVRANGE k 0 1 REV',
    'ZRANGEBYSCORE k 0 1 BYLEX',
    'ZRANGEBYLEX k - + WITHSCORES',
    'ZRANGESTORE k2 k 0 1 WITHSCORES',
  ],
  ['ZRANGE k 0 -1', 'ZRANGEBYSCORE k 0 1', 'ZRANGEBYLEX k - +', 'ZREMRANGEBYRANK k 0 1', 'ZREMRANGEBYSCORE k 0 1'],
  [
    'SET k v',
    'ZRANGE k 0 x',
    'ZRANGE k 0 1',
    'ZRANGEBYSCORE k a b',
    'ZRANGEBYSCORE k 0 1',
    'ZREMRANGEBYLEX k a b',
    'ZREMRANGEBYLEX k - +',
  ],
  [
    'ZADD {t}a 1 a',
    'SET {t}b v EX 100',
    'ZRANGESTORE {t}b {t}a 0 -1',
    'TTL {t}b',
    'ZRANGESTORE {t}b k 0 -1',
    'EXISTS {t}b',
  ],
  [
    'SET k v',
    'ZADD k2 1 a',
    'ZRANGESTORE k2 k 0 -1',
    'ZRANGE k2 0 -1',
    'ZRANGESTORE k2 k2 5 6',
    'EXISTS k2',
    'ZRANGESTORE k2 k',
  ],
];

const popping: readonly Case[] = [
  [FIVE, 'ZPOPMIN k', 'ZPOPMAX k', 'ZPOPMIN k 2', 'ZPOPMAX k 5', 'ZPOPMIN k', 'ZPOPMAX k 1', 'EXISTS k'],
  [
    FIVE,
    'ZPOPMIN k 0',
    'ZPOPMIN k -1',
    'ZPOPMIN k x',
    'ZPOPMIN k 1 2',
    'ZPOPMIN',
    'ZPOPMAX k 9223372036854775807',
    'EXISTS k',
  ],
  ['SET k v', 'ZPOPMIN k', 'ZPOPMIN k 0', 'ZPOPMIN k x', 'ZMPOP 1 k MIN', 'ZMPOP 1 k foo', 'ZMPOP 2 k2 k MAX'],
  [
    FIVE,
    'ZMPOP 1 k MIN',
    'ZMPOP 2 k2 k max COUNT 2',
    'ZMPOP 3 k2 k3 k MIN COUNT 10',
    'ZMPOP 3 k2 k3 k MIN',
    'EXISTS k',
  ],
  [FIVE, 'ZADD k2 1 x', 'ZMPOP 2 k k2 MIN COUNT 9', 'ZMPOP 2 k k2 MIN COUNT 9', 'ZMPOP 2 k k MIN'],
  [
    'ZMPOP',
    'ZMPOP 1 k',
    'ZMPOP 0 k MIN',
    'ZMPOP x k MIN',
    'ZMPOP -1 k MIN',
    'ZMPOP 2 k MIN',
    'ZMPOP 1 k k MIN',
    'ZMPOP 9 k MIN',
  ],
  [
    'ZMPOP 1 k MIN COUNT',
    'ZMPOP 1 k MIN COUNT 0',
    'ZMPOP 1 k MIN COUNT x',
    'ZMPOP 1 k MIN COUNT 1 COUNT 1',
    'ZMPOP 1 k MIN foo 1',
  ],
];

const COMBINED = ['ZADD k 1 a 2 b 3 c', 'ZADD k2 10 b 20 c 0.1 d', 'SADD k3 c d e'];
const OPTIONS = [
  ...['', 'WITHSCORES', 'WEIGHTS 2 0.5 -1 WITHSCORES', 'AGGREGATE MIN WITHSCORES', 'WITHSCORES AGGREGATE max'],
  ...['WEIGHTS 1 2', 'WEIGHTS 1 2 x', 'AGGREGATE', 'AGGREGATE foo', 'foo', 'LIMIT 1', 'WEIGHTS inf -inf 1 WITHSCORES'],
  'weights 0 0 1 aggregate sum aggregate max weights 1 1 1 withscores',
];

const combining: readonly Case[] = [
  ...OPTIONS.map(
    (options): Case => [
      ...COMBINED,
      `ZUNION 3 k k2 k3 ${options}`,
      `ZINTER 3 k k2 k3 ${options}`,
      `ZDIFF 3 k k2 k3 ${options}`,
      `ZINTERCARD 3 k k2 k3 ${options}`,
      `ZUNIONSTORE {t}a 3 k k2 k3 ${options.replace(/withscores/i, '')}`,
      'ZRANGE {t}a 0 -1 WITHSCORES',
      `ZINTERSTORE {t}a 3 k k2 k3 ${options}`,
      'ZRANGE {t}a 0 -1 WITHSCORES',
      `ZDIFFSTORE {t}a 3 k k2 k3 ${options}`,
      'ZRANGE {t}a 0 -1 WITHSCORES',
    ],
  ),
  [
    ...COMBINED,
    'ZDIFFSTORE k 2 k k2',
    ALL,
    'ZUNIONSTORE k2 1 k3',
    'ZRANGE k2 0 -1 WITHSCORES',
    'ZINTERSTORE k 2 k {t}b',
    'EXISTS k',
  ],
  [
    ...COMBINED,
    'ZINTERCARD 2 k k2 LIMIT 1',
    'ZINTERCARD 2 k k2 LIMIT 0',
    'ZINTERCARD 2 k k2 LIMIT -1',
    'ZINTERCARD 2 k k2 LIMIT x',
  ],
  [
    ...COMBINED,
    'ZINTERCARD 2 k k2 LIMIT',
    'ZINTERCARD 2 k k2 LIMIT 5 LIMIT 1',
    'ZUNION 2 k k WITHSCORES',
    'ZINTER 2 k k WITHSCORES',
  ],
  [
    'ZADD k 5 a',
    'ZADD k2 inf a',
    'ZADD k3 -inf a',
    'ZUNION 2 k2 k3 WITHSCORES',
    'ZINTER 3 k2 k3 k WITHSCORES',
    'ZDIFF 2 k k2',
  ],
  ...['SUM', 'MIN', 'MAX'].map(
    (aggregate): Case => [
      'ZADD k 5 a',
      'ZADD k2 inf a',
      `ZINTER 2 k k2 WEIGHTS 1 0 AGGREGATE ${aggregate} WITHSCORES`,
      `ZINTER 2 k2 k WEIGHTS 0 1 AGGREGATE ${aggregate} WITHSCORES`,
      `ZUNION 2 k k2 WEIGHTS 1 0 AGGREGATE ${aggregate} WITHSCORES`,
    ],
  ),
  [
    'ZADD k 0.1 a',
    'ZADD k2 0.2 a 1 b',
    'ZADD k3 0.3 a 1 b 1 c',
    'ZUNION 3 k3 k2 k WITHSCORES',
    'ZINTER 3 k3 k2 k WITHSCORES',
  ],
  ...['ZUNION', 'ZINTER', 'ZDIFF', 'ZINTERCARD', 'ZUNIONSTORE k2', 'ZINTERSTORE k2', 'ZDIFFSTORE k2'].map(
    (name): Case => [
      ...[
        name,
        `${name} 0 k`,
        `${name} -1 k`,
        `${name} x k`,
        `${name} 2 k`,
        `${name} 1 k`,
        `${name} 1`,
        `${name} 1 k k`,
      ],
      ...['SET k v', `${name} 1 k`, `${name} 1 k foo`, `${name} 2 k2 k WEIGHTS 1`],
    ],
  ),
  [
    'SET k v EX 100',
    'ZADD k2 1 a',
    'ZUNIONSTORE k 1 k2',
    'TTL k',
    'TYPE k',
    'SET k v',
    'ZUNIONSTORE k 1 k3',
    'EXISTS k',
  ],
];

const inTransactions: readonly Case[] = [
  ['MULTI', FIVE, 'ZPOPMIN k', 'ZRANGE k 0 -1 WITHSCORES', 'ZINCRBY k 0.1 b', 'ZADD k x a', 'ZADD k 1', 'EXEC', ALL],
  ['MULTI', FIVE, 'ZMPOP 2 k2 k MIN', 'ZUNIONSTORE k2 1 k', 'ZRANGESTORE k3 k2 0 1', 'ZRANGE k3 0 -1', 'EXEC', ALL],
  [
    'SET k v',
    'MULTI',
    'ZADD k 1 a',
    'ZUNION 1 k',
    'ZMPOP 1 k MIN',
    'DEL k',
    FIVE,
    'ZINTERCARD 1 k',
    'ZPOPMAX k 2',
    'EXEC',
    ALL,
  ],
];

export const sortedSetFamilies: readonly CaseFamily[] = [
  { name: 'adding to sorted sets', cases: adding },
  { name: 'long sorted sets', cases: many },
  { name: 'looking into sorted sets', cases: looking },
  { name: 'scanning sorted sets', cases: scanning },
  { name: 'ranges of sorted sets', cases: ranges },
  { name: 'popping from sorted sets', cases: popping },
  { name: 'combining sorted sets', cases: combining },
  { name: 'sorted sets in transactions', cases: inTransactions },
];
