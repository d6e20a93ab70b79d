/** Reads certificate and key files. Errors name the option and the file. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { CA_FILES_MAX, FILE_BYTES_MAX } from './limits.js';

/** TLS can't be set up. `message` names the option and the file, and contains nothing from the file. */
export class TlsError extends Error {
  override readonly name = 'TlsError';
}

/** A file or directory, and the option that names it. */
export interface NamedPath {
  readonly option: string;
  readonly path: string;
}

const PEM_CERTIFICATE = '-----BEGIN CERTIFICATE-----';
const PEM_TRUSTED = '-----BEGIN TRUSTED CERTIFICATE-----';

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file',
  EACCES: 'permission denied',
  EISDIR: 'it is a directory',
  ENOTDIR: 'it is not a directory',
};

/** Throws `TlsError`. */
export function readNamed(named: NamedPath): Buffer {
  return withTlsError(named, () => {
    const { size } = statSync(named.path);
    if (size > FILE_BYTES_MAX) throw new Error(`its size of ${size} bytes exceeds the limit of ${FILE_BYTES_MAX}`);
    return readFileSync(named.path);
  });
}

/** Reads all certificate files in a directory, whether or not `c_rehash` has linked them. Throws `TlsError`. */
export function readCaDir(named: NamedPath): Buffer[] {
  return withTlsError(named, () => {
    const found: Buffer[] = [];
    for (const name of readdirSync(named.path).sort()) {
      const path = join(named.path, name);
      const stats = statSync(path, { throwIfNoEntry: false });
      if (stats === undefined || !stats.isFile() || stats.size > FILE_BYTES_MAX) continue;
      const bytes = readFileSync(path);
      if (!bytes.includes(PEM_CERTIFICATE) && !bytes.includes(PEM_TRUSTED)) continue;
      if (found.length >= CA_FILES_MAX) throw new Error(`it has more than ${CA_FILES_MAX} files with certificates`);
      found.push(bytes);
    }
    if (found.length === 0) throw new Error('no file in it holds a certificate');
    return found;
  });
}

/** Returns a string that changes when the file is written, replaced, created or deleted. */
export function fileStamp(path: string): string {
  try {
    const stats = statSync(path, { bigint: true });
    return `${stats.dev}:${stats.ino}:${stats.size}:${stats.mtimeNs}`;
  } catch (error) {
    return error instanceof Error && 'code' in error ? String(error.code) : 'unknown';
  }
}

function withTlsError<T>({ option, path }: NamedPath, read: () => T): T {
  try {
    return read();
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? String(error.code) : '';
    const reason = REASONS[code] ?? (error instanceof Error ? error.message : String(error));
    throw new TlsError(`can't read ${option} '${path}': ${reason}`);
  }
}
