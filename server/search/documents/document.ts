/** HOT PATH. Extracts the values of an index's fields from a key. RediSearch has the same rules for what is valid. */

import { binaryText, bytesOfText } from '../../../cluster/bytes/short-bytes.js';
import { LATITUDE_MAX, LONGITUDE_MAX, positionOf, scoreOf } from '../../datatypes/geo/geohash.js';
import { parseBound, parseDouble } from '../../datatypes/parse-double.js';
import type { Selected } from '../../types/searchable.js';
import type { Field, IndexDefinition, VectorField } from '../definition/definition.js';
import { foldCase } from '../definition/words.js';
import { DOCUMENT_BYTES_MAX, DOCUMENT_VALUES_MAX } from '../limits.js';
import type { StoredDocument } from './stored-document.js';
import { type Terms, tagsOf, wordsOf } from './terms.js';
import { normalize } from './vectors.js';

/** The values of one field. The lists that do not belong to its type are empty. */
export interface FieldValue {
  /** From the first value. Strings are binary. */
  readonly sortValue: number | string | undefined;
  /** `TAG` and `TEXT`: an item for each string. Empty for `NOINDEX`. */
  readonly terms: readonly Terms[];
  /** `NUMERIC`: the values. `GEO`: the longitude and the latitude of each value. Never NaN. */
  readonly numbers: readonly number[];
  /** Finite and normalized. */
  readonly vectors: readonly Float32Array[];
}

/** It does not refer to the memory of the stored value. */
export interface Document {
  readonly key: string;
  readonly version: number;
  readonly writtenAt: number;
  /** By `Field.position`. */
  readonly values: readonly FieldValue[];
}

/** A key with one invalid value is left out of the index. */
export class IndexingFailure {
  /** Binary string. It does not quote the value. */
  constructor(readonly reason: string) {}
}

const NONE: readonly never[] = [];
const MISSING: FieldValue = { sortValue: undefined, terms: NONE, numbers: NONE, vectors: NONE };
const TOO_LARGE = new IndexingFailure(
  `The indexed fields have more than ${DOCUMENT_BYTES_MAX} bytes or ${DOCUMENT_VALUES_MAX} values`,
);
const NUMBER_BYTES_MAX = 1024;
const PLACE_BYTES_MAX = 128;

export function documentOf(definition: IndexDefinition, stored: StoredDocument): Document | IndexingFailure {
  const values = new Array<FieldValue>(definition.fields.length);
  let bytes = 0;
  let count = 0;
  for (const field of definition.fields) {
    const items = itemsOf(field, stored.content.select(field.selector));
    count += items.length;
    if (count > DOCUMENT_VALUES_MAX) return TOO_LARGE;
    for (const item of items) bytes += bytesOf(item);
    if (bytes > DOCUMENT_BYTES_MAX) return TOO_LARGE;
    const value = fieldValueOf(definition, field, items);
    if (value === undefined) return new IndexingFailure(`Invalid ${field.type} value for field \`${field.name}\``);
    values[field.position] = value;
  }
  return { key: stored.key, version: stored.version, writtenAt: stored.writtenAt, values };
}

/** A field has several values if its path has several matches, or one that is an array but not a vector. */
function itemsOf(field: Field, matches: readonly Selected[]): readonly Selected[] {
  if (matches.length !== 1) return matches;
  const match = matches[0];
  if (typeof match === 'boolean' && field.type === 'TAG') return [bytesOfText(`${match}`)];
  if (!isList(match)) return matches;
  return field.type !== 'VECTOR' || isList(match[0]) ? match : matches;
}

function isList(selected: Selected): selected is readonly Selected[] {
  return Array.isArray(selected);
}

function isString(selected: Selected): selected is Buffer {
  return selected instanceof Uint8Array;
}

function bytesOf(item: Selected): number {
  if (isString(item)) return item.length;
  return isList(item) ? item.length * Float32Array.BYTES_PER_ELEMENT : 0;
}

/** Undefined if an item is invalid. Nulls are skipped. */
function fieldValueOf(definition: IndexDefinition, field: Field, all: readonly Selected[]): FieldValue | undefined {
  const items = all.length === 1 && all[0] !== null ? all : all.filter((item) => item !== null);
  if (items.length === 0) return MISSING;
  const { hasTypes } = definition.searchable;
  if (field.type === 'NUMERIC') return numbersOf(items, hasTypes);
  if (field.type === 'VECTOR') return vectorsOf(items, field, hasTypes);
  if (!items.every(isString)) return undefined;
  const texts = items.map((item) => binaryText(item));
  const sortValue = sortValueOf(texts[0], field);
  if (field.type === 'GEO') {
    const numbers: number[] = [];
    return texts.every((text) => addPlace(text, numbers))
      ? { sortValue, terms: NONE, numbers, vectors: NONE }
      : undefined;
  }
  if (!field.isIndexed) return { sortValue, terms: NONE, numbers: NONE, vectors: NONE };
  const terms = texts.map((text) => (field.type === 'TAG' ? tagsOf(text, field) : wordsOf(text, definition.stopWords)));
  return { sortValue, terms, numbers: NONE, vectors: NONE };
}

/** Redis folds the case only if the field is `SORTABLE`. Otherwise it sorts by the stored value. */
function sortValueOf(text: string, { isSortable, isUnnormalized }: Field): string {
  return !isSortable || isUnnormalized ? text : foldCase(text);
}

function numbersOf(items: readonly Selected[], hasTypes: boolean): FieldValue | undefined {
  const numbers = new Array<number>(items.length);
  for (let at = 0; at < items.length; at++) {
    const item = items[at];
    const number = !hasTypes && isString(item) && item.length <= NUMBER_BYTES_MAX ? parseDouble(item) : item;
    if (typeof number !== 'number' || Number.isNaN(number)) return undefined;
    numbers[at] = number;
  }
  return { sortValue: numbers[0], terms: NONE, numbers, vectors: NONE };
}

/** Parses `longitude,latitude`, and rounds it to a geohash as `GEOADD` does. Returns whether it is valid. */
function addPlace(text: string, numbers: number[]): boolean {
  const split = text.length > PLACE_BYTES_MAX ? -1 : text.search(/[ ,]/);
  if (split === -1) return false;
  const longitude = parseBound(bytesOfText(text.slice(0, split))) ?? Number.NaN;
  const latitude = parseBound(bytesOfText(text.slice(split + 1))) ?? Number.NaN;
  if (!(Math.abs(longitude) <= LONGITUDE_MAX && Math.abs(latitude) <= LATITUDE_MAX)) return false;
  const rounded = positionOf(scoreOf({ longitude, latitude }));
  numbers.push(rounded.longitude, rounded.latitude);
  return true;
}

function vectorsOf(items: readonly Selected[], field: VectorField, hasTypes: boolean): FieldValue | undefined {
  const vectors: Float32Array[] = [];
  for (const item of items) {
    const vector = hasTypes ? vectorOfList(item, field) : vectorOfBytes(item, field);
    if (vector === undefined) return undefined;
    for (let at = 0; at < vector.length; at++) if (!Number.isFinite(vector[at])) return undefined;
    vectors.push(normalize(vector, field.metric));
  }
  return { sortValue: undefined, terms: NONE, numbers: NONE, vectors };
}

function vectorOfList(item: Selected, { dimensions }: VectorField): Float32Array | undefined {
  if (!isList(item) || item.length !== dimensions) return undefined;
  const vector = new Float32Array(dimensions);
  for (let at = 0; at < dimensions; at++) {
    const component = item[at];
    vector[at] = typeof component === 'number' ? component : Number.NaN;
  }
  return vector;
}

function vectorOfBytes(item: Selected, { dimensions }: VectorField): Float32Array | undefined {
  if (!isString(item) || item.length !== dimensions * Float32Array.BYTES_PER_ELEMENT) return undefined;
  return new Float32Array(new Uint8Array(item).buffer);
}
