/** The size of a sketch. */
import { CELLS_MAX, DEPTH_MAX } from './limits.js';

export interface Dimensions {
  readonly width: number;
  readonly depth: number;
}

/** Cormode and Muthukrishnan, 2005, with base 2. As in RedisBloom, the depth is computed in single precision. */
export function dimensionsFor(error: number, probability: number): Dimensions {
  const log10 = (value: number): number => Math.fround(Math.log10(Math.fround(value)));
  return { width: Math.ceil(2 / error), depth: Math.ceil(Math.fround(log10(probability) / log10(0.5))) };
}

/** Returns the limit that a sketch of this size would exceed, if any. */
export function exceededLimit({ width, depth }: Dimensions): string | undefined {
  if (width * depth > CELLS_MAX) return `width times depth may be at most ${CELLS_MAX}`;
  return depth > DEPTH_MAX ? `the depth may be at most ${DEPTH_MAX}` : undefined;
}

/** Orders the sketches that were created concurrently under one key. The largest wins. */
export function isLarger(a: Dimensions, b: Dimensions): boolean {
  return (a.width * a.depth - b.width * b.depth || a.width - b.width) > 0;
}
