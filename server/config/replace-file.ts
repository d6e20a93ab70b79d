import { chmodSync, closeSync, fsyncSync, openSync, renameSync, rmSync, statSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';
import { syncFolder } from '../../cluster/storage/disk/node-sync.js';

const NEW_ONLY = 'wx';

/**
 * Replaces the content of a file in one step, and syncs it. A reader, and a crash, see either the old file or the new
 * one, whole. The file keeps its mode. With `newMode` it gets that mode, and need not exist. Throws what the file
 * system throws.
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
  syncFolder(dirname(path));
}

function writeSynced(path: string, content: string | Buffer, mode: number): void {
  const file = openSync(path, NEW_ONLY, mode);
  try {
    const bytes = typeof content === 'string' ? Buffer.from(content) : content;
    // A nearly full disk writes only a part, and reports that only by the count.
    for (let at = 0; at < bytes.length; ) at += writeSync(file, bytes, at);
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
  chmodSync(path, mode);
}
