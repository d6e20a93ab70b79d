/** Builds the modules that applications import into `dist/helper`. */
import { readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { COMPILER, DIST, ROOT, runHere, SetupError } from './project.mjs';

const require = createRequire(import.meta.url);

export const HELPER_DIR = join(DIST, 'helper');
/** The compiler configuration for the declarations, and its output. */
const TYPES = join(ROOT, 'scripts', 'setup', 'helper.tsconfig.json');
const TYPES_DIR = join(DIST, 'declarations');
const CLIENT_BUNDLER = join(ROOT, 'scripts', 'setup', 'client-bundle.mjs');
const FORMATS = {
  mjs: { format: 'esm' },
  cjs: { format: 'cjs', define: { 'import.meta.url': '__filename' } },
};
/** Only CommonJS can load ioredis synchronously and survive its absence. */
const IOREDIS_MODULE = `import helper from './ioredis.cjs';
export const { Redis, siblings, bufferSiblings } = helper;
export default Redis;
`;
/** The client has exactly the types of the application's ioredis. */
const IOREDIS_TYPES = `// @ts-ignore: the siblings helper works without ioredis.
export { Redis, Redis as default, type RedisOptions } from 'ioredis';
`;

/** Builds each as an ES module and as CommonJS. Its declarations must not refer to another file of the project. */
export function writeHelper() {
  if (runHere(process.execPath, [COMPILER, '--project', TYPES]) !== 0) {
    throw new SetupError("The package's declarations could not be built, see above.");
  }
  // `start` stays at the same depth as its source, because it finds the program from there.
  for (const extension of ['mjs', 'cjs']) bundle('embedded/start', `embedded/start.${extension}`, FORMATS[extension]);
  declare('embedded/start', 'embedded/start');
  if (runHere(process.execPath, [CLIENT_BUNDLER, join(HELPER_DIR, 'ioredis.cjs')]) !== 0) {
    throw new SetupError('The client could not be built, see above.');
  }
  writeFileSync(join(HELPER_DIR, 'ioredis.mjs'), IOREDIS_MODULE);
  declare('client/ioredis/siblings', 'ioredis', IOREDIS_TYPES);
}

function bundle(source, output, options) {
  const files = { entryPoints: [join(ROOT, 'server', `${source}.ts`)], outfile: join(HELPER_DIR, output) };
  const common = { bundle: true, packages: 'external', platform: 'node', target: 'node26' };
  require('esbuild').buildSync({ ...files, ...common, ...options });
}

function declare(source, name, more = '') {
  const text = readFileSync(join(TYPES_DIR, 'server', `${source}.d.ts`), 'utf8') + more;
  for (const extension of ['d.ts', 'd.cts']) writeFileSync(join(HELPER_DIR, `${name}.${extension}`), text);
}
