import { type FileHandle, open, rename, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { syncDir } from '../../../cluster/storage/disk/node-sync.js';

export type WriteBytes = (bytes: Buffer) => Promise<void>;

/** Produces the content of an output. A pipe offers only `write`. */
export type Fill<T> = (
  write: WriteBytes,
  overwriteStart?: WriteBytes,
  truncate?: (length: number) => Promise<void>,
) => Promise<T>;

export const UNFINISHED = '.unfinished';

/**
 * Creates `path` with what `fill` writes. The name appears only when the content is complete, and both survive a power
 * loss once this resolves. Rejects if `path` exists.
 */
export async function writeNewFile<T>(path: string, fill: Fill<T>): Promise<T> {
  const unfinished = path + UNFINISHED;
  await refuseExisting(path);
  // Remove the leftover of a killed run. A concurrent run keeps writing to its unlinked file and fails when it
  // finishes.
  await rm(unfinished, { force: true });
  const output = await open(unfinished, 'wx');
  try {
    const result = await fillFile(output, fill);
    if (!(await isNamed(output, unfinished))) throw new Error(`${unfinished} was removed or replaced by another run`);
    await refuseExisting(path);
    await rename(unfinished, path);
    await syncDir(dirname(path));
    return result;
  } catch (error) {
    if (await isNamed(output, unfinished)) await rm(unfinished, { force: true });
    throw error;
  } finally {
    await output.close();
  }
}

/** Passes what `fill` writes to the empty file `output`, and syncs it. */
export async function fillFile<T>(output: FileHandle, fill: Fill<T>): Promise<T> {
  const writeAt = async (bytes: Buffer, position: number): Promise<void> => {
    for (let at = 0; at < bytes.length;)
      at += (await output.write(bytes, at, bytes.length - at, position + at)).bytesWritten;
  };
  let end = 0;
  const result = await fill(
    (bytes) => {
      end += bytes.length;
      return writeAt(bytes, end - bytes.length);
    },
    (bytes) => writeAt(bytes, 0),
    (length) => {
      end = length;
      return output.truncate(length);
    },
  );
  await output.sync();
  return result;
}

async function refuseExisting(path: string): Promise<void> {
  if ((await inodeOf(path)) !== undefined) throw new Error(`${path} exists already`);
}

async function isNamed(file: FileHandle, path: string): Promise<boolean> {
  return (await file.stat({ bigint: true })).ino === (await inodeOf(path));
}

async function inodeOf(path: string): Promise<bigint | undefined> {
  try {
    return (await stat(path, { bigint: true })).ino;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}
