/**
 * HOT PATH. The in-memory part of a collection that is stored as a header plus element rows. It tracks other writers'
 * changes to the local replica, and turns its own logged writes into rows.
 */

import assert from 'node:assert/strict';
import { hasSameBytes } from '../bytes/short-bytes.js';
import type { Address } from '../ring/address.js';
import { ChangedRows } from '../storage/counts/changed-rows.js';
import type { Elements } from '../storage/replica/elements.js';
import type { Written } from '../versioning/codec.js';
import type { Element } from '../versioning/collection.js';
import type { LargeHeader } from '../versioning/large-collection.js';
import { decodeHeader } from '../versioning/large-collection.js';
import type { ElementWrite } from '../versioning/merging/element-entries.js';
import { type DataType, FIRST_PAGE_NAME, type Gap, type KeyState } from './data-type.js';
import { ElementExpiries } from './element-expiries.js';
import { elementsIn, writtenSingle } from './element-rows.js';
import { ElementRuns } from './element-runs.js';
import type { CommandSet, Need } from './key-command.js';
import { APPLIED_PER_STEP, BY_NAME_FACTOR } from './limits.js';
import { LiveValue } from './live-value.js';
import type { Drained, ElementChanges } from './rollback-log.js';
import { NO_DOTS, RollbackLog } from './rollback-log.js';
import { RowLoader } from './row-loader.js';
import type { LoaderOptions } from './row-reader.js';
import type { RowSource } from './row-source.js';

/**
 * Whether the elements that a command needs are loaded. `guess` means that some are not, but the command may do a trial
 * run that treats them as absent, to discover what else it needs.
 */
export type Coverage = 'yes' | 'guess' | 'no';

/** A row to write. `written` has no history yet (`row-writes.ts`). */
export interface DirtyRow {
  readonly address: Address;
  readonly name: string;
  readonly written: Written;
  /** Undefined for a tombstone, or for a row that packs several elements (a run). */
  readonly element: Element | undefined;
  /** See `Drained.writes`. */
  readonly writes: readonly ElementWrite[] | undefined;
  /** For a run: the changes of which some are in this row. */
  readonly changes: ElementChanges | undefined;
}

export class ManyRows extends LiveValue {
  /** The value of the header, and its decoded form. */
  readonly headerValue: Buffer;
  readonly header: LargeHeader;
  readonly flushedUpTo: number;
  readonly loader: RowLoader;
  /** Set for a list or a stream. */
  readonly runs: ElementRuns | undefined;
  readonly expiries = new ElementExpiries();
  /**
   * Set if only the elements loaded by name were synced with other replicas. With 'lookups', the local rows have not
   * been counted either.
   */
  onlyServes: 'names' | 'lookups' | undefined;
  /** Whether a batch has the collection checked out. */
  isInUse = false;
  /** Whether a command, on this node or another, has visited all elements. The collection is then worth preloading. */
  isFullyUsed = false;
  /**
   * Set once a command has read a sorted set's order. If the set outgrows the cache, it stays until its index is built.
   */
  index: 'wanted' | 'building' | 'built' | undefined;
  /** How often the batch has loaded elements by name. */
  loadsByName = 0;
  /** Whether the cache had to drop the collection shortly before it was loaded again. */
  isReloaded = false;
  /** When the cache first saw the collection idle. */
  idleSinceMs: number | undefined;
  /** The element count and the bytes that the cache has accounted for this collection. */
  charged = 0;
  chargedBytes = 0;
  /** The most that one batch has needed of the collection recently, and when the cache first saw no such batch. */
  neededBytes = 0;
  unneededSinceMs: number | undefined;

  constructor(
    type: DataType,
    readonly address: Address,
    held: KeyState,
    readonly source: RowSource,
    options: Pick<LoaderOptions, 'elementsMax' | 'bytesMax' | 'pause'>,
    /** The rows that have changed at the local replica since they were loaded. */
    readonly changed = new ChangedRows(),
  ) {
    const log = new RollbackLog(NO_DOTS, true);
    super(type, type.open(held, log), log);
    assert(held.newest !== undefined, 'a collection has no header');
    this.headerValue = Buffer.from(held.newest.value);
    this.header = decodeHeader(this.headerValue);
    this.flushedUpTo = held.flushedUpTo;
    this.runs = ElementRuns.of(this.header.type);
    this.loader = new RowLoader(this, { ...options, nowMs: held.nowMs, flushedUpTo: held.flushedUpTo });
  }

  /** The approximate memory of what is loaded. */
  get bytes(): number {
    return (this.type.bytes?.(this.value) ?? 0) + (this.runs?.bytes ?? 0);
  }

  /** Call when a command may visit all elements. */
  noteTraversal(): void {
    this.isFullyUsed = true;
    this.noteNeed(Number.POSITIVE_INFINITY);
  }

  noteNeed(bytes: number): void {
    if (2 * bytes < this.neededBytes) return;
    this.neededBytes = Math.max(this.neededBytes, bytes);
    this.unneededSinceMs = undefined;
  }

  /** Whether all elements are loaded. */
  get isComplete(): boolean {
    return this.loader.isComplete && this.estimatedSize === undefined;
  }

  /** Whether the collection may stay in memory after its batch. */
  get isCacheable(): boolean {
    const { loader, source, type, value } = this;
    if (!source.isLocal || loader.isByName || this.estimatedSize !== undefined) return false;
    return type.isWorthCaching?.(value) !== false || this.size < source.fullLoadBelow;
  }

  setGap(gap: Gap | undefined): void {
    this.type.setGap?.(this.value, gap);
  }

  /** Whether the elements that a command needs are loaded. Also loads any named rows that are available without I/O. */
  covers(need: Need): Coverage {
    const { loader } = this;
    if (this.estimatedSize !== undefined) return need.kind === 'sample' ? 'yes' : 'no';
    if (!loader.isByName) return need.kind === 'all' && !loader.isComplete ? 'no' : 'yes';
    if (need.kind === 'scan') return this.scans?.has(need.cursor) === true ? 'yes' : 'no';
    if (need.kind === 'pages') return this.onlyServes === undefined && loader.loadHead() ? 'yes' : 'no';
    if (need.kind !== 'names' && need.kind !== 'order') return 'no';
    if (loader.blocks === undefined) return need.kind === 'names' ? this.#coversNames(need.names, need.isLookup) : 'no';
    // A row that has changed would contradict the loaded blocks.
    if (this.changed.size > 0) return 'no';
    if (loader.loadNamed(need.names).length === 0) return 'yes';
    const { blocks } = loader;
    return need.names.every((name) => loader.hasNamed(name) || blocks.mayGuess(name)) ? 'guess' : 'no';
  }

  #coversNames(names: readonly string[], isLookup: boolean): Coverage {
    const { loader } = this;
    if (this.onlyServes === undefined) {
      if (names.length * BY_NAME_FACTOR >= loader.unloadedCount) return 'no';
      return loader.loadNamed(names).length === 0 ? 'yes' : 'guess';
    }
    if (names.length === 0 || (this.onlyServes === 'lookups' && !isLookup)) return 'no';
    return names.every((name) => loader.hasNamed(name)) ? 'yes' : 'guess';
  }

  /** Whether the collection was loaded under this header, and the replica still reports all changes to its rows. */
  belongsTo({ newest, flushedUpTo }: KeyState, elements: Elements): boolean {
    if (flushedUpTo !== this.flushedUpTo || newest === undefined || !hasSameBytes(newest.value, this.headerValue))
      return false;
    return elements.isFollowed(this.address, this.changed);
  }

  /**
   * Applies up to `APPLIED_PER_STEP` changed or expired rows. Returns 'more' if rows remain, and the caller must then
   * load `nextChanged`. Returns 'lost' if an unloaded row changed: the count is then unknown, and the value must be
   * discarded.
   */
  refresh(nowMs: number): 'current' | 'more' | 'lost' {
    const { address, changed, expiries, header, runs, source } = this;
    this.loader.beginBatch();
    if (expiries.firstMs <= nowMs) for (const name of expiries.popDue(nowMs)) changed.add(name);
    if (changed.size === 0) return 'current';
    const names = this.nextChanged();
    if (changed.size > changed.limit || names.some(this.loader.unloadedPredicate())) return 'lost';
    const changes = new Map<string, Element | undefined>();
    for (const name of names) {
      const object = source.peek(address.element(name));
      if (object === undefined) continue;
      changed.names.delete(name);
      const read =
        object === null ? { elements: [] } : elementsIn(name, Buffer.from(object), header, nowMs, this.type.canDecode);
      if (runs === undefined) changes.set(name, this.#unlessFlushed(read.elements[0]));
      else for (const [each, element] of runs.applyRow(name, read)) changes.set(each, this.#unlessFlushed(element));
    }
    expiries.add(changes.values());
    if (changes.size > 0) this.applyChanges(changes);
    return changed.size === 0 ? 'current' : 'more';
  }

  /** A node that missed a flush may have rewritten the element's row. */
  #unlessFlushed(element: Element | undefined): Element | undefined {
    return element !== undefined && element.dot.counter > this.flushedUpTo ? element : undefined;
  }

  nextChanged(): string[] {
    const names: string[] = [];
    for (const name of this.changed.names) if (names.push(name) === APPLIED_PER_STEP) break;
    return names;
  }

  /** Returns the rows to write for these changes. The collection then assumes that they are written. */
  dirtyRows({ changes, writes }: Drained): DirtyRow[] {
    const { address, runs } = this;
    if (this.log.hasExpiries) this.expiries.add(changes.values());
    const { headNames } = this.loader;
    if (headNames !== undefined) for (const name of changes.keys()) if (name < FIRST_PAGE_NAME) headNames.add(name);
    const rows: DirtyRow[] = [];
    const addRun = (name: string, written: Written): void => {
      rows.push({ address: address.element(name), name, written, element: undefined, writes: undefined, changes });
    };
    const addSingle = (element: Element | undefined, name: string): void => {
      const written = writtenSingle(element);
      rows.push({
        address: address.element(name),
        name,
        written,
        element,
        writes: writes.get(name),
        changes: undefined,
      });
    };
    if (runs === undefined) changes.forEach(addSingle);
    else runs.writeChanges(changes, addSingle, addRun);
    return rows;
  }
}

export interface CollectionOptions {
  /** Undefined if this node runs no collection commands. */
  readonly commands: CommandSet | undefined;
  /** A collection with more elements than this is stored as one row per element. */
  readonly oneRowElementsMax: number;
  /** How many elements and bytes of many-row collections fit in the machine's memory. */
  readonly loadedElementsMax: number;
  readonly loadedBytesMax: number;
}
