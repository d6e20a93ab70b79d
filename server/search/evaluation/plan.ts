/** Reduces a query to the few conditions that the evaluator and the index implement. */

import type { IndexDefinition, TextField, VectorField } from '../definition/definition.js';
import { stemOf } from '../documents/terms.js';
import { normalize } from '../documents/vectors.js';
import type { Query } from '../query/query.js';
import type { SearchRequest } from '../query/request.js';
import { fuzzyTest, patternTest, type TermTest } from './value-tests.js';

/** A term belongs to a space. That of a tag is its field's position. All text fields share these two. */
export const WORDS = -1;
export const STEMS = -2;

/** Has 1 at the position of each field in which to look. Undefined for tags. */
type FieldSet = Uint8Array | undefined;

export interface Term {
  readonly kind: 'term';
  readonly space: number;
  readonly text: string;
  readonly fields: FieldSet;
}

/** Any term that passes the test. It scores as the best of them. */
export interface Expansion {
  readonly kind: 'expansion';
  readonly space: number;
  readonly test: TermTest;
  readonly fields: FieldSet;
}

/** Words that follow each other in one string, apart from stop words. It scores as their sum. */
export interface Phrase {
  readonly kind: 'phrase';
  readonly operands: readonly Term[];
  readonly fields: readonly TextField[];
}

export interface Near {
  readonly kind: 'near';
  readonly field: VectorField;
  /** Normalized. */
  readonly vector: Float32Array;
  readonly radius: number;
}

/** `and` and `or` score as the sum of their matching operands. `not`, ranges, places and vectors score 0. */
export type Condition =
  | Extract<Query, { kind: 'all' | 'nothing' | 'range' | 'radius' }>
  | { readonly kind: 'and'; readonly operands: readonly Condition[] }
  /** Unions form a balanced tree, so that the index merges long ones quickly, and sums in the evaluator's order. */
  | { readonly kind: 'or'; readonly operands: readonly [Condition, Condition] }
  | { readonly kind: 'not'; readonly operand: Condition }
  | Term
  | Expansion
  | Phrase
  | Near;

const NOTHING: Condition = { kind: 'nothing' };

export class Plan {
  readonly condition: Condition;
  /** By their place in `distanceNames`. A document reports a distance if it is within the radius. */
  readonly distances: (Near | undefined)[];
  readonly #definition: IndexDefinition;
  readonly #fieldSets = new Map<readonly TextField[], { readonly all: FieldSet; readonly stemmed: FieldSet }>();

  constructor({ definition, query, nearest, distanceNames }: SearchRequest) {
    this.#definition = definition;
    this.distances = distanceNames.map(() => undefined);
    this.condition = this.#conditionOf(query);
    if (nearest !== undefined) this.#near({ ...nearest, radius: Number.POSITIVE_INFINITY });
  }

  #conditionOf(query: Query): Condition {
    if ('field' in query && !query.field.isIndexed) return NOTHING;
    switch (query.kind) {
      case 'and': {
        const operands = query.operands.map((operand) => this.#conditionOf(operand));
        // Vectors are compared last, when the fewest candidates remain.
        return {
          kind: 'and',
          operands: operands.sort((a, b) => Number(a.kind === 'near') - Number(b.kind === 'near')),
        };
      }
      case 'or':
        return unionOf(query.operands.map((operand) => this.#conditionOf(operand)));
      case 'not':
        return { kind: 'not', operand: this.#conditionOf(query.operand) };
      case 'tags': {
        const space = query.field.position;
        return unionOf(
          query.anyOf.map((tag) =>
            tag.match === 'whole'
              ? termOf(space, tag.text, undefined)
              : expansionOf(space, patternTest(tag), undefined),
          ),
        );
      }
      case 'word':
        return this.#word(query.word, query.fields, query.isVerbatim);
      case 'phrase': {
        const { all } = this.#setsOf(query.fields);
        return { kind: 'phrase', operands: query.words.map((word) => termOf(WORDS, word, all)), fields: query.fields };
      }
      case 'pattern':
        return expansionOf(WORDS, patternTest(query.pattern), this.#setsOf(query.fields).all);
      case 'fuzzy':
        return expansionOf(WORDS, fuzzyTest(query.word, query.editsMax), this.#setsOf(query.fields).all);
      case 'vector range':
        return this.#near(query);
      default:
        return query;
    }
  }

  /** `running` looks for itself, for words with the stem `run`, and for `run`, which is not indexed as its own stem. */
  #word(word: string, fields: readonly TextField[], isVerbatim: boolean): Condition {
    const { all, stemmed } = this.#setsOf(fields);
    const itself = termOf(WORDS, word, all);
    if (isVerbatim || stemmed === undefined) return itself;
    const stem = stemOf(word);
    const terms = [itself, termOf(STEMS, stem, stemmed)];
    return unionOf(stem === word ? terms : [...terms, termOf(WORDS, stem, stemmed)]);
  }

  #near({ field, vector, radius, yields }: Omit<Near, 'kind'> & { readonly yields: number | undefined }): Near {
    const normalized = normalize(vector.slice(), field.metric);
    const near: Near = { kind: 'near', field, vector: normalized, radius: Math.fround(radius) };
    if (yields !== undefined) this.distances[yields] = near;
    return near;
  }

  /** `stemmed` is undefined if no field is. */
  #setsOf(fields: readonly TextField[]): { readonly all: FieldSet; readonly stemmed: FieldSet } {
    const setOf = (members: readonly TextField[]) => {
      const set = new Uint8Array(this.#definition.fields.length);
      for (const { position } of members) set[position] = 1;
      return set;
    };
    const sets = this.#fieldSets.get(fields) ?? {
      all: setOf(fields),
      stemmed: fields.some(isStemmed) ? setOf(fields.filter(isStemmed)) : undefined,
    };
    this.#fieldSets.set(fields, sets);
    return sets;
  }
}

function isStemmed(field: TextField): boolean {
  return field.isStemmed;
}

function termOf(space: number, text: string, fields: FieldSet): Term {
  return { kind: 'term', space, text, fields };
}

function expansionOf(space: number, test: TermTest, fields: FieldSet): Expansion {
  return { kind: 'expansion', space, test, fields };
}

function unionOf(operands: readonly Condition[], start = 0, end = operands.length): Condition {
  if (end - start <= 1) return operands[start] ?? NOTHING;
  const middle = Math.ceil((start + end) / 2);
  return { kind: 'or', operands: [unionOf(operands, start, middle), unionOf(operands, middle, end)] };
}

/** The conditions whose terms add to a score. */
export function scoredTermsOf(condition: Condition, found: (Term | Expansion)[] = []): (Term | Expansion)[] {
  if (condition.kind === 'term' || condition.kind === 'expansion') found.push(condition);
  else if ('operands' in condition) for (const operand of condition.operands) scoredTermsOf(operand, found);
  return found;
}

/** The name of a term in `Statistics.frequencies`. */
export function nameOf(space: number, text: string): string {
  return `${space}:${text}`;
}
