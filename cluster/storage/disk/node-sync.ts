/** Wrappers for fsync. Once they complete, the data survives a power failure. */
import { closeSync, fdatasync, fsyncSync, openSync } from 'node:fs';
import { open } from 'node:fs/promises';

/** Syncs an open file. */
export function syncHandle(handle: number): Promise<void> {
  return new Promise((resolve, reject) => {
    fdatasync(handle, (error) => (error === null ? resolve() : reject(error)));
  });
}

/** Syncs a file that is not open. */
export async function syncPath(path: string): Promise<void> {
  const handle = await open(path, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** Syncs the entries of a directory, if its file system can. */
export function syncDir(path: string): Promise<void> {
  return syncPath(path).catch(ignoreUnsupported);
}

/** Blocking version of `syncDir`. */
export function syncDirBlocking(path: string): void {
  const handle = openSync(path, 'r');
  try {
    fsyncSync(handle);
  } catch (error) {
    ignoreUnsupported(error);
  } finally {
    closeSync(handle);
  }
}

/** Some file systems, such as CIFS, cannot sync a directory. Valkey's `fsyncFileDir` ignores the same codes. */
function ignoreUnsupported(error: unknown): void {
  const { code } = error as NodeJS.ErrnoException;
  if (code !== 'EINVAL' && code !== 'EBADF') throw error;
}
