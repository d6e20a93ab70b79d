/** Collects the inputs of BM25, so that every node scores with those of the whole index. */

import type { Document } from '../documents/document.js';
import { SCORED_TERMS_MAX } from '../limits.js';
import type { SearchRequest } from '../query/request.js';
import { SearchError } from '../search-error.js';
import { Pace, type Work } from '../work.js';
import { analyze } from './analysis.js';
import type { Statistics } from './hits.js';
import { nameOf, Plan, scoredTermsOf } from './plan.js';
import { isScored } from './scorer.js';
import { testNs } from './value-tests.js';

export const NO_STATISTICS: Statistics = { documents: 0, length: 0, frequencies: new Map() };

/** A long term counts once more for each multiple of this, which bounds the size of a message. */
const TERM_UNIT_BYTES = 128;

/** Counts the documents of each term. Throws a `SearchError` beyond `SCORED_TERMS_MAX`. */
export class Frequencies {
  readonly byName = new Map<string, number>();
  #terms = 0;

  add(name: string, documents: number): void {
    const before = this.byName.get(name);
    if (before === undefined) this.#terms += 1 + Math.floor(name.length / TERM_UNIT_BYTES);
    if (this.#terms > SCORED_TERMS_MAX) {
      throw new SearchError(
        `ERR the query matches more than ${SCORED_TERMS_MAX} different words or tags, which is too many to rank: use a longer pattern, or SORTBY`,
      );
    }
    this.byName.set(name, (before ?? 0) + documents);
  }
}

/** Otherwise, evaluate the request with `NO_STATISTICS`. */
export function needsStatistics(request: SearchRequest): boolean {
  return isScored(request);
}

/** Throws a `SearchError` if the query finds too many terms. */
export function* statisticsOf(request: SearchRequest, documents: Iterable<Document>): Work<Statistics> {
  const pace = new Pace();
  const conditions = scoredTermsOf(new Plan(request).condition);
  const frequencies = new Frequencies();
  let count = 0;
  let length = 0;
  for (const document of documents) {
    const analysis = yield* analyze(request.definition, document, pace);
    count++;
    length += analysis.length;
    const names = new Set<string>();
    for (const condition of conditions) {
      if (pace.isDue(200)) yield;
      if (condition.kind === 'term') {
        const name = nameOf(condition.space, condition.text);
        if (analysis.terms.has(name)) names.add(name);
        continue;
      }
      for (const [name, { space, text }] of analysis.terms) {
        if (pace.isDue(testNs(condition.test, text.length))) yield;
        if (space === condition.space && condition.test.passes(text)) names.add(name);
      }
    }
    for (const name of names) frequencies.add(name, 1);
  }
  return { documents: count, length, frequencies: frequencies.byName };
}

/** Takes the statistics of disjoint sets of documents. Throws a `SearchError` if they have too many terms together. */
export function sumStatistics(parts: readonly Statistics[]): Statistics {
  const frequencies = new Frequencies();
  let documents = 0;
  let length = 0;
  for (const part of parts) {
    documents += part.documents;
    length += part.length;
    for (const [name, count] of part.frequencies) frequencies.add(name, count);
  }
  return { documents, length, frequencies: frequencies.byName };
}
