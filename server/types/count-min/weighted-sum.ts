/** Adds sketches of equal dimensions. The work is proportional to their cells that are not zero. */
import type { Work } from '../../../cluster/collections/key-command.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { eachOf, ITEMS_PER_STEP } from '../../datatypes/work.js';
import { COUNT_MAX, countIn, type Layout } from './elements.js';
import type { Sketch } from './sketch.js';

/** A copy of a sketch's total and stored cells, in the order of their indexes. */
export interface Counts {
  readonly total: bigint;
  readonly indexes: Uint32Array;
  readonly counts: Uint32Array;
}

export interface Term extends Counts {
  readonly weight: bigint;
}

class CountsWriter {
  readonly #indexes: Uint32Array;
  readonly #counts: Uint32Array;
  #length = 0;

  constructor(cellsMax: number) {
    this.#indexes = new Uint32Array(cellsMax);
    this.#counts = new Uint32Array(cellsMax);
  }

  add(index: number, count: number): void {
    if (count === 0) return;
    this.#indexes[this.#length] = index;
    this.#counts[this.#length++] = count;
  }

  finish(total: bigint): Counts {
    return { total, indexes: this.#indexes.subarray(0, this.#length), counts: this.#counts.subarray(0, this.#length) };
  }
}

/** The sketch must be loaded completely. */
export function* countsOf(sketch: Sketch, layout: Layout): Work<Counts> {
  const writer = new CountsWriter(sketch.size);
  yield* eachOf(sketch.each(), (element) => {
    const index = layout.indexOf(element);
    if (index !== undefined) writer.add(index, countIn(element.value));
  });
  return writer.finish(sketch.total(layout));
}

export function* elementsOf({ total, indexes, counts }: Counts, layout: Layout): Generator<Element, void> {
  yield layout.total(total);
  for (let at = 0; at < indexes.length; at++) yield layout.cell(indexes[at], counts[at]);
}

/** Returns undefined if a sum is negative or too large, or if a partial sum needs more than 64 bits. */
export function* weightedSum(terms: readonly Term[], { width, depth }: Layout): Work<Counts | undefined> {
  let total: bigint | undefined = 0n;
  for (const term of terms) total = plus(total, term.total * term.weight);
  if (total === undefined || total < 0n) return undefined;
  const stored = terms.reduce((cells, { indexes }) => cells + indexes.length, 0);
  const writer = new CountsWriter(Math.min(stored, width * depth));
  const positions = new Uint32Array(terms.length);
  for (let index = 0, work = 0; index < Number.POSITIVE_INFINITY; work += terms.length) {
    let sum: bigint | undefined = 0n;
    let next = Number.POSITIVE_INFINITY;
    for (let at = 0; at < terms.length; at++) {
      const { indexes, counts, weight } = terms[at];
      if (indexes[positions[at]] === index) sum = plus(sum, BigInt(counts[positions[at]++]) * weight);
      if (positions[at] < indexes.length) next = Math.min(next, indexes[positions[at]]);
    }
    if (sum === undefined || sum < 0n || sum > COUNT_MAX) return undefined;
    writer.add(index, Number(sum));
    index = next;
    if (work < ITEMS_PER_STEP) continue;
    work = 0;
    yield;
  }
  return writer.finish(total);
}

function plus(sum: bigint | undefined, product: bigint): bigint | undefined {
  if (sum === undefined || BigInt.asIntN(64, product) !== product) return undefined;
  return BigInt.asIntN(64, sum + product) === sum + product ? sum + product : undefined;
}
