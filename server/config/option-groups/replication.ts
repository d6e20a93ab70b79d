import { row } from '../option-row.js';
import { bytes, integer, oneOf, yesNo } from '../option-types.js';

/** What a `keyspace` line can set. Each setting except `link` overrides the option of the same name. */
export const KEYSPACE_SETTINGS = [
  'n',
  'r',
  'w',
  'sloppy',
  'reconcile',
  'durability',
  'strict',
  'write-zones',
  'read-leases',
  'link',
] as const;
export const KEYSPACE_SYNTAX: string = `a prefix, then some of ${KEYSPACE_SETTINGS.join('=, ')}=`;

export const REPLICATION_OPTIONS = [
  row('n', integer(1, 16), 3, 'Replicas of each key (N).'),
  row('r', integer(1, 16), 2, 'Replicas that must answer a read (R).'),
  row('w', integer(1, 16), 2, 'Replicas that must acknowledge a write (W).'),
  row(
    'write-zones',
    integer(1, 16),
    1,
    '[Zones](zones.md) that must have a write before it is acknowledged. At most `w`.',
  ),
  row('sloppy', yesNo, true, 'Use sloppy quorums: fallback nodes serve reads and writes for unreachable replicas.'),
  row(
    'read-leases',
    yesNo,
    true,
    'Let a busy leader answer reads alone under a [lease](guarantees.md#read-leases). With no, every read takes R replicas. Leases are used only if all nodes agree.',
  ),
  row(
    'reconcile',
    oneOf('newest', 'siblings'),
    'newest',
    'Effect of a `SET` without a `CONTEXT` token: `newest` replaces the value, `siblings` adds a sibling.',
  ),
  row(
    'durability',
    oneOf('buffer', 'log', 'fsync-one', 'fsync'),
    'log',
    'How replicas store a write before acknowledging it. `buffer` keeps it in memory. `log` appends it to a file without syncing. `fsync-one` also syncs that file on the coordinator, and `fsync` syncs it on every replica.',
  ),
  row(
    'strict',
    yesNo,
    false,
    "Make keys strongly consistent and durable. Requests fail without a majority of a key's N replicas. `r`, `w`, `sloppy` and `durability` are ignored.",
  ),
  row(
    'keyspace',
    // Parsed later, once the options that supply its defaults are known.
    bytes(65536, KEYSPACE_SYNTAX),
    '',
    'Settings for keys with a given prefix: `keyspace cart: n=3 r=2 w=2 sloppy=yes reconcile=siblings durability=log`. Omitted settings use the global options. `link=no` keeps the keys out of replication between sites.',
    { repeatable: true, defaultDoc: 'none' },
  ),
] as const;
