import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { PACKAGE_PATH } from '../protocol/product-version.js';

/** What `process.report` says of the system's C library; musl is not named. */
interface Report {
  readonly header: { readonly glibcVersionRuntime?: string };
}

/**
 * For a node that can't be loaded since RocksDB's library for this system is missing: says how to get it. npm leaves it out on Node before 22.18, as its
 * package asks for a later one, though it runs there. Undefined where `error` is about something else.
 */
export function missingLibraryText(error: unknown): string | undefined {
  if (!(error instanceof Error && error.message.includes('rocksdb-js native binding'))) return undefined;
  const { optionalDependencies } = JSON.parse(readFileSync(PACKAGE_PATH, 'utf8')) as {
    readonly optionalDependencies: Readonly<Record<string, string>>;
  };
  const name = ['@harperfast/rocksdb-js', process.platform, process.arch, ...cLibrary()].join('-');
  const version = optionalDependencies[name];
  if (version === undefined) return `there is no library of RocksDB for ${process.platform} on ${process.arch}`;
  return (
    'the library of RocksDB is missing, as npm leaves it out on Node before 22.18; ' +
    `install it where cartwheel is: npm install ${placeOf(dirname(PACKAGE_PATH))} ${name}@${version}`
  );
}

/** The options by which npm puts a package beside the one in `folder`, which is in a project or, after `npm install -g`, in none. */
export function placeOf(folder: string): string {
  const project = dirname(dirname(folder));
  if (existsSync(join(project, 'package.json'))) return `--prefix ${project}`;
  return `--global --prefix ${dirname(project)}`;
}

function cLibrary(): string[] {
  if (process.platform !== 'linux') return [];
  const { header } = process.report.getReport() as Report;
  return [header.glibcVersionRuntime === undefined ? 'musl' : 'glibc'];
}
