/**
 * The counts of a histogram. The WebAssembly module gives them only in HdrHistogram's encoding V2: a header, then a number for each
 * place. An even one is twice the count. An odd one, 2n - 1, stands for n empty places.
 */
import type { Histogram } from 'hdr-histogram-js';
import { SIGNIFICANT_DIGITS } from './limits.js';
import { readNumbers } from './packed-numbers.js';

const HEADER_BYTES = 40;
/** Places for each doubling of the values. The first two such groups have a place for each µs. */
const PLACES = 2 ** Math.ceil(Math.log2(10 ** SIGNIFICANT_DIGITS));

/** Calls `take` for each place with values, with the µs in its middle. */
export function eachCount(histogram: Histogram, take: (us: number, count: number) => void): void {
  const encoded = (histogram as Histogram & { encode(): Uint8Array }).encode();
  let place = 0;
  for (const number of readNumbers(encoded.subarray(HEADER_BYTES))) {
    const isGap = number % 2 === 1;
    if (!isGap && number > 0) take(middleOf(place), number / 2);
    place += isGap ? (number + 1) / 2 : 1;
  }
}

function middleOf(place: number): number {
  if (place < 2 * PLACES) return place;
  const width = 2 ** (Math.floor(place / PLACES) - 1);
  return (PLACES + (place % PLACES)) * width + width / 2;
}
