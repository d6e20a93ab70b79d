/** The work of matching a pattern varies a hundredfold for the same sizes, so it is limited by time, not counted. */

import { createContext, Script } from 'node:vm';
import { TOO_MUCH_WORK } from './budget.js';
import { JsonError } from './json-error.js';
import { PATTERN_CPU_MS_MAX, PATTERN_WALL_MS_MAX } from './limits.js';

let runner: { readonly script: Script; readonly context: { search?: unknown } } | undefined;

/** `search` may be stopped anywhere and run again, so it must change nothing. Throws `JsonError`. */
export function withinTimeLimit<T>(search: () => T): T {
  runner ??= { script: new Script('search()'), context: createContext({}) };
  const { script, context } = runner;
  // V8 can limit only the elapsed time. A process that was short of CPU tries again with more.
  for (let timeout = 2 * PATTERN_CPU_MS_MAX; timeout <= PATTERN_WALL_MS_MAX; timeout *= 2) {
    const before = process.cpuUsage();
    context.search = search;
    try {
      return script.runInContext(context, { timeout, displayErrors: false });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
    } finally {
      context.search = undefined;
    }
    if (process.cpuUsage(before).user / 1_000 >= PATTERN_CPU_MS_MAX) break;
  }
  throw new JsonError(TOO_MUCH_WORK);
}
