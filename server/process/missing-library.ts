import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { PACKAGE_PATH } from '../protocol/product-version.js';

/** The part of `process.report` that identifies the C library. The field is absent with musl. */
interface Report {
  readonly header: { readonly glibcVersionRuntime?: string };
}

/**
 * Returns installation instructions if `error` is caused by a missing RocksDB native library, otherwise undefined.
 * Before Node 22.18, npm skips the library because its package requires a later version, although it works there.
 */
export function missingLibraryText(error: unknown): string | undefined {
  if (!(error instanceof Error && error.message.includes('rocksdb-js native binding'))) return undefined;
  const { optionalDependencies } = JSON.parse(readFileSync(PACKAGE_PATH, 'utf8')) as {
    readonly optionalDependencies: Readonly<Record<string, string>>;
  };
  const name = ['@harperfast/rocksdb-js', process.platform, process.arch, ...cLibrary()].join('-');
  const version = optionalDependencies[name];
  if (version === undefined) return `no RocksDB library is available for ${process.platform} on ${process.arch}`;
  return (
    'the library of RocksDB is missing, as npm leaves it out on Node before 22.18; ' +
    `install it where cartwheel is: npm install ${npmPrefixArgs(dirname(PACKAGE_PATH))} ${name}@${version}`
  );
}

/**
 * Returns the npm options that install a package next to the one in `dir`, which may be installed in a project or
 * globally.
 */
export function npmPrefixArgs(dir: string): string {
  const project = dirname(dirname(dir));
  if (existsSync(join(project, 'package.json'))) return `--prefix ${project}`;
  return `--global --prefix ${dirname(project)}`;
}

function cLibrary(): string[] {
  if (process.platform !== 'linux') return [];
  const { header } = process.report.getReport() as Report;
  return [header.glibcVersionRuntime === undefined ? 'musl' : 'glibc'];
}
