/** How search reads the values of a type as documents. */

import type { Element } from '../../cluster/versioning/collection.js';

/** Stands for an object, which no field can index. */
export const OBJECT = Symbol('object');

/** A string is a `Buffer`. A type without `hasTypes` has nothing else. */
export type Selected = Buffer | number | boolean | null | typeof OBJECT | readonly Selected[];

/** A parsed identifier. Only the type that made it knows what else it holds. */
export interface Selector {
  /** Binary string. If the type can have a row for each element, it is the name of an element. */
  readonly identifier: string;
}

/** The value of one key. It may refer to the memory of its elements. */
export interface Content {
  /** Every match, in the document's order. */
  select(selector: Selector): readonly Selected[];
  /** The value for `RETURN`. Undefined if nothing matches, and an error reply if it needs too much work. */
  text(selector: Selector): Buffer | string | undefined;
  /** The names and values of a search without `RETURN`. Names are binary strings. */
  whole(): readonly (readonly [string, Buffer])[];
  /** Frees what the other methods have parsed, which can be many times as large as the value. They still work. */
  release?(): void;
}

export interface Searchable {
  /** The word after `ON` in `FT.CREATE`. */
  readonly on: string;
  /** Whether numbers and vectors are typed values. Otherwise they are parsed from strings. */
  readonly hasTypes: boolean;
  /** Parses the name of a field, or a path. Returns the reason if it is invalid. */
  selector(identifier: string): Selector | string;
  /** Takes the live elements of a key, merged and without expired ones. Undefined if they are no value. */
  contentOf(elements: readonly Element[]): Content | undefined;
}
