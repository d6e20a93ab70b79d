/** Helper for mutation tests: runs seeds until a check detects the injected bug. */
import type { ExecutionContext } from 'ava';
import { type SimulationOptions, simulate } from './simulation.js';

const FIRST_SEED = 7_000;
const SEEDS_MAX = 60;
const DURATION_MS = 5_000;

export type MutationOptions = Omit<SimulationOptions, 'seed' | 'durationMs'> & {
  readonly durationMs?: number;
  /** The seed to start from, for a bug that only few seeds are known to expose. */
  readonly firstSeed?: number;
};

/** Returns the first violation that matches `expected`, or undefined if no seed produces one. */
export async function findViolation(
  t: ExecutionContext,
  { firstSeed = FIRST_SEED, ...broken }: MutationOptions,
  expected: RegExp,
): Promise<string | undefined> {
  for (let i = 0; i < SEEDS_MAX; i++) {
    const { violations } = await simulate({
      durationMs: DURATION_MS,
      isElastic: false,
      evicts: false,
      ...broken,
      seed: firstSeed + i,
    });
    const found = violations.find((violation) => expected.test(violation));
    if (found !== undefined) {
      t.log(`seed ${firstSeed + i}: ${found}`);
      return found;
    }
  }
  return undefined;
}
