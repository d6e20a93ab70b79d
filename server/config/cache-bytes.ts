import { totalmem } from 'node:os';

const MB = 1024 ** 2;
const MACHINE_SHARE = 1 / 32;
const DEFAULT_MIN = 100 * MB;
const DEFAULT_MAX = 2048 * MB;
const BYTES_MIN = 8 * MB;

/** Returns the object cache size in bytes for a given `maxmemory`. */
export function cacheBytes(maxmemory: number, machineBytes = memoryAllowed()): number {
  if (maxmemory > 0) return Math.max(BYTES_MIN, maxmemory);
  // Default to a small share: several nodes may run on one machine, and each needs memory beyond its cache.
  return Math.round(Math.min(DEFAULT_MAX, Math.max(DEFAULT_MIN, machineBytes * MACHINE_SHARE)));
}

/** Returns the machine's memory in bytes, or the container's limit if that is lower. */
export function memoryAllowed(): number {
  // Without a limit, `constrainedMemory` returns 0 or more than the physical memory.
  return Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
}
