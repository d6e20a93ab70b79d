import type { ClusterNode } from '../../../cluster/node.js';
import { codeOf } from '../../net/listen-error.js';
import type { ClientSurvey } from './client-survey.js';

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
  /** Client input and output buffers. */
  readonly clients: number;
}

/** Measures the memory of this node for `INFO` and `MEMORY STATS`. */
export class MemoryMeter {
  #peak = 0;
  #peakAtMs = 0;

  constructor(
    private readonly node: ClusterNode,
    private readonly clients: ClientSurvey,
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
      clients: this.clients.totals().bufferedBytes,
    };
  }

  /** Returns the current value of `used`. */
  samplePeak(): number {
    const { replica, evictor, clock } = this.node;
    // Deleted data never makes a node full.
    const liveBytes = replica.space.bytes - evictor.pressure.garbageBytes;
    // If the data may spill to the disk, `maxmemory` limits only its cached part.
    const maySpill = !replica.space.isEvicting && replica.storeMemory === undefined;
    const used = Math.max(1, Math.round(maySpill ? Math.min(liveBytes, replica.stats().bytes) : liveBytes));
    if (used > this.#peak) [this.#peak, this.#peakAtMs] = [used, clock.nowMs()];
    return used;
  }

  resetPeak(): void {
    this.#peak = 0;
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
