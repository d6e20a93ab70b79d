/** RocksDB's files and threads, as the operating system sees them. Does not load the native library. */
import { readdirSync, readFileSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';

/** Opening the store requires write access to this file. */
export const LOCK_FILE = 'LOCK';

const THREADS = '/proc/self/task';
/** RocksDB's pools for flushes and compactions. */
const BACKGROUND_THREAD = /^rocksdb:(high|low|bottom)/;
/** Such a thread gets about a tenth of a busy core. */
const NICE_STEP = 10;
const NICE_MAX = 19;

/**
 * Lets requests run before RocksDB's background work when all cores are busy. If that work falls behind, RocksDB slows
 * down writes, which frees the cores. Call once the store is open. Does nothing without Linux, where each thread has a
 * nice value of its own.
 */
export function lowerBackgroundPriority(): void {
  try {
    const nice = Math.min(NICE_MAX, getPriority() + NICE_STEP);
    for (const thread of readdirSync(THREADS)) {
      if (BACKGROUND_THREAD.test(readFileSync(`${THREADS}/${thread}/comm`, 'latin1')))
        setPriority(Number(thread), nice);
    }
  } catch {
    // There is no /proc, or a sandbox forbids the change. The threads keep their priority.
  }
}
