/** How much room a disk has. The blocks that the system counts may be far shorter than `bsize`, which says how much to read at a time. */
import { execFile } from 'node:child_process';
import type { StatsFs } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { promisify } from 'node:util';

const run = promisify(execFile);

interface Space {
  readonly freeBytes: number;
  readonly allBytes: number;
}

/** Only a later Node.js tells the length of a block. */
type Stats = Pick<StatsFs, 'bsize' | 'blocks' | 'bavail'> & { readonly frsize?: number };

/** Tells the free space of the disk on which `folder` is. Rejects where the system can't tell. `ask`: for tests. */
export function spaceOf(folder: string, ask: (folder: string) => Promise<Stats> = statfs): () => Promise<Space> {
  let told: Promise<number | undefined> | undefined;
  return async () => {
    const { frsize, bsize, blocks, bavail } = await ask(folder);
    told ??= frsize === undefined ? blockBytes(folder) : Promise.resolve(frsize);
    const block = (await told) ?? bsize;
    return { freeBytes: bavail * block, allBytes: blocks * block };
  };
}

/** As the program of GNU and busybox says; undefined: it is another one, or not there. */
async function blockBytes(folder: string): Promise<number | undefined> {
  try {
    const { stdout } = await run('stat', ['-f', '-c', '%S', folder]);
    return Number(stdout) || undefined;
  } catch {
    return undefined;
  }
}
