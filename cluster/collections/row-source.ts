/** Where the element rows of a collection are read and written: at the local replica, or at the leader if this node is no replica. */

import type { Failure } from '../failure.js';
import { StoreError } from '../ports/store.js';
import type { WriteDependencies } from '../quorum/dependencies.js';
import { replicate } from '../quorum/replicate.js';
import type { Policy, RowPut, RowsToWrite } from '../quorum/row-put.js';
import type { Address } from '../ring/address.js';
import type { Extent } from '../storage/counts/collections.js';
import type { ElementRange, Element as StoredRow } from '../storage/replica/elements.js';
import type { Replica } from '../storage/replica/replica.js';
import { whenKnown } from '../storage/replica/when-known.js';
import type { ObjectBytes } from '../versioning/codec.js';
import type { VersionVector } from '../versioning/object.js';
import { END_SHARE, MANY_TIMES_SMALL } from './limits.js';

/** No method rejects. */
export interface RowSource extends RowsToWrite {
  /** Only rows of the local replica may stay loaded after a batch. */
  readonly isLocal: boolean;
  /** A collection with fewer elements is loaded whole. */
  readonly wholeBelow: number;
  /** How many elements are loaded first at each end of a longer list or stream. */
  readonly atEachEnd: number;
  read(range: ElementRange): Promise<StoredRow[] | Failure>;
  /** As `Replica.peek`. */
  peek(row: Address): ObjectBytes | null | undefined;
  /** Afterwards `peek` knows these rows. */
  load(rows: readonly Address[]): Promise<Failure | undefined>;
  /** As in `Elements`. */
  extent(flushedUpTo: number): Extent | undefined;
  clock(): VersionVector;
}

export class LocalRows implements RowSource {
  readonly isLocal = true;
  readonly wholeBelow: number;
  readonly atEachEnd: number;
  readonly #quorum: WriteDependencies;
  readonly #owner: Address;

  constructor(quorum: WriteDependencies, owner: Address, oneRowElementsMax: number) {
    this.#quorum = quorum;
    this.#owner = owner;
    this.wholeBelow = oneRowElementsMax * MANY_TIMES_SMALL;
    this.atEachEnd = oneRowElementsMax * END_SHARE;
  }

  read(range: ElementRange): Promise<StoredRow[] | Failure> {
    return this.#quorum.replica.elements.read(this.#owner, range).catch(storeFailure);
  }

  peek(row: Address): ObjectBytes | null | undefined {
    return this.#quorum.replica.peek(row);
  }

  load(rows: readonly Address[]): Promise<Failure | undefined> {
    return loadRows(this.#quorum.replica, rows);
  }

  extent(flushedUpTo: number): Extent | undefined {
    return this.#quorum.replica.elements.extent(this.#owner, flushedUpTo);
  }

  clock(): VersionVector {
    return this.#quorum.replica.elements.clock(this.#owner);
  }

  seen(): Promise<VersionVector | Failure> {
    return this.#quorum.replica.elements.summary(this.#owner).then(() => this.clock(), storeFailure);
  }

  put(rows: readonly RowPut[], loose: Policy['loose']): Promise<Failure | undefined> {
    const policy = loose === undefined ? {} : { loose, merges: true };
    return new Promise((resolve) => replicate(this.#quorum, rows, policy, resolve));
  }
}

/** Resolves when these rows are in memory. */
export function loadRows(replica: Replica, rows: readonly Address[]): Promise<Failure | undefined> {
  return new Promise((resolve) => whenKnown(replica, rows, resolve));
}

/** Rethrows anything but a `StoreError`. */
export function storeFailure(error: unknown): Failure {
  if (!(error instanceof StoreError)) throw error;
  return { code: 'StoreFailed', reason: error.message };
}
