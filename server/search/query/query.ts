/**
 * A parsed query. Its fields are resolved, its parameters substituted, its stop words dropped and its escapes removed.
 * Words and tags are binary strings, with their case folded as that of documents is.
 */

import type { GeoField, NumericField, TagField, TextField, VectorField } from '../definition/definition.js';

/** `red`, `red*`, `*red` or `*red*`. */
export interface Pattern {
  readonly match: 'whole' | 'prefix' | 'suffix' | 'infix';
  readonly text: string;
}

interface InText {
  /** The indexed fields in which to look. */
  readonly fields: readonly TextField[];
}

export interface VectorRange {
  readonly kind: 'vector range';
  readonly field: VectorField;
  readonly vector: Float32Array;
  readonly radius: number;
  /** Its place in `SearchRequest.distanceNames`, if the distance is reported. */
  readonly yields: number | undefined;
}

export type Query =
  | { readonly kind: 'all' }
  | { readonly kind: 'nothing' }
  | { readonly kind: 'and' | 'or'; readonly operands: readonly Query[] }
  | { readonly kind: 'not'; readonly operand: Query }
  | { readonly kind: 'tags'; readonly field: TagField; readonly anyOf: readonly Pattern[] }
  | {
      readonly kind: 'range';
      readonly field: NumericField;
      readonly min: number;
      readonly max: number;
      readonly excludesMin: boolean;
      readonly excludesMax: boolean;
    }
  | {
      readonly kind: 'radius';
      readonly field: GeoField;
      readonly longitude: number;
      readonly latitude: number;
      readonly radiusMeters: number;
    }
  /** Unless `isVerbatim`, a word also matches those with the same stem, in the fields that are stemmed. */
  | (InText & { readonly kind: 'word'; readonly word: string; readonly isVerbatim: boolean })
  | (InText & { readonly kind: 'phrase'; readonly words: readonly string[] })
  | (InText & { readonly kind: 'pattern'; readonly pattern: Pattern })
  | (InText & { readonly kind: 'fuzzy'; readonly word: string; readonly editsMax: number })
  | VectorRange;

/** `=>[KNN …]`: keeps the `count` nearest of the documents that match the query. */
export interface Nearest {
  readonly field: VectorField;
  readonly vector: Float32Array;
  readonly count: number;
  /** The place of its distance in `SearchRequest.distanceNames`. */
  readonly yields: number;
}
