/**
 * Estimates cardinality as in Otmar Ertl, "New cardinality estimation algorithms for HyperLogLog sketches" (2017).
 * Operations follow Redis's order, so that rounding matches.
 */
import { REGISTERS } from './registers.js';

/** The largest register value is `RANK_MAX + 1`. */
const RANK_MAX = 50;
/** 0.5 / ln 2 */
const ALPHA = 0.7213475204444817;
const VALUES = 64;
const COUNT_END = 2 ** 63;
/** Redis's reply if the estimate overflows 64 bits, which only crafted registers can cause. */
const OVERFLOW_COUNT = -(2n ** 63n);

export function estimatedCount(registers: Uint8Array): bigint {
  const counts = new Uint32Array(VALUES);
  for (const value of registers) counts[value]++;
  let sum = REGISTERS * tau((REGISTERS - counts[RANK_MAX + 1]) / REGISTERS);
  for (let rank = RANK_MAX; rank >= 1; rank--) sum = (sum + counts[rank]) * 0.5;
  sum += REGISTERS * sigma(counts[0] / REGISTERS);
  const count = Math.round((ALPHA * REGISTERS * REGISTERS) / sum);
  return count < COUNT_END ? BigInt(count) : OVERFLOW_COUNT;
}

/** Correction term for empty registers. */
function sigma(share: number): number {
  if (share === 1) return Number.POSITIVE_INFINITY;
  let power = share;
  let weight = 1;
  let sum = share;
  for (let before = Number.NaN; before !== sum;) {
    power *= power;
    before = sum;
    sum += power * weight;
    weight += weight;
  }
  return sum;
}

/** Correction term for saturated registers. */
function tau(share: number): number {
  if (share === 0 || share === 1) return 0;
  let root = share;
  let weight = 1;
  let sum = 1 - share;
  for (let before = Number.NaN; before !== sum;) {
    root = Math.sqrt(root);
    before = sum;
    weight *= 0.5;
    sum -= (1 - root) ** 2 * weight;
  }
  return sum / 3;
}
