import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { isAbsolute, join, resolve } from 'node:path';
import { compileExactGlob } from '../protocol/catalog/glob.js';
import { ConfigError } from './config-lines.js';
import { bytesOf } from './text-lines.js';

/** The files that a configuration may name. */
export interface ConfigFiles {
  /** The content, one char a byte. Throws when it can't be read. */
  read(path: string): string;
  isThere(path: string): boolean;
  /** The names in a folder; none where there is no such folder. */
  list(folder: string): readonly string[];
}

export const filesOnDisk: ConfigFiles = {
  read: (path) => readFileSync(path, 'latin1'),
  isThere: existsSync,
  list: (folder) => {
    try {
      return readdirSync(folder);
    } catch {
      return [];
    }
  },
};

/** Throws ConfigError, which tells `what` the file is. */
export function readNamedFile(files: ConfigFiles, path: string, what: string): string {
  try {
    return files.read(path);
  } catch (error) {
    throw new ConfigError(`can't read ${what} '${path}': ${error instanceof Error ? error.message : String(error)}`);
  }
}

/** Whether a relative name leads to a file only in the folder where the program was started, and not in `dir`. */
export function isOutside(files: ConfigFiles, dir: string, name: string): boolean {
  return !isAbsolute(name) && !files.isThere(resolve(dir, name)) && files.isThere(name);
}

/** Whether `include` has a pattern. */
export function isPattern(name: string): boolean {
  return /[*?[]/.test(name);
}

/**
 * The files that match a shell pattern, in the order of their names. Names that begin with a dot must be asked for with
 * it.
 */
export function matchingFiles(files: ConfigFiles, pattern: string): string[] {
  const parts = resolve(pattern).split('/').slice(1);
  const found = parts.reduce(
    (folders, part) => folders.flatMap((folder) => namesLike(files, folder, part).map((name) => join(folder, name))),
    ['/'],
  );
  return found.filter((path) => files.isThere(path));
}

function namesLike(files: ConfigFiles, folder: string, part: string): readonly string[] {
  if (!isPattern(part)) return [part];
  const fits = compileExactGlob(bytesOf(part).replaceAll('[!', '[^'));
  const isShown = (name: string): boolean => !name.startsWith('.') || part.startsWith('.');
  return files
    .list(folder)
    .filter((name) => isShown(name) && fits(bytesOf(name)))
    .sort();
}
