/** Builds a node's score indexes, keeps them in step with the replica, and bounds their memory (`scores/README.md`). */

import assert from 'node:assert/strict';
import { withTimeout } from '../background/deadline.js';
import type { Failure } from '../failure.js';
import { type Store, StoreError } from '../ports/store.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import type { Address } from '../ring/address.js';
import { EMPTY, type Summary } from '../storage/counts/tally.js';
import { type ElementRange, isCutShort } from '../storage/replica/elements.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { decodeHeader } from '../versioning/large-collection.js';
import type { Features } from '../wire/versions.js';
import { elementsIn } from './element-rows.js';
import { dataTypeOf } from './key-command.js';
import { LOAD_BATCH_BYTES, LOAD_BATCH_SIZE, LOADED_IDLE_MS } from './limits.js';
import type { CollectionOptions } from './many-rows.js';
import type { ManyRowsCache } from './many-rows-cache.js';
import { INDEX_BUILDING, KEEPS_CHANGING, rangeAfter } from './row-source.js';
import { BlockStore } from './scores/block-store.js';
import {
  BLOCK_SHARE,
  BUILD_LOCKED_MS,
  BUILD_PAUSE_MS,
  CHANGE_BYTES,
  DIRECTORIES,
  INTERRUPTED_MAX,
  LEFTOVERS_MS,
} from './scores/limits.js';
import { ScoreIndex } from './scores/score-index.js';
import { type BlockPage, type BlockQuery, keyOfElement } from './scores/score-keys.js';

export interface IndexedSet {
  readonly address: Address;
  /** The index is valid only under this header, and until a flush. */
  readonly header: Buffer;
  readonly flushedUpTo: number;
  readonly index: ScoreIndex;
  /** The live rows, including hidden ones. If the replica counts others, the store has lost some. */
  rows: number;
  usedMs: number;
  /** Monotonic time until which commands wait for the build with their locks. */
  awaitedUntilUs: number;
  isWriting: boolean;
  hasFailed: boolean;
}

interface SavedIndex extends Pick<IndexedSet, 'address' | 'header'> {
  readonly summary: Summary;
  readonly directory: Buffer | undefined;
}

export interface IndexOptions extends CollectionOptions {
  readonly store: Store;
  readonly features: Features;
}

type KeysIn = (name: string, row: ObjectBytes) => string[];

export class ScoreIndexes {
  /** By address name, the least recently used first. */
  readonly #sets = new Map<string, IndexedSet>();
  readonly #blocks: BlockStore;
  readonly #total = { changeBytes: 0 };
  readonly #running = new Set<Promise<void>>();
  /** Address names of the sets whose last build was cut short. Writes could do that again, unless they are locked out. */
  readonly #interrupted = new Set<string>();
  readonly #startedMs: number;
  #pausedUntilMs = 0;
  #isStopping = false;

  constructor(
    private readonly node: Pick<QuorumDependencies, 'paths' | 'replica' | 'thresholds' | 'world'>,
    private readonly options: IndexOptions,
    private readonly cache: ManyRowsCache,
  ) {
    this.#blocks = new BlockStore(options.store, Math.max(2, Math.floor(options.oneRowElementsMax * BLOCK_SHARE)));
    this.#startedMs = this.#nowMs;
  }

  /** The indexed sets of at least `rowsMin` rows that are too large to load. */
  largest(rowsMin: number): IndexedSet[] {
    return [...this.#sets.values()].filter(({ address, rows }) => rows >= rowsMin && this.cache.isTooLarge(address));
  }

  /** See `RowSource.blocks`. Builds the index first if necessary. */
  async read(address: Address, header: Buffer, query: BlockQuery): Promise<BlockPage | Failure | undefined> {
    const set = this.#open(address, header);
    if (set === undefined) return undefined;
    const leftMs = this.#awaitedMs(set);
    if (set.index.isBuilt || leftMs === Number.POSITIVE_INFINITY) return this.#read(set, query);
    const page = leftMs > 0 ? await withTimeout(this.node.world.timers, leftMs, this.#read(set, query)) : 'timeout';
    return page === 'timeout' ? INDEX_BUILDING : page;
  }

  /** Whether `read` would fail at once with `INDEX_BUILDING`. */
  isBuilding({ name }: Address, header: Buffer): boolean {
    const set = this.#sets.get(name);
    return set?.index.isBuilt === false && this.#awaitedMs(set) <= 0 && set.header.equals(header) && this.#isValid(set);
  }

  /** HOT PATH. See `RowSource.peekBlocks`. */
  peek(address: Address, header: Buffer, query: BlockQuery): BlockPage | undefined {
    const set = this.#sets.get(address.name);
    if (set?.index.isBuilt !== true || !set.header.equals(header) || !this.#isValid(set)) return undefined;
    try {
      return this.#use(set).index.peek(query);
    } catch (error) {
      return this.#fail(set, error);
    }
  }

  /** Builds an index that no command waits for. Resolves to whether it is ready. */
  async prepare(address: Address, header: Buffer): Promise<boolean> {
    const set = this.#nowMs < this.#pausedUntilMs ? undefined : this.#open(address, header);
    const page = set && (await this.#read(set, { by: 'size' }));
    return page !== undefined && !('code' in page);
  }

  /** Called periodically. Drops the indexes of deleted and of loaded sets, and the least recently used. */
  prune(): void {
    const { elements, memoryBytesMax } = this.node.replica;
    let bytesLeft = Math.max(DIRECTORIES.bytesMin, memoryBytesMax * DIRECTORIES.share);
    for (const set of [...this.#sets.values()].reverse()) {
      const { address, index, rows, usedMs } = set;
      // A lookup would unpack the counts of every small set.
      if (index.directoryBytes >= DIRECTORIES.exemptFrom && this.cache.isTooLarge(address)) {
        if (!this.#isValid(set) || elements.knownSummary(address)?.count === 0) this.#drop(set);
        continue;
      }
      bytesLeft -= index.directoryBytes;
      const isLoaded = this.#nowMs - usedMs > LOADED_IDLE_MS && this.cache.get(address) !== undefined;
      if (bytesLeft < 0 || rows === 0 || isLoaded || this.#isFlushed(set)) this.#drop(set);
      else if (2 * this.#total.changeBytes > CHANGE_BYTES.written) this.#writeChanges(set);
    }
    if (this.#nowMs - this.#startedMs > LEFTOVERS_MS && !this.#isStopping) this.#run(this.#blocks.deleteLeftovers());
  }

  /** Resolves to the `largest` sets. Those whose index is complete come with what `restore` needs. */
  async stop(rowsMin: number): Promise<SavedIndex[]> {
    const largest = this.largest(rowsMin);
    this.#isStopping = true;
    const all = await Promise.all(largest.map((set) => this.#save(set)));
    this.#blocks.isStopped = true;
    for (const set of this.#sets.values()) this.#drop(set);
    await Promise.all(this.#running);
    return all;
  }

  /**
   * Call before any row is written, and only if none has changed since `stop`. Returns false if `saved` is no index.
   */
  restore(address: Address, header: Buffer, saved: Buffer): boolean {
    const rows = this.node.replica.elements.knownRows(address);
    const index = this.#newIndex();
    if (rows === undefined || !index.restore(saved)) return false;
    this.#add(address, header, index, rows);
    return true;
  }

  async #read(set: IndexedSet, query: BlockQuery): Promise<BlockPage | Failure | undefined> {
    const page = await set.index.read(query, this.node.thresholds.fetchBytes).catch((error) => this.#fail(set, error));
    if (set.hasFailed) return undefined;
    return page !== undefined && this.#isValid(set) ? page : KEEPS_CHANGING;
  }

  #awaitedMs({ awaitedUntilUs }: IndexedSet): number {
    return Math.ceil((awaitedUntilUs - this.node.world.clock.monotonicUs()) / 1000);
  }

  async #save(set: IndexedSet): Promise<SavedIndex> {
    const { address, header, index } = set;
    const { elements } = this.node.replica;
    const isIdle = index.isBuilt && (await index.read({ by: 'size' }, 0).catch((error) => this.#fail(set, error)));
    const summary = isIdle && this.#isValid(set) ? elements.knownSummary(address) : undefined;
    const directory = summary && index.save();
    return { address, header, summary: summary ?? EMPTY, directory };
  }

  get #nowMs(): number {
    return this.node.world.clock.nowMs();
  }

  #open(address: Address, header: Buffer): IndexedSet | undefined {
    const known = this.#sets.get(address.name);
    if (known !== undefined && !(known.header.equals(header) && this.#isValid(known))) this.#drop(known);
    const set = this.#sets.get(address.name) ?? this.#build(address, Buffer.from(header));
    return set && this.#use(set);
  }

  #use(set: IndexedSet): IndexedSet {
    set.usedMs = this.#nowMs;
    this.#sets.delete(set.address.name);
    this.#sets.set(set.address.name, set);
    return set;
  }

  #newIndex(): ScoreIndex {
    return new ScoreIndex(this.#blocks, this.cache.blocks, this.#total);
  }

  #build(address: Address, header: Buffer): IndexedSet | undefined {
    const { paths, replica, world } = this.node;
    const rows = replica.elements.knownRows(address);
    if (rows === undefined || replica.health.isDiskShort || this.#isStopping) return undefined;
    paths['score index built']++;
    const set = this.#add(address, header, this.#newIndex(), rows);
    if (!this.#interrupted.delete(address.name) && this.options.features.has('indexRetries'))
      set.awaitedUntilUs = world.clock.monotonicUs() + BUILD_LOCKED_MS * 1000;
    this.#run(this.#blocks.deleteLeftovers());
    this.#run(set.index.build(this.#pages(set, this.#decoder(set))), set);
    return set;
  }

  #add(address: Address, header: Buffer, index: ScoreIndex, rows: number): IndexedSet {
    const { replica } = this.node;
    const flushedUpTo = replica.flushedUpTo(address.db);
    const set = {
      address,
      header,
      flushedUpTo,
      index,
      rows,
      usedMs: 0,
      awaitedUntilUs: Number.POSITIVE_INFINITY,
      isWriting: false,
      hasFailed: false,
    };
    const keysIn = this.#decoder(set);
    replica.elements.watch(address, (name, row, change) => {
      set.rows += change;
      for (const key of keysIn(name, row)) index.change(key, change === 1);
      this.#afterChange(set);
    });
    this.#sets.set(address.name, set);
    return set;
  }

  /** Finds the same members in a row as `RowReader` does. */
  #decoder({ header, flushedUpTo }: IndexedSet): KeysIn {
    const { commands } = this.options;
    assert(commands !== undefined, 'a sorted set cannot be indexed');
    const [decoded, nowMs, { canDecode }] = [decodeHeader(header), this.#nowMs, dataTypeOf(commands, 'zset')];
    return (name, row) =>
      elementsIn(name, row, decoded, nowMs, canDecode)
        .elements.filter(({ dot }) => dot.counter > flushedUpTo)
        .map(keyOfElement);
  }

  async *#pages(set: IndexedSet, keysIn: KeysIn): AsyncGenerator<string[], void> {
    let range: ElementRange = { limit: LOAD_BATCH_SIZE, bytesMax: LOAD_BATCH_BYTES };
    while (this.#has(set)) {
      const rows = await this.node.replica.elements.read(set.address, range);
      yield rows.flatMap(({ name, object }) => keysIn(name, object));
      if (!isCutShort(rows, range)) return;
      range = rangeAfter(range, rows[rows.length - 1].name);
    }
  }

  /** HOT PATH. */
  #afterChange(set: IndexedSet): void {
    const { changeBytes } = this.#total;
    if (set.index.isDue || changeBytes > CHANGE_BYTES.written) this.#writeChanges(set);
    if (changeBytes <= CHANGE_BYTES.max) return;
    this.#pausedUntilMs = this.#nowMs + BUILD_PAUSE_MS;
    this.#drop([...this.#sets.values()].reduce((a, b) => (a.index.changeBytes > b.index.changeBytes ? a : b)));
  }

  #writeChanges(set: IndexedSet): void {
    const { index } = set;
    if (set.isWriting || index.changeBytes === 0 || this.#isStopping) return;
    set.isWriting = true;
    const write = async (): Promise<void> => {
      do await index.writeChanges();
      while (
        !this.#isStopping &&
        (index.isDue || (index.changeBytes > 0 && this.#total.changeBytes > CHANGE_BYTES.written))
      );
      set.isWriting = false;
    };
    this.#run(write(), set);
  }

  #has(set: IndexedSet): boolean {
    return this.#sets.get(set.address.name) === set;
  }

  #isFlushed({ address, flushedUpTo }: IndexedSet): boolean {
    return flushedUpTo !== this.node.replica.flushedUpTo(address.db);
  }

  #isValid(set: IndexedSet): boolean {
    return this.#has(set) && !this.#isFlushed(set) && set.rows === this.node.replica.elements.knownRows(set.address);
  }

  #drop({ address, index }: IndexedSet): void {
    this.#sets.delete(address.name);
    if (!index.isBuilt) {
      if (this.#interrupted.size >= INTERRUPTED_MAX) this.#interrupted.clear();
      this.#interrupted.add(address.name);
    }
    this.node.replica.elements.watch(address, undefined);
    this.#run(index.delete());
  }

  #run(work: Promise<void>, set?: IndexedSet): void {
    const running = work.catch((error) => this.#fail(set, error)).finally(() => this.#running.delete(running));
    this.#running.add(running);
  }

  /** Rethrows anything but a `StoreError`. */
  #fail(set: IndexedSet | undefined, error: unknown): undefined {
    if (!(error instanceof StoreError)) throw error;
    if (set === undefined || !this.#has(set)) return undefined;
    if (!this.#isFlushed(set))
      this.node.world.log.warn({ reason: error.message }, 'dropped the score index of a sorted set');
    // An index that once worked is built again. Otherwise the command loads the set.
    set.hasFailed = !set.index.isBuilt || this.#nowMs < this.#pausedUntilMs;
    this.#pausedUntilMs = this.#nowMs + BUILD_PAUSE_MS;
    this.#drop(set);
    return undefined;
  }
}
