/** Builds the modules that applications import into `dist/helper`. */
import { cpSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { COMPILER, DIST, ROOT, runHere, SetupError } from './project.mjs';

const require = createRequire(import.meta.url);

export const HELPER_DIR = join(DIST, 'helper');
/** Sources in `server`, and their outputs. `start` stays at the same depth, because it finds the program from there. */
const MODULES = { 'client/ioredis': 'ioredis', 'embedded/start': 'embedded/start' };
/** The compiler configuration for the declarations, and its output. */
const TYPES = join(ROOT, 'scripts', 'setup', 'helper.tsconfig.json');
const TYPES_DIR = join(DIST, 'declarations');
const FORMATS = {
  mjs: { format: 'esm' },
  cjs: {
    format: 'cjs',
    define: { 'import.meta.url': '__filename' },
  },
};

/** Builds each as an ES module and as CommonJS. Its declarations must not refer to another file of the project. */
export function writeHelper() {
  if (runHere(process.execPath, [COMPILER, '--project', TYPES]) !== 0) {
    throw new SetupError("The package's declarations could not be built, see above.");
  }
  for (const [source, name] of Object.entries(MODULES)) {
    const common = { entryPoints: [join(ROOT, 'server', `${source}.ts`)], bundle: true, packages: 'external' };
    for (const [extension, format] of Object.entries(FORMATS)) {
      const outfile = join(HELPER_DIR, `${name}.${extension}`);
      require('esbuild').buildSync({ ...common, ...format, outfile, platform: 'node', target: 'es2022' });
    }
    for (const extension of ['d.ts', 'd.cts'])
      cpSync(join(TYPES_DIR, 'server', `${source}.d.ts`), join(HELPER_DIR, `${name}.${extension}`));
  }
}
