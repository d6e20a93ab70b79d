import { accessSync, constants, existsSync, mkdirSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { syncDirBlocking } from '../../cluster/storage/disk/node-sync.js';
import { ConfigError } from './config-lines.js';

/**
 * Creates a directory and its missing parents, and syncs their entries to disk. On failure, throws a `ConfigError` that
 * names `option`. Avoids `recursive`, with which Node loops forever if the system reports an existing parent as missing
 * (/proc).
 */
export function makeDirectory(path: string, option: string, exists: (dir: string) => boolean = existsSync): void {
  const missing: string[] = [];
  for (let dir = resolve(path); !exists(dir); dir = dirname(dir)) missing.unshift(dir);
  try {
    for (const dir of missing) {
      makeUnlessPresent(dir);
      syncDirBlocking(dirname(dir));
    }
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new ConfigError(`bad value '${path}' for option '${option}': ${reason}`);
  }
}

/** Nodes that start together may both find their common parent missing. */
function makeUnlessPresent(dir: string): void {
  try {
    mkdirSync(dir);
  } catch (error) {
    if (!existsSync(dir)) throw error;
  }
}

/** Throws a `ConfigError` with the owner's uid if one of `paths` exists but is not writable by this process. */
export function assertWritable(paths: readonly string[], mayWrite = isWritable): void {
  const unwritable = paths.find((path) => existsSync(path) && !mayWrite(path));
  if (unwritable === undefined) return;
  const [owner, processUid] = [statSync(unwritable).uid, process.getuid?.()];
  throw new ConfigError(
    `${unwritable} belongs to user ${owner}, and this process runs as user ${processUid}, who may not write there: ` +
      `start it as user ${owner}, or change the owner of the directory with chown -R`,
  );
}

function isWritable(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'EACCES';
  }
}
