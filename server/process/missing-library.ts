import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { PACKAGE_PATH } from '../protocol/product-version.js';

/** The part of `process.report` that identifies the C library. The field is absent with musl. */
interface Report {
  readonly header: { readonly glibcVersionRuntime?: string };
}

const WITHOUT_ROCKSDB = 'For tests and caches, --storage memory needs no RocksDB, but keeps nothing on disk.';

/** If `error` means that RocksDB's native library is missing or cannot load, returns the cause and the remedies. */
export function missingLibraryText(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  const isUnloadable = 'code' in error && error.code === 'ERR_DLOPEN_FAILED';
  if (!isUnloadable && !error.message.includes('rocksdb-js native binding')) return undefined;
  return [...(isUnloadable ? unloadableLines(error.message) : notInstalledLines()), WITHOUT_ROCKSDB].join('\n');
}

function unloadableLines(loaderMessage: string): string[] {
  const remedy = /GLIBC|CXXABI/.test(loaderMessage)
    ? 'It needs glibc 2.34 and the libstdc++ of GCC 12, or later. Use a newer system or a container. ' +
      'If only libstdc++ is too old, set LD_LIBRARY_PATH to a directory with a newer one.'
    : 'Install any system library that this message names, or reinstall Cartwheel on this machine.';
  return [`RocksDB's native library cannot be loaded: ${loaderMessage}`, remedy];
}

function notInstalledLines(): string[] {
  const { optionalDependencies } = JSON.parse(readFileSync(PACKAGE_PATH, 'utf8')) as {
    readonly optionalDependencies: Readonly<Record<string, string>>;
  };
  const name = ['@harperfast/rocksdb-js', process.platform, process.arch, ...cLibrary()].join('-');
  const version = optionalDependencies[name];
  if (version === undefined) return [`no RocksDB library is available for ${process.platform} on ${process.arch}.`];
  const dir = dirname(PACKAGE_PATH);
  const isClone = basename(dirname(dir)) !== 'node_modules';
  const command = isClone ? `ci --prefix ${dir}` : `install ${npmPrefixArgs(dir)} ${name}@${version}`;
  return [
    "RocksDB's native library is not installed. npm skips it with --omit=optional.",
    `To install it, run: npm ${command} --include=optional`,
  ];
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
