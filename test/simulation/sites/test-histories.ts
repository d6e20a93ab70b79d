/** Turns scripted histories of linked sites into tests. */
import assert from 'node:assert/strict';
import test, { type ExecutionContext } from 'ava';
import { byMode } from '../../run-mode.js';

export interface History {
  run(): Promise<void>;
  /** Set if the history is too slow for the short run. */
  readonly isLong?: true;
  /** Bugs that the history must detect, by description. */
  readonly mutations?: Record<string, (t: ExecutionContext) => void>;
}

/** Declares a test for each history and, in the long run, for each of its mutations. */
export function testHistories(histories: Record<string, History>): void {
  for (const [name, { run, isLong, mutations = {} }] of Object.entries(histories)) {
    if (byMode(isLong, false)) continue;
    test.serial(`sites: ${name}`, (t) => t.notThrowsAsync(run));
    for (const [bug, inject] of byMode([], Object.entries(mutations))) {
      test.serial(`sites: a history fails if ${bug}`, async (t) => {
        inject(t);
        t.log((await t.throwsAsync(run, { instanceOf: assert.AssertionError })).message.slice(0, 80));
      });
    }
  }
}
