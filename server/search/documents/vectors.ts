/** Distances between vectors. `../index/distances.wat` computes the same sums, with the same rounding. */

import type { Metric } from '../definition/definition.js';

/** The kernel keeps this many partial sums: four registers of four lanes. */
export const LANES = 16;

/** For `COSINE`, scales it to length 1, and returns it. A zero vector stays, so its distance from all others is 1. */
export function normalize(vector: Float32Array, metric: Metric): Float32Array {
  if (metric !== 'COSINE') return vector;
  let squares = 0;
  for (let at = 0; at < vector.length; at++) squares += vector[at] * vector[at];
  if (squares === 0) return vector;
  const length = Math.sqrt(squares);
  for (let at = 0; at < vector.length; at++) vector[at] /= length;
  return vector;
}

/** Takes normalized vectors. `L2` is the square of the Euclidean distance, as in Redis. */
export function vectorDistance(a: Float32Array, b: Float32Array, metric: Metric): number {
  const { fround } = Math;
  const sums = new Float32Array(LANES);
  for (let at = 0; at < a.length; at++) {
    const difference = fround(a[at] - b[at]);
    sums[at % LANES] += fround(metric === 'L2' ? difference * difference : a[at] * b[at]);
  }
  const add = (w: number, x: number, y: number, z: number) => fround(fround(w + x) + fround(y + z));
  const lane = (at: number) => add(sums[at], sums[at + 4], sums[at + 8], sums[at + 12]);
  return distanceOfSum(add(lane(0), lane(1), lane(2), lane(3)), metric);
}

/** Takes the sum of squares for `L2`, and otherwise of products. Never NaN, although products may overflow. */
export function distanceOfSum(sum: number, metric: Metric): number {
  if (Number.isNaN(sum)) return Number.POSITIVE_INFINITY;
  return metric === 'L2' ? sum : Math.fround(1 - sum);
}
