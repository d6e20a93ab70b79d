import type { Case } from '../case.js';
import type { NewerFamily } from './newer-family.js';

const ENTRIES = [1, 2, 3, 4, 5].map((ms) => `XADD k ${ms}-0 f ${ms}`);
const read = (group: string, consumer: string, rest: string): string =>
  `XREADGROUP GROUP ${group} ${consumer} ${rest} STREAMS k >`;
/**
 * Setup: group g has read entries 1 to 4 and acknowledged entry 2. Group h has read and acknowledged entries 1 and 2
 * only.
 */
const GROUPS = [
  ...[...ENTRIES, 'XGROUP CREATE k g 0', 'XGROUP CREATE k h 0'],
  ...[read('g', 'a', 'COUNT 3'), read('g', 'b', 'COUNT 1'), read('h', 'a', 'COUNT 2'), 'XACK k g 2', 'XACK k h 1 2'],
];
const ENDS = ['XRANGE k - +', 'XPENDING k g - + 9', 'XPENDING k h'];
const REFERENCES = ['', 'KEEPREF', 'DELREF', 'ACKED', 'acked KEEPREF', 'KEEPREF KEEPREF', 'FOO'];
const COUNTED = [
  ...['IDS', 'IDS 1', 'IDS 0 1', 'IDS -1 1', 'IDS x 1', 'IDS 2 1', 'IDS 1 1 2', 'IDS 1 x', 'IDS 2 1 *', 'FOO 1 1'],
  ...['IDS 1 1 IDS 1 2', 'IDS 1 1 IDS', 'IDS 1 1 IDS 1', 'IDS 99999999999999999999 1', 'IDS 9223372036854775807 1'],
];
const OTHER_KEYS = ['SET k2 v', 'XGROUP CREATE k3 g $ MKSTREAM'];

const deletions: readonly Case[] = [
  ...REFERENCES.flatMap((word): Case[] => [
    [...GROUPS, `XDELEX k ${word} IDS 7 1 2 3 3 5 9 0`, ...ENDS],
    [...GROUPS, `XACKDEL k g ${word} IDS 6 1 2 3 3 5 9`, ...ENDS, `XACKDEL k h ${word} IDS 2 1 3`, ...ENDS],
    [...GROUPS, 'XDEL k 1 3', `XDELEX k ${word} IDS 1 1`, `XACKDEL k g ${word} IDS 2 1 3`, ...ENDS],
    [...ENTRIES, `XDELEX k IDS 2 1 2 ${word}`, `XDELEX k ${word} IDS 1 3`, 'XLEN k', 'XINFO STREAM k'],
    [...OTHER_KEYS, ...['k', 'k2', 'k3'].map((key) => `XDELEX ${key} ${word} IDS 1 x`)],
    [
      ...OTHER_KEYS,
      ...['k', 'k2', 'k3'].flatMap((key) => [`XACKDEL ${key} g ${word} IDS 1 x`, `XACKDEL ${key} h IDS 1 x`]),
    ],
  ]),
  [...GROUPS, ...COUNTED.flatMap((words) => [`XDELEX k ${words}`, `XACKDEL k g ${words}`]), ...ENDS],
  [...COUNTED.flatMap((words) => [`XDELEX k ${words}`, `XACKDEL k g ${words}`]), 'XDELEX', 'XDELEX k', 'XACKDEL k g'],
  [...ENTRIES, 'XDELEX k IDS 5 1 2 3 4 5', 'EXISTS k', 'XINFO STREAM k'],
];

const trimmings: readonly Case[] = [
  ...['KEEPREF', 'DELREF', 'ACKED'].flatMap((word) =>
    ['MAXLEN 0', 'MAXLEN = 4', 'MINID 3', 'MINID 99', 'MAXLEN ~ 0', 'MAXLEN 2 LIMIT 2'].map(
      (trim): Case => [...GROUPS, `XTRIM k ${word} ${trim}`, ...ENDS, `XADD k ${trim} ${word} 7 f 7`, ...ENDS],
    ),
  ),
  ...REFERENCES.map(
    (word): Case => [
      ...[...ENTRIES, `XTRIM k ${word}`, `XTRIM k ${word} MAXLEN`, `XADD k ${word} 7 f 7`, `XTRIM k MAXLEN 3 ${word}`],
      ...[`XADD k ${word} MAXLEN 2 8 f 8`, `XADD k MAXLEN 1 ${word} 9 f 9`, 'XRANGE k - +', `XADD k 10 f ${word}`],
    ],
  ),
];

const MODES = ['SILENT', 'FAIL', 'FATAL'];
const releases: readonly Case[] = [
  ...MODES.flatMap((mode): Case[] => [
    [...GROUPS, `XNACK k g ${mode} IDS 3 4 1 9`, ...ENDS, 'XINFO STREAM k FULL', 'XINFO CONSUMERS k g'],
    [...GROUPS, `XNACK k g ${mode} IDS 2 2 9 FORCE`, `XNACK k g ${mode} IDS 1 1 RETRYCOUNT 7`, ...ENDS],
    [...GROUPS, `XNACK k g ${mode} IDS 2 4 1`, read('g', 'c', 'CLAIM 100000 COUNT 1'), ...ENDS],
    [...GROUPS, `XNACK k g ${mode} IDS 2 4 1`, 'XAUTOCLAIM k g c 100000 0', ...ENDS],
    [...GROUPS, `XNACK k g ${mode} IDS 2 4 1`, 'XCLAIM k g c 100000 1 3 4', 'XCLAIM k g c 0 1', ...ENDS],
    [
      ...GROUPS,
      `XNACK k g ${mode} IDS 2 4 1`,
      'XACK k g 1',
      'XGROUP DELCONSUMER k g b',
      ...ENDS,
      'XINFO STREAM k FULL',
    ],
    [
      ...GROUPS,
      `XNACK k g ${mode} IDS 2 4 1`,
      'XDEL k 1',
      'XCLAIM k g c 0 1',
      'XPENDING k g IDLE 100000 - + 9',
      ...ENDS,
    ],
    [...GROUPS, `XNACK k g ${mode} IDS 1 1`, 'XGROUP DESTROY k g', 'XGROUP CREATE k g 0', ...ENDS],
    [
      ...OTHER_KEYS,
      ...['k', 'k2', 'k3'].flatMap((key) => [`XNACK ${key} g ${mode} IDS 1 x`, `XNACK ${key} h ${mode} IDS 1 x`]),
    ],
  ]),
  [...GROUPS, ...COUNTED.flatMap((words) => [`XNACK k g FAIL ${words}`, `XNACK k g FAIL FORCE ${words}`]), ...ENDS],
  [
    ...GROUPS,
    ...['', 'x', '-1', '99999999999999999999', '9223372036854775807', '0'].flatMap((count) => [
      `XNACK k g FAIL IDS 1 1 RETRYCOUNT ${count}`,
      `XNACK k g FATAL RETRYCOUNT ${count} IDS 1 1 FORCE`,
      'XPENDING k g - + 9',
    ]),
    ...[
      'XNACK',
      'XNACK k g',
      'XNACK k g FAIL FORCE RETRYCOUNT 5',
      'XNACK k g FAIL FAIL IDS 1 1',
      'XNACK k g FAIL IDS 1 1 2',
    ],
  ],
];

const claims: readonly Case[] = [
  [
    ...GROUPS,
    read('g', 'c', 'CLAIM 0'),
    read('g', 'c', 'CLAIM 100000'),
    ...ENDS,
    'XREADGROUP GROUP g c CLAIM 5 STREAMS k 0',
  ],
  [...GROUPS, read('g', 'c', 'CLAIM 0 COUNT 2'), ...ENDS, read('g', 'c', 'CLAIM 100000 COUNT 9'), ...ENDS],
  [...GROUPS, 'XDEL k 1', read('g', 'c', 'NOACK CLAIM 0'), ...ENDS],
  [
    ...GROUPS,
    ...['3', '1'].map((id) => `XCLAIM k g a 0 ${id} IDLE ${id}000000 JUSTID`),
    read('g', 'c', 'CLAIM 900000'),
    ...ENDS,
  ],
  [
    ...GROUPS,
    read('h', 'c', 'CLAIM 0'),
    'XACK k h 3',
    read('h', 'd', 'CLAIM 0'),
    read('h', 'd', 'CLAIM 100000'),
    ...ENDS,
  ],
  [
    ...[...GROUPS, 'XADD k2 1 f 1', 'XADD k2 2 f 2', 'XGROUP CREATE k2 g 0'],
    ...['XREADGROUP GROUP g a COUNT 1 STREAMS k2 >', 'XREADGROUP GROUP g c COUNT 2 CLAIM 0 STREAMS k k2 > >'],
    ...['XREADGROUP GROUP g c CLAIM 0 STREAMS k2 k > 0', 'XREADGROUP GROUP g c CLAIM 100000 STREAMS k k2 > >'],
  ],
  [
    ...GROUPS,
    ...['x', '-1', '-0', '1.5', '""', '9223372036854775807', '9223372036854775808', 'STREAMS'].map((idle) =>
      read('g', 'c', `CLAIM ${idle}`),
    ),
    ...['XREADGROUP CLAIM 0 GROUP g c STREAMS k >', 'XREADGROUP GROUP g c CLAIM 0 CLAIM 100000 STREAMS k >'],
    ...['XREAD CLAIM 5 STREAMS k 0', 'XREAD COUNT 2 CLAIM x STREAMS k 0', 'XREADGROUP GROUP g CLAIM 5 c STREAMS k >'],
    ...['XREADGROUP GROUP x c CLAIM 5 STREAMS k >', 'XREADGROUP GROUP g c CLAIM 5 STREAMS k3 >'],
  ],
  ['COMMAND GETKEYS XREADGROUP GROUP g c CLAIM 5 STREAMS k k2 > >', 'COMMAND GETKEYS XDELEX k IDS 1 1'],
];

const ONCE = ['XADD k IDMP p a * f 1', 'XADD k IDMP p b * f 2', 'XADD k IDMP q a * f 3'];
const COUNTS = ['XLEN k', 'XINFO STREAM k'];
const insertions: readonly Case[] = [
  [...ONCE, ...ONCE, ...COUNTS, 'XDEL k 0', 'XTRIM k MAXLEN 0', ...ONCE, ...COUNTS],
  [...ONCE, 'XADD k IDMP p a MAXLEN 1 * f 4', ...COUNTS, 'XADD k MAXLEN 1 IDMP p c * f 4', ...COUNTS],
  [
    ...['a 1 b 2', 'b 2 a 1', 'a 1 b 3', 'a 1 a 1 b 2', 'a1 b2', 'a 1 b 2'].flatMap((fields) => [
      `XADD k IDMPAUTO p * ${fields}`,
      `XADD k idmpauto q * ${fields}`,
    ]),
    ...COUNTS,
  ],
  ['XADD k NOMKSTREAM IDMP p a * f 1', 'EXISTS k', 'SET k2 v', 'XADD k2 IDMP p a * f 1', 'XADD k IDMP p a * f 1'],
  [
    ...['', '""', '"" ""', 'p', 'p ""', 'p a IDMP p a', 'p a IDMPAUTO p', 'p a KEEPREF'].flatMap((words) => [
      `XADD k IDMP ${words} * f 1`,
      `XADD k IDMPAUTO ${words} * f 1`,
    ]),
    ...['5', '5-1', '5-*', 'x', '99999999999999-*', ''].map((id) => `XADD k IDMP p a ${id} f 1`),
    ...['XADD k IDMP p', 'XADD k IDMP p a', 'XADD k IDMP p a *', 'XADD k IDMP p a * f', 'XADD k IDMP p a * f 1 g'],
    'EXISTS k',
  ],
  ...['XCFGSET k IDMP-MAXSIZE 2', 'XCFGSET k IDMP-MAXSIZE 100 IDMP-DURATION 100', 'XCFGSET k idmp-duration 50'].map(
    (change): Case => [
      ...ONCE,
      change,
      ...COUNTS,
      ...ONCE,
      'XADD k IDMP p c * f 1',
      'XADD k IDMP p a * f 1',
      ...COUNTS,
    ],
  ),
  [
    ...[...OTHER_KEYS, 'XCFGSET', 'XCFGSET k', 'XCFGSET k IDMP-MAXSIZE 0'],
    ...['k2', 'k3'].flatMap((key) => [
      ...[`XCFGSET ${key}`, `XCFGSET ${key} FOO`, `XCFGSET ${key} FOO 1`, `XCFGSET ${key} IDMP-MAXSIZE`],
      ...['IDMP-MAXSIZE', 'IDMP-DURATION'].flatMap((name) =>
        ['0', '-1', 'x', '1', '10000', '10001', '86400', '86401', `1 ${name} 1`].map(
          (value) => `XCFGSET ${key} ${name} ${value}`,
        ),
      ),
      `XCFGSET ${key} IDMP-MAXSIZE 5 FOO`,
    ]),
    'XINFO STREAM k3',
  ],
  [
    ...ENTRIES,
    ...['k p a 1-0', 'k p a 1-0', 'k p a 2-0', 'k p b 9', 'k p b x', 'k p b *', 'k "" a 1', 'k p "" 1', 'k2 p a 1'],
    ...['k2 "" a 1', 'k2 p a x'],
  ].map((words) => (words.startsWith('X') ? words : `XIDMPRECORD ${words}`)),
  [...ENTRIES, 'XIDMPRECORD k p a 1-0', 'XADD k IDMP p a * f 1', ...COUNTS, 'SET k2 v', 'XIDMPRECORD k2 p a 1'],
  [...ONCE, 'XSETID k 99999999999999-1 ENTRIESADDED 9', ...COUNTS, 'XADD k IDMP p c * f 1', ...COUNTS],
];

/** Command metadata. History and descriptions are not compared. */
const descriptions: readonly Case[] = [
  ['XACKDEL', 'XADD', 'XCFGSET', 'XDELEX', 'XIDMPRECORD', 'XNACK', 'XREADGROUP', 'XTRIM'].flatMap((name) => [
    `COMMAND INFO ${name}`,
    `COMMAND DOCS ${name}`,
  ]),
];

export const streamFamilies: readonly NewerFamily[] = [
  { name: 'entries deleted with their references', like: ['redis'], cases: deletions },
  { name: 'streams trimmed with references', like: ['redis'], cases: trimmings },
  { name: 'entries given back', like: ['redis'], cases: releases },
  { name: 'idle entries claimed while reading', like: ['redis'], cases: claims },
  { name: 'entries added once', like: ['redis'], cases: insertions },
  { name: 'newer stream commands described', like: ['redis'], cases: descriptions },
];
