/** Parses `FT.SEARCH`. */

import { ArgumentCursor, exceeds } from '../definition/argument-cursor.js';
import type { IndexDefinition } from '../definition/definition.js';
import {
  PARAMETERS_MAX,
  REQUEST_ARGUMENTS_MAX,
  REQUEST_BYTES_MAX,
  RESULTS_MAX,
  RETURNED_BYTES_MAX,
  RETURNED_MAX,
} from '../limits.js';
import { excerpt, overLimit, SearchError, unsupported } from '../search-error.js';
import type { Dialect } from './lexer.js';
import { parseQuery } from './parse-query.js';
import type { Order, Returned, SearchRequest } from './request.js';

const DEFAULT_LIMIT = 10;
const UNSUPPORTED_OPTIONS = [
  ...['NOSTOPWORDS', 'WITHPAYLOADS', 'WITHSORTKEYS', 'FILTER', 'GEOFILTER', 'INKEYS', 'INFIELDS', 'SUMMARIZE'],
  ...['HIGHLIGHT', 'SLOP', 'INORDER', 'EXPANDER', 'EXPLAINSCORE', 'PAYLOAD', 'WITHCURSOR'],
];

interface Options {
  dialect: Dialect;
  readonly parameters: Map<string, Buffer>;
  isVerbatim: boolean;
  hasContent: boolean;
  withScores: boolean;
  offset: number;
  limit: number;
  timeoutMs?: number | undefined;
  sort?: { readonly name: string; readonly isDescending: boolean };
  returned?: readonly Buffer[];
}

const OPTIONS: Readonly<Record<string, (cursor: ArgumentCursor, options: Options) => Partial<Options>>> = {
  NOCONTENT: () => ({ hasContent: false }),
  VERBATIM: () => ({ isVerbatim: true }),
  WITHSCORES: () => ({ withScores: true }),
  RETURN: (cursor) => ({ returned: cursor.list('RETURN', RETURNED_MAX) }),
  TIMEOUT: (cursor) => ({ timeoutMs: cursor.count('TIMEOUT') || undefined }),
  LIMIT: parseLimit,
  SORTBY: parseSort,
  PARAMS: parseParameters,
  DIALECT: parseDialect,
  LANGUAGE: onlyDefault('LANGUAGE', 'ENGLISH'),
  SCORER: onlyDefault('SCORER', 'BM25STD'),
  FORMAT: onlyDefault('FORMAT', 'STRING'),
  // The total is always exact.
  WITHCOUNT: () => ({}),
  WITHOUTCOUNT: () => ({}),
};

/** `args` are the arguments from the query on. The result refers to them. Throws `SearchError`. */
export function parseRequest(
  definition: IndexDefinition,
  args: readonly Buffer[],
): SearchRequest & { readonly dialect: Dialect } {
  if (args.length > REQUEST_ARGUMENTS_MAX) throw overLimit('a search', REQUEST_ARGUMENTS_MAX, 'arguments');
  if (exceeds(args, REQUEST_BYTES_MAX)) throw overLimit('a search', REQUEST_BYTES_MAX, 'bytes');
  const cursor = new ArgumentCursor(args);
  const text = cursor.bytes('FT.SEARCH');
  const options = parseOptions(cursor);
  const { query, nearest, distanceNames } = parseQuery(definition, text, options);
  const { dialect, offset, limit, withScores, timeoutMs } = options;
  const order = orderOf(definition, distanceNames, options);
  const returned = options.returned && parseReturned(definition, distanceNames, options.returned);
  return {
    definition,
    args,
    dialect,
    query,
    nearest,
    distanceNames,
    order,
    offset,
    limit,
    returned: options.hasContent ? returned : [],
    withScores,
    timeoutMs,
  };
}

function parseOptions(cursor: ArgumentCursor): Options {
  const options: Options = {
    dialect: 1,
    parameters: new Map(),
    isVerbatim: false,
    hasContent: true,
    withScores: false,
    offset: 0,
    limit: DEFAULT_LIMIT,
  };
  while (cursor.left > 0) {
    const { keyword } = cursor;
    const given = cursor.bytes(keyword);
    if (Object.hasOwn(OPTIONS, keyword)) Object.assign(options, OPTIONS[keyword](cursor, options));
    else if (UNSUPPORTED_OPTIONS.includes(keyword)) throw unsupported(keyword);
    else throw new SearchError(`Unknown argument \`${excerpt(given.toString('latin1'))}\``);
  }
  return options;
}

function onlyDefault(option: string, value: string): (cursor: ArgumentCursor) => Partial<Options> {
  return (cursor) => {
    cursor.only(option, value);
    return {};
  };
}

function parseLimit(cursor: ArgumentCursor): Partial<Options> {
  const [offset, limit] = [cursor.count('LIMIT'), cursor.count('LIMIT')];
  if (limit === 0 && offset > 0) throw new SearchError('The `offset` of the LIMIT must be 0 when `num` is 0');
  if (offset + limit > RESULTS_MAX)
    throw new SearchError(`${offset > RESULTS_MAX ? 'OFFSET' : 'LIMIT'} exceeds maximum of ${RESULTS_MAX}`);
  return { offset, limit };
}

function parseSort(cursor: ArgumentCursor, { sort }: Options): Partial<Options> {
  if (sort !== undefined) throw new SearchError('Multiple SORTBY steps are not allowed');
  const name = cursor.name('SORTBY');
  return { sort: { name, isDescending: !cursor.accept('ASC') && cursor.accept('DESC') } };
}

function parseParameters(cursor: ArgumentCursor, { parameters }: Options): Partial<Options> {
  if (parameters.size > 0)
    throw new SearchError('Multiple PARAMS are not allowed. Parameters can be defined only once');
  const list = new ArgumentCursor(cursor.list('PARAMS', 2 * PARAMETERS_MAX));
  if (list.left % 2 === 1) throw new SearchError('Parameters must be specified in PARAM VALUE pairs');
  while (list.left > 0) {
    const name = list.name('PARAMS');
    if (parameters.has(name)) throw new SearchError(`Duplicate parameter \`${excerpt(name)}\``);
    parameters.set(name, list.bytes('PARAMS'));
  }
  return {};
}

function parseDialect(cursor: ArgumentCursor): Partial<Options> {
  const dialect = cursor.count('DIALECT');
  if (dialect === 1 || dialect === 2) return { dialect };
  throw unsupported(`DIALECT ${dialect}`, 'use 1 or 2');
}

function orderOf({ fields }: IndexDefinition, distanceNames: readonly string[], { sort }: Options): Order {
  if (sort === undefined) return { by: 'score' };
  const { name, isDescending } = sort;
  if (distanceNames.includes(name)) return { by: 'distance', yields: distanceNames.indexOf(name), isDescending };
  const field = fields.find((each) => each.name === name);
  if (field === undefined) throw new SearchError(`Property \`${excerpt(name)}\` not loaded nor in schema`);
  if (field.type === 'VECTOR' || field.type === 'GEO') throw unsupported(`SORTBY a ${field.type} field`);
  return { by: 'field', field, isDescending };
}

/** An item is the name of a distance or of a field, or else an identifier. The first item of a name counts. */
function parseReturned(
  { fields, searchable }: IndexDefinition,
  distanceNames: readonly string[],
  args: readonly Buffer[],
): Returned[] {
  if (exceeds(args, RETURNED_BYTES_MAX)) throw overLimit('RETURN', RETURNED_BYTES_MAX, 'bytes');
  const cursor = new ArgumentCursor(args);
  const returned = new Map<string, Returned>();
  while (cursor.left > 0) {
    const source = cursor.name('RETURN');
    const name = cursor.accept('AS') ? cursor.name('RETURN') : source;
    if (returned.has(name)) continue;
    if (distanceNames.includes(source)) {
      returned.set(name, { name, yields: distanceNames.indexOf(source) });
      continue;
    }
    const selector = fields.find((field) => field.name === source)?.selector ?? searchable.selector(source);
    if (typeof selector === 'string')
      throw new SearchError(`Invalid path in RETURN \`${excerpt(source)}\`: ${selector}`);
    returned.set(name, { name, selector });
  }
  return [...returned.values()];
}
