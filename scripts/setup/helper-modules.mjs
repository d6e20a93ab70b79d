/** Builds the modules that applications import into `dist/helper`. */
import { cpSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { COMPILER, DIST, ROOT, runHere, SetupError } from './project.mjs';

const require = createRequire(import.meta.url);

/** `cartwheel/ioredis`: its source, the compiler configuration for its declarations, and its output. */
const HELPER = join(ROOT, 'server', 'client', 'ioredis.ts');
const HELPER_TYPES = join(ROOT, 'scripts', 'setup', 'helper.tsconfig.json');
export const HELPER_DIR = join(DIST, 'helper');

/** Builds `cartwheel/ioredis` as an ES module and as CommonJS, each with its declarations. */
export function writeHelper() {
  for (const [format, name] of Object.entries({ esm: 'ioredis.mjs', cjs: 'ioredis.cjs' })) {
    const outfile = join(HELPER_DIR, name);
    require('esbuild').buildSync({ entryPoints: [HELPER], outfile, format, platform: 'node', target: 'es2022' });
  }
  if (runHere(process.execPath, [COMPILER, '--project', HELPER_TYPES]) !== 0) {
    throw new SetupError('The declarations of cartwheel/ioredis could not be built, see above.');
  }
  cpSync(join(HELPER_DIR, 'ioredis.d.ts'), join(HELPER_DIR, 'ioredis.d.cts'));
}
