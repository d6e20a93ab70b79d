/**
 * Evaluates paths that only name members, on the result of `JSON.parse`. That parser is about twice as fast as
 * `text-parser.ts`, but loses the order of members and the digits of large integers. Indexing needs neither. Pure.
 */

import type { Step } from './path-parser.js';

export interface PlainPath {
  readonly names: readonly string[];
  /** Whether it ends with `[*]`. */
  readonly takesItems: boolean;
}

export function plainPathOf(steps: readonly Step[]): PlainPath | undefined {
  if (steps.some(({ isRecursive }) => isRecursive)) return undefined;
  const takesItems = steps.at(-1)?.selector.kind === 'all';
  const names: string[] = [];
  for (const { selector } of takesItems ? steps.slice(0, -1) : steps) {
    if (selector.kind !== 'names' || selector.names.length !== 1) return undefined;
    names.push(selector.names[0]);
  }
  return { names, takesItems };
}

/** Returns undefined if the result depends on the order of members. */
export function plainMatches({ names, takesItems }: PlainPath, root: unknown): readonly unknown[] | undefined {
  let value = root;
  for (const name of names) {
    if (!isObject(value) || !Object.hasOwn(value, name)) return [];
    value = value[name];
  }
  if (!takesItems) return [value];
  if (Array.isArray(value)) return value;
  return isObject(value) ? undefined : [];
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
