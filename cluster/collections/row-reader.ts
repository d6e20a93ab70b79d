/** Decodes element rows into a live value, and lets other requests run in between. */

import type { Failure } from '../failure.js';
import type { Address } from '../ring/address.js';
import { type ElementRange, isCutShort, type Element as StoredRow } from '../storage/replica/elements.js';
import type { ObjectBytes } from '../versioning/codec.js';
import type { Element } from '../versioning/collection.js';
import type { LargeHeader } from '../versioning/large-collection.js';
import type { Gap } from './data-type.js';
import type { ElementExpiries } from './element-expiries.js';
import { elementsIn } from './element-rows.js';
import type { ElementRuns } from './element-runs.js';
import { APPLIED_PER_STEP, LOAD_BATCH_BYTES, LOAD_BATCH_SIZE } from './limits.js';
import type { LiveValue } from './live-value.js';
import { type RowSource, rangeAfter } from './row-source.js';

/**
 * The collection is too large to load completely. Commands that name their elements, or stay near an end, still work.
 */
export const TOO_MANY = {
  code: 'Refused',
  reason: 'this key has too many elements for the memory of its node: spread them over several keys',
} as const satisfies Failure;

export interface LoaderOptions {
  readonly nowMs: number;
  readonly flushedUpTo: number;
  /** Maximum elements and bytes to load. */
  readonly elementsMax: number;
  readonly bytesMax: number;
  /** Lets other requests run. Resolves to a failure if loading should stop. */
  readonly pause: () => Promise<Failure | undefined>;
}

/** The part of `ManyRows` that the loaders use. */
export interface LoadTarget extends Pick<LiveValue, 'applyChanges' | 'estimatedSize' | 'type'> {
  readonly address: Address;
  readonly header: LargeHeader;
  readonly source: RowSource;
  readonly runs: ElementRuns | undefined;
  readonly expiries: ElementExpiries;
  readonly bytes: number;
  setGap(gap: Gap | undefined): void;
}

/** `last` is the row at which a read stopped; undefined if the range is exhausted. */
interface Read {
  readonly count: number;
  readonly last: string | undefined;
}

export class RowReader {
  /** Decoded elements not yet applied to the value. */
  readonly #pending = new Map<string, Element>();

  constructor(
    readonly target: LoadTarget,
    readonly options: LoaderOptions,
  ) {}

  /** Adds rows that the caller has read. */
  add(rows: Iterable<StoredRow>): void {
    for (const { name, object } of rows) this.#addRow(name, object);
    this.#flush();
  }

  /** Decodes a row without adding it. */
  elementsIn(name: string, object: ObjectBytes): Element[] {
    const { header, type } = this.target;
    const { nowMs, flushedUpTo } = this.options;
    return elementsIn(name, object, header, nowMs, type.canDecode).elements.filter(
      ({ dot }) => dot.counter > flushedUpTo,
    );
  }

  /** Adds the rows of a range. Those that are `loaded` stay as they are, because commands may have changed them. */
  async read(range: ElementRange, loaded?: ReadonlySet<string>): Promise<Read | Failure> {
    const { target, options } = this;
    let { limit, bytesMax = Number.POSITIVE_INFINITY } = range;
    for (let [rest, count] = [range, 0]; ;) {
      const page = { ...rest, limit: Math.min(limit, LOAD_BATCH_SIZE), bytesMax: Math.min(bytesMax, LOAD_BATCH_BYTES) };
      const rows = await target.source.read(page);
      if ('code' in rows) return rows;
      for (const { name, object } of rows) {
        bytesMax -= object.length;
        if (loaded?.has(name) === true) continue;
        count += this.#addRow(name, object);
        if (this.#pending.size < APPLIED_PER_STEP) continue;
        if ((target.runs?.size ?? count) > options.elementsMax) return TOO_MANY;
        this.#flush();
        const stop = await options.pause();
        if (stop !== undefined) return stop;
      }
      this.#flush();
      limit -= rows.length;
      const last = isCutShort(rows, page) ? rows[rows.length - 1].name : undefined;
      if (last === undefined || limit <= 0 || bytesMax <= 0) return { count, last };
      if (target.bytes > options.bytesMax) return TOO_MANY;
      rest = rangeAfter(rest, last);
    }
  }

  /** Returns the number of elements in the row. */
  #addRow(name: string, object: ObjectBytes): number {
    const { header, runs, type } = this.target;
    const { nowMs, flushedUpTo } = this.options;
    const read = elementsIn(name, object, header, nowMs, type.canDecode);
    runs?.add(name, read);
    // A row may pack several elements, and a database flush may have removed only some of them.
    for (const element of read.elements)
      if (element.dot.counter > flushedUpTo) this.#pending.set(element.name, element);
    return read.elements.length;
  }

  #flush(): void {
    if (this.#pending.size === 0) return;
    this.target.applyChanges(this.#pending, false);
    this.target.expiries.add(this.#pending.values());
    this.#pending.clear();
  }
}
