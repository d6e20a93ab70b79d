/** The parsed arguments of `FT.SEARCH`. Names are binary strings. */

import type { Selector } from '../../types/searchable.js';
import type { Field, IndexDefinition } from '../definition/definition.js';
import type { Nearest, Query } from './query.js';

export type Order =
  /** Highest first. */
  | { readonly by: 'score' }
  | { readonly by: 'field'; readonly field: Field; readonly isDescending: boolean }
  | { readonly by: 'distance'; readonly yields: number; readonly isDescending: boolean };

/** An item of `RETURN`: a part of the document, or the distance at a place in `SearchRequest.distanceNames`. */
export type Returned =
  { readonly name: string; readonly selector: Selector } | { readonly name: string; readonly yields: number };

export interface SearchRequest {
  readonly definition: IndexDefinition;
  /** The arguments from the query on. Other nodes receive these, and parse them again. */
  readonly args: readonly Buffer[];
  readonly query: Query;
  readonly nearest: Nearest | undefined;
  /** The names of the distances that the query yields. */
  readonly distanceNames: readonly string[];
  readonly order: Order;
  readonly offset: number;
  readonly limit: number;
  /** Undefined: the whole document. Empty: `NOCONTENT`. */
  readonly returned: readonly Returned[] | undefined;
  readonly withScores: boolean;
  /** `TIMEOUT`, which can only shorten the server's limit. */
  readonly timeoutMs: number | undefined;
}
