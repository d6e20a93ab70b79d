/** Parses one field of a `SCHEMA`. */

import type { Searchable } from '../../types/searchable.js';
import { DIMENSIONS_MAX } from '../limits.js';
import { excerpt, overLimit, SearchError, unsupported } from '../search-error.js';
import { ArgumentCursor, badArguments } from './argument-cursor.js';
import type { Field, Metric, VectorField } from './definition.js';

const METRICS: readonly Metric[] = ['COSINE', 'L2', 'IP'];
const TYPES = ['TAG', 'TEXT', 'NUMERIC', 'GEO', 'VECTOR'];
const UNSUPPORTED_OPTIONS = ['PHONETIC', 'INDEXEMPTY', 'INDEXMISSING'];
const OPTIONS_WITH_VALUE = ['WEIGHT', 'SEPARATOR', 'PHONETIC'];
/** They tune an approximate index, so they change nothing here. */
const TUNING = ['INITIAL_CAP', 'BLOCK_SIZE', 'EF_RUNTIME', 'EPSILON'];
const VECTOR_ARGUMENTS_MAX = 64;
/** RediSearch's defaults. */
const GRAPH = { m: 16, efConstruction: 200 };

export function parseField(cursor: ArgumentCursor, searchable: Searchable, position: number): Field {
  const identifier = cursor.name('SCHEMA');
  const name = cursor.accept('AS') ? cursor.name('AS') : identifier;
  if (cursor.left === 0) throw new SearchError(`Field \`${excerpt(name)}\` does not have a type`);
  const type = cursor.word('SCHEMA');
  if (type === 'GEOSHAPE') throw unsupported('GEOSHAPE');
  if (!TYPES.includes(type)) throw new SearchError(`Invalid field type for field \`${excerpt(name)}\``);
  const selector = searchable.selector(identifier);
  if (typeof selector === 'string') throw new SearchError(`Invalid path in field \`${excerpt(name)}\`: ${selector}`);

  const vector = type === 'VECTOR' ? parseVector(cursor) : undefined;
  const { flags, weight, separator = searchable.hasTypes ? '' : ',' } = parseOptions(cursor, type);
  const isSortable = flags.has('SORTABLE');
  const isCaseSensitive = flags.has('CASESENSITIVE');
  // RediSearch implies `UNF` in these cases, and `FT.INFO` reports it.
  const isUnnormalized =
    isSortable && (flags.has('UNF') || type === 'NUMERIC' || isCaseSensitive || searchable.hasTypes);
  const base = { position, selector, name, isSortable, isUnnormalized, isIndexed: !flags.has('NOINDEX') };
  if (vector !== undefined) return { ...base, type: 'VECTOR', ...vector };
  if (type === 'TAG') return { ...base, type, separator, isCaseSensitive };
  if (type === 'TEXT') return { ...base, type, weight, isStemmed: !flags.has('NOSTEM') };
  return type === 'GEO' ? { ...base, type } : { ...base, type: 'NUMERIC' };
}

interface Options {
  readonly flags: Set<string>;
  weight: number;
  separator?: string;
}

/** `WITHSUFFIXTRIE` only speeds up RediSearch. */
const FLAGS: Readonly<Record<string, readonly string[]>> = {
  TAG: ['SORTABLE', 'NOINDEX', 'CASESENSITIVE', 'WITHSUFFIXTRIE'],
  TEXT: ['SORTABLE', 'NOINDEX', 'NOSTEM', 'WITHSUFFIXTRIE'],
  NUMERIC: ['SORTABLE', 'NOINDEX'],
  GEO: ['SORTABLE', 'NOINDEX'],
  VECTOR: [],
};

/** Any other word begins the next field. So does the name of an option before a type, as in `weight NUMERIC`. */
function parseOptions(cursor: ArgumentCursor, type: string): Options {
  const options: Options = { flags: new Set(), weight: 1 };
  for (;;) {
    const { keyword } = cursor;
    if (OPTIONS_WITH_VALUE.includes(keyword) && ['AS', ...TYPES].includes(cursor.keywordAt(1))) return options;
    if (UNSUPPORTED_OPTIONS.includes(keyword)) throw unsupported(keyword);
    if (FLAGS[type].includes(keyword)) {
      options.flags.add(cursor.word(keyword));
      if (keyword === 'SORTABLE' && cursor.accept('UNF')) options.flags.add('UNF');
    } else if (type === 'TEXT' && cursor.accept('WEIGHT')) options.weight = cursor.number('weight');
    else if (type === 'TAG' && cursor.accept('SEPARATOR')) options.separator = parseSeparator(cursor);
    else return options;
  }
}

function parseSeparator(cursor: ArgumentCursor): string {
  const separator = cursor.text('SEPARATOR');
  if (separator.length === 1) return separator;
  throw new SearchError(`Tag separator must be a single character. Got \`${excerpt(separator)}\``);
}

function parseVector(outer: ArgumentCursor): Pick<VectorField, 'algorithm' | 'dimensions' | 'metric' | 'graph'> {
  const algorithm = outer.word('vector similarity algorithm');
  if (algorithm !== 'FLAT' && algorithm !== 'HNSW')
    throw unsupported(`the vector algorithm ${algorithm}`, 'use FLAT or HNSW');
  const cursor = new ArgumentCursor(outer.list('vector similarity number of parameters', VECTOR_ARGUMENTS_MAX));
  const graph = { ...GRAPH };
  let hasType = false;
  let dimensions: number | undefined;
  let metric: Metric | undefined;
  while (cursor.left > 0) {
    const attribute = cursor.word('VECTOR');
    const option = `vector similarity ${algorithm} index \`${attribute}\``;
    if (attribute === 'TYPE') {
      cursor.only('the vector type', 'FLOAT32');
      hasType = true;
    } else if (attribute === 'DIM') dimensions = parseDimensions(cursor, option);
    else if (attribute === 'DISTANCE_METRIC') metric = parseMetric(cursor, option);
    else if (attribute === 'M') graph.m = parseGraphSize(cursor, option);
    else if (attribute === 'EF_CONSTRUCTION') graph.efConstruction = parseGraphSize(cursor, option);
    else if (TUNING.includes(attribute)) cursor.number(option);
    else throw unsupported(`the vector attribute ${attribute}`);
  }
  if (hasType && dimensions !== undefined && metric !== undefined)
    return { algorithm, dimensions, metric, graph: algorithm === 'HNSW' ? graph : undefined };
  const missing = hasType ? (dimensions === undefined ? 'DIM' : 'DISTANCE_METRIC') : 'TYPE';
  throw new SearchError(
    `Missing mandatory parameter: cannot create ${algorithm} index without specifying ${missing} argument`,
  );
}

function parseDimensions(cursor: ArgumentCursor, option: string): number {
  const dimensions = cursor.count(option);
  if (dimensions === 0) throw badArguments(option, 'Value is outside acceptable bounds');
  if (dimensions > DIMENSIONS_MAX) throw overLimit('a vector', DIMENSIONS_MAX, 'dimensions');
  return dimensions;
}

function parseGraphSize(cursor: ArgumentCursor, option: string): number {
  const size = cursor.count(option);
  if (!Number.isSafeInteger(size)) throw badArguments(option, 'Value is outside acceptable bounds');
  return size;
}

function parseMetric(cursor: ArgumentCursor, option: string): Metric {
  const word = cursor.word(option);
  const metric = METRICS.find((each) => each === word);
  if (metric === undefined) throw badArguments(option, 'Unknown argument');
  return metric;
}
