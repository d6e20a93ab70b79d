import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** The program of a node as users start it: its modules bundled. */
export const NODE_PROGRAM = fileURLToPath(new URL('../../../program/main.js', import.meta.url));

/** The same of single modules: slower to start, and a profile tells them apart. */
export const PROGRAM_OF_MODULES = fileURLToPath(new URL('../../../server/main.js', import.meta.url));

/** How Node is to be started for a program. */
export interface NodeStartWords {
  readonly environment: Readonly<Record<string, string>>;
  readonly flags: readonly string[];
}

/**
 * The environment and the flags for Node that stand at the head of the program, which is their only home: whoever starts it by
 * `cartwheel` gets them from there, and so does everything that starts it as a child.
 */
export function nodeStart(program = NODE_PROGRAM): NodeStartWords {
  return startOf(readFileSync(program, 'utf8').split('\n', 2).join('\n'));
}

/** The flags of `nodeStart` alone: enough for what does not run for long. */
export function nodeFlags(program = NODE_PROGRAM): readonly string[] {
  return nodeStart(program).flags;
}

/** `#! … NAME=value node --a --b=1 …` → `{ NAME: 'value' }` and `['--a', '--b=1']`; a plain `#!/usr/bin/env node` has neither. */
export function startOf(head: string): NodeStartWords {
  const [, settings = '', flags = ''] = /^#!.*?((?:\w+=\S+ )*)node((?: --\S+)*)/s.exec(head) ?? [];
  const pairs = wordsOf(settings).map((word): [string, string] => {
    const nameLength = word.indexOf('=');
    return [word.slice(0, nameLength), word.slice(nameLength + 1)];
  });
  return { environment: Object.fromEntries(pairs), flags: wordsOf(flags) };
}

function wordsOf(text: string): string[] {
  return text.split(' ').filter((word) => word !== '');
}
