/** HOT PATH. Okapi BM25, as RediSearch's default scorer `BM25STD` computes it, partly in single precision. */

import type { Query } from '../query/query.js';
import type { SearchRequest } from '../query/request.js';
import type { Statistics } from './hits.js';
import { nameOf } from './plan.js';

const { fround } = Math;
const K1 = fround(1.2);
const B = 0.75;
/** `*` scores as a term with this inverse document frequency, which every document has once. */
export const IDF_OF_ALL = 1;

/** The statistics may be older than the documents. Scores are finite and not negative all the same. */
export class Scorer {
  readonly #averageLength: number;

  constructor(private readonly statistics: Statistics) {
    this.#averageLength = statistics.documents === 0 ? 0 : statistics.length / statistics.documents;
  }

  /** The inverse document frequency. As in RediSearch, it covers all text fields, whichever the query names. */
  idf(space: number, text: string): number {
    const having = this.statistics.frequencies.get(nameOf(space, text)) ?? 0;
    const lacking = Math.max(0, this.statistics.documents - having);
    return Math.log(fround(1 + fround(fround(fround(lacking) + 0.5) / fround(fround(having) + 0.5))));
  }

  /** Without any text, RediSearch divides 0 by 0. Here every document then has the average length. */
  score(idf: number, frequency: number, length: number): number {
    const scaled = this.#averageLength === 0 ? B : fround(B * fround(length)) / this.#averageLength;
    return (idf * frequency * fround(K1 + 1)) / (frequency + K1 * (1 - B + scaled));
  }
}

/** Undefined if scores cannot change the reply. They are then 0. */
export function scorerOf(request: SearchRequest, statistics: Statistics): Scorer | undefined {
  return isScored(request) ? new Scorer(statistics) : undefined;
}

export function isScored({ definition, query, nearest, order, limit, withScores }: SearchRequest): boolean {
  if (limit === 0 || (order.by !== 'score' && !withScores)) return false;
  if (nearest !== undefined && query.kind === 'all') return false;
  const variation = variationOf(query);
  if (variation === ZERO) return false;
  return withScores || variation === VARIED || definition.fields.some((field) => field.type === 'TEXT');
}

const ZERO = 0;
/** All matches of one length have the same score. */
const BY_LENGTH = 1;
const VARIED = 2;

function variationOf(query: Query): number {
  switch (query.kind) {
    case 'nothing':
    case 'not':
    case 'range':
    case 'radius':
    case 'vector range':
      return ZERO;
    case 'all':
      return BY_LENGTH;
    case 'tags':
      return query.anyOf.length === 1 && query.anyOf[0].match === 'whole' ? BY_LENGTH : VARIED;
    case 'and':
      return query.operands.reduce((most, operand) => Math.max(most, variationOf(operand)), ZERO);
    case 'or':
      return query.operands.every((operand) => variationOf(operand) === ZERO) ? ZERO : VARIED;
    default:
      return VARIED;
  }
}
