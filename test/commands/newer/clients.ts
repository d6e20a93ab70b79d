import type { Case } from '../case.js';
import type { NewerFamily } from './newer-family.js';

const NO_MATCH = ['ID 999998', 'MAXAGE 1000000', 'ADDR 1.2.3.4:5', 'LADDR 1.2.3.4:5', 'TYPE pubsub'];
const NO_MATCH_OF_VALKEY = [
  ...['ID 999998 999999', 'TYPE primary', 'NAME nobody', 'IDLE 1000000', 'LIB-NAME x', 'LIB-VER 1', 'DB 7', 'CAPA r'],
  ...['FLAGS O', 'IP 1.2.3.4', 'NOT-USER default', 'NOT-TYPE normal', 'NOT-DB 0', 'NOT-FLAGS N', 'NOT-IP 127.0.0.1'],
  'ID 999998 NAME nobody SKIPME no',
];
const FAULTS = ['MAXAGE 0', 'MAXAGE -1', 'MAXAGE a', 'TYPE x', 'USER nobody', 'FOO BAR', 'SKIPME maybe'];
const FAULTS_OF_VALKEY = [
  ...['IDLE 0', 'IDLE a', 'DB 99', 'DB a', 'DB -1', 'NOT-DB 99', 'FLAGS Z', 'NOT-FLAGS Zz', 'CAPA x', 'NOT-CAPA x'],
  ...['NOT-ID 0', 'NOT-USER nobody', 'NOT-TYPE x', 'NOT-MAXAGE 1', 'NOT-IDLE 1', 'NOT-SKIPME yes'],
];

const kills: Case = [...NO_MATCH, ...FAULTS].map((filter) => `CLIENT KILL ${filter}`);
const listing: Case = [...NO_MATCH, ...NO_MATCH_OF_VALKEY, ...FAULTS, ...FAULTS_OF_VALKEY.slice(0, 10)].map(
  (filter) => `CLIENT LIST ${filter}`,
);

/** Cases for `CLIENT` filters and metadata, `HOTKEYS` and `COMMANDLOG`. */
export const clientFamilies: readonly NewerFamily[] = [
  {
    name: 'clients that are killed',
    like: ['redis', 'valkey'],
    cases: [kills, ['SCRIPT DEBUG foo', 'SCRIPT DEBUG no', 'MODULE LOADEX /x.so', 'CLIENT SETINFO lib-foo x']],
  },
  {
    name: 'hot keys',
    like: ['redis'],
    cases: [
      [
        ...['HOTKEYS STOP', 'HOTKEYS RESET', 'HOTKEYS GET'],
        ...[
          ...[
            '',
            'METRICS',
            'METRICS a CPU',
            'METRICS 3 CPU NET',
            'METRICS 1',
            'METRICS 1 FOO',
            'COUNT 5 METRICS 1 CPU',
          ],
          ...[
            'METRICS 2 CPU CPU',
            'METRICS 1 CPU FOO',
            'METRICS 1 CPU FOO 1',
            'METRICS 1 CPU COUNT 0',
            'METRICS 1 CPU COUNT a',
          ],
          ...[
            'METRICS 1 CPU COUNT 65',
            'METRICS 1 CPU SAMPLE 0',
            'METRICS 1 NET DURATION -1',
            'METRICS 1 NET DURATION a',
          ],
          ...['METRICS 1 NET SAMPLE'],
        ].map((options) => `HOTKEYS START ${options}`),
        ...['HOTKEYS GET x', 'HOTKEYS'],
      ],
    ],
  },
  {
    name: 'filters of clients, and logs of commands',
    like: ['valkey'],
    cases: [
      listing,
      [...NO_MATCH_OF_VALKEY, ...FAULTS_OF_VALKEY].map((filter) => `CLIENT KILL ${filter}`),
      ['CLIENT CAPA', 'CLIENT CAPA redirect', 'CLIENT CAPA x y', 'CLIENT IMPORT-SOURCE on', 'CLIENT IMPORT-SOURCE off'],
      ['SCRIPT SHOW x', 'SCRIPT LOAD "return 1"', 'SCRIPT SHOW e0e1f9fabfc9d4800c877a703b823ac0578ff8db'],
      ...['GET 1', 'LEN', 'RESET'].map(
        (name): Case => [...['large-request', 'Large-Reply', 'foo', ''].map((log) => `COMMANDLOG ${name} ${log}`)],
      ),
      ['COMMANDLOG GET -2 slow', 'COMMANDLOG GET a slow', 'COMMANDLOG FOO', 'COMMANDLOG RESET slow', 'COMMANDLOG'],
    ],
  },
];
