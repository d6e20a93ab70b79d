/** Keeps `dist` up to date. */
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { writeLuaInterpreter, writeLuaModules, writePage } from './assets.mjs';
import { bundle, MAIN, PROGRAM_DIR } from './bundle.mjs';
import { HELPER_DIR, writeHelper } from './helper-modules.mjs';
import { install } from './packages.mjs';
import { COMPILER, DIST, ROOT, runHere, SetupError } from './project.mjs';

const PACKAGED_DIRS = [PROGRAM_DIR, HELPER_DIR];
/** Compiler configuration that excludes the tests. */
const PROGRAM_ONLY = join(ROOT, 'scripts', 'setup', 'program.tsconfig.json');
/** The npm scope of RocksDB's native libraries, with one package per platform. */
const LIBRARIES = '@harperfast';
/** Records the input files of the last full build. */
const BUILD_STAMP = join(DIST, '.built-of');
/** Directories and files that a build depends on, other than packages. */
const SOURCES = ['server', 'cluster', 'test', 'scripts', 'tsconfig.json', 'package.json', 'package-lock.json'];
const INPUTS = [...SOURCES, 'node_modules/.package-lock.json'];

/**
 * Builds the server without the tests. If the compiler is missing, as after `npm ci --omit=dev` or when packing a fresh
 * clone, installs and builds in a temporary copy of the sources.
 */
export function buildProgram() {
  if (existsSync(COMPILER)) {
    if (!isBuilt()) compile(['--project', PROGRAM_ONLY]);
    addLibrary();
    return;
  }
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-build-'));
  try {
    for (const path of ['.npmrc', ...SOURCES]) cpSync(join(ROOT, path), join(dir, path), { recursive: true });
    // The install triggers the `prepare` script, which calls this function in the copy.
    if (!install([], dir)) throw new SetupError('The program could not be built, see above.');
    for (const built of PACKAGED_DIRS) {
      rmSync(built, { recursive: true, force: true });
      cpSync(join(dir, relative(ROOT, built)), built, { recursive: true });
    }
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

/**
 * Copies this platform's RocksDB library next to the program, so that packages include it. Before Node 22.18, npm skips
 * the library on install although it works there.
 */
function addLibrary() {
  const from = join(ROOT, 'node_modules', LIBRARIES);
  const to = join(PROGRAM_DIR, 'node_modules', LIBRARIES);
  for (const name of readdirSync(from).filter((entry) => entry.startsWith('rocksdb-js-'))) {
    cpSync(join(from, name), join(to, name), { recursive: true });
  }
}

/**
 * Compiles incrementally into `dist`, removes the output of deleted sources, and bundles the server. Does nothing if no
 * input has changed.
 */
export function build() {
  if (isBuilt()) return;
  const inputs = inputsStamp();
  compile([]);
  writeFileSync(BUILD_STAMP, inputs);
}

function inputsStamp() {
  return INPUTS.map((path) => stampOf(join(ROOT, path))).join('');
}

function isBuilt() {
  return [BUILD_STAMP, ...PACKAGED_DIRS].every(existsSync) && readFileSync(BUILD_STAMP, 'utf8') === inputsStamp();
}

/** @param args additional arguments for the TypeScript compiler */
function compile(args) {
  rmSync(BUILD_STAMP, { force: true });
  removeLeftovers(DIST);
  // Only the first build is slow enough to need a message.
  if (!existsSync(DIST)) console.log('Compiling …');
  const compiles = runHere(process.execPath, [COMPILER, ...args]) === 0;
  // The compiler emits output despite errors, so finish the build and let unaffected tests run.
  writeLuaModules(join(ROOT, 'server'));
  writeLuaInterpreter();
  writePage();
  writeHelper();
  if (existsSync(MAIN)) bundle();
  if (!compiles) throw new SetupError('The sources do not compile, see above.');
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
