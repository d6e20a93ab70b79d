/**
 * Loads element rows into a live value: all of them, the named ones of a hash, set, sorted set or array, or parts of a
 * list or stream (`gap-loader.ts`).
 */

import assert from 'node:assert/strict';
import type { Failure } from '../failure.js';
import { isLiveRecord } from '../storage/cache/record.js';
import { countedDot } from '../storage/counts/counted-dot.js';
import type { Element as StoredRow } from '../storage/replica/elements.js';
import type { ObjectBytes } from '../versioning/codec.js';
import type { LargeHeader } from '../versioning/large-collection.js';
import type { VersionVector } from '../versioning/object.js';
import { awaitsHeader, isHidden } from '../versioning/staged-rows.js';
import { FIRST_PAGE_NAME, type GapNeed, type PageSource } from './data-type.js';
import { elementsIn } from './element-rows.js';
import { GapLoader } from './gap-loader.js';
import { END_BYTES, SAMPLE_ROWS } from './limits.js';
import { type LoaderOptions, type LoadTarget, RowReader } from './row-reader.js';
import { pagesIn } from './row-source.js';
import type { LoadedBlocks } from './scores/loaded-blocks.js';
import { keyOfElement } from './scores/score-keys.js';

/** If a load fails, the target collection must be discarded. */
export class RowLoader implements PageSource {
  /** How many elements are not loaded. */
  unloadedCount = 0;
  /** Set while a sorted set is read through its score index. */
  blocks: LoadedBlocks | undefined;
  /** Includes the names of all rows in the head of a paged collection. Undefined if they are not known. */
  headNames: Set<string> | undefined;
  /** The pages that the running command has taken for absent. */
  missed: Set<string> | undefined;
  /** Those of all runs since the last load. They may have been written, so they are not loaded before the rollback. */
  #guessed: Set<string> | undefined;
  #hasHead = false;
  /** The rows of a sorted set that were loaded by name, until they override `blocks`. */
  #found: StoredRow[] = [];
  readonly #reader: RowReader;
  /** Set while a list or stream is partly loaded. */
  #gaps: GapLoader | undefined;
  /**
   * Names of the rows loaded individually, including missing ones. Undefined unless the collection is loaded by name.
   */
  #named: Set<string> | undefined;

  constructor(
    private readonly rows: LoadTarget,
    private readonly options: LoaderOptions,
  ) {
    this.#reader = new RowReader(rows, options);
  }

  get isByName(): boolean {
    return this.#named !== undefined;
  }

  get isComplete(): boolean {
    return this.#named === undefined && this.#gaps === undefined;
  }

  hasNamed(name: string): boolean {
    return this.#named?.has(name) === true;
  }

  beginBatch(): void {
    this.#gaps?.beginBatch();
  }

  /** Returns a predicate that matches the rows that may be unloaded at the time of this call. */
  unloadedPredicate(): (row: string) => boolean {
    const { isByName } = this;
    return this.#gaps?.unloadedPredicate() ?? (() => isByName);
  }

  /** Adds rows that the caller has read. */
  add(rows: Iterable<StoredRow>): void {
    this.#reader.add(rows);
  }

  /**
   * The rows that the replica may count wrongly, because a staged row is a sibling of a visible element. Undefined if
   * they are not known.
   */
  get miscountedRows(): readonly string[] | undefined {
    const { header, source } = this.rows;
    if (!hasStagedRows(source.clock(), header)) return [];
    const extent = source.isLocal ? source.extent(this.options.flushedUpTo) : undefined;
    return extent && (extent.irregular ?? []);
  }

  /**
   * Starts loading by name, with all `count` elements unloaded. `miscountedRows` must be in memory. Returns false if
   * the collection must be loaded completely.
   */
  beginByName(count: number): boolean {
    const { address, runs, source } = this.rows;
    const first = runs !== undefined || this.#needsFullLoad(count) ? undefined : this.miscountedRows;
    if (first === undefined || first.some((name) => source.peek(address.element(name)) === undefined)) return false;
    this.#named = new Set();
    this.unloadedCount = count;
    this.loadNamed(first);
    return true;
  }

  /** Loads the named elements whose rows are in memory. Returns the remaining names. */
  loadNamed(names: Iterable<string>): string[] {
    const named = this.#named;
    assert(named !== undefined, 'the collection is not loaded by name');
    const { address, header, source } = this.rows;
    const absent: string[] = [];
    const found: StoredRow[] = [];
    for (const name of names) {
      if (named.has(name)) continue;
      const object = source.peek(address.element(name));
      if (object === undefined) absent.push(name);
      else named.add(name);
      if (!object) continue;
      if (isCounted(object, header)) this.unloadedCount--;
      found.push({ name, object: Buffer.from(object) });
    }
    this.#reader.add(found);
    if (header.type === 'zset') for (const row of found) this.#found.push(row);
    this.#updateGap();
    return absent;
  }

  /** Loads the head if its names are known and its rows are in memory. Returns whether it is loaded. */
  loadHead(): boolean {
    this.#hasHead ||= this.headNames !== undefined && this.loadNamed(this.headNames).length === 0;
    return this.#hasHead;
  }

  /** Call before loading pages, once the runs that guessed are rolled back. Returns the names of the head. */
  async beginPages(): Promise<Iterable<string> | Failure> {
    this.#guessed = undefined;
    if (this.headNames !== undefined) return this.headNames;
    const names = new Set<string>();
    for await (const rows of pagesIn(this.rows.source, { to: FIRST_PAGE_NAME, visibleOnly: true })) {
      if ('code' in rows) return rows;
      for (const { name } of rows) names.add(name);
    }
    this.headNames = names;
    return names;
  }

  require(name: string): void {
    if (this.hasNamed(name) || (!this.isGuessed(name) && this.loadNamed([name]).length === 0)) return;
    this.#guessed = (this.#guessed ?? new Set<string>()).add(name);
    this.missed = (this.missed ?? new Set<string>()).add(name);
  }

  isGuessed(name: string): boolean {
    return this.#guessed?.has(name) === true;
  }

  beginBlocks(blocks: LoadedBlocks): LoadedBlocks {
    this.blocks = blocks;
    this.#updateGap();
    return blocks;
  }

  #updateGap(): void {
    const { blocks } = this;
    if (blocks !== undefined) {
      for (const { name, object } of this.#found.splice(0))
        for (const element of this.#reader.elementsIn(name, object)) blocks.override(keyOfElement(element));
      this.unloadedCount = blocks.size - blocks.overridden.length;
    }
    this.rows.setGap({ count: this.unloadedCount, ranges: [], blocks, pages: this });
  }

  async loadAll(): Promise<Failure | undefined> {
    if (this.#gaps !== undefined) return this.#withGaps(this.#gaps, this.#gaps.loadAll());
    const read = await this.#reader.read({ limit: Number.POSITIVE_INFINITY }, this.#named);
    if ('code' in read) return read;
    if (this.#named !== undefined) this.rows.setGap(undefined);
    this.#named = this.blocks = undefined;
    this.#found = [];
    this.unloadedCount = 0;
    return undefined;
  }

  /** Loads both ends of a list or stream. Returns undefined if the collection must be loaded completely. */
  loadEnds(): Promise<Failure | undefined> | undefined {
    const { runs, source } = this.rows;
    const extent = runs && source.extent(this.options.flushedUpTo);
    if (extent === undefined || this.#needsFullLoad(extent.elements)) return undefined;
    const gaps = new GapLoader(this.#reader, extent);
    return this.#withGaps(gaps, gaps.loadEnds());
  }

  async loadMore(need: GapNeed): Promise<Failure | undefined> {
    return this.#gaps && this.#withGaps(this.#gaps, this.#gaps.load(need));
  }

  /**
   * Loads a few elements from both ends of `rowCount` rows, and estimates the size. Resolves to false if the sampled
   * rows hold no elements.
   */
  async loadSample(rowCount: number): Promise<boolean | Failure> {
    const { header, source } = this.rows;
    const objects = new Map<string, ObjectBytes>();
    for (const isReverse of [false, true]) {
      const rows = await source.read({ limit: SAMPLE_ROWS / 2, bytesMax: END_BYTES, isReverse, visibleOnly: true });
      if ('code' in rows) return rows;
      for (const { name, object } of isReverse ? rows.reverse() : rows) objects.set(name, object);
    }
    const all = [...objects].flatMap(
      ([name, object]) => elementsIn(name, object, header, this.options.nowMs, this.rows.type.canDecode).elements,
    );
    if (all.length === 0) return false;
    const sample = all.filter((_, at) => at % Math.ceil(all.length / SAMPLE_ROWS) === 0);
    this.rows.applyChanges(new Map(sample.map((element) => [element.name, element])));
    this.rows.estimatedSize = Math.round((rowCount * all.length) / objects.size);
    return true;
  }

  /** A partial load relies on the replica's `count`, which includes any rows of another type. */
  #needsFullLoad(count: number): boolean {
    return this.rows.header.isMixed === true && count <= this.options.elementsMax;
  }

  async #withGaps(gaps: GapLoader, loading: Promise<Failure | undefined>): Promise<Failure | undefined> {
    const failure = await loading;
    const { gap } = gaps;
    this.#gaps = gap && gaps;
    this.unloadedCount = gap?.count ?? 0;
    this.rows.setGap(gap);
    return failure;
  }
}

/** Whether any staged rows are waiting for their header. After an interrupted conversion, it never comes. */
function hasStagedRows(clock: VersionVector, { hidden }: LargeHeader): boolean {
  for (const [actor, counter] of clock) if (awaitsHeader(hidden, { actor, counter })) return true;
  return false;
}

/** Whether a `Summary` counts this row. */
export function isCounted(row: ObjectBytes, { hidden }: LargeHeader): boolean {
  return isLiveRecord(row) && !isHidden(hidden, countedDot(row, hidden));
}
