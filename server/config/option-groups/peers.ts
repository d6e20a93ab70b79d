import { PEER_TIMEOUT_MS_MAX, SILENT_MAX_MS } from '../../../cluster/wire/limits.js';
import { VERSION_MAX } from '../../../cluster/wire/versions.js';
import { row } from '../option-row.js';
import { GB, integer, MB, milliseconds, size } from '../option-types.js';

export const PEER_OPTIONS = [
  row(
    'protocol-version-max',
    integer(1, VERSION_MAX),
    VERSION_MAX,
    "Highest peer protocol to use. The old release's version keeps an unfinalized [upgrade](upgrading.md) reversible. Values below 15 mean 15.",
  ),
  row(
    'request-timeout-ms',
    milliseconds(10, 600_000),
    1000,
    'How long a request waits for replicas. Busy nodes that still respond get up to five times as long.',
  ),
  row(
    'peer-timeout-ms',
    milliseconds(SILENT_MAX_MS, PEER_TIMEOUT_MS_MAX),
    SILENT_MAX_MS,
    'Silence after which a node counts as down. Raise it if [machines stall](operating.md#machines-that-stall).',
  ),
  row(
    'clock-drift-max-ms',
    milliseconds(100, 86_400_000),
    60_000,
    'Allowed clock error. Twice this is added to `tombstone-grace-ms`.',
  ),
  row('clock-entries-max', integer(2, 15), 10, 'Entries in a version vector beyond which the oldest is dropped.'),
  row('object-flush-ms', milliseconds(1, 60_000), 1000, 'How long `buffer` durability may keep a write in memory.'),
  row(
    'hint-bytes-max',
    size(MB, 64 * GB),
    64 * MB,
    'Memory for hints, each about 240 bytes plus its key. Further hints are dropped.',
    {
      defaultDoc: '64mb',
    },
  ),
  row('hint-window-ms', milliseconds(1000, 86_400_000), 10_800_000, 'How long to keep hints for a node that is down.'),
  row(
    'exchange-period-ms',
    milliseconds(0, 86_400_000),
    10_000,
    'Interval between anti-entropy exchanges with a random node; 0 disables them.',
  ),
  row(
    'transfer-settle-ms',
    milliseconds(1_000, 3_600_000),
    30_000,
    'How long a node keeps a partition that has moved, so that all nodes learn of the move.',
  ),
  row(
    'foreground-p99-target-ms',
    milliseconds(0, 600_000),
    0,
    'The p99 request latency above which background work is throttled. 0 means 1.5 times the p99 without that work, between 5 and 100 ms.',
  ),
  row('background-rate-min', integer(1, 1_000_000), 500, 'Minimum keys per second of throttled background work.'),
  row(
    'background-rate-max',
    integer(1, 1_000_000),
    50_000,
    'Maximum keys per second of background work. Expiry and tombstone removal may exceed it to keep pace with writes.',
  ),
  row(
    'tombstone-grace-ms',
    milliseconds(1000, 31_622_400_000),
    86_400_000,
    'How long to keep [tombstones](guarantees.md#what-is-deleted-stays-deleted). Must exceed `hint-window-ms`. Must match on all nodes.',
  ),
] as const;
