import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { isAbsolute, join, resolve } from 'node:path';
import { compileExactGlob } from '../../cluster/bytes/glob.js';
import { ConfigError } from './config-lines.js';
import { bytesOf } from './text-lines.js';

/** File system access for the files that a configuration refers to. */
export interface ConfigFiles {
  /** Returns the content as latin1 (one character per byte). Throws if the file can't be read. */
  read(path: string): string;
  exists(path: string): boolean;
  /** Lists a directory. Returns an empty array if it does not exist. */
  list(dir: string): readonly string[];
}

/** As a path, this means standard input. */
export const STANDARD_INPUT = '-';
/** Standard input can be read only once. */
let input: string | undefined;

function read(path: string): string {
  if (path !== STANDARD_INPUT) return readFileSync(path, 'latin1');
  input ??= readFileSync(0, 'latin1');
  return input;
}

export const filesOnDisk: ConfigFiles = {
  read,
  exists: existsSync,
  list: (dir) => {
    try {
      return readdirSync(dir);
    } catch {
      return [];
    }
  },
};

/** Reads a file, or throws ConfigError. `what` describes the file in the error message. */
export function readNamedFile(files: ConfigFiles, path: string, what: string): string {
  try {
    return files.read(path);
  } catch (error) {
    throw new ConfigError(`can't read ${what} '${path}': ${error instanceof Error ? error.message : String(error)}`);
  }
}

/** Whether the path is a pipe or a device, where a second read could block forever. */
export function isSpecialFile(path: string): boolean {
  try {
    const stats = statSync(path);
    return !stats.isFile() && !stats.isDirectory();
  } catch {
    return false;
  }
}

/** Whether a relative path exists in the working directory but not in `dir`. */
export function isOutside(files: ConfigFiles, dir: string, name: string): boolean {
  return !isAbsolute(name) && !files.exists(resolve(dir, name)) && files.exists(name);
}

/** Whether an `include` argument is a glob pattern. */
export function isPattern(name: string): boolean {
  return /[*?[]/.test(name);
}

/** Returns the files that match a glob, sorted by name. As in a shell, dotfiles match only an explicit leading dot. */
export function matchingFiles(files: ConfigFiles, pattern: string): string[] {
  const parts = resolve(pattern).split('/').slice(1);
  const found = parts.reduce(
    (dirs, part) => dirs.flatMap((dir) => matchingNames(files, dir, part).map((name) => join(dir, name))),
    ['/'],
  );
  return found.filter((path) => files.exists(path));
}

function matchingNames(files: ConfigFiles, dir: string, part: string): readonly string[] {
  if (!isPattern(part)) return [part];
  const matches = compileExactGlob(bytesOf(part).replaceAll('[!', '[^'));
  const isShown = (name: string): boolean => !name.startsWith('.') || part.startsWith('.');
  return files
    .list(dir)
    .filter((name) => isShown(name) && matches(bytesOf(name)))
    .sort();
}
