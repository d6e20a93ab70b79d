/** The cases whose cost may grow faster than in Redis. They are named as by `labelOf`. */
import type { DimensionName } from './dimensions.js';
import type { Cost } from './meter.js';

interface Exception {
  /** Applies to all dimensions whose name begins with this. */
  readonly dimension: DimensionName | 'a pipeline with writes';
  /** A label that ends with `.` stands for all that begin with it. */
  readonly labels: string;
  /** The counts that may grow. Without them, the cases are not run. */
  readonly only?: keyof Cost | readonly (keyof Cost)[];
  readonly reason: string;
}

const EXCEPTIONS: readonly Exception[] = [
  {
    dimension: 'a pipeline',
    labels: `flushall flushdb swapdb script|flush function|load function|restore function|delete+function|load
      function|flush+function|load acl|setuser+acl|deluser client|pause ft.create+ft.dropindex ft.dropindex`,
    reason: 'It takes effect on all nodes before the next command starts.',
  },
  {
    dimension: 'a pipeline',
    labels: 'set+wait set+waitaof',
    only: 'roundTrips',
    reason: 'Its purpose is to wait for the replicas, which takes a round trip in Redis too.',
  },
  {
    dimension: 'a pipeline',
    labels: 'blpop brpop blmpop blmove brpoplpush bzpopmin bzpopmax bzmpop',
    only: 'roundTrips',
    reason: 'No later command may start until it is known that it does not block.',
  },
  {
    dimension: 'a pipeline',
    labels: 'ft.search',
    only: 'roundTrips',
    reason: 'A connection runs 32 searches at a time, which bounds their memory and the wait of other clients.',
  },
  {
    dimension: 'a pipeline with writes',
    labels: 'keys scan clusterscan randomkey dbsize info eval sort_ro ft.search ft.info ft._list',
    only: 'roundTrips',
    reason:
      'It concerns keys that it does not name, and must see all earlier writes of its connection but no later one.',
  },
  {
    dimension: 'a pipeline with writes to other keys',
    labels: 'ft.search ft.info',
    reason: 'It waits for those writes as for writes to its documents, beside which it is measured.',
  },
  {
    dimension: 'a pipeline with writes to its key',
    labels: `lmove rpoplpush bitop pfmerge sinterstore sunionstore sdiffstore zrangestore zunionstore zinterstore
      zdiffstore geosearchstore`,
    only: 'roundTrips',
    reason: 'The write is a push or a deletion, which must follow the effect of the command on its other keys.',
  },
  {
    dimension: 'a pipeline with writes to its key',
    labels: 'watch+unwatch watch+multi+set+exec client|tracking+get client|tracking+client|caching+get',
    only: 'roundTrips',
    reason: 'It watches or tracks a committed version, so the writes before and after it cannot share a commit.',
  },
  {
    dimension: 'a pipeline on one key',
    labels: 'watch+multi+set+exec',
    only: 'roundTrips',
    reason: 'Each transaction waits for its WATCH, which waits for the transaction before it.',
  },
  {
    dimension: 'a pipeline with writes to other keys',
    labels: 'client|tracking',
    reason:
      'A new prefix must report no earlier write and every later one. Its cost grows with the others, as in Redis.',
  },
  {
    dimension: 'other elements',
    labels: 'rename',
    reason: 'The name of a key decides which nodes store it, so its elements move.',
  },
  {
    dimension: 'other elements',
    labels: 'json.',
    only: 'steps',
    reason: 'A document is one row.',
  },
  {
    dimension: 'other state',
    labels: 'acl|setuser+acl|deluser function|load function|restore function|delete+function|load',
    reason: 'All users are one row, and so are all libraries. After a change, nodes compare the versions in it.',
  },
  {
    dimension: 'other state',
    labels: 'randomkey',
    only: ['rowsRead', 'steps'],
    reason: 'The store does not order keys by hash, so a node lists a partition when a scan first enters it.',
  },
  {
    dimension: 'other state',
    labels: 'cluster|countkeysinslot cluster|getkeysinslot cluster|slot-stats',
    reason: 'Rows are ordered by partition. An index by slot would cost every write, and only resharding tools use it.',
  },
  {
    dimension: 'arguments',
    labels: 'pfadd client|tracking acl|setuser+acl|deluser',
    reason: 'Redis also compares each argument with the earlier ones: sparse registers, prefixes or key patterns.',
  },
];

/** `excess` describes a count that has grown, and begins with its name. Without it: whether all counts may grow. */
export function isExcepted(dimension: DimensionName, label: string, excess = ''): boolean {
  return EXCEPTIONS.some(
    (each) =>
      dimension.startsWith(each.dimension) &&
      [each.only ?? ''].flat().some((unit) => excess.startsWith(unit)) &&
      each.labels.split(/\s+/).some((word) => (word.endsWith('.') ? label.startsWith(word) : label === word)),
  );
}
