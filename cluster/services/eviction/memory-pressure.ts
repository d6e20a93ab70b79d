/**
 * Estimates a node's memory usage, discounting data that will soon be removed: tombstones and the rows of deleted
 * collections.
 */

import type { Keys } from '../../executor/keys.js';
import type { LockTable } from '../../executor/lock-table.js';
import type { StrictKeys } from '../../executor/strict-keys.js';
import type { WriteDependencies } from '../../quorum/dependencies.js';
import type { Databases } from '../../replicated-config/databases/databases.js';
import { DEAD_SHARE_MAX, FULL_WAIT_MS_MAX, REAPED_AFTER_S, SWEEP_WAIT_MS_MAX, TOMBSTONE_BYTES } from './limits.js';

const US_PER_MS = 1000;

export interface EvictionDependencies extends WriteDependencies {
  readonly databases: Pick<Databases, 'stored' | 'unswept'>;
  readonly strict: Pick<StrictKeys, 'covers' | 'isOn'>;
  readonly table: Pick<LockTable, 'isFree'>;
  openSession(): Keys;
}

export class MemoryPressure {
  /** Approximate bytes that in-flight evictions will free. */
  evictingBytes = 0;
  /** Bytes of tombstones created by eviction in each recent `tick` interval. They will be reaped soon. */
  readonly #recentTombstoneBytes = new Array<number>(REAPED_AFTER_S).fill(0);
  /** Row count of deleted collections at the last poll, and the monotonic time when that count last changed. */
  #remainingRows = 0;
  #sweptUs = Number.NEGATIVE_INFINITY;
  /** When the data size was last below the limit that blocks writes. */
  #belowLimitUs = 0;

  constructor(private readonly node: EvictionDependencies) {}

  /** Call many times per second. */
  poll(): void {
    const { elements, space } = this.node.replica;
    const { rows } = elements.hiddenRows();
    if (rows !== this.#remainingRows) this.#sweptUs = this.#nowUs;
    this.#remainingRows = rows;
    if (space.bytes < space.bytesMax) this.#belowLimitUs = this.#nowUs;
  }

  tick(): void {
    this.#recentTombstoneBytes.pop();
    this.#recentTombstoneBytes.unshift(0);
  }

  recordEviction(): void {
    this.#recentTombstoneBytes[0] = (this.#recentTombstoneBytes[0] ?? 0) + TOMBSTONE_BYTES;
  }

  /**
   * Whether rows of deleted collections are being removed, or were removed so recently that their tombstones remain.
   */
  get isSweeping(): boolean {
    return this.#nowUs - this.#sweptUs < SWEEP_WAIT_MS_MAX * US_PER_MS;
  }

  /** Whether writes have been blocked too long to keep waiting for cleanup to free memory. */
  get isStuck(): boolean {
    return this.#nowUs - this.#belowLimitUs >= FULL_WAIT_MS_MAX * US_PER_MS;
  }

  /** Expected usage as a fraction of `maxmemory` once pending removals finish, assuming no new writes. */
  get share(): number {
    const { replica } = this.node;
    const goneBytes = Math.max(this.exemptBytes, this.#reclaimableBytes());
    return (replica.space.bytes - goneBytes - this.evictingBytes) / replica.memoryBytesMax;
  }

  /**
   * Tombstone bytes above `DEAD_SHARE_MAX`, which do not count against `maxmemory`. Rows of deleted collections count
   * as the tombstones they will become, capped at `maxmemory`.
   */
  get exemptBytes(): number {
    const { elements, memoryBytesMax } = this.node.replica;
    const { rows, bytes } = elements.hiddenRows();
    const dyingBytes = Math.min(rows * TOMBSTONE_BYTES, bytes, memoryBytesMax);
    return Math.max(0, this.#deadBytes() + dyingBytes - memoryBytesMax * DEAD_SHARE_MAX);
  }

  #reclaimableBytes(): number {
    if (this.isSweeping && !this.isStuck) return this.node.replica.elements.hiddenRows().bytes + this.#deadBytes();
    const recentBytes = this.#recentTombstoneBytes.reduce((sum, bytes) => sum + bytes, 0);
    return Math.min(recentBytes, this.#deadBytes());
  }

  #deadBytes(): number {
    const { keyspaces, replica, routes } = this.node;
    return replica.counts.dead(routes.own(keyspaces.ns[0] ?? 1)) * TOMBSTONE_BYTES;
  }

  get #nowUs(): number {
    return this.node.world.clock.monotonicUs();
  }
}
