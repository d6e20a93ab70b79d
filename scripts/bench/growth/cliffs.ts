/** Finds cliffs: steps at which a cluster suddenly falls behind redis-server. */

/** If the ratio falls below this share of the previous step, it is a cliff. */
const CLIFF_SHARE = 0.5;

/**
 * The result of each step of an axis, in order: its ratio to redis-server, or undefined if it could not be measured.
 */
export type Mark = 'cliff' | 'failed' | '';

/**
 * Marks each step: `failed` where nothing was measured, `cliff` where the ratio is less than half of that of the last step before
 * that was measured.
 */
export function marksOf(ratios: readonly (number | undefined)[]): Mark[] {
  let before: number | undefined;
  return ratios.map((ratio) => {
    if (ratio === undefined) return 'failed';
    const isCliff = before !== undefined && ratio < before * CLIFF_SHARE;
    before = ratio;
    return isCliff ? 'cliff' : '';
  });
}
