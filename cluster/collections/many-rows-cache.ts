/**
 * An LRU cache of the many-row collections that stay loaded between batches. Its *budget* is a share of `maxmemory`. A
 * large collection that commands keep needing as a whole is *spared*: only the machine's memory limits it.
 * Smaller ones that keep evicting each other are spared too, but share a second budget.
 */

import type { QuorumDependencies } from '../quorum/dependencies.js';
import type { Address } from '../ring/address.js';
import { rowOf } from '../types/table.js';
import { mayHaveRows } from './key-state.js';
import {
  CHEAP_ELEMENTS_MAX,
  IDLE_SHARE_MAX,
  LOADED_IDLE_MS,
  PACKED_MEMBER_BYTES_MIN,
  PACKING_SAVES_BYTES,
  QUEUE_SHARE_MAX,
  RELOADED,
} from './limits.js';
import type { CollectionOptions, ManyRows } from './many-rows.js';
import { BlockCache } from './scores/block-cache.js';
import { CACHED_BYTES_MAX } from './scores/limits.js';

export class ManyRowsCache {
  /** The parts in use of the sorted sets that are not loaded. They count against the budget like one collection. */
  readonly blocks = new BlockCache(() => Math.min(this.collectionBytesMax, CACHED_BYTES_MAX));
  /** By address name, the least recently used first. */
  readonly #entries = new Map<string, ManyRows>();
  readonly #spared = new Set<ManyRows>();
  /** When collections that were needed as a whole were evicted, by address name. */
  readonly #evictedMs = new Map<string, number>();
  #elements = 0;
  #bytes = 0;
  #sparedBytes = 0;
  #peakBytes = 0;

  constructor(
    private readonly node: Pick<QuorumDependencies, 'replica' | 'thresholds' | 'world'>,
    private readonly limits: Pick<CollectionOptions, 'loadedElementsMax' | 'loadedBytesMax'>,
  ) {}

  get elements(): number {
    return this.#elements;
  }

  /** The most that a collection takes unless its commands need more. */
  get collectionBytesMax(): number {
    return this.#budget / 2;
  }

  /** Returns the approximate peak memory of the cached collections since the last call. */
  takePeakBytes(): number {
    const peak = this.#peakBytes;
    this.#peakBytes = this.#bytes;
    return peak + this.blocks.bytes;
  }

  get({ name }: Address): ManyRows | undefined {
    return this.#entries.get(name);
  }

  /** Whether a collection of this size could be cached without evicting another. */
  hasRoomFor(bytes: number): boolean {
    return bytes <= Math.min(this.collectionBytesMax, this.#budget - this.#budgetedBytes);
  }

  /** Whether a sorted set would take more than two budgets, so that it is read through its score index. */
  isTooLarge(address: Address): boolean {
    const { elements } = this.node.replica;
    const [count, bytes] = [elements.knownSummary(address)?.count ?? 0, elements.bytesOf(address)];
    if (count > this.limits.loadedElementsMax || bytes > this.limits.loadedBytesMax) return true;
    return Math.max(bytes - count * PACKING_SAVES_BYTES, count * PACKED_MEMBER_BYTES_MIN) > 2 * this.#budget;
  }

  /** HOT PATH. Whether a loaded sorted set should give way to its score index. */
  isOutgrown({ address, header }: ManyRows, bytes: number): boolean {
    if (header.type !== 'zset' || bytes <= this.collectionBytesMax || header.isMixed === true) return false;
    return !this.node.replica.health.isDiskShort && this.isTooLarge(address);
  }

  /**
   * HOT PATH. Whether the collection has accumulated so much more than its commands need that it should be loaded
   * afresh.
   */
  isOversized({ chargedBytes, neededBytes, runs }: ManyRows, factor = 1): boolean {
    const unneededMax = runs === undefined ? this.collectionBytesMax : this.#budget * QUEUE_SHARE_MAX;
    return chargedBytes > factor * Math.max(unneededMax, 2 * neededBytes);
  }

  /** HOT PATH. Adds a collection, or updates its accounted size if it is already cached. */
  put(rows: ManyRows): void {
    const { address } = rows;
    if (this.get(address) !== rows || rows.idleSinceMs !== undefined) {
      this.remove(address);
      this.#entries.set(address.name, rows);
      rows.idleSinceMs = undefined;
      rows.isReloaded ||= this.#isReloaded(rows);
    }
    this.charge(rows);
    // Normally the next batch replaces an oversized collection, and keeps its findings.
    if (this.isOversized(rows, 2)) this.remove(address);
    this.evictFor(0, 0, rows);
  }

  charge(rows: ManyRows): void {
    const { bytes, header, runs } = rows;
    const count = runs?.size ?? rows.size;
    if (this.isOutgrown(rows, bytes) && rows.index !== 'wanted' && rows.index !== 'building') {
      if (!rows.isFullyUsed) rows.neededBytes = 0;
    } else if (rowOf(header.type).needsAllElements) rows.noteNeed(bytes);
    // A stream's groups and pending entries are always loaded.
    else if (runs !== undefined) rows.noteNeed(rows.type.fixedBytes?.(rows.value) ?? 0);
    rows.neededBytes = Math.min(rows.neededBytes, bytes);
    const isLarge =
      rows.isReloaded || bytes > this.collectionBytesMax || (runs === undefined && count >= CHEAP_ELEMENTS_MAX);
    this.#account(rows, count, bytes, isLarge && 2 * rows.neededBytes >= bytes && !this.#isIdle(rows));
    this.#peakBytes = Math.max(this.#peakBytes, this.#bytes);
  }

  remove({ name }: Address): void {
    const rows = this.#entries.get(name);
    if (rows === undefined) return;
    this.#entries.delete(name);
    this.#account(rows, 0, 0, false);
  }

  /** HOT PATH. Drops the least recently used collections, except `kept`, until a load of this size fits. */
  evictFor(count: number, bytes: number, kept?: ManyRows): void {
    const { loadedElementsMax, loadedBytesMax } = this.limits;
    const budgeted = bytes > this.collectionBytesMax || count >= CHEAP_ELEMENTS_MAX ? 0 : bytes;
    const lacksMemory = (): boolean =>
      this.#elements + count > loadedElementsMax || this.#bytes + bytes > loadedBytesMax;
    const isOver = (): boolean => this.#budgetedBytes + budgeted > this.#budget;
    if (!lacksMemory() && !isOver()) return;
    for (const rows of this.#entries.values()) {
      if (!lacksMemory() && !isOver()) break;
      if (rows === kept || (!lacksMemory() && this.#spared.has(rows))) continue;
      if (rows.runs === undefined && rows.neededBytes >= RELOADED.bytesMin) this.#noteEvicted(rows);
      this.remove(rows.address);
    }
  }

  /**
   * Evicts collections that were deleted, or are idle or oversized, and marks the others as idle until their next use.
   * Called periodically.
   */
  prune(): void {
    const { replica, world } = this.node;
    const nowMs = world.clock.nowMs();
    let reloadedBytes = 0;
    this.blocks.prune(nowMs, LOADED_IDLE_MS);
    for (const rows of this.#entries.values()) {
      const { address } = rows;
      rows.idleSinceMs ??= nowMs;
      rows.isReloaded &&=
        !this.#isIdle(rows) && reloadedBytes + rows.chargedBytes <= RELOADED.budgetFactor * this.#budget;
      if (rows.isReloaded) reloadedBytes += rows.chargedBytes;
      rows.unneededSinceMs ??= nowMs;
      if (nowMs - rows.unneededSinceMs > LOADED_IDLE_MS) rows.neededBytes = 0;
      if (!rows.isInUse) this.charge(rows);
      const header = replica.peek(address);
      const isGone = header === null || (header !== undefined && !mayHaveRows(header));
      const isInTheWay = this.#isIdle(rows) && this.#budgetedBytes > this.#budget * IDLE_SHARE_MAX;
      if (isGone || isInTheWay || replica.elements.knownSummary(address)?.count === 0 || this.isOversized(rows, 2))
        this.remove(address);
    }
    this.evictFor(0, 0);
  }

  get #budget(): number {
    const { replica, thresholds } = this.node;
    return Math.max(thresholds.loadedBytesMin, replica.memoryBytesMax * thresholds.loadedShare);
  }

  get #budgetedBytes(): number {
    return this.#bytes - this.#sparedBytes + this.blocks.bytes;
  }

  #noteEvicted({ address }: ManyRows): void {
    if (this.#evictedMs.size >= RELOADED.trackedMax) this.#evictedMs.clear();
    this.#evictedMs.set(address.name, this.node.world.clock.nowMs());
  }

  #isReloaded({ address, bytes }: ManyRows): boolean {
    const evictedMs = this.#evictedMs.get(address.name);
    if (evictedMs === undefined || this.node.world.clock.nowMs() - evictedMs > RELOADED.withinMs) return false;
    let total = bytes;
    for (const rows of this.#spared) if (rows.isReloaded) total += rows.chargedBytes;
    return total <= RELOADED.budgetFactor * this.#budget;
  }

  #isIdle({ idleSinceMs }: ManyRows): boolean {
    return idleSinceMs !== undefined && this.node.world.clock.nowMs() - idleSinceMs > LOADED_IDLE_MS;
  }

  #account(rows: ManyRows, count: number, bytes: number, isSpared: boolean): void {
    const wasSpared = this.#spared.has(rows);
    this.#elements += count - rows.charged;
    this.#bytes += bytes - rows.chargedBytes;
    this.#sparedBytes += (isSpared ? bytes : 0) - (wasSpared ? rows.chargedBytes : 0);
    [rows.charged, rows.chargedBytes] = [count, bytes];
    if (isSpared && !wasSpared) this.#spared.add(rows);
    else if (wasSpared && !isSpared) this.#spared.delete(rows);
  }
}
