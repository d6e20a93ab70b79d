/** Converts the files that are not TypeScript into modules that the server can import. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { DIST, ROOT } from './project.mjs';

const require = createRequire(import.meta.url);

/** The console's front end. It runs in browsers, so it has its own tsconfig, which is used only for type checking. */
export const PAGE = join(ROOT, 'server', 'console', 'page');

/**
 * Converts each Lua file to a module `dist/….lua.js` that exports its source, which both Node and the bundler can
 * import.
 */
export function writeLuaModules(dir) {
  for (const entry of readdirSync(dir, { withFileTypes: true })) {
    const path = join(dir, entry.name);
    if (entry.isDirectory()) writeLuaModules(path);
    if (!entry.name.endsWith('.lua')) continue;
    const compiled = join(DIST, `${relative(ROOT, path)}.js`);
    mkdirSync(dirname(compiled), { recursive: true });
    writeFileSync(compiled, `export default ${JSON.stringify(readFileSync(path, 'utf8'))};\n`);
  }
}

/**
 * Embeds the Lua interpreter's WebAssembly binary in a module, so that the bundle needs no separate file. Returns its
 * path.
 */
export function writeLuaInterpreter() {
  const binary = require.resolve('wasmoon-lua5.1/dist/liblua5.1.wasm');
  writeBinaryModule(join('server', 'scripting', 'liblua.wasm.js'), readFileSync(binary));
  return binary;
}

/** Assembles the kernel of vector search into a module. It takes another process, because wabt starts asynchronously. */
export function writeVectorKernel() {
  const path = join('server', 'search', 'index', 'distances');
  const binary = join(DIST, `${path}.wasm`);
  mkdirSync(dirname(binary), { recursive: true });
  execFileSync(process.execPath, [require.resolve('wabt/bin/wat2wasm'), join(ROOT, `${path}.wat`), '-o', binary]);
  writeBinaryModule(`${path}.wasm.js`, readFileSync(binary));
}

/** @param path from `dist` */
function writeBinaryModule(path, bytes) {
  mkdirSync(dirname(join(DIST, path)), { recursive: true });
  writeFileSync(join(DIST, path), `export default Buffer.from('${bytes.toString('base64')}', 'base64');\n`);
}

/** Builds the console's front end into a module that maps file names to contents. Returns the bundled files. */
export function writePage() {
  const { outputFiles, metafile } = require('esbuild').buildSync({
    entryPoints: [join(PAGE, 'main.tsx'), join(PAGE, 'style.css')],
    outdir: PAGE,
    bundle: true,
    minify: true,
    target: 'es2022',
    logLevel: 'warning',
    write: false,
    metafile: true,
  });
  const files = [
    ...outputFiles.map(({ path, text }) => [relative(PAGE, path), text]),
    ...['index.html', 'icon.svg'].map((name) => [name, readFileSync(join(PAGE, name), 'utf8')]),
  ];
  const module = `export default ${JSON.stringify(Object.fromEntries(files))};\n`;
  mkdirSync(join(DIST, 'server', 'console'), { recursive: true });
  writeFileSync(join(DIST, 'server', 'console', 'files.built.js'), module);
  return Object.keys(metafile.inputs);
}
