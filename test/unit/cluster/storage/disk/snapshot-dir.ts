import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

const ATTEMPTS_MAX = 100;

/**
 * Copies the directory of an open store as a kill of the process would leave it.
 *
 * RocksDB flushes and compacts on its own threads, so a plain copy can pair a manifest with a directory that no longer
 * has the tables it names. RocksDB deletes a table or log only after it has appended that change to the manifest. The
 * copy is therefore consistent if the manifest is the same before and after it; otherwise it is repeated.
 *
 * @param beforeFile called before each file is copied
 */
export function snapshotDir(from: string, to: string, beforeFile = (_name: string): void => undefined): void {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const manifest = manifestOf(from);
    copyTree(from, to, beforeFile);
    if (manifestOf(from).equals(manifest)) return;
    rmSync(to, { recursive: true });
  }
  throw new Error(`the manifest of ${from} changed during each of ${ATTEMPTS_MAX} copies`);
}

function manifestOf(dir: string): Buffer {
  return readFileSync(join(dir, readFileSync(join(dir, 'CURRENT'), 'utf8').trim()));
}

function copyTree(from: string, to: string, beforeFile: (name: string) => void): void {
  mkdirSync(to);
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const [source, target] = [join(from, entry.name), join(to, entry.name)];
    if (entry.isDirectory()) {
      copyTree(source, target, beforeFile);
      continue;
    }
    beforeFile(entry.name);
    try {
      copyFileSync(source, target);
    } catch (error) {
      // Obsolete files are deleted in the background.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  }
}
