/**
 * Bundles `cartwheel/ioredis` into the file that the argument names. It is a program, because the build is synchronous
 * and esbuild's plugins are not.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { ROOT } from './project.mjs';

/** As with ioredis, `require` returns the class, which has the other exports as properties. */
const IOREDIS_FOOTER = `module.exports = Object.defineProperties(Redis, {
  ...Object.getOwnPropertyDescriptors(module.exports),
  default: { enumerable: true, value: Redis },
});`;

/** The client reads only the traits of each type. The rest would add the storage code and its packages. */
function traitsOnly({ path }) {
  const folders = Array.from(
    readFileSync(path, 'utf8').matchAll(/from '\.\/([^/']+)\/type\.js'/g),
    (match) => match[1],
  );
  const imports = folders.map((folder, at) => `import * as type${at} from './${folder}/traits.js';`);
  return { contents: `${imports.join('')} export const TYPE_MODULES = [${folders.map((_, at) => `type${at}`)}];` };
}

await build({
  entryPoints: [join(ROOT, 'server', 'client', 'ioredis.ts')],
  outfile: process.argv[2],
  bundle: true,
  packages: 'external',
  platform: 'node',
  target: 'node26',
  format: 'cjs',
  define: { 'import.meta.url': '__filename' },
  footer: { js: IOREDIS_FOOTER },
  plugins: [{ name: 'traits', setup: ({ onLoad }) => onLoad({ filter: /server.types.table\.ts$/ }, traitsOnly) }],
});
