/** Keeps `dist` up to date. */
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { writeLuaInterpreter, writeLuaModules, writePage, writeVectorKernel } from './assets.mjs';
import { bundle, MAIN, NOTICES, PROGRAM_DIR } from './bundle.mjs';
import { HELPER_DIR, writeHelper } from './helper-modules.mjs';
import { noticesOf } from './notices.mjs';
import { hasBuildTools, install } from './packages.mjs';
import { COMPILER, DIST, ROOT, runHere, SetupError } from './project.mjs';

const PACKAGED_DIRS = [PROGRAM_DIR, HELPER_DIR];
/** Compiler configurations. They share their incremental state, because they write the same files. */
const EVERYTHING = 'tsconfig.json';
const PROGRAM_ONLY = 'scripts/setup/program.tsconfig.json';
/** The npm scope of RocksDB's native libraries, with one package per platform. */
const LIBRARIES = '@harperfast';
/** Records the compiler configuration and the input files of the last build. */
const BUILD_STAMP = join(DIST, '.built-of');
/** Directories and files that a build depends on, other than packages. */
export const SOURCES = ['server', 'cluster', 'test', 'scripts', 'tsconfig.json', 'package.json', 'package-lock.json'];
const INPUTS = [...SOURCES, 'node_modules/.package-lock.json'];

/**
 * Builds the contents of the npm package. If the build tools are missing, as after `npm ci --omit=dev` or
 * `--omit=optional`, or in a fresh clone, installs and builds in a temporary copy of the sources.
 */
export function buildPackage() {
  if (hasBuildTools(ROOT)) {
    buildProgram();
    addLibrary();
    return;
  }
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-build-'));
  try {
    for (const path of ['.npmrc', ...SOURCES]) cpSync(join(ROOT, path), join(dir, path), { recursive: true });
    install(dir);
    if (runHere(process.execPath, [join(dir, 'scripts', 'setup', 'prepare.mjs')], process.env, dir) !== 0) {
      throw new SetupError('The program could not be built, see above.');
    }
    for (const built of PACKAGED_DIRS) {
      rmSync(built, { recursive: true, force: true });
      cpSync(join(dir, relative(ROOT, built)), built, { recursive: true });
    }
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

/** Copies this platform's RocksDB library next to the program, so that packages work with `--omit=optional` too. */
function addLibrary() {
  for (const dir of libraryDirs()) cpSync(dir, join(PROGRAM_DIR, relative(ROOT, dir)), { recursive: true });
}

function libraryDirs() {
  const scope = join(ROOT, 'node_modules', LIBRARIES);
  return readdirSync(scope)
    .filter((name) => name.startsWith('rocksdb-js-'))
    .map((name) => join(scope, name));
}

/** Builds and type-checks the server, the scripts and the tests, unless no input has changed. */
export function build() {
  if (!isBuilt(EVERYTHING)) compile(EVERYTHING);
}

/** Builds the server and the local cluster's supervisor without checking types, unless no input has changed. */
export function buildProgram() {
  if (!isBuilt(EVERYTHING) && !isBuilt(PROGRAM_ONLY)) compile(PROGRAM_ONLY);
}

function buildStamp(project) {
  return `${project}\n${INPUTS.map((path) => stampOf(join(ROOT, path))).join('')}`;
}

function isBuilt(project) {
  return [BUILD_STAMP, ...PACKAGED_DIRS].every(existsSync) && readFileSync(BUILD_STAMP, 'utf8') === buildStamp(project);
}

/** Compiles incrementally into `dist`, removes the output of deleted sources, and bundles the server. */
function compile(project) {
  const stamp = buildStamp(project);
  rmSync(BUILD_STAMP, { force: true });
  removeLeftovers(DIST);
  // Only the first build is slow enough to need a message.
  if (!existsSync(DIST)) console.log('Compiling …');
  const compiles = runHere(process.execPath, [COMPILER, '--project', project]) === 0;
  // The compiler emits output despite errors, so finish the build and let unaffected tests run.
  writeLuaModules(join(ROOT, 'server'));
  writeVectorKernel();
  const assets = [writeLuaInterpreter(), ...writePage()];
  writeHelper();
  if (existsSync(MAIN)) writeFileSync(NOTICES, noticesOf([...bundle(), ...assets, ...libraryDirs()]));
  if (!compiles) throw new SetupError('The sources do not compile, see above.');
  writeFileSync(BUILD_STAMP, stamp);
}

/** Returns one line per file under `path`, with its path, size and modification time. */
function stampOf(path) {
  const stat = statSync(path, { throwIfNoEntry: false });
  if (stat === undefined) return '';
  if (!stat.isDirectory()) return `${relative(ROOT, path)} ${stat.size} ${stat.mtimeMs}\n`;
  return readdirSync(path)
    .map((name) => stampOf(join(path, name)))
    .join('');
}

/** Removes compiled files whose source is gone, so that deleted tests stop running. */
function removeLeftovers(dir) {
  if (!existsSync(dir)) return;
  for (const entry of readdirSync(dir, { withFileTypes: true })) {
    const path = join(dir, entry.name);
    if (entry.isDirectory()) {
      if (path !== PROGRAM_DIR) removeLeftovers(path);
      continue;
    }
    const source = relative(DIST, path).replace(/(\.lua)?\.js(\.map)?$/, (_, lua) => lua ?? '.ts');
    if (/\.js(\.map)?$/.test(entry.name) && !existsSync(join(ROOT, source))) rmSync(path);
  }
}
