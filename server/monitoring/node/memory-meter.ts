import type { ClusterNode } from '../../../cluster/node.js';
import { codeOf } from '../../net/listen-error.js';

/**
 * With a disk and without eviction, a full cache rejects no write. Like a page cache it must not make the node look
 * full, which health checks assume from about 80 %.
 */
const CLEAN_CACHE_SHARE_MAX = 0.7;

/** Memory usage of this node, in bytes. */
export interface NodeMemory {
  /** What counts against `maxmemory`. At least 1, because tools divide by it. */
  readonly used: number;
  /** The highest value of `used` so far. */
  readonly peak: number;
  /** When `peak` was measured, as Unix time in ms. */
  readonly peakAtMs: number;
  /** The process's used heap plus external memory. */
  readonly process: number;
  /** Memory that the allocator has requested from the operating system. */
  readonly allocated: number;
  /** Resident set size. */
  readonly resident: number;
}

/** Measures the memory of this node for `INFO` and `MEMORY STATS`. */
export class MemoryMeter {
  #peak = 0;
  #peakAtMs = 0;

  constructor(
    private readonly node: ClusterNode,
    private readonly maxmemory: () => number,
  ) {}

  measure(): NodeMemory {
    const { rss: resident, heapUsed, heapTotal, external } = usageNow();
    const used = this.samplePeak();
    return {
      used,
      peak: this.#peak,
      peakAtMs: this.#peakAtMs,
      process: heapUsed + external,
      allocated: Math.max(heapUsed, heapTotal) + external,
      resident,
    };
  }

  /** Returns the current value of `used`. */
  samplePeak(): number {
    const { replica, evictor, clock } = this.node;
    // Deleted data never makes a node full.
    const liveBytes = replica.space.bytes - evictor.pressure.garbageBytes;
    const maySpill = !replica.space.isEvicting && replica.storeMemory === undefined;
    const used = Math.max(1, Math.round(maySpill ? Math.min(liveBytes, this.#cachedBytes()) : liveBytes));
    if (used > this.#peak) [this.#peak, this.#peakAtMs] = [used, clock.nowMs()];
    return used;
  }

  resetPeak(): void {
    this.#peak = 0;
  }

  #cachedBytes(): number {
    const { bytes, dirtyBytes } = this.node.replica.stats();
    const cleanBytesMax = CLEAN_CACHE_SHARE_MAX * this.maxmemory() || Number.POSITIVE_INFINITY;
    return Math.min(bytes, Math.max(cleanBytesMax, dirtyBytes));
  }
}

let lastUsage = process.memoryUsage();

/** On Linux this reads a file, so it returns the previous measurement if the process is out of file descriptors. */
export function usageNow(): NodeJS.MemoryUsage {
  try {
    lastUsage = process.memoryUsage();
  } catch (error) {
    if (!/^E[MN]FILE$/.test(codeOf(error))) throw error;
  }
  return lastUsage;
}
