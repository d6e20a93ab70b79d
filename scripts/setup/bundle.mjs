/** Bundles the compiled server into `dist/program`. */
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { inConstantScope } from './constant-scope.mjs';
import { DIST, ROOT } from './project.mjs';

const require = createRequire(import.meta.url);

export const MAIN = join(DIST, 'server', 'main.js');
/** Each worker thread needs its own entry point, next to the file that spawns it. */
const SCRIPT_WORKER = join(DIST, 'server', 'scripting', 'script-worker.js');
const SCAN_WORKER = join(DIST, 'cluster', 'storage', 'disk', 'rocks-scan-worker.js');
export const PROGRAM_DIR = join(DIST, 'program');
export const NOTICES = join(PROGRAM_DIR, 'THIRD-PARTY-NOTICES.txt');
const BUNDLED_GLOBALS = join(ROOT, 'scripts', 'setup', 'bundled-globals.mjs');
const BUNDLED_PAKO = join(ROOT, 'scripts', 'setup', 'bundled-pako.mjs');
const BUNDLED_HISTOGRAM = join(ROOT, 'scripts', 'setup', 'bundled-histogram.mjs');
/** The XXH3 part of hash-wasm. The package's entry point contains all of its algorithms. */
const BUNDLED_HASH = 'hash-wasm/dist/xxhash3.umd.min.js';
/** Defines `require` in the bundle, because bundled packages use it to load Node's built-in modules. */
const REQUIRE =
  "import { createRequire as requireFrom } from 'node:module'; const require = requireFrom(import.meta.url);";

/**
 * Bundles the server and its dependencies. Resolving and loading some 400 modules dominates startup, and a bundle loads
 * in half the time. Packages that ship a native library or load files relative to their own location stay external. The
 * unbundled modules are kept for tests and profiling. Returns the bundled files.
 */
export function bundle() {
  const bundler = require('esbuild');
  const { outputFiles, metafile } = bundler.buildSync({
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
    target: 'node26',
    logLevel: 'warning',
    write: false,
    metafile: true,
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
    if (!written.has(path) && path !== NOTICES) rmSync(path, { recursive: true });
  }
  // The bundler does not make its output executable.
  chmodSync(join(PROGRAM_DIR, 'main.js'), 0o755);
  return Object.keys(metafile.inputs);
}

/**
 * Replaces `#!/usr/bin/env -S NAME=value node --flag`, because some systems (BusyBox) lack `env -S`. The result is also
 * a shell script that runs Node on itself: on line 2, the shell runs the part before the # and Node the part after it.
 * No line is added, so the source map stays valid.
 */
function withShellLauncher(program) {
  return program.replace(/^#!\S+ -S (.*)\n/, `#!/bin/sh\n':' /*; exec env $1 "$0" "$@" #*/; `);
}
