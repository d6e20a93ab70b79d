/** When something that grows will be full. Pure. */
import { FULL_IN_S_MAX, MS_PER_S, STEP_MS, TREND_STEPS } from './limits.js';

const PARTS = 4;
/** Five minutes tell of half a day, and an hour of six days. A node that has just started always grows. */
const AHEAD_FACTOR_MAX = 144;
/** Each quarter of the time must have brought this share of an even growth. A single leap is no trend. */
const STEADY_SHARE = 1 / 3;

/** How much values, one for each step, grow in a second. Null: they do not grow steadily, or there are too few. */
export function growthPerSecond(values: readonly number[]): number | null {
  const recent = values.slice(-Math.min(...TREND_STEPS));
  const half = Math.floor(recent.length / 2);
  // What has stopped growing does not get full.
  if (!(mean(recent.slice(half)) > mean(recent.slice(0, half)))) return null;
  // Nor does what only comes back to where it was, as a journal does.
  if (Math.max(...recent) <= Math.max(...values.slice(0, -recent.length))) return null;
  for (const steps of TREND_STEPS) {
    const growth = values.length >= steps ? steadyGrowth(values.slice(-steps)) : null;
    if (growth !== null) return growth;
  }
  return null;
}

/** In how many seconds `roomLeft` is used up, if the values go on growing. */
export function fullInS(values: readonly number[], roomLeft: number): number | null {
  const growth = growthPerSecond(values);
  if (growth === null) return null;
  const seconds = Math.round(Math.max(0, roomLeft) / growth);
  const seenS = (values.length * STEP_MS) / MS_PER_S;
  return seconds > Math.min(FULL_IN_S_MAX, seenS * AHEAD_FACTOR_MAX) ? null : seconds;
}

/** Means of quarters, because collectors and compactions make a saw of each line. */
function steadyGrowth(values: readonly number[]): number | null {
  const length = Math.floor(values.length / PARTS);
  const from = values.length - PARTS * length;
  const means = Array.from({ length: PARTS }, (_, part) =>
    mean(values.slice(from + part * length, from + (part + 1) * length)),
  );
  const even = (means[PARTS - 1] - means[0]) / (PARTS - 1);
  const isSteady = even > 0 && means.slice(1).every((value, before) => value - means[before] >= even * STEADY_SHARE);
  return isSteady ? even / ((length * STEP_MS) / MS_PER_S) : null;
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
