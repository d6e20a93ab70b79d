/**
 * Counts how often each loop and callback of the product runs, and so the entries that it visits in any structure. Copies of bytes
 * and the work inside Lua are not counted.
 */
import { registerHooks } from 'node:module';
import { stopCoverage } from 'node:v8';
import { load } from './step-hooks.js';

const SITES_MAX = 100_000;

const counts = new Uint32Array(SITES_MAX);
const sites: string[] = [];

/** Steps by line of the compiled code. */
export type Steps = ReadonlyMap<string, number>;

/** Applies to the modules that are imported afterwards. */
export function countSteps(): void {
  // The counters shift the offsets that a coverage report relies on.
  stopCoverage();
  registerHooks({ load });
}

export function resetSteps(): void {
  counts.fill(0, 0, sites.length);
}

export function stepsSinceReset(): Steps {
  const steps = new Map<string, number>();
  for (let at = 0; at < sites.length; at++) if (counts[at] > 0) steps.set(sites[at], counts[at]);
  return steps;
}

/** @public Called by the code that `step-hooks.ts` adds, like the functions below. */
export function countersOf(path: string, lines: readonly number[]): Uint32Array {
  const first = sites.length;
  for (const line of lines) sites.push(`dist/${path}:${line}`);
  return counts.subarray(first, sites.length);
}

/** @public */
export function copied(steps: Uint32Array, site: number, items: Iterable<unknown> | undefined): unknown {
  if (items?.[Symbol.iterator] === undefined) return items;
  const copy = Array.isArray(items) ? items : [...items];
  steps[site] += copy.length;
  return copy;
}

/** @public */
export function searched(steps: Uint32Array, site: number, items: unknown): unknown {
  if (Array.isArray(items)) steps[site] += items.length;
  return items;
}
