/**
 * An application outside the checkout, made of the TypeScript examples in `server/docs/siblings.md` and the tests in
 * `embedding.md`.
 */
import assert from 'node:assert';
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type { Redis } from 'ioredis';
import { runProgram } from './processes.js';

const COMPILER = 'node_modules/typescript/bin/tsc';

/** The `type` of package.json, and the compiler's `module` and `moduleResolution`. */
const SETUPS = {
  esm: ['module', 'nodenext', 'nodenext'],
  commonjs: ['commonjs', 'node16', 'node16'],
  bundler: ['module', 'esnext', 'bundler'],
  // Needs TypeScript 5.
  node10: ['commonjs', 'commonjs', 'node10'],
} as const;
export type Setup = keyof typeof SETUPS;

const TYPED_START = `import { type Cluster, start } from 'cartwheel';
export const cluster = (): Promise<Cluster> => start({ nodes: 3, options: (index) => ({ port: 7001 + index }) });
export async function tomorrow(): Promise<void> {
  await using loaded = await start({ rdb: 'dump.rdb' });
  await loaded.advanceTime(86_400_000);
}
// @ts-expect-error
export const wrong = () => start({ nodes: '3' });
`;

/** The exports of the manual's `cart.ts`. */
export interface Cart {
  addItem(redis: Redis, key: string, item: string): Promise<void>;
  listItems(redis: Redis, key: string): Promise<string[]>;
}

export class ExampleProject {
  readonly packageDir: string;

  private constructor(readonly dir: string) {
    this.packageDir = join(dir, 'node_modules/cartwheel');
  }

  static async install(dir: string, ...packages: readonly string[]): Promise<ExampleProject> {
    mkdirSync(dir);
    writeFileSync(join(dir, 'package.json'), '{ "private": true }');
    const args = ['install', '--no-audit', '--no-fund', '--prefer-offline', '@types/node@26', ...packages];
    // This may download and compile, which takes as long as the network and the machine need.
    await promisify(execFile)('npm', args, { cwd: dir });
    return new ExampleProject(dir);
  }

  /** Compiles the installed manual's examples for the nodes on `ports`, with the project's compiler if it has one. */
  async compile(setup: Setup, ports: readonly number[]): Promise<void> {
    const dir = join(this.dir, setup);
    const [type, module, moduleResolution] = SETUPS[setup];
    const compilerOptions = {
      strict: true,
      target: 'es2022',
      lib: ['es2022'],
      types: ['node'],
      module,
      moduleResolution,
    };
    mkdirSync(dir);
    writeFileSync(join(dir, 'package.json'), JSON.stringify({ type }));
    writeFileSync(join(dir, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
    const page = readFileSync(join(this.packageDir, 'server/docs/siblings.md'), 'utf8');
    for (const [, name, source] of page.matchAll(/^```ts\n\/\/ (\S+)\n(.*?)^```$/gms)) {
      writeFileSync(
        join(dir, name),
        source.replaceAll(/\b700([12])\b/g, (_, node) => `${ports[node - 1]}`),
      );
    }
    writeFileSync(join(dir, 'types.ts'), TYPED_START);
    const ownCompiler = join(this.dir, COMPILER);
    await runIn(dir, process.execPath, existsSync(ownCompiler) ? ownCompiler : resolve(COMPILER));
  }

  /** Runs the manual's tests of `start()`, adapted as it says. Resolves only if the runner exits by itself, with 0. */
  runTests(runner: 'node:test' | 'vitest' | 'jest'): Promise<string> {
    const page = readFileSync(join(this.packageDir, 'server/docs/embedding.md'), 'utf8');
    const [, source] = /^```js\n(.*?)^```$/ms.exec(page) ?? assert.fail('the page has no example');
    const required = source
      .replace('node:test', '@jest/globals')
      .replace(/^import (.+) from (.+);$/gm, 'const $1 = require($2);');
    const [name, text, ...args] = {
      'node:test': ['node.test.mjs', source, '--test'],
      vitest: [
        'vite.test.mjs',
        source.replace('node:test', 'vitest'),
        'node_modules/.bin/vitest',
        'run',
        '--testTimeout=60000',
      ],
      jest: [
        'jest.test.js',
        required,
        'node_modules/.bin/jest',
        '--json',
        '--detectOpenHandles',
        '--testTimeout=60000',
      ],
    }[runner];
    writeFileSync(join(this.dir, name), text);
    return this.node(...args, name);
  }

  /** Runs Node.js in the project and returns its output. */
  node(...args: readonly string[]): Promise<string> {
    return runIn(this.dir, process.execPath, ...args);
  }

  loadCart(): Promise<Cart> {
    return import(pathToFileURL(join(this.dir, 'esm/cart.js')).href);
  }
}

async function runIn(dir: string, ...command: readonly string[]): Promise<string> {
  const { code, output, errorOutput } = await runProgram('sh', [
    '-c',
    'cd "$0" && FORCE_COLOR=0 NO_COLOR=1 exec "$@"',
    dir,
    ...command,
  ]);
  assert(code === 0, `${command.join(' ')}\n${output}${errorOutput}`);
  return output.trim();
}
