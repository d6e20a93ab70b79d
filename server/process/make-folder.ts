import { accessSync, constants, existsSync, mkdirSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { syncFolder } from '../../cluster/storage/disk/node-sync.js';
import { ConfigError } from '../config/config-lines.js';

/**
 * Makes a folder and its missing parents, and syncs their names to disk. Throws a `ConfigError` that names `option` if that fails. Makes them one by
 * one: with `recursive` Node tries for ever if the system says that an existing parent is missing (/proc).
 */
export function makeFolder(path: string, option: string): void {
  const missing: string[] = [];
  for (let folder = resolve(path); !existsSync(folder); folder = dirname(folder)) missing.unshift(folder);
  try {
    for (const folder of missing) {
      mkdirSync(folder);
      syncFolder(dirname(folder));
    }
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new ConfigError(`bad value '${path}' for option '${option}': ${reason}`);
  }
}

/** Throws a `ConfigError` with the owner's id where one of `paths` is there and may not be written to by this process. */
export function refuseForeign(paths: readonly string[], mayWrite = isWritable): void {
  const foreign = paths.find((path) => existsSync(path) && !mayWrite(path));
  if (foreign === undefined) return;
  const [owner, own] = [statSync(foreign).uid, process.getuid?.()];
  throw new ConfigError(
    `${foreign} belongs to user ${owner}, and this process runs as user ${own}, who may not write there: ` +
      `start it as user ${owner}, or give it the whole folder with chown -R`,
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
