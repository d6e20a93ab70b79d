import type { AllowedDifference } from './allowed-differences.js';

/** Matches the ID, Unix time and duration of a slow log entry. */
const ENTRY_NUMBERS = /(\*6\r\n)(?::\d+\r\n){3}/g;
const CLIENT_ADDRESS = /\$\d+\r\n127\.0\.0\.1:\d+\r\n/g;
const MONITORED = /\+\d+\.\d{6} \[(\d+) 127\.0\.0\.1:\d+\]/g;

/** The allowed differences from Redis 8.8 in replies of `SLOWLOG`, `LATENCY` and similar commands. */
export const monitoringDifferences: readonly AllowedDifference[] = [
  {
    reason: 'slow log entries differ in ID, times and client address',
    when: /^SLOWLOG GET/i,
    normalize: (reply) => reply.replace(ENTRY_NUMBERS, '$1').replace(CLIENT_ADDRESS, 'address'),
  },
  {
    reason: 'our slow log options have different upper bounds',
    when: /^CONFIG SET slowlog-/,
    normalize: (reply) => reply.replace(/and \d+ inclusive/, 'and its bound inclusive'),
  },
  {
    reason: 'the threshold is parsed like all our duration options',
    when: /^CONFIG SET latency-monitor-threshold abc/,
    normalize: (reply) => reply.replace(/ - .*\r\n/, ''),
  },
  {
    reason: 'MONITOR lines include a timestamp and the client address',
    when: /./,
    after: /^MONITOR/m,
    normalize: (reply) => reply.replace(MONITORED, '+$1'),
  },
];
