import { readFileSync } from 'node:fs';
import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { spaceOf } from '../../../cluster/storage/disk/node-free-space.js';

/** What the server needs from the operating system besides the cluster's ports. The simulator replaces it. */
export interface Host {
  /** CPU time of the process, in µs. */
  cpuUs(): number;
  /** The size of the data directory's file system. */
  diskSpace(): Promise<{ readonly freeBytes: number; readonly allBytes: number }>;
  /** Reads a text file of the data directory. Throws if it cannot. */
  readFile(name: string): string;
  /** Replaces a text file of the data directory atomically, without syncing it. */
  replaceFile(name: string, text: string): Promise<void>;
}

function cpuUs(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

/** The real host, with the data directory `dir`. Without one, files are empty and their changes are discarded. */
export function nodeHost(dir: string | undefined): Host {
  if (dir === undefined) {
    const diskSpace = () => Promise.reject(new Error('this node has no disk'));
    return { cpuUs, diskSpace, readFile: () => '', replaceFile: () => Promise.resolve() };
  }
  return {
    cpuUs,
    diskSpace: spaceOf(dir),
    readFile: (name) => readFileSync(join(dir, name), 'latin1'),
    async replaceFile(name, text) {
      const path = join(dir, name);
      await writeFile(`${path}.new`, text, { mode: 0o600 });
      await rename(`${path}.new`, path);
    },
  };
}
