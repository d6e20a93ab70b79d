/**
 * Forces garbage collections that V8 would delay. It collects only under allocation pressure, so an idle node would
 * never release the memory of deleted records, and a busy one lets 64 MB of dead buffers pile up.
 */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { measureMemory, runInNewContext } from 'node:vm';
import type { Timer, Timers } from '../../cluster/ports/timers.js';
import { usageNow } from '../monitoring/node/memory-meter.js';

const POLL_PERIOD_MS = 2_000;
/**
 * Garbage collection marks the whole heap, so it runs only if usage has dropped by both this many bytes and this
 * fraction of its peak.
 */
const FREED_BYTES_MIN = 8 * 1024 * 1024;
const FREED_SHARE_MIN = 0.5;
/** Usage counts as still falling while it drops by this fraction between two polls. */
const FALLING_SHARE = 0.05;
const BUFFERS_POLL_MS = 100;
const PILED_BYTES_MIN = 24 * 1024 * 1024;
/** A node is idle once it has used at most `cpuShare` of a core for `periodMs`. */
const IDLE = { periodMs: 20_000, cpuShare: 0.05 };
/** More than the young generation, which any load fills. */
const GROWN_BYTES_MIN = 48 * 1024 * 1024;
/** Freed heap that is worth the loss of optimised code, if V8 does not return it otherwise. */
const POOLED_BYTES_MIN = 96 * 1024 * 1024;
/** The formula of `server/docs/sizing.md`. */
const SIZING = { factor: 1.725, baseBytes: 200 * 1024 * 1024 };

/**
 * `heldBytes` returns the memory used by records and loaded collections. Calls `collect` once when that has dropped
 * substantially and levelled off.
 */
export function startMemoryReclaimer(
  timers: Pick<Timers, 'every'>,
  heldBytes: () => number,
  collect: () => unknown = collectGradually,
): Timer {
  let peak = 0;
  let before = 0;
  return timers.every(POLL_PERIOD_MS, () => {
    const held = heldBytes();
    const isFalling = held < before * (1 - FALLING_SHARE);
    before = held;
    peak = Math.max(peak, held);
    if (isFalling || peak - held < Math.max(FREED_BYTES_MIN, peak * FREED_SHARE_MIN)) return;
    peak = held;
    collect();
  });
}

export interface MemoryUse {
  readonly bufferBytes: number;
  readonly heapBytes: number;
  /** The heap's pages, including their free space. */
  readonly pageBytes: number;
  residentBytes(): number;
}

function memoryUse(): MemoryUse {
  const { external_memory: bufferBytes, used_heap_size: heapBytes, total_heap_size: pageBytes } = getHeapStatistics();
  return { bufferBytes, heapBytes, pageBytes, residentBytes: () => usageNow().rss };
}

/**
 * Calls `collect` whenever buffers pile up in a process that already takes more than the sizing guide gives for
 * `maxmemory`.
 */
export function startBufferLimiter(
  timers: Pick<Timers, 'every'>,
  maxmemory: () => number,
  use = memoryUse,
  collect = collectGarbage,
): Timer {
  let lowest = Number.POSITIVE_INFINITY;
  return timers.every(BUFFERS_POLL_MS, () => {
    const { bufferBytes, heapBytes, residentBytes } = use();
    lowest = Math.min(lowest, bufferBytes);
    // A collection takes time in proportion to the heap.
    if (bufferBytes - lowest < Math.max(PILED_BYTES_MIN, heapBytes / 2)) return;
    if (residentBytes() <= SIZING.factor * maxmemory() + SIZING.baseBytes) return;
    collect();
    lowest = use().bufferBytes;
  });
}

/**
 * Calls `collect` when a node falls idle after its heap or buffers have grown, as in a burst of clients. It replaces
 * V8's memory reducer, which also discards optimised code. V8 may keep freed pages in a pool, so `release` follows
 * if much was freed and the process has not shrunk.
 */
export function startIdleCollector(
  timers: Pick<Timers, 'every'>,
  cpuUs: () => number,
  use = memoryUse,
  collect = collectGradually,
  release = (): void => collectGarbage({ type: 'major', execution: 'sync', flavor: 'last-resort' }),
): Timer {
  const usedBytes = (): number => use().heapBytes + use().bufferBytes;
  let lowest = usedBytes();
  let beforeUs = cpuUs();
  let expectedBytesMax: number | undefined;
  return timers.every(IDLE.periodMs, () => {
    const isIdle = cpuUs() - beforeUs <= IDLE.cpuShare * IDLE.periodMs * 1000;
    beforeUs = cpuUs();
    if (isIdle && expectedBytesMax !== undefined && use().residentBytes() > expectedBytesMax) release();
    expectedBytesMax = undefined;
    lowest = Math.min(lowest, usedBytes());
    if (!isIdle || usedBytes() - lowest < Math.max(GROWN_BYTES_MIN, use().heapBytes / 3)) return;
    lowest = usedBytes();
    const [pageBytes, residentBytes] = [use().pageBytes, use().residentBytes()];
    void collect().then(() => {
      const freedBytes = pageBytes - use().pageBytes;
      if (freedBytes >= POOLED_BYTES_MIN) expectedBytesMax = residentBytes - freedBytes / 2;
      lowest = usedBytes();
    });
  });
}

/** Starts an incremental collection by means of a measurement. Unlike `gc()`, it usually keeps optimised code. */
function collectGradually(): Promise<unknown> {
  const { emitWarning } = process;
  // Node.js would print that the function is experimental, in the middle of the JSON log.
  process.emitWarning = () => undefined;
  try {
    return measureMemory({ execution: 'eager' });
  } finally {
    process.emitWarning = emitWarning;
  }
}

let gc: ((...options: object[]) => void) | undefined;

function collectGarbage(...options: object[]): void {
  // `gc` exists only in contexts created while the flag is set.
  if (gc === undefined) setFlagsFromString('--expose-gc');
  gc ??= runInNewContext('gc');
  setFlagsFromString('--no-expose-gc');
  gc?.(...options);
}
