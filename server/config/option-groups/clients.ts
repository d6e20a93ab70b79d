import { row } from '../option-row.js';
import { GB, integer, MB, milliseconds, oneOf, size } from '../option-types.js';
import { outputLimits } from '../output-limits.js';

const DEFAULT_OUTPUT_LIMITS = { normal: 256 * MB, pubsub: { hardBytes: 32 * MB, softBytes: 8 * MB, softS: 60 } };

export const CLIENT_OPTIONS = [
  row('maxclients', integer(1, 1_000_000), 10_000, 'Maximum number of clients. Reduced if `ulimit -n` is too low.', {
    mutable: true,
  }),
  row(
    'shutdown-drain-ms',
    milliseconds(0, 600_000),
    0,
    'How long a node keeps serving, reported as unready, after SIGTERM or `SHUTDOWN`.',
    { mutable: true },
  ),
  row('timeout', integer(0, 2_147_483_647), 0, 'Seconds before an idle client is disconnected; 0 means never.', {
    mutable: true,
  }),
  row(
    'tcp-keepalive',
    integer(0, 2_147_483_647),
    300,
    'Idle seconds before keepalive probes; 0 disables them. They fail after the same time again.',
    {
      mutable: true,
    },
  ),
  row('tcp-backlog', integer(0, 2_147_483_647), 511, 'Maximum connections waiting to be accepted; 0 means 511.'),
  row('proto-max-bulk-len', size(MB, 512 * MB), 512 * MB, 'Maximum size of an argument.', { mutable: true }),
  row('proto-max-multibulk-len', integer(1024, 16 * MB), MB, 'Maximum arguments of a command, including its name.', {
    mutable: true,
  }),
  row('client-query-buffer-limit', size(MB, 2 * GB), 64 * MB, 'Maximum size of an incomplete command.', {
    mutable: true,
  }),
  row(
    'client-output-buffer-limit',
    outputLimits(MB, 2 * GB, DEFAULT_OUTPUT_LIMITS),
    DEFAULT_OUTPUT_LIMITS,
    'Pending replies at which a client is disconnected. `normal` has only a hard limit, where 0 selects the default.',
    { mutable: true, defaultDoc: '`normal 256mb 0 0 pubsub 32mb 8mb 60`' },
  ),
  row(
    'command-order',
    oneOf('locks', 'full'),
    'locks',
    'Whether only locks and messages [order a pipeline](guarantees.md#commands-of-one-connection-keep-their-order) across keys, or all commands do. `DYNAMO ORDER` overrides it per connection.',
    { mutable: true },
  ),
  row(
    'scan-scope',
    oneOf('auto', 'node', 'cluster'),
    'auto',
    'Which nodes `SCAN`, `KEYS`, `DBSIZE` and `PUBSUB` cover. `auto` [depends on the client](commands.md#all-keys-scan-keys-randomkey-dbsize).',
    { mutable: true },
  ),
  row(
    'client-list-scope',
    oneOf('node', 'cluster'),
    'node',
    "Which nodes [`CLIENT LIST`](commands.md#commands-for-one-node) covers. BullMQ's `getWorkers()` needs `cluster`.",
    { mutable: true },
  ),
] as const;
