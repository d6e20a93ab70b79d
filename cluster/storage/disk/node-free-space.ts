/**
 * Measures free disk space. Block counts are in units of `frsize`, which may be much smaller than `bsize`, the
 * preferred I/O size.
 */
import { execFile } from 'node:child_process';
import type { StatsFs } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { promisify } from 'node:util';

const run = promisify(execFile);

interface Space {
  readonly freeBytes: number;
  readonly allBytes: number;
}

/** Only newer Node.js versions report `frsize`. */
type Stats = Pick<StatsFs, 'bsize' | 'blocks' | 'bavail'> & { readonly frsize?: number };

/**
 * Returns a function that measures the disk containing `dir`, and rejects if the OS cannot. Tests override `readStats`.
 */
export function spaceOf(dir: string, readStats: (dir: string) => Promise<Stats> = statfs): () => Promise<Space> {
  let blockSize: Promise<number | undefined> | undefined;
  return async () => {
    const { frsize, bsize, blocks, bavail } = await readStats(dir);
    blockSize ??= frsize === undefined ? blockBytes(dir) : Promise.resolve(frsize);
    const block = (await blockSize) ?? bsize;
    return { freeBytes: bavail * block, allBytes: blocks * block };
  };
}

/** Gets the block size from GNU or BusyBox `stat`. Returns undefined if neither is available. */
async function blockBytes(dir: string): Promise<number | undefined> {
  try {
    const { stdout } = await run('stat', ['-f', '-c', '%S', dir]);
    return Number(stdout) || undefined;
  } catch {
    return undefined;
  }
}
