/**
 * `npm test` runs the short forms of scenarios with fixed seeds. `npm run test:long` runs the long forms with fresh
 * seeds.
 */
import { randomInt } from 'node:crypto';

const FIXED_SEED = 1;
const SEED_END = 2 ** 31;

export const IS_LONG_RUN: boolean = process.env.TEST_MODE === 'long';

/** The seed of this run. `TEST_SEED` overrides it, which replays a failure. */
export const SEED: number = Number(process.env.TEST_SEED ?? (IS_LONG_RUN ? randomInt(SEED_END) : FIXED_SEED));

/** Chooses a size, such as a number of seeds, keys or seconds, for this run. */
export function byMode<T>(short: T, long: T): T {
  return IS_LONG_RUN ? long : short;
}

/** Thins out the variants of a scenario: `npm test` runs the first and every `step`-th after it, the long run all. */
export function sampledVariants<T>(variants: readonly T[], step: number): readonly T[] {
  return IS_LONG_RUN ? variants : variants.filter((_, index) => index % step === 0);
}
