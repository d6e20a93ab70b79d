/**
 * Installs the packages in the lock file and keeps `dist` up to date. Plain JavaScript without dependencies, because it
 * runs before either exists.
 */
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { inConstantScope } from './constant-scope.mjs';

const require = createRequire(import.meta.url);

export const ROOT = join(dirname(fileURLToPath(import.meta.url)), '..', '..');
const DIST = join(ROOT, 'dist');
const MAIN = join(DIST, 'server', 'main.js');
/** Each worker thread needs its own entry point, next to the file that spawns it. */
const SCRIPT_WORKER = join(DIST, 'server', 'scripting', 'script-worker.js');
const SCAN_WORKER = join(DIST, 'cluster', 'storage', 'disk', 'rocks-scan-worker.js');
const PROGRAM_DIR = join(DIST, 'program');
/** `cartwheel/ioredis`: its source, the compiler configuration for its declarations, and its output. */
const HELPER = join(ROOT, 'server', 'client', 'ioredis.ts');
const HELPER_TYPES = join(ROOT, 'scripts', 'setup', 'helper.tsconfig.json');
const HELPER_DIR = join(DIST, 'helper');
const PACKAGED_DIRS = [PROGRAM_DIR, HELPER_DIR];
const BUNDLED_GLOBALS = join(ROOT, 'scripts', 'setup', 'bundled-globals.mjs');
const BUNDLED_PAKO = join(ROOT, 'scripts', 'setup', 'bundled-pako.mjs');
const BUNDLED_HISTOGRAM = join(ROOT, 'scripts', 'setup', 'bundled-histogram.mjs');
/** The XXH3 part of hash-wasm. The package's entry point contains all of its algorithms. */
const BUNDLED_HASH = 'hash-wasm/dist/xxhash3.umd.min.js';
/** Compiler configuration that excludes the tests. */
const PROGRAM_ONLY = join(ROOT, 'scripts', 'setup', 'program.tsconfig.json');
/** The console's front end. It runs in browsers, so it has its own tsconfig, which is used only for type checking. */
export const PAGE = join(ROOT, 'server', 'console', 'page');
/** The npm scope of RocksDB's native libraries, with one package per platform. */
const LIBRARIES = '@harperfast';
const COMPILER = join(ROOT, 'node_modules', 'typescript', 'bin', 'tsc');
/** Records the input files of the last full build. */
const BUILD_STAMP = join(DIST, '.built-of');
/** Directories and files that a build depends on, other than packages. */
const SOURCES = ['server', 'cluster', 'test', 'scripts', 'tsconfig.json', 'package.json', 'package-lock.json'];
const INPUTS = [...SOURCES, 'node_modules/.package-lock.json'];
const NODE_MAJOR_MIN = 20;
/** `npm ci` flags that also install the test and benchmark dependencies. */
const ALL_WORKSPACES = ['--workspaces', '--include-workspace-root', '--ignore-scripts'];
/** Defines `require` in the bundle, because bundled packages use it to load Node's built-in modules. */
const REQUIRE =
  "import { createRequire as requireFrom } from 'node:module'; const require = requireFrom(import.meta.url);";

/** A setup step failed. The message names the step and the remedy. */
export class SetupError extends Error {}

/**
 * Runs a program with inherited stdio, by default in the project root. Returns its exit code, or 1 if a signal killed
 * it.
 */
export function runHere(program, args, env = process.env, cwd = ROOT) {
  const { status, error } = spawnSync(program, args, { cwd, stdio: 'inherit', env });
  if (error) throw new SetupError(`${program} could not be started: ${error.message}`);
  return status ?? 1;
}

/** Runs `npm ci` unless node_modules matches the lock file. */
export function ensureInstalled() {
  const major = Number(process.versions.node.split('.')[0]);
  if (major < NODE_MAJOR_MIN) {
    throw new SetupError(`Node ${NODE_MAJOR_MIN} or later is needed, this is ${process.versions.node}.`);
  }
  if (isInstalled()) return;
  console.log('Installing packages (npm ci) …');
  if (install()) return;
  // Retry, because npm skips an optional package whose download fails, and that may be this platform's compiler binary.
  console.log('That did not work, see above; trying once more …');
  if (!install()) throw new SetupError('npm ci failed, see above.');
}

/**
 * Runs `npm ci` and returns whether it succeeded. Dev dependencies are included even in production, because the build
 * needs them. The `--no-…` flags override options inherited from a parent npm, such as `npm install -g`.
 */
function install(extraArgs = ALL_WORKSPACES, dir = ROOT) {
  const args = ['ci', '--include=dev', '--no-global', '--no-dry-run', '--no-audit', '--no-fund', ...extraArgs];
  return runHere('npm', args, process.env, dir) === 0;
}

/**
 * Compares the lock file with npm's record of installed packages, node_modules/.package-lock.json. Modification times
 * are unreliable, because npm and git both touch these files without changing them.
 */
function isInstalled() {
  const recordPath = join(ROOT, 'node_modules', '.package-lock.json');
  if (!existsSync(recordPath)) return false;
  const installed = JSON.parse(readFileSync(recordPath, 'utf8')).packages ?? {};
  const locked = JSON.parse(readFileSync(join(ROOT, 'package-lock.json'), 'utf8')).packages;
  return Object.entries(locked).every(([path, wanted]) => {
    // Skip the project itself and its test workspace.
    if (!path.startsWith('node_modules/') || wanted.link === true) return true;
    const found = installed[path];
    // Optional packages for other platforms are listed in the lock file but not installed.
    return found ? found.version === wanted.version && existsSync(join(ROOT, path)) : wanted.optional === true;
  });
}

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

/**
 * Converts each Lua file to a module `dist/….lua.js` that exports its source, which both Node and the bundler can
 * import.
 */
function writeLuaModules(dir) {
  for (const entry of readdirSync(dir, { withFileTypes: true })) {
    const path = join(dir, entry.name);
    if (entry.isDirectory()) writeLuaModules(path);
    if (!entry.name.endsWith('.lua')) continue;
    const compiled = join(DIST, `${relative(ROOT, path)}.js`);
    mkdirSync(dirname(compiled), { recursive: true });
    writeFileSync(compiled, `export default ${JSON.stringify(readFileSync(path, 'utf8'))};\n`);
  }
}

/** Embeds the Lua interpreter's WebAssembly binary in a module, so that the bundle needs no separate file. */
function writeLuaInterpreter() {
  const bytes = readFileSync(require.resolve('wasmoon-lua5.1/dist/liblua5.1.wasm'), 'base64');
  const dir = join(DIST, 'server', 'scripting');
  mkdirSync(dir, { recursive: true });
  writeFileSync(join(dir, 'liblua.wasm.js'), `export default Buffer.from('${bytes}', 'base64');\n`);
}

/** Builds the console's front end into a module that maps file names to contents. */
function writePage() {
  const { outputFiles } = require('esbuild').buildSync({
    entryPoints: [join(PAGE, 'main.tsx'), join(PAGE, 'style.css')],
    outdir: PAGE,
    bundle: true,
    minify: true,
    target: 'es2022',
    logLevel: 'warning',
    write: false,
  });
  const files = [
    ...outputFiles.map(({ path, text }) => [relative(PAGE, path), text]),
    ...['index.html', 'icon.svg'].map((name) => [name, readFileSync(join(PAGE, name), 'utf8')]),
  ];
  const module = `export default ${JSON.stringify(Object.fromEntries(files))};\n`;
  mkdirSync(join(DIST, 'server', 'console'), { recursive: true });
  writeFileSync(join(DIST, 'server', 'console', 'files.built.js'), module);
}

/** Builds `cartwheel/ioredis` as an ES module and as CommonJS, each with its declarations. */
function writeHelper() {
  for (const [format, name] of Object.entries({ esm: 'ioredis.mjs', cjs: 'ioredis.cjs' })) {
    const outfile = join(HELPER_DIR, name);
    require('esbuild').buildSync({ entryPoints: [HELPER], outfile, format, platform: 'node', target: 'es2022' });
  }
  if (runHere(process.execPath, [COMPILER, '--project', HELPER_TYPES]) !== 0) {
    throw new SetupError('The declarations of cartwheel/ioredis could not be built, see above.');
  }
  cpSync(join(HELPER_DIR, 'ioredis.d.ts'), join(HELPER_DIR, 'ioredis.d.cts'));
}

/**
 * Bundles the server and its dependencies. Resolving and loading some 400 modules dominates startup, and a bundle loads
 * in half the time. Packages that ship a native library or load files relative to their own location stay external. The
 * unbundled modules are kept for tests and profiling.
 */
function bundle() {
  const bundler = require('esbuild');
  const { outputFiles } = bundler.buildSync({
    entryPoints: { main: MAIN, 'script-worker': SCRIPT_WORKER, 'rocks-scan-worker': SCAN_WORKER },
    outdir: PROGRAM_DIR,
    inject: [BUNDLED_GLOBALS],
    alias: {
      pako: BUNDLED_PAKO,
      'hdr-histogram-js': BUNDLED_HISTOGRAM,
      'hash-wasm': BUNDLED_HASH,
    },
    bundle: true,
    splitting: true,
    sourcemap: true,
    external: ['msgpackr-extract'],
    banner: { js: REQUIRE },
    platform: 'node',
    format: 'esm',
    target: 'es2023',
    logLevel: 'warning',
    write: false,
  });
  // Otherwise esbuild's child process would live as long as this process, which may go on to run a cluster.
  void bundler.stop();
  mkdirSync(PROGRAM_DIR, { recursive: true });
  const written = new Set(outputFiles.map(({ path }) => path));
  for (const { path, text } of outputFiles) {
    const contents = withShellLauncher(path.endsWith('.js') ? inConstantScope(text) : text);
    // Don't rewrite unchanged files, because another process may be loading them.
    if (!existsSync(path) || readFileSync(path, 'utf8') !== contents) writeFileSync(path, contents);
  }
  for (const name of readdirSync(PROGRAM_DIR)) {
    const path = join(PROGRAM_DIR, name);
    if (!written.has(path)) rmSync(path, { recursive: true });
  }
  // The bundler does not make its output executable.
  chmodSync(join(PROGRAM_DIR, 'main.js'), 0o755);
}

/**
 * Replaces `#!/usr/bin/env -S NAME=value node --flag`, because some systems (BusyBox) lack `env -S`. The result is also
 * a shell script that runs Node on itself: on line 2, the shell runs the part before the # and Node the part after it.
 * No line is added, so the source map stays valid.
 */
function withShellLauncher(program) {
  return program.replace(/^#!\S+ -S (.*)\n/, `#!/bin/sh\n':' /*; exec env $1 "$0" "$@" #*/; `);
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

/** Runs a script's main function. On a setup error, prints just the message and sets exit code 1. */
export async function runScript(main) {
  try {
    await main();
  } catch (error) {
    const hasNodeEnded = error?.name === 'NodeEnded';
    if (!(error instanceof SetupError || hasNodeEnded)) throw error;
    console.error(error.message);
    process.exitCode = 1;
    // Exit explicitly, because servers that are still running would keep this process alive.
    if (hasNodeEnded) process.exit();
  }
}
