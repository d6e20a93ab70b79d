/** HOT PATH. Reads and scores posting lists. */

import type { Field } from '../definition/definition.js';
import { stemWeightOf, wordWeightOf } from '../documents/terms.js';
import { type Expansion, STEMS, type Term, WORDS } from '../evaluation/plan.js';
import type { Scorer } from '../evaluation/scorer.js';
import type { Pace } from '../work.js';
import { type Matches, seek } from './matches.js';
import { FIELD_MASK, FIELD_SHIFT, ID_SHIFT, OCCURRENCES_MASK } from './postings.js';
import type { SegmentView } from './snapshot.js';

export class TermReader {
  /** By the field's position. */
  readonly #wordWeights: readonly number[];
  readonly #stemWeights: readonly number[];

  constructor(
    fields: readonly Field[],
    private readonly pace: Pace,
  ) {
    this.#wordWeights = fields.map((field) => (field.type === 'TEXT' ? wordWeightOf(field) : 0));
    this.#stemWeights = fields.map((field) => (field.type === 'TEXT' ? stemWeightOf(field) : 0));
  }

  /** The documents that have a term in the condition's fields. With `within`, the shorter list bounds the time. */
  read(
    view: SegmentView,
    term: number,
    condition: Term | Expansion,
    within: readonly number[] | undefined,
    scorer: Scorer | undefined,
  ): Matches {
    const { dictionary, lengths } = view.segment;
    const { space, fields } = condition;
    const entries = dictionary.postings.arrayOf(term);
    let at = dictionary.postings.startOf(term);
    const end = at + dictionary.postings.lengthOf(term);
    const isTag = space !== WORDS && space !== STEMS;
    const weights = space === STEMS ? this.#stemWeights : this.#wordWeights;
    const idf = scorer?.idf(space, condition.kind === 'term' ? condition.text : dictionary.textOf(term)) ?? 0;
    const ids: number[] = [];
    const scores: number[] = [];
    this.pace.spend(300 + 25 * Math.min(end - at, within?.length ?? end));
    for (let place = 0; at < end;) {
      const id = entries[at] >> ID_SHIFT;
      if (id >= view.count) break;
      if (within !== undefined) {
        place = seek(within, id, place, within.length);
        if (place === within.length) break;
        if (within[place] !== id) {
          at = seek(entries, within[place] << ID_SHIFT, at, end);
          continue;
        }
      }
      let frequency = 0;
      let isInFields = fields === undefined;
      for (; at < end && entries[at] >> ID_SHIFT === id; at++) {
        const position = (entries[at] >> FIELD_SHIFT) & FIELD_MASK;
        frequency += weights[position] * (entries[at] & OCCURRENCES_MASK);
        if (fields !== undefined && fields[position] === 1) isInFields = true;
      }
      if (!isInFields || (within === undefined && !view.isVisible(id))) continue;
      ids.push(id);
      if (scorer !== undefined) scores.push(scorer.score(idf, isTag ? 1 : frequency, lengths[id]));
    }
    return { ids, scores: scorer === undefined ? undefined : scores };
  }

  /** How many visible documents have the term, in any field. */
  count(view: SegmentView, term: number): number {
    const { postings } = view.segment.dictionary;
    const entries = postings.arrayOf(term);
    const start = postings.startOf(term);
    const end = start + postings.lengthOf(term);
    let count = 0;
    for (let at = start, previous = -1; at < end; at++) {
      const id = entries[at] >> ID_SHIFT;
      if (id !== previous && id < view.count && view.isVisible(id)) count++;
      previous = id;
    }
    this.pace.spend(300 + 5 * (end - start));
    return count;
  }
}
