/** The terms of one document, for the evaluator. */

import type { IndexDefinition } from '../definition/definition.js';
import type { Document } from '../documents/document.js';
import { indexedStemOf, stemWeightOf, wordWeightOf } from '../documents/terms.js';
import type { Pace, Work } from '../work.js';
import { nameOf, STEMS, WORDS } from './plan.js';

export interface Occurrences {
  readonly space: number;
  readonly text: string;
  /** The sum of the weights, in all fields. It is 1 for a tag. */
  readonly frequency: number;
  /** The positions of the fields that have the term. */
  readonly fields: readonly number[];
}

export interface Analysis {
  readonly document: Document;
  /** The sum of the weights of its words. */
  readonly length: number;
  /** By `nameOf`. */
  readonly terms: ReadonlyMap<string, Occurrences>;
  /** For each field, the terms of each string in their order. */
  readonly sequences: readonly (readonly (readonly string[])[])[];
}

export function* analyze(definition: IndexDefinition, document: Document, pace: Pace): Work<Analysis> {
  const terms = new Map<string, Occurrences>();
  const add = (space: number, text: string, position: number, weight: number) => {
    const name = nameOf(space, text);
    const { frequency = 0, fields = [] } = terms.get(name) ?? {};
    terms.set(name, {
      space,
      text,
      frequency: space === position ? 1 : frequency + weight,
      fields: fields.at(-1) === position ? fields : [...fields, position],
    });
  };
  const sequences: string[][][] = definition.fields.map(() => []);
  let length = 0;
  for (const field of definition.fields) {
    const { position } = field;
    for (const string of document.values[position].terms) {
      const sequence: string[] = [];
      sequences[position].push(sequence);
      for (const text of string) {
        if (pace.isDue(1000 + 20 * text.length)) yield;
        if (text === '') continue;
        sequence.push(text);
        if (field.type !== 'TEXT') {
          add(position, text, position, 1);
          continue;
        }
        length += wordWeightOf(field);
        add(WORDS, text, position, wordWeightOf(field));
        const stem = field.isStemmed ? indexedStemOf(text) : undefined;
        if (stem !== undefined) add(STEMS, stem, position, stemWeightOf(field));
      }
    }
  }
  if (pace.isDue(500 + 50 * definition.fields.length)) yield;
  return { document, length, terms, sequences };
}
