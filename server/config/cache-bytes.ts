import { totalmem } from 'node:os';

const MB = 1024 ** 2;
const MACHINE_SHARE = 1 / 32;
const USUAL_MIN = 100 * MB;
const USUAL_MAX = 2048 * MB;
const BYTES_MIN = 8 * MB;

/** Bytes for the objects in memory of a node with this `maxmemory`. */
export function cacheBytes(maxmemory: number, ofMachine = memoryAllowed()): number {
  if (maxmemory > 0) return Math.max(BYTES_MIN, maxmemory);
  // A small share: several nodes may run on a machine, and each takes more than that.
  return Math.round(Math.min(USUAL_MAX, Math.max(USUAL_MIN, ofMachine * MACHINE_SHARE)));
}

/** The memory of the machine, or of the container. */
export function memoryAllowed(): number {
  // 0, or more than there is, where nothing holds the process back.
  return Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
}
