/** HOT PATH. The words, stems and tags of a segment, which it numbers in the order of their first use. */

import { indexedStemOf } from '../documents/terms.js';
import { type Expansion, STEMS } from '../evaluation/plan.js';
import { testNs } from '../evaluation/value-tests.js';
import type { Pace, Work } from '../work.js';
import { ListColumn, StringColumn } from './columns.js';
import { HashTable, hashOf, NOT_FOUND } from './hash-table.js';
import type { Meter } from './meter.js';
import { Postings } from './postings.js';
import { hasLetters, lettersOf, type TermFilter, termFilterOf } from './term-filters.js';

const UNKNOWN_STEM = -2;
/** How long an expansion filters terms before it looks at its pace. */
const BATCH_NS = 20_000;

export class Dictionary {
  readonly postings: Postings;
  readonly #texts: StringColumn;
  /** For each term, its space, the number of its stem, and its `lettersOf`. */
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
    const at = this.#details.extend(3);
    this.#details.values[at] = space;
    this.#details.values[at + 1] = UNKNOWN_STEM;
    this.#details.values[at + 2] = lettersOf(text);
    this.postings.addTerm();
    this.#table.insert(hash, term);
    return this.#count++;
  }

  /** Finds or adds the indexed stem of a word. `NOT_FOUND` if it has none. */
  stemOf(term: number, word: string, pace: Pace): number {
    const known = this.#details.values[3 * term + 1];
    if (known !== UNKNOWN_STEM) return known;
    pace.spend(1000);
    const text = indexedStemOf(word);
    const stem = text === undefined ? NOT_FOUND : this.numberOf(STEMS, text);
    this.#details.values[3 * term + 1] = stem;
    return stem;
  }

  /** Finds the terms of an expansion. It examines every term, but makes a string only of those that may pass. */
  *expand({ space, test }: Expansion, pace: Pace): Work<number[]> {
    const filter = termFilterOf(test);
    const count = this.#count;
    const found: number[] = [];
    pace.spend(200 + 5 * test.text.length);
    for (let next = 0; next < count;) {
      const accepted: number[] = [];
      next = this.#filter(space, filter, next, count, accepted, pace);
      for (const term of accepted) {
        const text = this.textOf(term);
        if (test.passes(text)) found.push(term);
        if (pace.isDue(200 + testNs(test, text.length))) yield;
      }
      if (pace.isDue(0)) yield;
    }
    return found;
  }

  /** Examines a batch of terms from `start` on, and returns where to continue. */
  #filter(space: number, filter: TermFilter, start: number, end: number, accepted: number[], pace: Pace): number {
    const texts = this.#texts;
    const details = this.#details.values;
    let term = start;
    let spentNs = 0;
    for (; term < end && spentNs < BATCH_NS; term++) {
      spentNs += 5;
      if (!hasLetters(filter, details[3 * term + 2]) || details[3 * term] !== space) continue;
      const from = texts.startOf(term);
      const to = texts.endOf(term) - 1;
      spentNs += 30 + 3 * (to - from);
      if (filter.accepts(texts.values, from, to, details[3 * term + 2])) accepted.push(term);
    }
    pace.spend(spentNs);
    return term;
  }

  #hashOf(space: number, text: string): number {
    return hashOf(text, this.seed ^ (space << 16));
  }

  #find(space: number, text: string, hash: number): number {
    let term = this.#table.first(hash);
    while (term !== NOT_FOUND && !(this.#details.values[3 * term] === space && this.#texts.equals(term, text))) {
      term = this.#table.next(hash);
    }
    return term;
  }
}
