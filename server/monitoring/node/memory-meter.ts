import type { ClusterNode } from '../../../cluster/node.js';
import { codeOf } from '../../net/listen-error.js';
import type { ClientSurvey } from './client-survey.js';

/** Memory usage of this process, in bytes. */
export interface ProcessMemory {
  /** Used heap plus external memory. */
  readonly used: number;
  /** The highest value of `used` so far. */
  readonly peak: number;
  /** When `peak` was measured, as Unix time in ms. */
  readonly peakAtMs: number;
  /** The value of `used` at startup. */
  readonly startup: number;
  /** Memory that the allocator has requested from the operating system. */
  readonly allocated: number;
  /** Resident set size. */
  readonly resident: number;
  /** Cached and dirty objects. */
  readonly dataset: number;
  /** All used memory that is not in `dataset`. */
  readonly overhead: number;
  /** Client input and output buffers. */
  readonly clients: number;
}

/** Measures the memory of this process for `INFO` and `MEMORY STATS`. */
export class MemoryMeter {
  readonly #startup = usedNow();
  #peak = this.#startup;
  #peakAtMs: number;

  constructor(
    private readonly node: ClusterNode,
    private readonly clients: ClientSurvey,
  ) {
    this.#peakAtMs = node.clock.nowMs();
  }

  measure(): ProcessMemory {
    const { rss: resident, heapTotal, external } = usageNow();
    const used = usedNow();
    if (used > this.#peak) this.#peakAtMs = this.node.clock.nowMs();
    this.#peak = Math.max(this.#peak, used);
    const dataset = Math.min(used, this.node.replica.stats().bytes);
    return {
      used,
      peak: this.#peak,
      peakAtMs: this.#peakAtMs,
      startup: this.#startup,
      allocated: Math.max(used, heapTotal + external),
      resident,
      dataset,
      overhead: used - dataset,
      clients: this.clients.totals().bufferedBytes,
    };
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

function usedNow(): number {
  const { heapUsed, external } = usageNow();
  return heapUsed + external;
}
