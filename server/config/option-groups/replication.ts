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
  row('sloppy', yesNo, true, 'Let fallback nodes serve reads and writes for unreachable replicas.'),
  row(
    'read-leases',
    yesNo,
    true,
    'Let a busy leader answer reads alone under a [lease](guarantees.md#read-leases), if all nodes agree.',
  ),
  row(
    'reconcile',
    oneOf('newest', 'siblings'),
    'newest',
    'Whether a `SET` without a `CONTEXT` token replaces the value or adds a sibling.',
  ),
  row(
    'durability',
    oneOf('buffer', 'log', 'fsync-one', 'fsync'),
    'log',
    'Where an [acknowledged write](guarantees.md#an-acknowledged-write-is-not-lost) is: in memory, in an unsynced file, synced on the coordinator, or synced on W replicas.',
  ),
  row(
    'strict',
    yesNo,
    false,
    'Make keys [strongly consistent](strict.md) and durable. Overrides `r`, `w`, `sloppy` and `durability`.',
  ),
  row(
    'keyspace',
    // Parsed later, once the options that supply its defaults are known.
    bytes(65536, KEYSPACE_SYNTAX),
    '',
    '[Settings](options.md#keyspaces) for the keys with a prefix, such as `cart: n=3 reconcile=siblings`.',
    { repeatable: true, defaultDoc: 'none' },
  ),
] as const;
