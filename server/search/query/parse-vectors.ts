/** Parses `KNN`, `VECTOR_RANGE`, and the attributes that follow a condition: `=>{$name: value; …}`. */

import { countOf, numberOf } from '../definition/argument-cursor.js';
import type { VectorField } from '../definition/definition.js';
import { RESULTS_MAX, VECTOR_CLAUSES_MAX } from '../limits.js';
import { excerpt, overLimit, SearchError } from '../search-error.js';
import type { Token } from './lexer.js';
import type { Nearest, Query } from './query.js';
import { errorAt, type QueryReader, unsupportedAt } from './query-reader.js';

const isPositive = (value: string): boolean => (numberOf(value) ?? 0) > 0;
const isFalse = (value: string): boolean => /^(?:false|0)$/i.test(value);

type Attributes = ReadonlyMap<string, (value: string) => boolean>;

/** The attributes that have no effect with these values. */
const NEUTRAL: Attributes = new Map([
  ['weight', (value) => numberOf(value) === 1],
  ['slop', (value) => value === '-1'],
  ['inorder', isFalse],
  ['phonetic', isFalse],
]);

/** They tune an approximate search, and every search is exact. */
const TUNING: Attributes = new Map([
  ...NEUTRAL,
  ['ef_runtime', isPositive],
  ['epsilon', isPositive],
  ['batch_size', isPositive],
  ['shard_k_ratio', isPositive],
  ['hybrid_policy', (value) => /^(?:batches|adhoc_bf)$/i.test(value)],
]);

/** `[KNN count @field $vector … AS name]`, and its attributes. */
export function parseNearest(reader: QueryReader): Nearest {
  reader.expect('[');
  expectWord(reader, 'KNN');
  const countToken = reader.peek();
  const count = countOf(reader.value());
  if (count === undefined) throw errorAt(countToken);
  if (count > RESULTS_MAX) throw overLimit('KNN', RESULTS_MAX, 'neighbors');
  const { field, vector } = parseVector(reader, reader.expect('field'));
  const names: string[] = [];
  while (!reader.accept(']')) {
    const attribute = reader.expect('word');
    if (/^(?:as|yield_distance_as)$/i.test(attribute.text)) names.push(reader.value());
    else checkAttribute(TUNING, attribute, reader.value());
    reader.countClause();
  }
  if (reader.accept('=>')) names.push(...parseAttributeList(reader, true));
  return { field, vector, count, yields: yieldDistance(reader, names.length > 0 ? names : [`__${field.name}_score`]) };
}

/** `[VECTOR_RANGE radius $vector]`. */
export function parseVectorRange(reader: QueryReader, name: Token): Query {
  reader.expect('[');
  const { text } = reader.peek();
  if (/^(?:within|contains|intersects|disjoint)$/i.test(text)) throw unsupportedAt(reader.peek(), 'a GEOSHAPE query');
  expectWord(reader, 'VECTOR_RANGE');
  const radius = reader.number();
  if (radius < 0) throw vectorError(`negative radius (${radius}) given in a range query`);
  const { field, vector } = parseVector(reader, name);
  reader.expect(']');
  return { kind: 'vector range', field, vector, radius, yields: undefined };
}

/** Applies the attributes after `=>` to the condition before it. */
export function parseAttributes(reader: QueryReader, query: Query | undefined): Query | undefined {
  const names = parseAttributeList(reader, query?.kind === 'vector range');
  if (query?.kind !== 'vector range' || names.length === 0) return query;
  if (query.yields !== undefined) names.unshift(reader.distanceNames[query.yields]);
  return { ...query, yields: yieldDistance(reader, names) };
}

/** Returns the names that the list gives to the distance. */
function parseAttributeList(reader: QueryReader, hasDistance: boolean): string[] {
  const names: string[] = [];
  reader.expect('{');
  while (!reader.accept('}')) {
    const attribute = reader.expect('parameter');
    reader.expect(':');
    if (hasDistance && attribute.text.toLowerCase() === 'yield_distance_as') names.push(reader.value());
    else checkAttribute(hasDistance ? TUNING : NEUTRAL, attribute, reader.value());
    if (!reader.isAt('}')) reader.expect(';');
    reader.countClause();
  }
  return names;
}

function checkAttribute(accepted: Attributes, attribute: Token, value: string): void {
  if (accepted.get(attribute.text.toLowerCase())?.(value) !== true)
    throw unsupportedAt(attribute, `the attribute ${excerpt(attribute.text)} ${excerpt(value)}`);
}

function yieldDistance({ definition, distanceNames }: QueryReader, [name, other]: readonly string[]): number {
  if (other !== undefined)
    throw new SearchError(
      `Distance field was specified twice for vector query: ${excerpt(name)} and ${excerpt(other)}`,
    );
  if (definition.fields.some((field) => field.name === name))
    throw new SearchError(`Property \`${excerpt(name)}\` already exists in schema`);
  if (distanceNames.includes(name)) throw new SearchError(`Property \`${excerpt(name)}\` specified more than once`);
  return distanceNames.push(name) - 1;
}

function expectWord(reader: QueryReader, keyword: string): void {
  const token = reader.expect('word');
  if (token.text.toUpperCase() !== keyword) throw errorAt(token);
}

function parseVector(reader: QueryReader, name: Token): { field: VectorField; vector: Float32Array } {
  const field = reader.field(name, 'VECTOR');
  if (field === undefined) throw errorAt(name);
  if (++reader.vectorClauses > VECTOR_CLAUSES_MAX) throw overLimit('a query', VECTOR_CLAUSES_MAX, 'vectors');
  const bytes = reader.parameter(reader.expect('parameter'));
  const vector = new Float32Array(field.dimensions);
  if (bytes.length !== vector.byteLength)
    throw vectorError(
      `query vector blob size (${bytes.length}) does not match index's expected size (${vector.byteLength}).`,
    );
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let at = 0; at < vector.length; at++) {
    vector[at] = view.getFloat32(at * vector.BYTES_PER_ELEMENT, true);
    if (!Number.isFinite(vector[at])) throw vectorError('query vector contains a value that is not finite');
  }
  return { field, vector };
}

function vectorError(problem: string): SearchError {
  return new SearchError(`Error parsing vector similarity query: ${problem}`);
}
