/**
 * Loads element rows into a live value: all of them, the named ones of a hash, set, sorted set or array, or both ends of a list or
 * stream.
 *
 * ```
 *   rows       │ loaded │ unloaded                 │ loaded           │
 *   elements   │ loaded │ gap: only its count is known   │ loaded     │    an unloaded run may reach past the last unloaded row
 * ```
 */

import assert from 'node:assert/strict';
import type { Failure } from '../failure.js';
import type { Address } from '../ring/address.js';
import { isLiveRecord } from '../storage/cache/record.js';
import { countedDot } from '../storage/counts/counted-dot.js';
import { nameBeyond } from '../storage/counts/runs.js';
import type { ElementRange } from '../storage/replica/elements.js';
import type { ObjectBytes } from '../versioning/codec.js';
import type { Element } from '../versioning/collection.js';
import { STREAM_ENTRY } from '../versioning/collection.js';
import type { LargeHeader } from '../versioning/large-collection.js';
import type { VersionVector } from '../versioning/object.js';
import { awaitsHeader, isHidden } from '../versioning/staged-rows.js';
import type { Gap, Side } from './data-type.js';
import type { ElementExpiries } from './element-expiries.js';
import { elementsIn } from './element-rows.js';
import type { ElementRuns } from './element-runs.js';
import { APPLIED_PER_STEP, LOAD_BATCH_SIZE, SAMPLE_ROWS } from './limits.js';
import type { LiveValue } from './live-value.js';
import type { RowSource } from './row-source.js';

/** The collection is too large to load completely. Commands that name their elements still work. */
export const TOO_MANY = {
  code: 'Refused',
  reason: 'this key has too many elements for the memory of its node: spread them over several keys',
} as const satisfies Failure;

const ALL = Number.POSITIVE_INFINITY;
const AFTER_ENTRIES = String.fromCharCode(STREAM_ENTRY.charCodeAt(0) + 1);

/** The range of rows that is not loaded. */
interface Unloaded {
  from: string;
  /** Undefined if the range extends to the last row. */
  to: string | undefined;
  /** The number of elements in the range. */
  count: number;
  /** How far a run's elements may extend past its row name. See `cluster/storage/counts/runs.ts`. */
  readonly reach: number;
  /** Average rows per element. */
  readonly rowShare: number;
}

/** `last` is the row at which a read stopped; undefined if the range is exhausted. */
interface Read {
  readonly count: number;
  readonly last: string | undefined;
}

export interface LoaderOptions {
  readonly nowMs: number;
  readonly flushedUpTo: number;
  /** Maximum elements to load. */
  readonly elementsMax: number;
  /** Lets other requests run. Resolves to a failure if loading should stop. */
  readonly pause: () => Promise<Failure | undefined>;
}

/** The part of `ManyRows` that the loader uses. */
interface LoadTarget extends Pick<LiveValue, 'applyChanges' | 'estimatedSize' | 'type'> {
  readonly address: Address;
  readonly header: LargeHeader;
  readonly source: RowSource;
  readonly runs: ElementRuns | undefined;
  readonly expiries: ElementExpiries;
  setGap(gap: Gap | undefined): void;
}

/** If a load fails, the target collection must be discarded. */
export class RowLoader {
  #unloaded: Unloaded | undefined;
  /**
   * Names of the rows loaded individually, including missing ones. Undefined unless the collection is loaded by name.
   */
  #named: Set<string> | undefined;
  /** Decoded elements not yet applied to the value. */
  readonly #pending = new Map<string, Element>();

  constructor(
    private readonly rows: LoadTarget,
    private readonly options: LoaderOptions,
  ) {}

  get unloadedCount(): number {
    return this.#unloaded?.count ?? 0;
  }

  get isByName(): boolean {
    return this.#named !== undefined;
  }

  get isComplete(): boolean {
    return this.#unloaded === undefined;
  }

  hasNamed(name: string): boolean {
    return this.#named?.has(name) === true;
  }

  /** Returns a predicate that matches the rows that are unloaded at the time of this call. */
  unloadedPredicate(): (row: string) => boolean {
    if (this.#unloaded === undefined) return () => false;
    const { from, to } = this.#unloaded;
    return (row) => row >= from && (to === undefined || row < to);
  }

  /** Adds rows that the caller has read. */
  add(rows: Iterable<readonly [name: string, object: ObjectBytes]>): void {
    for (const [name, object] of rows) this.#addRow(name, object);
    this.#flush();
  }

  /**
   * Starts loading by name, with all `count` elements unloaded. Returns false if the collection must be loaded
   * completely, or is small enough for that.
   */
  beginByName(count: number): boolean {
    const { header, runs, source } = this.rows;
    if (runs !== undefined || this.#needsFullLoad(count) || hasStagedRows(source.clock(), header)) return false;
    this.#named = new Set();
    this.#unloaded = { from: '', to: undefined, count, reach: 0, rowShare: 1 };
    this.loadNamed([]);
    return true;
  }

  /** Loads the named elements whose rows are in memory. Returns the remaining names. */
  loadNamed(names: Iterable<string>): string[] {
    const [named, unloaded] = [this.#named, this.#unloaded];
    assert(named !== undefined && unloaded !== undefined, 'the collection is not loaded by name');
    const { address, header, source } = this.rows;
    const absent: string[] = [];
    for (const name of names) {
      if (named.has(name)) continue;
      const object = source.peek(address.element(name));
      if (object === undefined) absent.push(name);
      else named.add(name);
      if (!object) continue;
      if (isCounted(object, header)) unloaded.count--;
      this.#addRow(name, Buffer.from(object));
    }
    this.#flush();
    this.rows.setGap({ from: '', to: '', count: unloaded.count });
    return absent;
  }

  /** Elements that were loaded by name stay as they are, because commands may have changed them. */
  async loadAll(): Promise<Failure | undefined> {
    const read = await this.#read({ limit: ALL });
    if ('code' in read) return read;
    if (this.#named !== undefined) this.rows.setGap(undefined);
    this.#named = undefined;
    this.#unloaded = undefined;
    return undefined;
  }

  /**
   * Loads both ends of a list or stream. Returns undefined if the collection must be loaded completely, or is small
   * enough for that.
   */
  loadEnds(): Promise<Failure | undefined> | undefined {
    const { runs, source } = this.rows;
    const extent = runs && source.extent(this.options.flushedUpTo);
    if (extent === undefined || this.#needsFullLoad(extent.elements)) return undefined;
    const { elements, rows, reach } = extent;
    this.#unloaded = { from: '', to: undefined, count: elements, reach, rowShare: rows / elements };
    return this.#loadEnds(this.#unloaded);
  }

  /** A partial load relies on the replica's `count`, which includes any rows of another type. */
  #needsFullLoad(count: number): boolean {
    const { header, source } = this.rows;
    return count < source.fullLoadBelow || (header.isMixed === true && count <= this.options.elementsMax);
  }

  async #loadEnds(unloaded: Unloaded): Promise<Failure | undefined> {
    if (this.rows.header.type === 'stream') {
      // A stream always needs its metadata, groups and pending entries.
      for (const range of [{ to: STREAM_ENTRY }, { from: AFTER_ENTRIES }]) {
        const read = await this.#read({ ...range, limit: ALL, visibleOnly: true });
        if ('code' in read) return read;
        unloaded.count -= read.count;
      }
      [unloaded.from, unloaded.to] = [STREAM_ENTRY, AFTER_ENTRIES];
    }
    return this.loadMore('both', this.rows.source.elementsPerEnd);
  }

  /** Loads about `count` more elements from the given end of the unloaded range. */
  async loadMore(side: Side, count: number): Promise<Failure | undefined> {
    for (const isReverse of side === 'both' ? [false, true] : [side === 'back']) {
      const unloaded = this.#unloaded;
      if (unloaded === undefined) break;
      const { from, to, rowShare } = unloaded;
      const limit = count >= unloaded.count ? ALL : Math.max(1, Math.ceil(count * rowShare));
      const read = await this.#read({ from, ...(to !== undefined && { to }), isReverse, visibleOnly: true, limit });
      if ('code' in read) return read;
      unloaded.count -= read.count;
      if (read.last === undefined) this.#unloaded = undefined;
      else if (isReverse) unloaded.to = read.last;
      else unloaded.from = `${read.last}\0`;
    }
    const unloaded = this.#unloaded;
    // A count of zero does not prove that the gap is empty, so read the rest of it.
    if (unloaded !== undefined && unloaded.count <= 0) return this.loadMore('front', ALL);
    this.rows.setGap(
      unloaded && { from: unloaded.from, to: nameBeyond(unloaded.to ?? '', unloaded.reach), count: unloaded.count },
    );
    return undefined;
  }

  /**
   * Loads a few elements from both ends of `rowCount` rows, and estimates the size. Resolves to false if the sampled
   * rows hold no elements.
   */
  async loadSample(rowCount: number): Promise<boolean | Failure> {
    const { header, source } = this.rows;
    const objects = new Map<string, ObjectBytes>();
    for (const isReverse of [false, true]) {
      const rows = await source.read({ limit: SAMPLE_ROWS / 2, isReverse, visibleOnly: true });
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

  async #read(range: ElementRange): Promise<Read | Failure> {
    const { runs, source } = this.rows;
    let [rest, count] = [range, 0];
    for (;;) {
      const limit = Math.min(rest.limit, LOAD_BATCH_SIZE);
      const rows = await source.read({ ...rest, limit });
      if ('code' in rows) return rows;
      for (const { name, object } of rows) {
        if (this.hasNamed(name)) continue;
        count += this.#addRow(name, object);
        if (this.#pending.size < APPLIED_PER_STEP) continue;
        if ((runs?.size ?? count) > this.options.elementsMax) return TOO_MANY;
        this.#flush();
        const stop = await this.options.pause();
        if (stop !== undefined) return stop;
      }
      const last = rows.length < limit ? undefined : rows[limit - 1].name;
      if (last === undefined || rest.limit === limit) {
        this.#flush();
        return { count, last };
      }
      rest = {
        ...rest,
        limit: rest.limit - limit,
        ...(range.isReverse === true ? { to: last } : { from: `${last}\0` }),
      };
    }
  }

  /** Returns the number of elements in the row. */
  #addRow(name: string, object: ObjectBytes): number {
    const { nowMs, flushedUpTo } = this.options;
    const read = elementsIn(name, object, this.rows.header, nowMs, this.rows.type.canDecode);
    this.rows.runs?.add(name, read);
    // A row may pack several elements, and a database flush may have removed only some of them.
    for (const element of read.elements)
      if (element.dot.counter > flushedUpTo) this.#pending.set(element.name, element);
    return read.elements.length;
  }

  #flush(): void {
    if (this.#pending.size === 0) return;
    this.rows.applyChanges(this.#pending);
    this.rows.expiries.add(this.#pending.values());
    this.#pending.clear();
  }
}

/**
 * Whether any staged rows are still waiting for their header. They may be siblings of visible elements, which makes the
 * count unreliable.
 */
function hasStagedRows(clock: VersionVector, { hidden }: LargeHeader): boolean {
  for (const [actor, counter] of clock) if (awaitsHeader(hidden, { actor, counter })) return true;
  return false;
}

/** Whether a `Summary` counts this row. */
export function isCounted(row: ObjectBytes, { hidden }: LargeHeader): boolean {
  return isLiveRecord(row) && !isHidden(hidden, countedDot(row, hidden));
}
