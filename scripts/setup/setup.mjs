/**
 * What has to be in place before anything of this project can run: the packages of the lock file and an up-to-date
 * `dist`. Plain JavaScript without dependencies, because it runs before either of them exists.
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
/** Threads begin with a file of their own, beside the one that starts them. */
const SCRIPT_WORKER = join(DIST, 'server', 'scripting', 'script-worker.js');
const PROGRAM_FOLDER = join(DIST, 'program');
const BUNDLED_GLOBALS = join(ROOT, 'scripts', 'setup', 'bundled-globals.mjs');
const BUNDLED_PAKO = join(ROOT, 'scripts', 'setup', 'bundled-pako.mjs');
const BUNDLED_HISTOGRAM = join(ROOT, 'scripts', 'setup', 'bundled-histogram.mjs');
/** Settings of the compiler for the program without its tests. */
const PROGRAM_ONLY = join(ROOT, 'scripts', 'setup', 'program.tsconfig.json');
/** The console's page. It runs in browsers, so the compiler has other settings for it, and only checks it. */
export const PAGE = join(ROOT, 'server', 'console', 'page');
/** Where npm has the libraries of RocksDB, one a system. */
const LIBRARIES = '@harperfast';
const COMPILER = join(ROOT, 'node_modules', 'typescript', 'bin', 'tsc');
/** What the last whole build was made of. */
const BUILT_OF = join(DIST, '.built-of');
/** Folders and files that a build depends on, besides packages. */
const SOURCES = ['server', 'cluster', 'test', 'scripts', 'tsconfig.json', 'package.json', 'package-lock.json'];
const INPUTS = [...SOURCES, 'node_modules/.package-lock.json'];
const NODE_MAJOR_MIN = 20;
/** Also what only tests and measurements need. */
const ALL = ['--workspaces', '--include-workspace-root', '--ignore-scripts'];
/** Packages that come along ask for Node's own modules by it. */
const REQUIRE =
  "import { createRequire as requireFrom } from 'node:module'; const require = requireFrom(import.meta.url);";

/** A set-up step that did not work; the message says which and what to do. */
export class SetupError extends Error {}

/** Runs a program in the project's folder with the terminal as its own. Gives its exit code, 1 if a signal ended it. */
export function runHere(program, args, env = process.env, cwd = ROOT) {
  const { status, error } = spawnSync(program, args, { cwd, stdio: 'inherit', env });
  if (error) throw new SetupError(`${program} could not be started: ${error.message}`);
  return status ?? 1;
}

/** Installs the packages of the lock file when those in node_modules are missing or are others. */
export function ensureInstalled() {
  const major = Number(process.versions.node.split('.')[0]);
  if (major < NODE_MAJOR_MIN) {
    throw new SetupError(`Node ${NODE_MAJOR_MIN} or later is needed, this is ${process.versions.node}.`);
  }
  if (isInstalled()) return;
  console.log('Installing packages (npm ci) …');
  if (install()) return;
  // Where the download of an optional package fails, npm goes on without it, and it may be the compiler for this machine.
  console.log('That did not work, see above; trying once more …');
  if (!install()) throw new SetupError('npm ci failed, see above.');
}

/**
 * What it takes to build is there in production too. npm hands its own options on to what it runs: this is no part of an `npm install -g`.
 * `wishes`: whether tests are wanted too, or nothing is to be run.
 */
function install(wishes = ALL, folder = ROOT) {
  const args = ['ci', '--include=dev', '--no-global', '--no-dry-run', '--no-audit', '--no-fund', ...wishes];
  return runHere('npm', args, process.env, folder) === 0;
}

/**
 * Compares contents and not times of change: npm and git both touch the files without changing them. npm records what
 * it has installed in node_modules/.package-lock.json.
 */
function isInstalled() {
  const recordPath = join(ROOT, 'node_modules', '.package-lock.json');
  if (!existsSync(recordPath)) return false;
  const installed = JSON.parse(readFileSync(recordPath, 'utf8')).packages ?? {};
  const locked = JSON.parse(readFileSync(join(ROOT, 'package-lock.json'), 'utf8')).packages;
  return Object.entries(locked).every(([path, wanted]) => {
    // The project itself, and its folder for tests.
    if (!path.startsWith('node_modules/') || wanted.link === true) return true;
    const found = installed[path];
    // Packages for other platforms are in the lock file only.
    return found ? found.version === wanted.version && existsSync(join(ROOT, path)) : wanted.optional === true;
  });
}

/**
 * Makes the program that users start, without the tests, after `npm ci --omit=dev` and in a fresh clone that is packed too. There is no compiler
 * then: one is installed beside a copy of the sources, and goes with it.
 */
export function buildProgram() {
  if (existsSync(COMPILER)) {
    if (!isBuilt()) compile(['--project', PROGRAM_ONLY]);
    addLibrary();
    return;
  }
  const folder = mkdtempSync(join(tmpdir(), 'cartwheel-build-'));
  try {
    for (const path of ['.npmrc', ...SOURCES]) cpSync(join(ROOT, path), join(folder, path), { recursive: true });
    // npm runs this function there.
    if (!install([], folder)) throw new SetupError('The program could not be built, see above.');
    rmSync(PROGRAM_FOLDER, { recursive: true, force: true });
    cpSync(join(folder, relative(ROOT, PROGRAM_FOLDER)), PROGRAM_FOLDER, { recursive: true });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/**
 * Puts the library of RocksDB for this system beside the program, so that packages hold it: before Node 22.18 npm leaves it out where it installs
 * one, though it runs there.
 */
function addLibrary() {
  const from = join(ROOT, 'node_modules', LIBRARIES);
  const to = join(PROGRAM_FOLDER, 'node_modules', LIBRARIES);
  for (const name of readdirSync(from).filter((entry) => entry.startsWith('rocksdb-js-'))) {
    cpSync(join(from, name), join(to, name), { recursive: true });
  }
}

/**
 * Compiles what has changed into `dist` (the compiler remembers), without leftovers of deleted sources, and puts the
 * modules of a node together to the program that users start. Where nothing has changed it does nothing.
 */
export function build() {
  if (isBuilt()) return;
  const inputs = inputsNow();
  compile([]);
  writeFileSync(BUILT_OF, inputs);
}

function inputsNow() {
  return INPUTS.map((path) => stampOf(join(ROOT, path))).join('');
}

function isBuilt() {
  return existsSync(BUILT_OF) && existsSync(PROGRAM_FOLDER) && readFileSync(BUILT_OF, 'utf8') === inputsNow();
}

/** `args`: what the compiler is told beside `tsconfig.json`. */
function compile(args) {
  rmSync(BUILT_OF, { force: true });
  removeLeftovers(DIST);
  // The first time takes a while.
  if (!existsSync(DIST)) console.log('Compiling …');
  const compiles = runHere(process.execPath, [COMPILER, ...args]) === 0;
  // The compiler writes what it can in any case, and tests of the rest run on that.
  writeLuaModules(join(ROOT, 'server'));
  writeLuaInterpreter();
  writePage();
  if (existsSync(MAIN)) bundle();
  if (!compiles) throw new SetupError('The sources do not compile, see above.');
}

/** Makes `dist/….lua.js` of each Lua file: a module that exports its text, for Node and the bundler alike. */
function writeLuaModules(folder) {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) writeLuaModules(path);
    if (!entry.name.endsWith('.lua')) continue;
    const compiled = join(DIST, `${relative(ROOT, path)}.js`);
    mkdirSync(dirname(compiled), { recursive: true });
    writeFileSync(compiled, `export default ${JSON.stringify(readFileSync(path, 'utf8'))};\n`);
  }
}

/** The interpreter of Lua, in a module of its own: so the program needs no other file. */
function writeLuaInterpreter() {
  const bytes = readFileSync(require.resolve('wasmoon-lua5.1/dist/liblua5.1.wasm'), 'base64');
  const folder = join(DIST, 'server', 'scripting');
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'liblua.wasm.js'), `export default Buffer.from('${bytes}', 'base64');\n`);
}

/** The files of the console's page, in a module that exports them by their names. */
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

/**
 * To find, read and link each of some 400 modules takes Node longer than all else that a node does until it answers: together
 * they are there in half the time, and so are packages; those stay outside that bring a library or find files beside their own. The
 * modules by themselves stay for tests and profiles.
 */
function bundle() {
  const bundler = require('esbuild');
  const { outputFiles } = bundler.buildSync({
    entryPoints: { main: MAIN, 'script-worker': SCRIPT_WORKER },
    outdir: PROGRAM_FOLDER,
    inject: [BUNDLED_GLOBALS],
    alias: { pako: BUNDLED_PAKO, 'hdr-histogram-js': BUNDLED_HISTOGRAM },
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
  // It would stay as a process for as long as this one, which may keep a cluster.
  void bundler.stop();
  mkdirSync(PROGRAM_FOLDER, { recursive: true });
  const written = new Set(outputFiles.map(({ path }) => path));
  for (const { path, text } of outputFiles) {
    const contents = startedByShell(path.endsWith('.js') ? inConstantScope(text) : text);
    // What is the same stays: somebody may be starting it.
    if (!existsSync(path) || readFileSync(path, 'utf8') !== contents) writeFileSync(path, contents);
  }
  for (const name of readdirSync(PROGRAM_FOLDER)) {
    const path = join(PROGRAM_FOLDER, name);
    if (!written.has(path)) rmSync(path, { recursive: true });
  }
  // The bundler does not know that this is a program.
  chmodSync(join(PROGRAM_FOLDER, 'main.js'), 0o755);
}

/**
 * `#!/usr/bin/env -S NAME=value node --flag` for systems whose `env` has no -S, as BusyBox's: the program is a script for the shell too, which
 * starts Node on it. To the shell the second line ends before the # and to Node it begins behind it; no line is added, for the source map.
 */
function startedByShell(program) {
  return program.replace(/^#!\S+ -S (.*)\n/, `#!/bin/sh\n':' /*; exec env $1 "$0" "$@" #*/; `);
}

/** A line for each file: its path, size and time of change. */
function stampOf(path) {
  const stat = statSync(path, { throwIfNoEntry: false });
  if (stat === undefined) return '';
  if (!stat.isDirectory()) return `${relative(ROOT, path)} ${stat.size} ${stat.mtimeMs}\n`;
  return readdirSync(path)
    .map((name) => stampOf(join(path, name)))
    .join('');
}

/** A deleted test must not go on running: removes each compiled file whose source is gone. */
function removeLeftovers(folder) {
  if (!existsSync(folder)) return;
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) {
      if (path !== PROGRAM_FOLDER) removeLeftovers(path);
      continue;
    }
    const source = relative(DIST, path).replace(/(\.lua)?\.js(\.map)?$/, (_, lua) => lua ?? '.ts');
    if (/\.js(\.map)?$/.test(entry.name) && !existsSync(join(ROOT, source))) rmSync(path);
  }
}

/** Runs the main function of a script; a set-up error becomes one line and exit code 1. */
export async function runScript(main) {
  try {
    await main();
  } catch (error) {
    const hasNodeEnded = error?.name === 'NodeEnded';
    if (!(error instanceof SetupError || hasNodeEnded)) throw error;
    console.error(error.message);
    process.exitCode = 1;
    // Servers that run would keep it alive.
    if (hasNodeEnded) process.exit();
  }
}
