/** Finds cliffs: steps at which a cluster suddenly falls behind redis-server. */

/** A step is a cliff if its throughput relative to Redis falls below this fraction of the previous step's. */
const CLIFF_SHARE = 0.5;

/** The annotation of a step in the report. */
export type Mark = 'cliff' | 'failed' | '';

/**
 * Marks a step `failed` if it has no ratio to redis-server, and `cliff` if its ratio is below half that of the previous
 * measured step.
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
