import type { ClusterNode } from '../../../cluster/node.js';
import type { ClientRegistry } from '../../net/connection/client-registry.js';
import { codeOf } from '../../net/connection/listen-error.js';

/** Bytes of this process. */
export interface ProcessMemory {
  /** What the program has allocated. */
  readonly used: number;
  /** The highest value of `used` so far. */
  readonly peak: number;
  /** What `used` was when the server began. */
  readonly startup: number;
  /** What the allocator has requested from the system. */
  readonly allocated: number;
  /** What the system has given to the process. */
  readonly resident: number;
  /** Cached and not yet written objects. */
  readonly dataset: number;
  /** All used memory that is not in `dataset`. */
  readonly overhead: number;
  /** Incoming requests and waiting replies. */
  readonly clients: number;
}

/** Measures the memory of this process for `INFO` and `MEMORY STATS`. */
export class MemoryMeter {
  readonly #startup = usedNow();
  #peak = this.#startup;

  constructor(
    private readonly node: ClusterNode,
    private readonly clients: ClientRegistry,
  ) {}

  measure(): ProcessMemory {
    const { rss: resident, heapTotal, external } = usageNow();
    const used = usedNow();
    this.#peak = Math.max(this.#peak, used);
    const dataset = Math.min(used, this.node.replica.stats().bytes);
    let clients = 0;
    for (const connection of this.clients) clients += connection.queuedBytes + connection.requestBytes;
    return {
      used,
      peak: this.#peak,
      startup: this.#startup,
      allocated: Math.max(used, heapTotal + external),
      resident,
      dataset,
      overhead: used - dataset,
      clients,
    };
  }
}

let lastUsage = process.memoryUsage();

/** Linux tells it in a file. Where the process can open no more, it is what was told last. */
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
