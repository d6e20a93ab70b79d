import { eventClasses } from '../event-classes.js';
import { row } from '../option-row.js';
import { integer, listOf, milliseconds, oneOf, yesNo } from '../option-types.js';

/** Upper limit for `slowlog-max-len`. An entry takes some 5 KiB at worst. */
const SLOW_ENTRIES_MAX = 100_000;

const percentile = listOf(
  'numbers from 0 to 100',
  16,
  (item) => (/^\d+(\.\d+)?$/.test(item) && Number(item) <= 100 ? undefined : 'expected a number from 0 to 100'),
  // Normalize `50.0` to `50`, because dashboards expect `p50` in `INFO`. Redis keeps six decimals.
  (item) => String(Number(Number(item).toFixed(6))),
);

export const MONITORING_OPTIONS = [
  row(
    'notify-keyspace-events',
    eventClasses,
    '',
    'Keyspace notifications to publish, as in Redis: `KEA` for all events, `Ex` for expirations. Setting it on one node is enough while that node is reachable.',
    { mutable: true, defaultDoc: 'none' },
  ),
  row(
    'slowlog-log-slower-than',
    integer(-1, 999_999_999_999_999),
    10_000,
    'Slow log threshold in microseconds. 0 logs every command; -1 disables the log.',
    { mutable: true },
  ),
  row('slowlog-max-len', integer(0, SLOW_ENTRIES_MAX), 128, 'Maximum number of slow log entries.', { mutable: true }),
  row(
    'latency-monitor-threshold',
    milliseconds(0, 3_600_000),
    0,
    'Minimum duration in milliseconds of events recorded for `LATENCY LATEST`. 0 disables the monitor.',
    { mutable: true },
  ),
  row('latency-tracking', yesNo, true, 'Record per-command latencies.', { mutable: true }),
  row(
    'latency-tracking-info-percentiles',
    percentile,
    ['50', '99', '99.9'],
    'Latency percentiles reported by `INFO`.',
    {
      mutable: true,
    },
  ),
  row(
    'tracking-table-max-keys',
    integer(0, Number.MAX_SAFE_INTEGER),
    1_000_000,
    'Maximum number of keys that a node tracks for its `CLIENT TRACKING` clients, and also for those of other nodes. Beyond that, the oldest are invalidated. 0 means no limit.',
    { mutable: true },
  ),
  row(
    'lua-time-limit',
    milliseconds(0, 2 ** 31 - 1),
    5000,
    'Time limit for a Lua script, after which it is aborted and its writes are discarded. 0 and values above 7000 mean 7000. A script gets 0.5 ms more for each of its keys.',
    { mutable: true },
  ),
  row(
    'enable-debug-command',
    oneOf('no', 'yes', 'local'),
    'no',
    'Allow fault injection with `DEBUG`. `local` allows it only for clients on this machine.',
  ),
] as const;
