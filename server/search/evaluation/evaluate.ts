/** Evaluates a query one document at a time. This defines what a search returns: the index must agree bit for bit. */

import type { Document } from '../documents/document.js';
import { vectorDistance } from '../documents/vectors.js';
import type { SearchRequest } from '../query/request.js';
import { Pace, type Work } from '../work.js';
import { type Analysis, analyze, type Occurrences } from './analysis.js';
import { Best } from './best.js';
import type { Hit, Hits, Statistics } from './hits.js';
import { rankingOf } from './order.js';
import { type Condition, type Expansion, type Near, nameOf, type Phrase, Plan, type Term } from './plan.js';
import { IDF_OF_ALL, type Scorer, scorerOf } from './scorer.js';
import { isInRadius, isInRange, testNs } from './value-tests.js';

/** Returns the number of matches, and the best `count` of them. */
export function* evaluate(
  request: SearchRequest,
  documents: Iterable<Document>,
  statistics: Statistics,
  count: number,
): Work<Hits> {
  const { definition, nearest, order } = request;
  const pace = new Pace();
  const plan = new Plan(request);
  const scorer = scorerOf(request, statistics);
  const best = new Best<Hit>(count, rankingOf(request).compareHits, pace);
  let total = 0;
  for (const document of documents) {
    const { key, version, writtenAt, values } = document;
    const evaluation = new Evaluation(yield* analyze(definition, document, pace), scorer, pace);
    const score = yield* evaluation.score(plan.condition);
    if (score === undefined) continue;
    if (nearest !== undefined && values[nearest.field.position].vectors.length === 0) continue;
    total++;
    const distances: number[] = [];
    for (const near of plan.distances)
      distances.push(near === undefined ? Number.NaN : yield* evaluation.distance(near));
    const sortValue = order.by === 'field' ? values[order.field.position].sortValue : undefined;
    best.offer({ key, version, writtenAt, score, sortValue, distances });
  }
  return { total, best: yield* best.drain() };
}

/** Undefined if the document does not match. */
type Score = number | undefined;

class Evaluation {
  constructor(
    private readonly analysis: Analysis,
    private readonly scorer: Scorer | undefined,
    private readonly pace: Pace,
  ) {}

  *score(condition: Condition): Work<Score> {
    if (this.pace.isDue(300)) yield;
    switch (condition.kind) {
      case 'all':
        return this.scorer?.score(IDF_OF_ALL, 1, this.analysis.length) ?? 0;
      case 'nothing':
        return undefined;
      case 'and':
        return yield* this.#sum(condition.operands);
      case 'or': {
        const left = yield* this.score(condition.operands[0]);
        const right = yield* this.score(condition.operands[1]);
        return left === undefined ? right : left + (right ?? 0);
      }
      case 'not':
        return unscored((yield* this.score(condition.operand)) === undefined);
      case 'term':
        return this.#scoreOf(condition, this.analysis.terms.get(nameOf(condition.space, condition.text)));
      case 'expansion':
        return yield* this.#bestTerm(condition);
      case 'phrase':
        return (yield* this.#hasPhrase(condition)) ? yield* this.#sum(condition.operands) : undefined;
      case 'range':
        return unscored(this.#numbers(condition.field.position).some((value) => isInRange(condition, value)));
      case 'radius': {
        const numbers = this.#numbers(condition.field.position);
        return unscored(numbers.some((value, at) => at % 2 === 0 && isInRadius(condition, value, numbers[at + 1])));
      }
      case 'near':
        return unscored(!Number.isNaN(yield* this.distance(condition)));
    }
  }

  /** The distance of the document's nearest vector. NaN if it has none within the radius. */
  *distance({ field, vector, radius }: Near): Work<number> {
    const { vectors } = this.analysis.document.values[field.position];
    let least = Number.POSITIVE_INFINITY;
    for (const own of vectors) {
      least = Math.min(least, vectorDistance(vector, own, field.metric));
      if (this.pace.isDue(200 + 4 * own.length)) yield;
    }
    return vectors.length > 0 && least <= radius ? least : Number.NaN;
  }

  *#sum(operands: readonly Condition[]): Work<Score> {
    let sum = 0;
    for (const operand of operands) {
      const score = yield* this.score(operand);
      if (score === undefined) return undefined;
      sum += score;
    }
    return sum;
  }

  #scoreOf({ fields }: Term | Expansion, found: Occurrences | undefined): Score {
    if (found === undefined || !found.fields.some((position) => fields?.[position] !== 0)) return undefined;
    return this.scorer?.score(this.scorer.idf(found.space, found.text), found.frequency, this.analysis.length) ?? 0;
  }

  *#bestTerm(expansion: Expansion): Work<Score> {
    let best: Score;
    for (const term of this.analysis.terms.values()) {
      if (this.pace.isDue(testNs(expansion.test, term.text.length))) yield;
      if (term.space !== expansion.space || !expansion.test.passes(term.text)) continue;
      const score = this.#scoreOf(expansion, term);
      if (score !== undefined) best = Math.max(best ?? 0, score);
    }
    return best;
  }

  *#hasPhrase({ operands, fields }: Phrase): Work<boolean> {
    for (const { position } of fields) {
      for (const words of this.analysis.sequences[position]) {
        for (let start = 0; start < words.length; start++) {
          if (operands.every(({ text }, at) => words[start + at] === text)) return true;
          if (this.pace.isDue(10 * operands.length)) yield;
        }
      }
    }
    return false;
  }

  #numbers(position: number): readonly number[] {
    const { numbers } = this.analysis.document.values[position];
    this.pace.spend(50 * numbers.length);
    return numbers;
  }
}

function unscored(matches: boolean): Score {
  return matches ? 0 : undefined;
}
