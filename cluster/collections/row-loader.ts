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
import { beyond } from '../storage/counts/runs.js';
import type { ElementRange } from '../storage/replica/elements.js';
import type { ObjectBytes } from '../versioning/codec.js';
import type { Element } from '../versioning/collection.js';
import { STREAM_ENTRY } from '../versioning/collection.js';
import { newestDot } from '../versioning/encoded.js';
import type { LargeHead } from '../versioning/large-collection.js';
import type { VersionVector } from '../versioning/object.js';
import { isHidden, waits } from '../versioning/rows-ahead.js';
import type { Gap, Side } from './data-type.js';
import type { ElementExpiries } from './element-expiries.js';
import { elementsIn } from './element-rows.js';
import type { ElementRuns } from './element-runs.js';
import { GIVEN_AT_ONCE, OPENED_AT_ONCE, SAMPLE_ROWS } from './limits.js';
import type { LiveValue } from './live-value.js';
import type { RowSource } from './row-source.js';

/** The collection cannot be loaded whole. Commands that name their elements still work. */
export const TOO_MANY = {
  code: 'Refused',
  reason: 'this key has too many elements for the memory of its node: spread them over several keys',
} as const satisfies Failure;

const ALL = Number.POSITIVE_INFINITY;
const AFTER_ENTRIES = String.fromCharCode(STREAM_ENTRY.charCodeAt(0) + 1);

/** The range of rows that is not loaded. */
interface Unloaded {
  from: string;
  /** Undefined: up to the last row. */
  to: string | undefined;
  /** Of elements. */
  count: number;
  /** See `cluster/storage/counts/runs.ts`. */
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
  /** More elements than this are not loaded. */
  readonly elementsMax: number;
  /** Lets other requests run. Resolves to a failure if loading should stop. */
  readonly pause: () => Promise<Failure | undefined>;
}

/** What it uses of `ManyRows`. */
interface LoadTarget extends Pick<LiveValue, 'take' | 'estimatedSize'> {
  readonly address: Address;
  readonly head: LargeHead;
  readonly source: RowSource;
  readonly runs: ElementRuns | undefined;
  readonly expiries: ElementExpiries;
  setGap(gap: Gap | undefined): void;
}

/** After a failure the value must be discarded. */
export class RowLoader {
  #unloaded: Unloaded | undefined;
  /** The rows that were loaded by name, also absent ones. Undefined: it is not loaded by name. */
  #named: Set<string> | undefined;
  /** Elements that the value gets next. */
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

  /** The test for rows that are not loaded at this moment. */
  unloadedTest(): (row: string) => boolean {
    if (this.#unloaded === undefined) return () => false;
    const { from, to } = this.#unloaded;
    return (row) => row >= from && (to === undefined || row < to);
  }

  /** Adds rows that the caller has read. */
  add(rows: Iterable<readonly [name: string, object: ObjectBytes]>): void {
    for (const [name, object] of rows) this.#addRow(name, object);
    this.#flush();
  }

  /** Starts with none of `count` elements. False: the collection must be loaded whole, or is short enough to be. */
  beginByName(count: number): boolean {
    const { head, runs, source } = this.rows;
    if (runs !== undefined || count < source.wholeBelow || someWait(source.clock(), head)) return false;
    this.#named = new Set();
    this.#unloaded = { from: '', to: undefined, count, reach: 0, rowShare: 1 };
    this.takeNamed([]);
    return true;
  }

  /** Loads those of these elements whose rows are in memory, and returns the names of the others. */
  takeNamed(names: Iterable<string>): string[] {
    const [named, unloaded] = [this.#named, this.#unloaded];
    assert(named !== undefined && unloaded !== undefined, 'the collection is not loaded by name');
    const { address, head, source } = this.rows;
    const absent: string[] = [];
    for (const name of names) {
      if (named.has(name)) continue;
      const object = source.peek(address.element(name));
      if (object === undefined) absent.push(name);
      else named.add(name);
      if (!object) continue;
      if (isCounted(object, head)) unloaded.count--;
      this.#addRow(name, Buffer.from(object));
    }
    this.#flush();
    this.rows.setGap({ from: '', to: '', count: unloaded.count });
    return absent;
  }

  /** Elements that were loaded by name stay as they are, because commands may have changed them. */
  async loadAll(): Promise<Failure | undefined> {
    const read = await this.#read({ most: ALL });
    if ('code' in read) return read;
    if (this.#named !== undefined) this.rows.setGap(undefined);
    this.#named = undefined;
    this.#unloaded = undefined;
    return undefined;
  }

  /** Undefined: the collection must be loaded whole, or is short enough to be. */
  loadEnds(): Promise<Failure | undefined> | undefined {
    const { runs, source } = this.rows;
    const extent = runs && source.extent(this.options.flushedUpTo);
    if (extent === undefined || extent.elements < source.wholeBelow) return undefined;
    const { elements, rows, reach } = extent;
    this.#unloaded = { from: '', to: undefined, count: elements, reach, rowShare: rows / elements };
    return this.#loadEnds(this.#unloaded);
  }

  async #loadEnds(unloaded: Unloaded): Promise<Failure | undefined> {
    if (this.rows.head.type === 'stream') {
      // A stream always needs its metadata, groups and pending entries.
      for (const range of [{ to: STREAM_ENTRY }, { from: AFTER_ENTRIES }]) {
        const read = await this.#read({ ...range, most: ALL, isShown: true });
        if ('code' in read) return read;
        unloaded.count -= read.count;
      }
      [unloaded.from, unloaded.to] = [STREAM_ENTRY, AFTER_ENTRIES];
    }
    return this.loadMore('both', this.rows.source.atEachEnd);
  }

  /** Loads about `count` more elements at a side of the gap. */
  async loadMore(side: Side, count: number): Promise<Failure | undefined> {
    for (const isBack of side === 'both' ? [false, true] : [side === 'back']) {
      const unloaded = this.#unloaded;
      if (unloaded === undefined) break;
      const { from, to, rowShare } = unloaded;
      const most = count >= unloaded.count ? ALL : Math.max(1, Math.ceil(count * rowShare));
      const read = await this.#read({ from, ...(to !== undefined && { to }), isBack, isShown: true, most });
      if ('code' in read) return read;
      unloaded.count -= read.count;
      if (read.last === undefined) this.#unloaded = undefined;
      else if (isBack) unloaded.to = read.last;
      else unloaded.from = `${read.last}\0`;
    }
    const unloaded = this.#unloaded;
    // Only the rows themselves prove that nothing is left.
    if (unloaded !== undefined && unloaded.count <= 0) return this.loadMore('front', ALL);
    this.rows.setGap(
      unloaded && { from: unloaded.from, to: beyond(unloaded.to ?? '', unloaded.reach), count: unloaded.count },
    );
    return undefined;
  }

  /** Loads a few elements from both ends of `rowCount` rows, and estimates the size. False: these rows hold no element. */
  async loadSample(rowCount: number): Promise<boolean | Failure> {
    const { head, source } = this.rows;
    const objects = new Map<string, ObjectBytes>();
    for (const isBack of [false, true]) {
      const rows = await source.read({ most: SAMPLE_ROWS / 2, isBack, isShown: true });
      if ('code' in rows) return rows;
      for (const { name, object } of isBack ? rows.reverse() : rows) objects.set(name, object);
    }
    const all = [...objects].flatMap(([name, object]) => elementsIn(name, object, head, this.options.nowMs).elements);
    if (all.length === 0) return false;
    const sample = all.filter((_, at) => at % Math.ceil(all.length / SAMPLE_ROWS) === 0);
    this.rows.take(new Map(sample.map((element) => [element.name, element])));
    this.rows.estimatedSize = Math.round((rowCount * all.length) / objects.size);
    return true;
  }

  async #read(range: ElementRange): Promise<Read | Failure> {
    const { runs, source } = this.rows;
    let [rest, count] = [range, 0];
    for (;;) {
      const most = Math.min(rest.most, OPENED_AT_ONCE);
      const rows = await source.read({ ...rest, most });
      if ('code' in rows) return rows;
      for (const { name, object } of rows) {
        if (this.hasNamed(name)) continue;
        count += this.#addRow(name, object);
        if (this.#pending.size < GIVEN_AT_ONCE) continue;
        if ((runs?.size ?? count) > this.options.elementsMax) return TOO_MANY;
        this.#flush();
        const stop = await this.options.pause();
        if (stop !== undefined) return stop;
      }
      const last = rows.length < most ? undefined : rows[most - 1].name;
      if (last === undefined || rest.most === most) {
        this.#flush();
        return { count, last };
      }
      rest = { ...rest, most: rest.most - most, ...(range.isBack === true ? { to: last } : { from: `${last}\0` }) };
    }
  }

  /** Returns the number of elements in the row. */
  #addRow(name: string, object: ObjectBytes): number {
    const { nowMs, flushedUpTo } = this.options;
    const read = elementsIn(name, object, this.rows.head, nowMs);
    this.rows.runs?.add(name, read);
    // A flush may have removed only a part of a run.
    for (const element of read.elements)
      if (element.dot.counter > flushedUpTo) this.#pending.set(element.name, element);
    return read.elements.length;
  }

  #flush(): void {
    if (this.#pending.size === 0) return;
    this.rows.take(this.#pending);
    this.rows.expiries.add(this.#pending.values());
    this.#pending.clear();
  }
}

/** Whether some rows wait for their header. They may stand beside visible elements, which makes the count unreliable. */
function someWait(clock: VersionVector, { hidden }: LargeHead): boolean {
  for (const [actor, counter] of clock) if (waits(hidden, { actor, counter })) return true;
  return false;
}

/** Whether a `Summary` counts this row. */
export function isCounted(row: ObjectBytes, { hidden }: LargeHead): boolean {
  return isLiveRecord(row) && !isHidden(hidden, newestDot(row));
}
