/** HOT PATH. The words, stems and tags of a segment, which it numbers in the order of their first use. */

import { indexedStemOf } from '../documents/terms.js';
import { type Expansion, STEMS } from '../evaluation/plan.js';
import { testNs } from '../evaluation/value-tests.js';
import type { Pace, Work } from '../work.js';
import { ListColumn, StringColumn } from './columns.js';
import { HashTable, hashOf, NOT_FOUND } from './hash-table.js';
import type { Meter } from './meter.js';
import { Postings } from './postings.js';
import { type TermFilter, termFilterOf } from './term-filters.js';

const UNKNOWN_STEM = -2;
/** How many terms an expansion examines between two looks at its pace. */
const SCANNED_TERMS = 128;

export class Dictionary {
  readonly postings: Postings;
  readonly #texts: StringColumn;
  /** For each term, its space and the number of its stem. */
  readonly #details: ListColumn<Int32Array>;
  readonly #table: HashTable;
  #count = 0;

  constructor(
    meter: Meter,
    private readonly seed: number,
  ) {
    this.postings = new Postings(meter);
    this.#texts = new StringColumn(meter);
    this.#details = new ListColumn(meter, new Int32Array(0));
    this.#table = new HashTable(meter, 3);
  }

  textOf(term: number): string {
    return this.#texts.textAt(term);
  }

  /** Returns `NOT_FOUND` for a term that no document has had. */
  find(space: number, text: string): number {
    return this.#find(space, text, this.#hashOf(space, text));
  }

  /** Finds or adds a term. */
  numberOf(space: number, text: string): number {
    const hash = this.#hashOf(space, text);
    const found = this.#find(space, text, hash);
    if (found !== NOT_FOUND) return found;
    const term = this.#count;
    this.#texts.put(term, text);
    const at = this.#details.extend(2);
    this.#details.values[at] = space;
    this.#details.values[at + 1] = UNKNOWN_STEM;
    this.postings.addTerm();
    this.#table.insert(hash, term);
    return this.#count++;
  }

  /** Finds or adds the indexed stem of a word. `NOT_FOUND` if it has none. */
  stemOf(term: number, word: string, pace: Pace): number {
    const known = this.#details.values[2 * term + 1];
    if (known !== UNKNOWN_STEM) return known;
    pace.spend(500);
    const text = indexedStemOf(word);
    const stem = text === undefined ? NOT_FOUND : this.numberOf(STEMS, text);
    this.#details.values[2 * term + 1] = stem;
    return stem;
  }

  /** Finds the terms of an expansion. It examines every term, but makes a string only of those that may pass. */
  *expand({ space, test }: Expansion, pace: Pace): Work<number[]> {
    const filter = termFilterOf(test);
    const count = this.#count;
    const found: number[] = [];
    for (let start = 0; start < count; start += SCANNED_TERMS) {
      const end = Math.min(count, start + SCANNED_TERMS);
      for (const term of this.#filtered(space, filter, start, end)) {
        const text = this.textOf(term);
        if (test.passes(text)) found.push(term);
        if (pace.isDue(100 + testNs(test, text.length))) yield;
      }
      if (pace.isDue(2 * (this.#texts.endOf(end - 1) - this.#texts.startOf(start)))) yield;
    }
    return found;
  }

  #filtered(space: number, filter: TermFilter, start: number, end: number): number[] {
    const texts = this.#texts;
    const details = this.#details.values;
    const terms: number[] = [];
    for (let term = start, from = texts.startOf(start); term < end; term++) {
      const to = texts.endOf(term);
      if (details[2 * term] === space && filter(texts.values, from, to - 1)) terms.push(term);
      from = to;
    }
    return terms;
  }

  #hashOf(space: number, text: string): number {
    return hashOf(text, this.seed ^ (space << 16));
  }

  #find(space: number, text: string, hash: number): number {
    let term = this.#table.first(hash);
    while (term !== NOT_FOUND && !(this.#details.values[2 * term] === space && this.#texts.equals(term, text))) {
      term = this.#table.next(hash);
    }
    return term;
  }
}
