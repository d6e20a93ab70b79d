/** Parses the conditions on tags, numbers and places. `name` is the token of their field. */

import { foldCase } from '../definition/words.js';
import { excerpt, SearchError } from '../search-error.js';
import type { Token } from './lexer.js';
import type { Pattern, Query } from './query.js';
import { checkedTerm, errorAt, NOTHING, type QueryReader, unsupportedAt } from './query-reader.js';

const METERS: ReadonlyMap<string, number> = new Map(Object.entries({ m: 1, km: 1000, mi: 1609.34, ft: 0.3048 }));
const LONGITUDE_MAX = 180;
const LATITUDE_MAX = 90;
const INFINITY = Number.POSITIVE_INFINITY;

/** `{a | b c | d*}`. LangChain writes a list as `({a}|{b})`. */
export function parseTags(reader: QueryReader, name: Token): Query {
  const tags: Pattern[] = [];
  const isGrouped = reader.accept('(');
  do {
    reader.expect('{');
    do tags.push(parseTag(reader));
    while (reader.accept('|'));
    reader.expect('}');
  } while (isGrouped && reader.accept('|'));
  if (isGrouped) reader.expect(')');
  const field = reader.field(name, 'TAG');
  if (field === undefined) return NOTHING;
  const anyOf = field.isCaseSensitive ? tags : tags.map(({ match, text }) => ({ match, text: foldCase(text) }));
  return { kind: 'tags', field, anyOf };
}

/** Several words are one tag with spaces. redis-om does not escape stars, so one within a word is literal. */
function parseTag(reader: QueryReader): Pattern {
  if (!reader.isAtValue()) throw errorAt(reader.peek());
  reader.countClause();
  const first = reader.take();
  let text = reader.textOf(first);
  let last = first;
  while (reader.isAtValue()) {
    reader.countClause();
    const next = reader.take();
    const hasStar = endsWithStar(last);
    if (startsWithStar(next) || (hasStar && next.start > last.end)) throw errorAt(next);
    text += `${hasStar ? '*' : ' '}${reader.textOf(next)}`;
    last = next;
  }
  if (checkedTerm(text) === '') throw unsupportedAt(first, 'the empty tag');
  if (startsWithStar(first)) return { match: endsWithStar(last) ? 'infix' : 'suffix', text };
  return { match: endsWithStar(last) ? 'prefix' : 'whole', text };
}

function startsWithStar({ match }: Token): boolean {
  return match === 'suffix' || match === 'infix';
}

function endsWithStar({ match }: Token): boolean {
  return match === 'prefix' || match === 'infix';
}

/** `[5]`, `[1 (10]` or `[longitude latitude radius unit]`. */
export function parseRange(reader: QueryReader, name: Token): Query {
  reader.expect('[');
  reader.countClause();
  const min = reader.bound();
  const max = reader.isAt(']') && !min.isExcluded ? min : reader.bound();
  if (!reader.isAt(']') && !min.isExcluded && !max.isExcluded) return parseRadius(reader, name, min.value, max.value);
  reader.expect(']');
  return rangeOf(reader, name, min.value, max.value, min.isExcluded, max.isExcluded);
}

/** `@price >= 5`, in dialect 2. */
export function parseComparison(reader: QueryReader, name: Token): Query {
  const operator = reader.expect('comparison').text;
  reader.countClause();
  const value = reader.number();
  const min = operator.startsWith('<') ? -INFINITY : value;
  const max = operator.startsWith('>') ? INFINITY : value;
  const range = rangeOf(reader, name, min, max, operator === '>', operator === '<');
  return operator === '!=' ? { kind: 'not', operand: range } : range;
}

function rangeOf(
  reader: QueryReader,
  name: Token,
  min: number,
  max: number,
  excludesMin: boolean,
  excludesMax: boolean,
): Query {
  const field = reader.field(name, 'NUMERIC');
  return field === undefined ? NOTHING : { kind: 'range', field, min, max, excludesMin, excludesMax };
}

function parseRadius(reader: QueryReader, name: Token, longitude: number, latitude: number): Query {
  const radius = reader.number();
  const unit = reader.value();
  reader.expect(']');
  const field = reader.field(name, 'GEO');
  const meters = METERS.get(unit.toLowerCase());
  if (meters === undefined) throw new SearchError(`Invalid GeoFilter unit \`${excerpt(unit)}\``);
  if (Math.abs(longitude) > LONGITUDE_MAX || Math.abs(latitude) > LATITUDE_MAX)
    throw new SearchError('Invalid GeoFilter lat/lon');
  if (radius <= 0) throw new SearchError('Invalid GeoFilter radius');
  return field === undefined ? NOTHING : { kind: 'radius', field, longitude, latitude, radiusMeters: radius * meters };
}
