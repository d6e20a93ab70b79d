import { type KeyMark, ownerKey } from '../../ring/address.js';

/** The number of replicas and answers, and the treatment of concurrent writes, for all keys with one prefix. */
export interface KeyspaceRow {
  /** Binary string. A key belongs to the longest matching prefix. '' is the default keyspace. */
  readonly prefix: string;
  readonly n: number;
  readonly r: number;
  readonly w: number;
  /** Whether other nodes may stand in for those of the first N that can't be reached, for reads and writes. */
  readonly sloppy: boolean;
  /** What a write without a token does: it replaces what the coordinator has seen, or adds a sibling. */
  readonly reconcile: 'newest' | 'siblings';
  readonly durability: 'buffer' | 'log' | 'fsync-one' | 'fsync';
  /** What this node's configuration asks for. Which keys are strict is [shared by all nodes](../../strict/README.md). */
  readonly strict?: boolean;
}

/** The configured keyspaces. A small cluster may have fewer replicas than N; the `Placement` says how many. */
export class Keyspaces {
  /** Each N that a keyspace has, in ascending order. */
  readonly ns: readonly number[];
  readonly #rows: readonly KeyspaceRow[];
  readonly #default: KeyspaceRow;
  readonly #onlyDefault: boolean;

  /** `rows` must include the default keyspace (prefix ''). */
  constructor(rows: readonly KeyspaceRow[]) {
    this.#rows = rows.toSorted((a, b) => b.prefix.length - a.prefix.length);
    this.ns = [...new Set(rows.map(({ n }) => n))].sort((a, b) => a - b);
    const last = this.#rows[this.#rows.length - 1];
    if (last === undefined || last.prefix !== '') throw new Error('the default keyspace is missing');
    this.#default = last;
    this.#onlyDefault = this.#rows.length === 1;
  }

  /** The keyspace of a key (binary string). */
  of(key: string): KeyspaceRow {
    if (this.#onlyDefault) return this.#default;
    for (const row of this.#rows) if (key.startsWith(row.prefix)) return row;
    return this.#default;
  }

  /** The keyspace of a row: that of its owner. */
  ofRow(row: KeyMark): KeyspaceRow {
    return this.#onlyDefault ? this.#default : this.of(ownerKey(row));
  }

  /** Longest prefix first, so the default keyspace is last. */
  rows(): readonly KeyspaceRow[] {
    return this.#rows;
  }
}
