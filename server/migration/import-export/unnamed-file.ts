import { randomUUID } from 'node:crypto';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { join } from 'node:path';

/** Opens a temporary file in `dir`, which disappears when it is closed or the process dies. */
export async function unnamedFile(dir: string): Promise<FileHandle> {
  const path = join(dir, `sync-${randomUUID()}.unfinished`);
  const file = await open(path, 'wx+', 0o600);
  await rm(path);
  return file;
}
