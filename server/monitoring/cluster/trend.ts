/** Forecasts when memory or disk space will run out. Pure. */
import { FULL_IN_S_MAX, MS_PER_S, STEP_MS, TREND_STEPS } from './limits.js';

const PARTS = 4;
/**
 * Limits the forecast to a multiple of the observed time: half a day from five minutes, six days from an hour. Usage
 * always grows right after startup.
 */
const HORIZON_FACTOR_MAX = 144;
/**
 * Each quarter of the window must show at least this fraction of the average growth, so that a single jump is not a
 * trend.
 */
const STEADY_SHARE = 1 / 3;

/**
 * Returns the growth per second of a series with one value per step. Returns null if growth is unsteady or there are
 * too few values.
 */
export function growthPerSecond(values: readonly number[]): number | null {
  const recent = values.slice(-Math.min(...TREND_STEPS));
  const half = Math.floor(recent.length / 2);
  // No forecast if growth has stopped.
  if (!(mean(recent.slice(half)) > mean(recent.slice(0, half)))) return null;
  // No forecast if usage is only returning to an earlier peak, as the journal's size does.
  if (Math.max(...recent) <= Math.max(...values.slice(0, -recent.length))) return null;
  for (const steps of TREND_STEPS) {
    const growth = values.length >= steps ? steadyGrowth(values.slice(-steps)) : null;
    if (growth !== null) return growth;
  }
  return null;
}

/** Returns the seconds until `remaining` is used up at the current growth rate. */
export function fullInS(values: readonly number[], remaining: number): number | null {
  const growth = growthPerSecond(values);
  if (growth === null) return null;
  const seconds = Math.round(Math.max(0, remaining) / growth);
  const seenS = (values.length * STEP_MS) / MS_PER_S;
  return seconds > Math.min(FULL_IN_S_MAX, seenS * HORIZON_FACTOR_MAX) ? null : seconds;
}

/** Compares the means of the window's quarters, to smooth the sawtooth caused by garbage collection and compaction. */
function steadyGrowth(values: readonly number[]): number | null {
  const length = Math.floor(values.length / PARTS);
  const from = values.length - PARTS * length;
  const means = Array.from({ length: PARTS }, (_, part) =>
    mean(values.slice(from + part * length, from + (part + 1) * length)),
  );
  const meanGrowth = (means[PARTS - 1] - means[0]) / (PARTS - 1);
  const isSteady =
    meanGrowth > 0 && means.slice(1).every((value, before) => value - means[before] >= meanGrowth * STEADY_SHARE);
  return isSteady ? meanGrowth / ((length * STEP_MS) / MS_PER_S) : null;
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
