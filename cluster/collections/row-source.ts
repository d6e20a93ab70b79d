/** Access to a collection's element rows: on the local replica, or through the leader if this node is not a replica. */

import { conflict, type Failure } from '../failure.js';
import { StoreError } from '../ports/store.js';
import type { WriteDependencies } from '../quorum/dependencies.js';
import { replicate } from '../quorum/replicate.js';
import type { Policy, RowPut, RowsToWrite } from '../quorum/row-put.js';
import type { Address } from '../ring/address.js';
import type { Extent } from '../storage/counts/collection-counts.js';
import { type ElementRange, isCutShort, type Element as StoredRow } from '../storage/replica/elements.js';
import type { Replica } from '../storage/replica/replica.js';
import { whenKnown } from '../storage/replica/when-known.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { joinClocks, type VersionVector } from '../versioning/object.js';
import { END_SHARE, LOAD_BATCH_BYTES, LOAD_BATCH_SIZE, PARTIAL_LOAD_FACTOR } from './limits.js';
import type { BlockPage, BlockQuery } from './scores/score-keys.js';

/**
 * Other nodes changed the collection's rows while this node was loading or using them. Nothing was written, and the
 * batch can be retried.
 */
export const KEEPS_CHANGING: Failure = conflict('RowsChanged');
/** The command needs a score index that is not ready. It must release its locks, and retry until it is. */
export const INDEX_BUILDING: Failure = conflict('IndexBuilding');

/** Methods return failures and never reject. */
export interface RowSource extends RowsToWrite {
  /** Only rows of the local replica may stay loaded after a batch. */
  readonly isLocal: boolean;
  /** A collection with this many elements is never loaded completely for commands that name their elements. */
  readonly fullLoadBelow: number;
  /** How many elements are loaded first at each end of a longer list or stream. */
  readonly elementsPerEnd: number;
  /** How many rows at one end of a list can be read without a message. */
  rowsAtHand?(isReverse: boolean): number | undefined;
  read(range: ElementRange): Promise<StoredRow[] | Failure>;
  /** Reads the score index of the sorted set with this header. Resolves to undefined if there can be none. */
  blocks(header: Buffer, query: BlockQuery): Promise<BlockPage | Failure | undefined>;
  /** Like `blocks`, but without I/O: the page has only the cached blocks. Undefined unless the index is ready. */
  peekBlocks(header: Buffer, query: BlockQuery): BlockPage | undefined;
  /** Same contract as `Replica.peek`. */
  peek(row: Address): ObjectBytes | null | undefined;
  /** Loads the rows, so that `peek` can return them. */
  load(rows: readonly Address[]): Promise<Failure | undefined>;
  /** Same contract as the corresponding methods of `Elements`. */
  extent(flushedUpTo: number): Extent | undefined;
  clock(): VersionVector;
}

interface Indexes {
  read(owner: Address, header: Buffer, query: BlockQuery): Promise<BlockPage | Failure | undefined>;
  peek(owner: Address, header: Buffer, query: BlockQuery): BlockPage | undefined;
}

export class LocalRows implements RowSource {
  readonly isLocal = true;
  readonly fullLoadBelow: number;
  readonly elementsPerEnd: number;
  readonly #quorum: WriteDependencies;
  readonly #owner: Address;

  /** `atPeers` returns the clock of the rows that only other nodes may have. It may reject with `StoreError`. */
  constructor(
    quorum: WriteDependencies,
    owner: Address,
    oneRowElementsMax: number,
    private readonly atPeers: () => Promise<VersionVector | Failure>,
    private readonly indexes: Indexes,
  ) {
    this.#quorum = quorum;
    this.#owner = owner;
    this.fullLoadBelow = oneRowElementsMax * PARTIAL_LOAD_FACTOR;
    this.elementsPerEnd = oneRowElementsMax * END_SHARE;
  }

  read(range: ElementRange): Promise<StoredRow[] | Failure> {
    return this.#quorum.replica.elements.read(this.#owner, range).catch(storeFailure);
  }

  blocks(header: Buffer, query: BlockQuery): Promise<BlockPage | Failure | undefined> {
    return this.indexes.read(this.#owner, header, query);
  }

  peekBlocks(header: Buffer, query: BlockQuery): BlockPage | undefined {
    return this.indexes.peek(this.#owner, header, query);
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

  async seen(): Promise<VersionVector | Failure> {
    const theirs = await this.atPeers().catch(storeFailure);
    if ('code' in theirs) return theirs;
    return this.#quorum.replica.elements
      .summary(this.#owner)
      .then(() => joinClocks(this.clock(), theirs), storeFailure);
  }

  put(rows: readonly RowPut[], bulkDurability: Policy['bulkDurability']): Promise<Failure | undefined> {
    const policy = bulkDurability === undefined ? {} : { bulkDurability, merges: true };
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

/** Visits the visible rows, or all of them, in order until `visit` returns a failure. Never rejects. */
export async function forEachVisibleRow(
  source: RowSource,
  visit: (name: string, object: ObjectBytes) => Failure | undefined,
  withAbsent = false,
): Promise<Failure | undefined> {
  for await (const rows of pagesIn(source, { visibleOnly: true, withAbsent })) {
    if ('code' in rows) return rows;
    for (const { name, object } of rows) {
      const failure = visit(name, object);
      if (failure !== undefined) return failure;
    }
  }
  return undefined;
}

/**
 * Yields the rows of a range in pages of bounded size. With `firstLimit`, the pages start small. A failure is the last.
 */
export async function* pagesIn(
  source: RowSource,
  range: Omit<ElementRange, 'limit' | 'bytesMax'>,
  firstLimit = LOAD_BATCH_SIZE,
): AsyncGenerator<StoredRow[] | Failure, void> {
  for (let page: ElementRange = { ...range, limit: firstLimit, bytesMax: LOAD_BATCH_BYTES }; ;) {
    const rows = await source.read(page);
    yield rows;
    if ('code' in rows || !isCutShort(rows, page)) return;
    page = { ...rangeAfter(page, rows[rows.length - 1].name), limit: Math.min(LOAD_BATCH_SIZE, 2 * page.limit) };
  }
}

/** What is left of a range once the row `last` has been read. */
export function rangeAfter(range: ElementRange, last: string): ElementRange {
  return { ...range, ...(range.isReverse === true ? { to: last } : { from: `${last}\0` }) };
}
