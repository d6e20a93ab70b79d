import { existsSync, rmSync } from 'node:fs';

const ATTEMPTS_MAX = 100;
const PAUSE_MS = 50;

/**
 * Removes a directory recursively, retrying because a process that was just killed may still create files in it.
 * Synchronous, so that exit handlers can use it. Throws if the directory can't be removed.
 */
export function removeDir(dir: string): void {
  for (let attempt = 1; existsSync(dir); attempt++) {
    try {
      rmSync(dir, { recursive: true, force: true });
    } catch (error) {
      if (attempt >= ATTEMPTS_MAX) throw error;
    }
    if (!existsSync(dir)) return;
    if (attempt >= ATTEMPTS_MAX) throw new Error(`${dir} can't be removed`);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT)), 0, 0, PAUSE_MS);
  }
}
