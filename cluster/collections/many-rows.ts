/**
 * HOT PATH. A collection that is stored as a header and element rows, with the part of it that is in memory. It follows the writes
 * that others make to the local replica, and turns its own log into rows.
 */

import assert from 'node:assert/strict';
import { hasSameBytes } from '../bytes/short-bytes.js';
import type { Address } from '../ring/address.js';
import { ChangedRows } from '../storage/counts/changed-rows.js';
import type { Elements } from '../storage/replica/elements.js';
import type { Element } from '../versioning/collection.js';
import type { Written } from '../versioning/encoded.js';
import type { LargeHead } from '../versioning/large-collection.js';
import { decodeHead } from '../versioning/large-collection.js';
import type { DataType, Gap, KeyHeld } from './data-type.js';
import { ElementExpiries } from './element-expiries.js';
import type { ElementChanges } from './element-log.js';
import { ElementLog, NO_DOTS } from './element-log.js';
import { elementsIn, writtenAlone } from './element-rows.js';
import { ElementRuns } from './element-runs.js';
import type { CommandSet, Need } from './key-command.js';
import { GIVEN_AT_ONCE, MORE_TIMES, NAMED_TIMES } from './limits.js';
import { LiveValue } from './live-value.js';
import type { LoaderOptions } from './row-loader.js';
import { RowLoader } from './row-loader.js';
import type { RowSource } from './row-source.js';

/** `guess`: some named elements are not in memory. A command may run as if they were absent, to find out what else it needs. */
export type Coverage = 'yes' | 'guess' | 'no';

/** A row to write. `counter` is that of its element's dot; undefined for a tombstone or a run. */
export interface DirtyRow {
  readonly address: Address;
  readonly name: string;
  readonly written: Written;
  readonly counter: number | undefined;
}

export class ManyRows extends LiveValue {
  /** The value of the header, and its decoded form. */
  readonly headValue: Buffer;
  readonly head: LargeHead;
  readonly flushedUpTo: number;
  readonly loader: RowLoader;
  /** Set for a list or a stream. */
  readonly runs: ElementRuns | undefined;
  readonly expiries = new ElementExpiries();
  /**
   * Set if other replicas were only compared on the elements that are loaded by name. With `lookups` the local rows are not counted
   * either.
   */
  onlyServes: 'names' | 'lookups' | undefined;
  /** Whether a batch has checked it out. */
  isInUse = false;
  /** Whether it is worth preloading: a command has visited all elements, or another node has. */
  isUsedWhole = false;
  /** When the cache first found it unused. */
  idleSinceMs: number | undefined;
  /** The number of elements that the cache has charged for it. */
  charged = 0;
  #gapLoads = 0;

  constructor(
    type: DataType,
    readonly address: Address,
    held: KeyHeld,
    readonly source: RowSource,
    options: Pick<LoaderOptions, 'elementsMax' | 'pause'>,
    /** The rows that have changed at the local replica since they were loaded. */
    readonly changed = new ChangedRows(),
  ) {
    const log = new ElementLog(NO_DOTS, true);
    super(type, type.open(held, log), log);
    assert(held.newest !== undefined, 'a collection has no header');
    this.headValue = Buffer.from(held.newest.value);
    this.head = decodeHead(this.headValue);
    this.flushedUpTo = held.flushedUpTo;
    this.runs = ElementRuns.of(this.head.type);
    this.loader = new RowLoader(this, { ...options, nowMs: held.nowMs, flushedUpTo: held.flushedUpTo });
  }

  /** Whether every need is covered. */
  get isComplete(): boolean {
    return this.loader.isComplete && this.estimatedSize === undefined;
  }

  /** Whether it may stay in memory after its batch. */
  get isCacheable(): boolean {
    return this.source.isLocal && !this.loader.isByName && this.estimatedSize === undefined;
  }

  setGap(gap: Gap | undefined): void {
    this.type.lacks?.(this.value, gap);
  }

  /** Whether what a command needs is in memory. Loads named rows that the source has at hand. */
  covers(need: Need): Coverage {
    const { loader } = this;
    if (this.estimatedSize !== undefined) return need.kind === 'sample' ? 'yes' : 'no';
    if (!loader.isByName) return need.kind === 'all' && !loader.isComplete ? 'no' : 'yes';
    if (need.kind === 'scan') return this.scans?.has(need.cursor) === true ? 'yes' : 'no';
    if (need.kind !== 'names') return 'no';
    const { names, isLookup } = need;
    if (this.onlyServes === undefined) {
      if (names.length * NAMED_TIMES >= loader.unloadedCount) return 'no';
      return loader.takeNamed(names).length === 0 ? 'yes' : 'guess';
    }
    if (names.length === 0 || (this.onlyServes === 'lookups' && !isLookup)) return 'no';
    return names.every((name) => loader.hasNamed(name)) ? 'yes' : 'guess';
  }

  /** How many elements the next load at the gap brings. Repeated misses quadruple it. */
  nextGapLoad(): number {
    return Math.max(1, this.source.atEachEnd) * MORE_TIMES ** ++this.#gapLoads;
  }

  /** Whether it was loaded under this header, and the replica still reports every change of its rows. */
  belongsTo({ newest, flushedUpTo }: KeyHeld, elements: Elements): boolean {
    if (flushedUpTo !== this.flushedUpTo || newest === undefined || !hasSameBytes(newest.value, this.headValue))
      return false;
    return elements.isFollowed(this.address, this.changed);
  }

  /**
   * Takes over up to `GIVEN_AT_ONCE` changed or expired rows. `more`: rows are left, and `nextChanged` must be loaded. `lost`: a row in
   * the gap has changed, so the count is unknown and the value must be discarded.
   */
  refresh(nowMs: number): 'current' | 'more' | 'lost' {
    const { address, changed, expiries, head, runs, source } = this;
    this.#gapLoads = 0;
    if (expiries.firstMs <= nowMs) for (const name of expiries.over(nowMs)) changed.add(name);
    if (changed.size === 0) return 'current';
    const names = this.nextChanged();
    if (changed.size > changed.most || names.some(this.loader.unloadedTest())) return 'lost';
    const changes = new Map<string, Element | undefined>();
    for (const name of names) {
      const object = source.peek(address.element(name));
      if (object === undefined) continue;
      changed.names.delete(name);
      const read = object === null ? { elements: [] } : elementsIn(name, Buffer.from(object), head, nowMs);
      if (runs === undefined) changes.set(name, read.elements[0]);
      else for (const [each, element] of runs.change(name, read)) changes.set(each, element);
    }
    expiries.add(changes.values());
    if (changes.size > 0) this.take(changes);
    return changed.size === 0 ? 'current' : 'more';
  }

  nextChanged(): string[] {
    const names: string[] = [];
    for (const name of this.changed.names) if (names.push(name) === GIVEN_AT_ONCE) break;
    return names;
  }

  /** The rows that these changes alter. From now on the value assumes that they are written. */
  dirtyRows(changes: ElementChanges): DirtyRow[] {
    const { address, runs } = this;
    if (this.log.hasExpiries) this.expiries.add(changes.values());
    const rows: DirtyRow[] = [];
    const add = (name: string, written: Written, element?: Element): void => {
      rows.push({ address: address.element(name), name, written, counter: element?.dot.counter });
    };
    const addAlone = (element: Element | undefined, name: string): void => add(name, writtenAlone(element), element);
    if (runs === undefined) changes.forEach(addAlone);
    else runs.changed(changes, addAlone, add);
    return rows;
  }
}

export interface CollectionOptions {
  /** Undefined: this node runs no commands on collections. */
  readonly commands: CommandSet | undefined;
  /** A collection with more elements gets a row for each. */
  readonly oneRowElementsMax: number;
  /** How many elements of many-row collections fit in memory. */
  readonly loadedElementsMax: number;
}
