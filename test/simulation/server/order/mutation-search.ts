/**
 * Plants one bug at a time. The seeds draw their own workloads and events, as in `npm run simulate`.
 */
import test, { type ExecutionContext } from 'ava';
import { byMode } from '../../../run-mode.js';
import { TEST_TIMEOUT_MS } from '../../fixtures/test-timeout.js';
import type { RunOptions, ServerResult } from '../run-workloads.js';
import { simulateOrder } from './run.js';

const SEEDS_MAX = 200;

export interface Mutation {
  readonly expected: RegExp;
  /** Where the short run starts its search. */
  readonly firstSeed: number;
  plant(t: ExecutionContext): void;
}

/** Declares a test for each bug, which passes if a seed exposes it. */
export function testMutations(
  mutations: Readonly<Record<string, Mutation>>,
  name = 'order',
  simulate: (options: RunOptions) => Promise<ServerResult> = simulateOrder,
): void {
  for (const [bug, { expected, firstSeed, plant }] of Object.entries(mutations)) {
    test.serial(`the ${name} checks detect ${bug}`, async (t) => {
      plant(t);
      for (let at = 0; at < SEEDS_MAX; at++) {
        t.timeout(TEST_TIMEOUT_MS);
        const seed = byMode(firstSeed, 1) + at;
        const found = (await simulate({ seed })).violations.find((violation) => expected.test(violation));
        if (found === undefined) continue;
        t.log(`seed ${seed}: ${found.split('\n')[0]}`);
        t.pass();
        return;
      }
      t.fail(`${SEEDS_MAX} seeds did not expose the bug`);
    });
  }
}
