/** HOT PATH. Finds and scores the matches in one segment, one condition at a time. */

import type { Condition, Expansion, Near, Phrase } from '../evaluation/plan.js';
import { IDF_OF_ALL, type Scorer } from '../evaluation/scorer.js';
import type { Pace, Work } from '../work.js';
import { NOT_FOUND } from './hash-table.js';
import { type Matches, NO_MATCHES, summed, union, without } from './matches.js';
import { scanNumbers } from './number-scan.js';
import type { SegmentView } from './snapshot.js';
import type { TermReader } from './term-reader.js';

/** The visible documents that are still of interest. Undefined stands for all. */
type Candidates = readonly number[] | undefined;

/** Estimates for each document of a list that is built or merged, and for a condition itself. */
const ID_NS = 15;
const CONDITION_NS = 200;
/** How many words of a long text are compared with a phrase before a look at the pace. */
const PHRASE_COMPARISONS = 20_000;

export class Selection {
  #visibleIds: readonly number[] | undefined;

  constructor(
    private readonly view: SegmentView,
    private readonly reader: TermReader,
    private readonly pace: Pace,
  ) {}

  /** Without a scorer, the matches have no scores. */
  *select(condition: Condition, within: Candidates, scorer: Scorer | undefined): Work<Matches> {
    if (this.pace.isDue(CONDITION_NS)) yield;
    switch (condition.kind) {
      case 'all':
        return this.#all(within, scorer);
      case 'nothing':
        return NO_MATCHES;
      case 'and':
        return yield* this.#intersection(condition.operands, within, scorer);
      case 'or': {
        const left = yield* this.select(condition.operands[0], within, scorer);
        const right = yield* this.select(condition.operands[1], within, scorer);
        if (this.pace.isDue(ID_NS * (left.ids.length + right.ids.length))) yield;
        return union(left, right, 'sum');
      }
      case 'not': {
        const { ids } = yield* this.select(condition.operand, within, undefined);
        if (this.pace.isDue(ID_NS * this.#idsOf(within).length)) yield;
        return without(this.#idsOf(within), ids);
      }
      case 'term': {
        const term = this.view.segment.dictionary.find(condition.space, condition.text);
        this.pace.spend(2 * condition.text.length);
        return term === NOT_FOUND ? NO_MATCHES : this.reader.read(this.view, term, condition, within, scorer);
      }
      case 'expansion':
        return yield* this.#expansion(condition, within, scorer);
      case 'phrase':
        return yield* this.#phrase(condition, within, scorer);
      case 'range':
      case 'radius':
        return { ids: yield* scanNumbers(this.view, condition, within, this.pace), scores: undefined };
      case 'near':
        return yield* this.#near(condition, within);
    }
  }

  #idsOf(within: Candidates): readonly number[] {
    if (within !== undefined) return within;
    if (this.#visibleIds === undefined) this.pace.spend(ID_NS * this.view.count);
    this.#visibleIds ??= this.view.visibleIds();
    return this.#visibleIds;
  }

  #all(within: Candidates, scorer: Scorer | undefined): Matches {
    const ids = this.#idsOf(within);
    if (scorer === undefined) return { ids, scores: undefined };
    const { lengths } = this.view.segment;
    const scores: number[] = [];
    for (const id of ids) scores.push(scorer.score(IDF_OF_ALL, 1, lengths[id]));
    this.pace.spend(ID_NS * ids.length);
    return { ids, scores };
  }

  /** The rarest operand chooses the candidates. The scores are added in the operands' order all the same. */
  *#intersection(operands: readonly Condition[], within: Candidates, scorer: Scorer | undefined): Work<Matches> {
    if (operands.length === 0) return { ids: this.#idsOf(within), scores: undefined };
    const estimates = operands.map((operand) => this.#estimate(operand));
    const rarest = estimates.indexOf(Math.min(...estimates));
    const first = yield* this.select(operands[rarest], within, scorer);
    let sum: Matches = { ids: first.ids, scores: undefined };
    for (let at = 0; at < operands.length && sum.ids.length > 0; at++) {
      const next = at === rarest ? first : yield* this.select(operands[at], sum.ids, scorer);
      if (this.pace.isDue(ID_NS * sum.ids.length)) yield;
      sum = summed(at === rarest ? sum.ids : next.ids, sum, next);
    }
    return sum;
  }

  /** At most this many documents match. It is above the segment's count for conditions that are costly to start with. */
  #estimate(condition: Condition): number {
    const { dictionary, count } = this.view.segment;
    this.pace.spend(CONDITION_NS);
    switch (condition.kind) {
      case 'nothing':
        return 0;
      case 'term': {
        const term = dictionary.find(condition.space, condition.text);
        return term === NOT_FOUND ? 0 : Math.min(count, dictionary.postings.lengthOf(term));
      }
      case 'and':
      case 'phrase':
        return Math.min(...condition.operands.map((operand) => this.#estimate(operand)));
      case 'or':
        return this.#estimate(condition.operands[0]) + this.#estimate(condition.operands[1]);
      case 'near':
        return Number.POSITIVE_INFINITY;
      default:
        return count + 1;
    }
  }

  *#expansion(expansion: Expansion, within: Candidates, scorer: Scorer | undefined): Work<Matches> {
    const terms = yield* this.view.segment.dictionary.expand(expansion, this.pace);
    // As in a merge sort, each list is merged with one that covers as many terms.
    const stack: Matches[] = [];
    for (let read = 1; read <= terms.length; read++) {
      let merged = this.reader.read(this.view, terms[read - 1], expansion, within, scorer);
      for (let bits = read; stack.length > 0 && (bits % 2 === 0 || read === terms.length); bits >>= 1) {
        merged = union(stack.pop() ?? NO_MATCHES, merged, 'max');
        if (this.pace.isDue(CONDITION_NS + ID_NS * merged.ids.length)) yield;
      }
      stack.push(merged);
    }
    return stack.pop() ?? NO_MATCHES;
  }

  *#phrase({ operands, fields }: Phrase, within: Candidates, scorer: Scorer | undefined): Work<Matches> {
    const { dictionary, terms } = this.view.segment;
    const having = yield* this.#intersection(operands, within, scorer);
    if (having.ids.length === 0) return NO_MATCHES;
    const words = operands.map(({ space, text }) => dictionary.find(space, text));
    const ids: number[] = [];
    const startsMax = Math.ceil(PHRASE_COMPARISONS / words.length);
    for (const id of having.ids) {
      let isFound = false;
      for (const { position } of fields) {
        const column = terms[position];
        const end = column.endOf(id) - words.length;
        for (let start = column.startOf(id); start < end && !isFound; start += startsMax) {
          const stop = Math.min(end, start + startsMax);
          isFound = hasSequence(column.values, words, start, stop);
          if (this.pace.isDue(100 + 2 * (stop - start) * words.length)) yield;
        }
      }
      if (isFound) ids.push(id);
      if (this.pace.isDue(ID_NS * fields.length)) yield;
    }
    return summed(ids, having, NO_MATCHES);
  }

  *#near(near: Near, within: Candidates): Work<Matches> {
    const column = this.view.segment.vectors[near.field.position];
    const ids: number[] = [];
    for (const id of this.#idsOf(within)) {
      if (!Number.isNaN(column.distance(id, near))) ids.push(id);
      if (this.pace.isDue(column.distanceNs(id))) yield;
    }
    return { ids, scores: undefined };
  }
}

/** Whether `words` begin at a place from `start` to before `stop`. */
function hasSequence(terms: Int32Array, words: readonly number[], start: number, stop: number): boolean {
  for (let at = start; at < stop; at++) {
    let equal = 0;
    while (equal < words.length && terms[at + equal] === words[equal]) equal++;
    if (equal === words.length) return true;
  }
  return false;
}
