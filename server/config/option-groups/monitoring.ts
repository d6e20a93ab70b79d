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
    '[Keyspace events](commands.md#keyspace-events) to publish: `KEA` for all, `Ex` for expirations.',
    { mutable: true, defaultDoc: 'none' },
  ),
  row(
    'slowlog-log-slower-than',
    integer(-1, 999_999_999_999_999),
    10_000,
    'Slow log threshold in microseconds; -1 disables the log.',
    { mutable: true },
  ),
  row('slowlog-max-len', integer(0, SLOW_ENTRIES_MAX), 128, 'Maximum entries in the slow log.', { mutable: true }),
  row(
    'latency-monitor-threshold',
    milliseconds(0, 3_600_000),
    0,
    'Shortest event that `LATENCY LATEST` records; 0 disables it.',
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
    "Keys tracked for this node's `CLIENT TRACKING` clients, and again for other nodes', before the oldest are invalidated. 0 means no limit.",
    { mutable: true },
  ),
  row(
    'lua-time-limit',
    milliseconds(0, 2 ** 31 - 1),
    5000,
    'Time after which a script is aborted and rolled back, plus 0.5 ms per key. 0 and values above 7000 mean 7000.',
    { mutable: true },
  ),
  row(
    'enable-debug-command',
    oneOf('no', 'yes', 'local'),
    'no',
    'Allow fault injection with `DEBUG`; `local` means only from this machine.',
  ),
] as const;
