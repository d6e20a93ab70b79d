/** An application outside the checkout, made of the TypeScript examples in `server/docs/siblings.md`. */
import assert from 'node:assert';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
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
    await runIn(dir, 'npm', 'install', '--no-audit', '--no-fund', '--prefer-offline', '@types/node@20', ...packages);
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
    const ownCompiler = join(this.dir, COMPILER);
    await runIn(dir, process.execPath, existsSync(ownCompiler) ? ownCompiler : resolve(COMPILER));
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
    'cd "$0" && FORCE_COLOR=0 exec "$@"',
    dir,
    ...command,
  ]);
  assert(code === 0, `${command.join(' ')}\n${output}${errorOutput}`);
  return output.trim();
}
