/**
 * The one measure of how full a node is (README.md). Admission asks it whether a write waits or fails, the evictor how
 * much to evict, and the sweeps whether to hurry. *Garbage* is data that clients can no longer see: tombstones and the
 * rows of deleted collections.
 */

import type { QuorumDependencies } from '../../quorum/dependencies.js';
import type { Databases } from '../../replicated-config/databases/databases.js';
import { isVolatile } from '../../storage/cache/eviction-policy.js';
import { TOMBSTONE_BYTES } from '../../storage/cache/limits.js';
import {
  DEAD_SHARE_MAX,
  FULL_WAIT_MS_MAX,
  INVENTORY_SHARE,
  PROGRESS_SHARE,
  REAPED_AFTER_TICKS,
  REAPING_WAIT_MS_MAX,
  STALLED_MS_MAX,
  SWEEP_WAIT_MS_MAX,
  TIGHT_SHARE,
} from './limits.js';

const US_PER_MS = 1000;

export interface PressureDependencies extends Pick<QuorumDependencies, 'replica' | 'world'> {
  readonly databases: Pick<Databases, 'unswept'>;
}

export class MemoryPressure {
  /** Approximate bytes that in-flight evictions will free. */
  evictingBytes = 0;
  /** Set while memory is full and the policy finds no key to evict. */
  isExhausted = false;
  /** Bytes of tombstones created by eviction in each recent `tick` interval. They will be reaped soon. */
  readonly #recentTombstoneBytes = new Array<number>(REAPED_AFTER_TICKS).fill(0);
  /** Row count of deleted collections at the last poll, and the monotonic time when that count last changed. */
  #remainingRows = 0;
  #sweptUs = Number.NEGATIVE_INFINITY;
  /** When the node was last not full, and when it last had no flushed or expired value to sweep. */
  #hadRoomUs = 0;
  #noFlushUs = 0;
  #noneExpiredUs = 0;
  /** The data size, the policy and the time when writes last had no need to wait, or new hope of room. */
  #progressBytes = 0;
  #policy = '';
  #progressUs = 0;
  /** The number of overwritten large collections at the last poll, and when it last changed. */
  #overwritten = 0;
  #overwrittenUs = Number.NEGATIVE_INFINITY;
  /** Garbage that does not count against the limit, because it was not reclaimed in time and nothing can be evicted. */
  #overdraftBytes = 0;
  /** Tombstones that were not reaped in time, or may have to stay for an absent node. Eviction does not wait for them. */
  #stayingBytes = 0;
  /**
   * How far garbage may take a memory store beyond the limit. Little at first: if a node failed, all of it would stay
   * until that node returns.
   */
  #excessBytesMax = 0;
  /** The data size at which a memory store would come close to rejecting writes. */
  #ceilingBytes = Number.POSITIVE_INFINITY;

  constructor(private readonly node: PressureDependencies) {
    node.replica.space.rejectsGrowth = () => this.isOutOfMemory;
  }

  /** Infinite if the data may spill to a disk. */
  get limitBytes(): number {
    const { memoryBytesMax, space, storeMemory } = this.node.replica;
    return space.isEvicting ? memoryBytesMax : (storeMemory?.dataBytesMax ?? Number.POSITIVE_INFINITY);
  }

  /** Updates the thresholds in the replica's `Space`. Call many times per second while there is a limit. */
  poll(): void {
    const { elements, expired, space, storeMemory, written } = this.node.replica;
    const { limitBytes } = this;
    const { rows } = elements.hiddenRows();
    if (rows !== this.#remainingRows) this.#sweptUs = this.#nowUs;
    this.#remainingRows = rows;
    if (written.overCollections !== this.#overwritten) this.#overwrittenUs = this.#nowUs;
    this.#overwritten = written.overCollections;
    if (!this.#isFlushing) this.#noFlushUs = this.#nowUs;
    if (!expired.mayBeDue) this.#noneExpiredUs = this.#nowUs;
    this.#ceilingBytes = space.bytes + (storeMemory?.roomBytes ?? Number.POSITIVE_INFINITY);
    const garbageBytes = this.#evicts ? 0 : this.garbageBytes;
    this.#overdraftBytes = this.isStuck ? garbageBytes : Math.min(this.#overdraftBytes, garbageBytes);
    const stayingBytes = this.isStuck ? space.deadBytes : Math.max(this.#stayingBytes, space.inventoryBytes);
    this.#stayingBytes = Math.min(stayingBytes, space.deadBytes);
    const allowanceBytes = this.#evicts ? this.#exemptBytes : this.#overdraftBytes;
    if (storeMemory === undefined || this.#hasLasted(this.#hadRoomUs, REAPING_WAIT_MS_MAX))
      this.#excessBytesMax = Number.POSITIVE_INFINITY;
    else {
      const inventoryBytes = space.inventoryBytes * INVENTORY_SHARE;
      this.#excessBytesMax = Math.max(allowanceBytes === 0 ? 0 : this.#excessBytesMax, inventoryBytes);
    }
    space.tightBytes = limitBytes * TIGHT_SHARE;
    space.fullBytes = Math.min(limitBytes + Math.min(allowanceBytes, this.#excessBytesMax), this.#ceilingBytes);
    if (!space.isFull) this.#hadRoomUs = this.#nowUs;
    const hasFreed = space.bytes <= this.#progressBytes - limitBytes * PROGRESS_SHARE;
    if (!space.isFull || this.#isFullOfLiveData || hasFreed || space.policy !== this.#policy) {
      this.#progressUs = this.#nowUs;
      this.#progressBytes = space.bytes;
    }
    this.#policy = space.policy;
    space.bytesMax = this.#hasOnlyGarbage && storeMemory === undefined ? Number.POSITIVE_INFINITY : space.fullBytes;
  }

  tick(): void {
    this.#recentTombstoneBytes.pop();
    this.#recentTombstoneBytes.unshift(0);
  }

  recordEviction(keyBytes: number): void {
    this.#recentTombstoneBytes[0] += TOMBSTONE_BYTES + keyBytes;
  }

  /**
   * HOT PATH. Whether to reject writes that need more memory. It does not wait for a poll, because a write may directly
   * follow the deletion that makes room for it.
   */
  get isOutOfMemory(): boolean {
    return this.node.replica.space.isFull && (this.#isFullOfLiveData || this.#hasGivenUp);
  }

  /**
   * Whether rows of deleted collections are being removed, or were removed so recently that their tombstones remain.
   */
  get isSweeping(): boolean {
    return !this.#hasLasted(this.#sweptUs, SWEEP_WAIT_MS_MAX);
  }

  /** Whether the node has been full for too long to keep waiting for cleanup. */
  get isStuck(): boolean {
    return this.#hasLasted(this.#hadRoomUs, FULL_WAIT_MS_MAX);
  }

  /** Expected usage as a fraction of `maxmemory` once pending removals finish, assuming no new writes. */
  get share(): number {
    const { memoryBytesMax, space } = this.node.replica;
    // Tombstones that fill a memory store have nowhere to spill, so they displace keys after all.
    const exemptBytesMax = this.isStuck ? this.#ceilingBytes - memoryBytesMax : Number.POSITIVE_INFINITY;
    const goneBytes = Math.max(Math.min(this.#exemptBytes, exemptBytesMax), this.#reclaimableBytes);
    return (space.bytes - goneBytes - this.evictingBytes) / memoryBytesMax;
  }

  get #isFullOfLiveData(): boolean {
    if (this.#evicts || this.#hasOnlyGarbage || this.#hasUncountedGarbage) return false;
    const garbageBytes = this.garbageBytes;
    return this.node.replica.space.bytes - garbageBytes >= this.limitBytes && (garbageBytes === 0 || this.isStuck);
  }

  /** Writes that wait for a memory store have no timeout of their own. */
  get #hasGivenUp(): boolean {
    if (this.node.replica.storeMemory === undefined || !this.#hasLasted(this.#progressUs, STALLED_MS_MAX)) return false;
    return !this.#isFlushing || this.#hasLasted(this.#noFlushUs, STALLED_MS_MAX);
  }

  get #isFlushing(): boolean {
    return this.node.databases.unswept().length > 0;
  }

  /** Whether the sweeps are about to find garbage whose size is not known yet. */
  get #hasUncountedGarbage(): boolean {
    const { expired, written } = this.node.replica;
    if (this.#isFlushing || written.overCollections !== this.#overwritten) return true;
    if (!this.#hasLasted(this.#overwrittenUs, FULL_WAIT_MS_MAX)) return true;
    // Some value is always due on a node with many TTLs, so that counts only for as long as a sweep should take.
    return expired.mayBeDue && !this.#hasLasted(this.#noneExpiredUs, FULL_WAIT_MS_MAX);
  }

  get #evicts(): boolean {
    return this.node.replica.space.isEvicting && !this.isExhausted;
  }

  /** A policy that may evict any key runs out of victims only if garbage is all that remains. */
  get #hasOnlyGarbage(): boolean {
    const { space } = this.node.replica;
    return this.isExhausted && space.isEvicting && !isVolatile(space.policy);
  }

  get garbageBytes(): number {
    const { elements, space } = this.node.replica;
    return space.deadBytes + elements.hiddenRows().bytes;
  }

  /**
   * Tombstone bytes above `DEAD_SHARE_MAX`, which displace no keys. Rows of deleted collections count as the tombstones
   * they will become, capped at `maxmemory`.
   */
  get #exemptBytes(): number {
    const { elements, memoryBytesMax, space } = this.node.replica;
    const { rows, bytes } = elements.hiddenRows();
    const dyingBytes = Math.min(rows * TOMBSTONE_BYTES, bytes, memoryBytesMax);
    return Math.max(0, space.deadBytes + dyingBytes - memoryBytesMax * DEAD_SHARE_MAX);
  }

  get #reclaimableBytes(): number {
    if (this.isSweeping && !this.isStuck) return this.garbageBytes - this.#stayingBytes;
    const recentBytes = this.#recentTombstoneBytes.reduce((sum, bytes) => sum + bytes, 0);
    return Math.min(recentBytes, this.node.replica.space.deadBytes);
  }

  #hasLasted(sinceUs: number, ms: number): boolean {
    return this.#nowUs - sinceUs >= ms * US_PER_MS;
  }

  get #nowUs(): number {
    return this.node.world.clock.monotonicUs();
  }
}
