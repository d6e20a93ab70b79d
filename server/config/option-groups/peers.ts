import { PEER_TIMEOUT_MS_MAX, SILENT_MAX_MS } from '../../../cluster/wire/limits.js';
import { VERSION_MAX } from '../../../cluster/wire/versions.js';
import { row } from '../option-row.js';
import { GB, integer, MB, milliseconds, size } from '../option-types.js';

export const PEER_OPTIONS = [
  row(
    'protocol-version-max',
    integer(1, VERSION_MAX),
    VERSION_MAX,
    "Highest peer protocol version to use. Set it to the previous release's version to keep a downgrade possible during a rolling upgrade, and remove it afterwards. Values below 15 mean 15. Has no effect once the upgrade is complete.",
  ),
  row(
    'request-timeout-ms',
    milliseconds(10, 600_000),
    1000,
    'How long a read or write waits for replicas. Busy nodes that still respond get up to five times as long.',
  ),
  row(
    'search-timeout-ms',
    milliseconds(1, 3_600_000),
    30_000,
    'How long a search may take, including its wait for an index that is being built. It then fails, and never returns a partial result.',
    { mutable: true },
  ),
  row(
    'search-maxmemory',
    size(0, 1024 * GB),
    0,
    "Memory limit for the search indexes of a node, in addition to `maxmemory`. 0 means a quarter of the machine's memory. Beyond it, the node frees its largest index and rebuilds it once it fits. Searches that need that index fail with `OOM`, and writes continue.",
    { mutable: true },
  ),
  row(
    'peer-timeout-ms',
    milliseconds(SILENT_MAX_MS, PEER_TIMEOUT_MS_MAX),
    SILENT_MAX_MS,
    "How long a node may be silent before it is considered down, like `cluster-node-timeout` in Redis. If machines stall, raise it on all nodes together with `request-timeout-ms`. Updates to a failed node's keys then wait longer.",
  ),
  row(
    'clock-drift-max-ms',
    milliseconds(100, 86_400_000),
    60_000,
    'Allowed clock error in the age of a tombstone. Tombstones are kept for `tombstone-grace-ms` plus twice this value.',
  ),
  row(
    'clock-entries-max',
    integer(2, 15),
    10,
    'Maximum entries in a version vector. Beyond that, the oldest entry is dropped.',
  ),
  row('object-flush-ms', milliseconds(1, 60_000), 1000, 'How long `buffer` durability may keep a write in memory.'),
  row(
    'hint-bytes-max',
    size(MB, 64 * GB),
    64 * MB,
    'Memory limit for hints, each about 240 bytes plus its key. Hints over the limit are dropped.',
    {
      defaultDoc: '64mb',
    },
  ),
  row('hint-window-ms', milliseconds(1000, 86_400_000), 10_800_000, 'How long to keep hints for a node that is down.'),
  row(
    'exchange-period-ms',
    milliseconds(0, 86_400_000),
    10_000,
    'Interval between anti-entropy exchanges, which compare and repair replicas with a random node. 0 disables them.',
  ),
  row(
    'transfer-settle-ms',
    milliseconds(1_000, 3_600_000),
    30_000,
    'How long a node keeps its copy of a partition that has moved away, so that all nodes learn of the move first.',
  ),
  row(
    'foreground-p99-target-ms',
    milliseconds(0, 600_000),
    0,
    'Background work is throttled while the p99 latency of reads and writes exceeds this. 0 means 1.5 times the p99 without background work, between 5 and 100 ms.',
  ),
  row(
    'background-rate-min',
    integer(1, 1_000_000),
    500,
    'Minimum rate of background work under throttling, in keys per second.',
  ),
  row(
    'background-rate-max',
    integer(1, 1_000_000),
    50_000,
    'Maximum rate of background work on an idle node, in keys per second. Expiry and the removal of tombstones may exceed it to keep pace with writes.',
  ),
  row(
    'tombstone-grace-ms',
    milliseconds(1000, 31_622_400_000),
    86_400_000,
    'How long to keep tombstones of deleted and expired keys. A node that was down for longer checks with its peers before serving. Must exceed `hint-window-ms` and be the same on all nodes.',
  ),
] as const;
