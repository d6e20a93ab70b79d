/** An index, as `FT.CREATE` defines it. All names are binary strings. */

import type { CollectionType } from '../../../cluster/versioning/collection.js';
import type { Searchable, Selector } from '../../types/searchable.js';

interface FieldBase {
  /** Its place in `IndexDefinition.fields`. */
  readonly position: number;
  /** The field of a hash, or a JSON path. */
  readonly selector: Selector;
  /** The name in queries. */
  readonly name: string;
  readonly isSortable: boolean;
  /** `UNF`: the value is sorted as it is written, without folding its case. */
  readonly isUnnormalized: boolean;
  /** False for `NOINDEX`. Such a field can be sorted by, but matches nothing. */
  readonly isIndexed: boolean;
}

export interface TagField extends FieldBase {
  readonly type: 'TAG';
  /** One character. Empty if values are not split, which is the default for JSON. */
  readonly separator: string;
  readonly isCaseSensitive: boolean;
}

export interface TextField extends FieldBase {
  readonly type: 'TEXT';
  readonly weight: number;
  readonly isStemmed: boolean;
}

export interface NumericField extends FieldBase {
  readonly type: 'NUMERIC';
}

export interface GeoField extends FieldBase {
  readonly type: 'GEO';
}

export type Metric = 'COSINE' | 'L2' | 'IP';

export interface VectorField extends FieldBase {
  readonly type: 'VECTOR';
  /** Only `FT.INFO` reports it, because every search is exact. */
  readonly algorithm: 'FLAT' | 'HNSW';
  readonly dimensions: number;
  readonly metric: Metric;
  /** `M` and `EF_CONSTRUCTION`, which only `FT.INFO` reports. */
  readonly graph: { readonly m: number; readonly efConstruction: number } | undefined;
}

export type Field = TagField | TextField | NumericField | GeoField | VectorField;

export interface IndexDefinition {
  readonly name: string;
  /** The arguments of `FT.CREATE` from the name on. They are the stored form, which every node parses. */
  readonly args: readonly Buffer[];
  /** The type of the keys that it indexes. */
  readonly type: CollectionType;
  readonly searchable: Searchable;
  /** Never empty. The empty prefix covers every key. */
  readonly prefixes: readonly string[];
  /** In lower case. */
  readonly stopWords: ReadonlySet<string>;
  /** Whether `STOPWORDS` was given. */
  readonly hasOwnStopWords: boolean;
  readonly fields: readonly Field[];
}

export function covers({ prefixes }: IndexDefinition, key: string): boolean {
  return prefixes.some((prefix) => key.startsWith(prefix));
}
