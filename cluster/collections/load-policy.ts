/** Decides whether commands load parts of a many-row collection, or all of it, which makes later ones cheaper. */

import type { Address } from '../ring/address.js';
import type { Replica } from '../storage/replica/replica.js';
import type { OrderNeed } from './data-type.js';
import { isNameCursor, type Need } from './key-command.js';
import type { LargeKey } from './large-key.js';
import {
  BY_NAME_COST,
  BY_NAME_FACTOR,
  BY_NAME_USES_MAX,
  CHEAP_ELEMENTS_MAX,
  INDEXED_COST_ELEMENTS,
  INDEXED_LOADS_MAX,
  LOAD_BATCH_BYTES,
  LOAD_BATCH_SIZE,
  LOADED_ELEMENT_BYTES,
  LOADS_BY_NAME_MAX,
  PARTIAL_LOAD_FACTOR,
  SAMPLE_ROWS,
} from './limits.js';
import type { CollectionOptions, ManyRows } from './many-rows.js';
import type { ManyRowsCache } from './many-rows-cache.js';
import type { ScansByName } from './scans-by-name.js';

export class LoadPolicy {
  /** By address name: the batches that have read elements by name. */
  readonly #uses = new Map<string, number>();
  /** By address name: the batches that have read a score index since the last `prune`. */
  readonly #indexed = new Map<string, number>();

  constructor(
    private readonly replica: Replica,
    private readonly cache: ManyRowsCache,
    private readonly scans: ScansByName,
    private readonly options: CollectionOptions,
  ) {}

  /** Starts loading the collection by name, unless it must or should be loaded completely. */
  beginByName(rows: ManyRows, count: number): boolean {
    const { address, loader, source } = rows;
    if (count >= source.fullLoadBelow) return loader.beginByName(count);
    if (!source.isLocal) return false;
    const uses = (this.#uses.get(address.name) ?? 0) + 1;
    const bytes = this.replica.elements.bytesOf(address);
    const hasPaid = count <= uses * BY_NAME_COST.elements && bytes <= uses * BY_NAME_COST.bytes;
    // The size of the rows is unknown until some have been read or written.
    if (count === 0 || (hasPaid && bytes > 0 && this.cache.hasRoomFor(bytes + count * LOADED_ELEMENT_BYTES)))
      return false;
    if (this.#uses.size >= BY_NAME_USES_MAX) this.#uses.clear();
    this.#uses.set(address.name, uses);
    return loader.beginByName(count);
  }

  /** Whether the needs can be met without loading all `count` rows. */
  isPartial(key: LargeKey, needs: readonly Need[], count: number): boolean {
    return needs.every((need) => need.kind === 'sample' || this.#canLoadByName(key, need, count));
  }

  /** Small collections are not sampled, because `OBJECT ENCODING` needs the exact count near its thresholds. */
  isSampled(needs: readonly Need[], count: number): boolean {
    return (
      count > Math.max(2 * this.options.oneRowElementsMax, SAMPLE_ROWS) && needs.every(({ kind }) => kind === 'sample')
    );
  }

  /** Whether a collection that is loaded by name should meet further needs in the same way. */
  staysPartial(key: LargeKey, rows: ManyRows, needs: readonly Need[]): boolean {
    const { address, loader, loadsByName: loads, source } = rows;
    if (rows.onlyServes !== undefined) return needs.every((need) => need.kind === 'names' && need.names.length > 0);
    const count = loader.blocks?.size ?? loader.unloadedCount;
    const isPart = (need: Need): boolean =>
      this.#canLoadByName(key, need, count) && (need.kind !== 'scan' || source.isLocal);
    // A script is rerun after each load, so one that loops over the elements is better off with all of them.
    const hasPaid = this.replica.elements.bytesOf(address) <= loads * LOAD_BATCH_BYTES;
    const isLooping =
      (loads > LOADS_BY_NAME_MAX && hasPaid && (rows.scans !== undefined || count <= loads * LOAD_BATCH_SIZE)) ||
      (loads > INDEXED_LOADS_MAX && loader.blocks !== undefined);
    return needs.every(isPart) && !(isLooping && this.fits(address, count));
  }

  /** Whether the collection is within the limits of a complete load. */
  fits(address: Address, count: number): boolean {
    const { loadedElementsMax, loadedBytesMax } = this.options;
    return count <= loadedElementsMax && this.replica.elements.bytesOf(address) <= loadedBytesMax;
  }

  noteIndexed({ name }: Address): void {
    if (this.#indexed.size >= BY_NAME_USES_MAX) this.#indexed.clear();
    this.#indexed.set(name, (this.#indexed.get(name) ?? 0) + 1);
  }

  /** Called periodically. */
  prune(): void {
    this.#indexed.clear();
  }

  /** Call when a collection is loaded completely. */
  noteLoaded({ address }: ManyRows): void {
    this.#uses.delete(address.name);
  }

  #canLoadByName({ address, leaderRows, orderLoads = 0, remoteLeader }: LargeKey, need: Need, count: number): boolean {
    if (need.kind === 'pages') return true;
    if (need.kind === 'order')
      return (
        !this.#costsTooManyRuns(address, count, orderLoads) &&
        !isMostOf(need, count, this.options.loadedElementsMax) &&
        (leaderRows !== undefined || this.#usesIndex(address, count))
      );
    if (need.kind !== 'scan') return need.kind === 'names' && need.names.length * BY_NAME_FACTOR < count;
    if (!this.fits(address, count)) return true;
    const isHuge = this.replica.elements.bytesOf(address) > this.cache.collectionBytesMax;
    if (!isHuge)
      return count >= this.options.oneRowElementsMax * PARTIAL_LOAD_FACTOR && this.scans.canServe(address, need);
    // Any node can continue a scan in the stateless order. If other nodes restarted it by name too, it might never end.
    return remoteLeader === undefined
      ? need.cursor === 0 || isNameCursor(need.cursor)
      : this.scans.canServe(address, need);
  }

  /** One rerun can load all sorted sets of a job, whereas each that is read through its index costs several. */
  #costsTooManyRuns(address: Address, count: number, orderLoads: number): boolean {
    const isCheap = count < CHEAP_ELEMENTS_MAX && !this.cache.isTooLarge(address);
    return orderLoads > (isCheap ? LOADS_BY_NAME_MAX : INDEXED_LOADS_MAX) && this.fits(address, count);
  }

  /** Whether a sorted set should stay on disk: it is too large, or it would evict others although it is rarely used. */
  #usesIndex(address: Address, count: number): boolean {
    if (this.cache.isTooLarge(address)) return true;
    const hasPaid = count <= (this.#indexed.get(address.name) ?? 0) * INDEXED_COST_ELEMENTS;
    return count < CHEAP_ELEMENTS_MAX && !hasPaid && !this.cache.hasRoomFor(this.replica.elements.bytesOf(address));
  }
}

/**
 * Whether to load more into this collection instead of starting over. That is required if it has uncommitted writes.
 * Otherwise a fresh load may be better, because it can use the cache or verify the rows first.
 */
export function isWorthExtending({ loader, log, onlyServes, runs, scans }: ManyRows, needs: readonly Need[]): boolean {
  const isServed = (need: Need): boolean =>
    need.kind === 'scan' || need.kind === 'order' || need.kind === 'pages'
      ? onlyServes === undefined && (scans !== undefined || need.kind === 'pages')
      : need.kind === 'names' && need.names.length > 0 && (need.isLookup || onlyServes !== 'lookups');
  return log.length > 0 || runs !== undefined || loader.blocks !== undefined || needs.every(isServed);
}

/** Whether a command reads enough of the `count` members to justify loading all of them. */
function isMostOf({ blocks }: OrderNeed, count: number, elementsMax: number): boolean {
  const needed = blocks?.by === 'rank' ? blocks.last - blocks.first : 0;
  return needed > Math.min(elementsMax, Math.max(CHEAP_ELEMENTS_MAX, count / BY_NAME_FACTOR));
}
