import { row } from '../option-row.js';
import { GB, integer, MB, milliseconds, oneOf, size } from '../option-types.js';
import { outputLimits } from '../output-limits.js';

const DEFAULT_OUTPUT_LIMITS = { normal: 256 * MB, pubsub: { hardBytes: 32 * MB, softBytes: 8 * MB, softS: 60 } };

export const CLIENT_OPTIONS = [
  row(
    'maxclients',
    integer(1, 1_000_000),
    10_000,
    'Maximum number of connected clients. Reduced, with a log message, if the open file limit (`ulimit -n`) is too low.',
    { mutable: true },
  ),
  row(
    'shutdown-drain-ms',
    milliseconds(0, 600_000),
    0,
    'How long a node keeps serving after SIGTERM or `SHUTDOWN` while it reports itself as unready, so that load balancers can stop sending it clients.',
    { mutable: true },
  ),
  row(
    'timeout',
    integer(0, 2_147_483_647),
    0,
    'Seconds before an idle client is disconnected. 0 disables the timeout.',
    { mutable: true },
  ),
  row(
    'tcp-keepalive',
    integer(0, 2_147_483_647),
    300,
    'Idle seconds before TCP keepalive probes start; 0 disables them. An unresponsive client is disconnected after the same time again (ten seconds on Node.js 20 and 22).',
    {
      mutable: true,
    },
  ),
  row(
    'tcp-backlog',
    integer(0, 2_147_483_647),
    511,
    'Maximum number of connections waiting to be accepted. 0 means 511.',
  ),
  row('proto-max-bulk-len', size(MB, 512 * MB), 512 * MB, 'Maximum size of one argument in bytes.', { mutable: true }),
  row(
    'proto-max-multibulk-len',
    integer(1024, 16 * MB),
    MB,
    'Maximum number of arguments of a command, including its name.',
    { mutable: true },
  ),
  row('client-query-buffer-limit', size(MB, 2 * GB), 64 * MB, 'Maximum bytes buffered for an incomplete command.', {
    mutable: true,
  }),
  row(
    'client-output-buffer-limit',
    outputLimits(MB, 2 * GB, DEFAULT_OUTPUT_LIMITS),
    DEFAULT_OUTPUT_LIMITS,
    'Maximum bytes of pending replies before a slow client is disconnected. In `normal 64mb 0 0` only the hard limit applies, and 0 selects the default. `pubsub 32mb 8mb 60` disconnects a subscriber at 32mb, or after 60 seconds above 8mb.',
    { mutable: true, defaultDoc: '`normal 256mb 0 0 pubsub 32mb 8mb 60`' },
  ),
  row(
    'command-order',
    oneOf('locks', 'full'),
    'locks',
    "The [order of a connection's pipelined commands](guarantees.md#commands-of-one-connection-keep-their-order) on different keys. `locks`: locks, pushes, transactions and messages order the others. `full`: all run in order, and `MGET`, `EXISTS` and `DEL` are atomic. `DYNAMO ORDER` overrides it for one connection.",
    { mutable: true },
  ),
  row(
    'scan-scope',
    oneOf('auto', 'node', 'cluster'),
    'auto',
    'Whether `SCAN`, `KEYS`, `DBSIZE` and `PUBSUB` cover this node or the whole cluster. `auto` [depends on the client](commands.md#all-keys-scan-keys-randomkey-dbsize).',
    { mutable: true },
  ),
  row(
    'client-list-scope',
    oneOf('node', 'cluster'),
    'node',
    "Scope of `CLIENT LIST`. `cluster` adds the connections of [all other nodes](commands.md#commands-for-one-node), which BullMQ's `getWorkers()` needs.",
    { mutable: true },
  ),
] as const;
