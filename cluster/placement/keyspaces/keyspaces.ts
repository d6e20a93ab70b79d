import { type KeyCursor, ownerKey } from '../../ring/address.js';

/** The replication factor, quorum sizes and conflict handling for all keys with one prefix. */
export interface KeyspaceRow {
  /** Binary string. A key belongs to the longest matching prefix. '' is the default keyspace. */
  readonly prefix: string;
  readonly n: number;
  readonly r: number;
  readonly w: number;
  /**
   * The number of zones that must have a write before it is acknowledged. At least 2, or undefined if zones do not
   * matter.
   */
  readonly writeZones?: number;
  /** Whether fallbacks may replace unreachable primaries for reads and writes (sloppy quorum). */
  readonly sloppy: boolean;
  /**
   * How a write without a context token behaves: 'newest' replaces the coordinator's versions, and 'siblings' adds a
   * sibling.
   */
  readonly reconcile: 'newest' | 'siblings';
  readonly durability: 'buffer' | 'log' | 'fsync-one' | 'fsync';
  /**
   * Whether this node's configuration requests strict mode. The effective setting is
   * [cluster-wide](../../strict/README.md).
   */
  readonly strict?: boolean;
  /** Whether the keys stay at this site instead of crossing its links. */
  readonly isLocal?: boolean;
  /** Whether a leader may answer reads alone, under a [lease](../../quorum/leases/README.md). */
  readonly hasLeases?: boolean;
}

/** The settings of a keyspace that decide whether a read meets every acknowledged write. */
export type Quorums = Pick<KeyspaceRow, 'prefix' | 'n' | 'r' | 'w' | 'sloppy' | 'strict'>;

/** The configured keyspaces. A small cluster may have fewer replicas than N; the `Placement` says how many. */
export class Keyspaces<Row extends Quorums = KeyspaceRow> {
  /** The distinct values of N across all keyspaces, in ascending order. */
  readonly ns: readonly number[];
  readonly #rows: readonly Row[];
  readonly #default: Row;
  readonly #onlyDefault: boolean;

  /** `rows` must include the default keyspace (prefix ''). */
  constructor(rows: readonly NoInfer<Row>[]) {
    this.#rows = rows.toSorted((a, b) => b.prefix.length - a.prefix.length);
    this.ns = [...new Set(rows.map(({ n }) => n))].sort((a, b) => a - b);
    const last = this.#rows[this.#rows.length - 1];
    if (last === undefined || last.prefix !== '') throw new Error('the default keyspace is missing');
    this.#default = last;
    this.#onlyDefault = this.#rows.length === 1;
  }

  /** The keyspace of a key (binary string). */
  of(key: string): Row {
    if (this.#onlyDefault) return this.#default;
    for (const row of this.#rows) if (key.startsWith(row.prefix)) return row;
    return this.#default;
  }

  /** Returns the keyspace of the key that a row belongs to. */
  ofRow(row: KeyCursor): Row {
    return this.#onlyDefault ? this.#default : this.of(ownerKey(row));
  }

  /** Longest prefix first, so the default keyspace is last. */
  rows(): readonly Row[] {
    return this.#rows;
  }
}
