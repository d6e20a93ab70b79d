/** Parses queries on one schema, and prints them in a form that both dialects read alike. */
import { parseDefinition } from '../../../../../server/search/definition/parse-definition.js';
import { parseRequest } from '../../../../../server/search/query/parse-request.js';
import type { Pattern, Query } from '../../../../../server/search/query/query.js';
import type { SearchRequest } from '../../../../../server/search/query/request.js';
import { SearchError } from '../../../../../server/search/search-error.js';

export const bytesOf = (words: readonly string[]): Buffer[] => words.map((word) => Buffer.from(word, 'latin1'));

export const SCHEMA = `i SCHEMA f TEXT h TEXT t TAG c TAG CASESENSITIVE m.d TAG n NUMERIC g GEO off TAG NOINDEX
  v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2`.split(/\s+/);
export const DEFINITION = parseDefinition(bytesOf(SCHEMA));
export const VECTOR = Buffer.from(Float32Array.of(1, 2).buffer).toString('latin1');

export function requestOf(...words: string[]): SearchRequest {
  return parseRequest(DEFINITION, bytesOf(words));
}

/** The message of the `SearchError` that `parse` throws. Any other exception passes. */
export function errorOf(parse: () => unknown): string | undefined {
  try {
    parse();
    return undefined;
  } catch (error) {
    if (error instanceof SearchError) return error.message;
    throw error;
  }
}

const escaped = (text: string): string => text.replace(/[\t-\r -/:-@[-^`{-~]/g, '\\$&');
const numberText = (value: number): string => `${value}`.replace('Infinity', 'inf');

function patternText({ match, text }: Pattern): string {
  const [before, after] = [/suffix|infix/, /prefix|infix/].map((matches) => (matches.test(match) ? '*' : ''));
  return `${before}${escaped(text)}${after}`;
}

export function printed(query: Query): string {
  const inText = (text: string): string =>
    'fields' in query && query.fields.length === 1 ? `(@${query.fields[0].name}:${text})` : text;
  const operand = (each: Query): string => (each.kind === 'word' && !each.isVerbatim ? printed(each) : grouped(each));
  switch (query.kind) {
    case 'all':
      return '*';
    case 'nothing':
      return '@off:{x}';
    case 'and':
      return query.operands.map(operand).join(' ');
    case 'or':
      return query.operands.map(operand).join('|');
    case 'not':
      return `-${grouped(query.operand, true)}`;
    case 'tags':
      return `@${escaped(query.field.name)}:{${query.anyOf.map(patternText).join('|')}}`;
    case 'range':
      return `@n:[${query.excludesMin ? '(' : ''}${numberText(query.min)} ${query.excludesMax ? '(' : ''}${numberText(query.max)}]`;
    case 'radius':
      return `@g:[${query.longitude} ${query.latitude} ${query.radiusMeters} m]`;
    case 'word':
      return inText(query.isVerbatim ? `"${escaped(query.word)}"` : escaped(query.word));
    case 'phrase':
      return inText(`"${query.words.map(escaped).join(' ')}"`);
    case 'pattern':
      return inText(patternText(query.pattern));
    case 'fuzzy':
      return inText(`${'%'.repeat(query.editsMax)}${escaped(query.word)}${'%'.repeat(query.editsMax)}`);
    case 'vector range':
      return `@v:[VECTOR_RANGE ${query.radius} $v]`;
  }
}

function grouped(query: Query, isAlways = false): string {
  return isAlways || ['and', 'or', 'not', 'all'].includes(query.kind) ? `(${printed(query)})` : printed(query);
}
