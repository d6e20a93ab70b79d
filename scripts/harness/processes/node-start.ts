import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** The bundled server, as users run it. */
export const NODE_PROGRAM = fileURLToPath(new URL('../../../program/main.js', import.meta.url));

/** The unbundled server. It starts more slowly, but profiles show the individual modules. */
export const UNBUNDLED_PROGRAM = fileURLToPath(new URL('../../../server/main.js', import.meta.url));

/** Environment variables and Node.js flags needed to run a program. */
export interface RuntimeSettings {
  readonly environment: Readonly<Record<string, string>>;
  readonly flags: readonly string[];
}

/**
 * Reads the environment variables and Node.js flags from the program's shebang. They are defined only there, so the
 * `cartwheel` command and child processes use the same settings.
 */
export function nodeStart(program = NODE_PROGRAM): RuntimeSettings {
  return parseShebang(readFileSync(program, 'utf8').split('\n', 2).join('\n'));
}

/** Returns only the flags from `nodeStart`, which suffice for short-lived processes. */
export function nodeFlags(program = NODE_PROGRAM): readonly string[] {
  return nodeStart(program).flags;
}

/**
 * `#! … NAME=value node --a --b=1 …` → `{ NAME: 'value' }` and `['--a', '--b=1']`; a plain `#!/usr/bin/env node` has
 * neither.
 */
export function parseShebang(header: string): RuntimeSettings {
  const [, settings = '', flags = ''] = /^#!.*?((?:\w+=\S+ )*)node((?: --\S+)*)/s.exec(header) ?? [];
  const pairs = wordsOf(settings).map((word): [string, string] => {
    const nameLength = word.indexOf('=');
    return [word.slice(0, nameLength), word.slice(nameLength + 1)];
  });
  return { environment: Object.fromEntries(pairs), flags: wordsOf(flags) };
}

function wordsOf(text: string): string[] {
  return text.split(' ').filter((word) => word !== '');
}
