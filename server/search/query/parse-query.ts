/**
 * Parses the operators of a query. The dialects differ in their precedence:
 *
 * ```
 *   query              dialect 1            dialect 2
 *   "a" b | c          "a" (b | c)          ("a" b) | c
 *   a b | c            (a b) | c            (a b) | c
 *   -a b               -(a b)               (-a) b
 *   @f:a b | c         @f:((a b) | c)       ((@f:a) b) | c
 *   @f:a b* 1          (@f:a) b* 1          @f:(a b* 1)
 * ```
 *
 * An operand is undefined if it consists of stop words. Operators leave it out.
 */

import type { IndexDefinition, TextField } from '../definition/definition.js';
import { QUERY_DEPTH_MAX } from '../limits.js';
import { overLimit, SearchError } from '../search-error.js';
import type { Token } from './lexer.js';
import { parseComparison, parseRange, parseTags } from './parse-filters.js';
import { isAtStopWord, isAtWord, parseText } from './parse-text.js';
import { parseAttributes, parseNearest, parseVectorRange } from './parse-vectors.js';
import type { Query } from './query.js';
import { errorAt, NOTHING, type QueryOptions, QueryReader, unsupportedAt } from './query-reader.js';
import type { SearchRequest } from './request.js';

const ALL: Query = { kind: 'all' };
const ENDS: ReadonlySet<Token['kind']> = new Set(['end', ')', '|', '=>']);
/** In dialect 1, a negation extends to the first of these. */
const ENDS_OF_NEGATION: ReadonlySet<Token['kind']> = new Set([...ENDS, '-', '"', '~']);
const BOUND_KINDS: ReadonlySet<Token['kind']> = new Set(['number', '%', 'parameter']);

type Operand = Query | undefined;

interface Scope {
  /** The fields in which words are looked up. */
  readonly fields: readonly TextField[];
  /** Whether the query has named them. */
  readonly isNamed: boolean;
  readonly depth: number;
}

/** Throws `SearchError`. */
export function parseQuery(
  definition: IndexDefinition,
  text: Buffer,
  options: QueryOptions,
): Pick<SearchRequest, 'query' | 'nearest' | 'distanceNames'> {
  const reader = new QueryReader(definition, text, options);
  const fields = definition.fields.filter((field): field is TextField => field.type === 'TEXT' && field.isIndexed);
  const query = reader.isAt('end') ? undefined : parseExpression(reader, { fields, isNamed: false, depth: 0 });
  const nearest = reader.accept('=>') ? parseNearestInDialect(reader) : undefined;
  reader.expect('end');
  return { query: query ?? (nearest === undefined ? NOTHING : ALL), nearest, distanceNames: reader.distanceNames };
}

function parseNearestInDialect(reader: QueryReader): SearchRequest['nearest'] {
  if (reader.options.dialect === 2) return parseNearest(reader);
  throw new SearchError(`${errorAt(reader.peek()).message}: KNN needs DIALECT 2`);
}

function parseExpression(reader: QueryReader, scope: Scope): Operand {
  if (!scope.isNamed && reader.accept('*')) return ALL;
  if (reader.options.dialect === 1) return parseIntersection(reader, ENDS, () => parseTightUnion(reader, scope));
  return parseUnion(reader, () => parseIntersection(reader, ENDS, () => parseOperand(reader, scope)));
}

/** A union of dialect 1. */
function parseTightUnion(reader: QueryReader, scope: Scope, followsField = false): Operand {
  return parseUnion(reader, () =>
    isAtWord(reader) ? parseWords(reader, scope, followsField) : parseOperand(reader, scope),
  );
}

function parseUnion(reader: QueryReader, parse: () => Operand): Operand {
  const operands = [parse()];
  while (reader.accept('|')) operands.push(parse());
  return combine('or', operands);
}

function parseIntersection(reader: QueryReader, ends: ReadonlySet<Token['kind']>, parse: () => Operand): Operand {
  const operands = [parse()];
  while (!ends.has(reader.peek().kind)) operands.push(parse());
  return combine('and', operands);
}

function combine(kind: 'and' | 'or', all: readonly Operand[]): Operand {
  if (all.length === 1) return all[0];
  const operands: Query[] = [];
  for (const operand of all) {
    if (operand?.kind === kind) operands.push(...operand.operands);
    else if (operand !== undefined) operands.push(operand);
  }
  return operands.length > 1 ? { kind, operands } : operands[0];
}

/**
 * In dialect 1, adjacent words are one operand. RediSearch ends it at a stop word, and at a number after the second
 * word. After a field it continues here, so that the remaining words are not looked up in other fields.
 */
function parseWords(reader: QueryReader, scope: Scope, followsField: boolean): Operand {
  const words = [parseText(reader, scope.fields)];
  const continues = (): boolean =>
    words[0] !== undefined && !isAtStopWord(reader) && (words.length < 2 || reader.isAt('word'));
  while (isAtWord(reader) && (followsField || continues())) words.push(parseText(reader, scope.fields));
  return withAttributes(reader, combine('and', words));
}

function parseOperand(reader: QueryReader, scope: Scope): Operand {
  if (reader.isAt('~')) throw unsupportedAt(reader.peek(), 'the optional operator ~');
  if (reader.isAt('word', '(') && reader.peek().text.toLowerCase() === 'ismissing')
    throw unsupportedAt(reader.peek(), 'ismissing');
  if (reader.accept('-')) return parseNegation(reader, deeper(scope));
  if (reader.isAt('field')) return withAttributes(reader, parseFieldCondition(reader, scope));
  if (!reader.accept('(')) return withAttributes(reader, parseText(reader, scope.fields));
  const group = parseExpression(reader, deeper(scope));
  reader.expect(')');
  return withAttributes(reader, group);
}

function withAttributes(reader: QueryReader, operand: Operand): Operand {
  let query = operand;
  while (reader.isAt('=>', '{')) {
    reader.take();
    reader.countClause();
    query = parseAttributes(reader, query);
  }
  return query;
}

function parseNegation(reader: QueryReader, scope: Scope): Operand {
  const operand =
    reader.options.dialect === 1
      ? parseIntersection(reader, ENDS_OF_NEGATION, () => parseTightUnion(reader, scope))
      : parseBoundOperands(reader, scope);
  return operand === undefined ? undefined : { kind: 'not', operand };
}

function parseFieldCondition(reader: QueryReader, scope: Scope): Operand {
  const { dialect } = reader.options;
  if (scope.isNamed && dialect === 2) throw errorAt(reader.peek());
  const name = reader.take();
  if (reader.isAt('comparison')) return parseComparison(reader, name);
  const names = [name];
  while (reader.accept('|')) {
    reader.countClause();
    names.push(reader.expect(reader.isAt('number') ? 'number' : 'word'));
  }
  reader.expect(':');
  if (names.length === 1) {
    if (reader.isAt('{') || reader.isAt('(', '{')) return parseTags(reader, name);
    if (reader.isAt('[', 'word') && dialect === 2) return parseVectorRange(reader, name);
    if (reader.isAt('[')) return parseRange(reader, name);
  }
  const named = new Set(names.map((each) => reader.field(each, 'TEXT')));
  const inner = { ...deeper(scope), fields: scope.fields.filter((field) => named.has(field)), isNamed: true };
  return dialect === 1 ? parseTightUnion(reader, inner, true) : parseBoundOperands(reader, inner);
}

/** In dialect 2, a field or a negation also extends over the numbers, patterns, fuzzy words and parameters that follow. */
function parseBoundOperands(reader: QueryReader, scope: Scope): Operand {
  const operands = [parseOperand(reader, scope)];
  while (BOUND_KINDS.has(reader.peek().kind) || reader.peek().match !== 'whole')
    operands.push(parseOperand(reader, scope));
  return combine('and', operands);
}

function deeper({ fields, isNamed, depth }: Scope): Scope {
  if (depth === QUERY_DEPTH_MAX) throw overLimit('a query', QUERY_DEPTH_MAX, 'levels of nesting');
  return { fields, isNamed, depth: depth + 1 };
}
