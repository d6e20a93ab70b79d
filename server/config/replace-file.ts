import { chmodSync, closeSync, fsyncSync, openSync, renameSync, rmSync, statSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';
import { syncDirBlocking } from '../../cluster/storage/disk/node-sync.js';

const NEW_ONLY = 'wx';

/**
 * Atomically replaces a file and syncs it, so that neither a reader nor a crash sees partial content. The file keeps
 * its mode unless `newMode` is given, in which case it need not exist. File system errors propagate.
 */
export function replaceFile(path: string, content: string | Buffer, newMode?: number): void {
  const mode = newMode ?? statSync(path).mode;
  const temporary = `${path}-${process.pid}.tmp`;
  try {
    writeSynced(temporary, content, mode);
    renameSync(temporary, path);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  }
  syncDirBlocking(dirname(path));
}

function writeSynced(path: string, content: string | Buffer, mode: number): void {
  const file = openSync(path, NEW_ONLY, mode);
  try {
    const bytes = typeof content === 'string' ? Buffer.from(content) : content;
    // A nearly full disk can cause a short write without an error.
    for (let at = 0; at < bytes.length;) at += writeSync(file, bytes, at);
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
  chmodSync(path, mode);
}
