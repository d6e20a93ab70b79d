/** Parses `FT.CREATE`. Every node parses the stored arguments again, so what is accepted once must stay accepted. */

import { TYPE_MODULES } from '../../types/table.js';
import { DEFINITION_BYTES_MAX, FIELDS_MAX, PREFIXES_MAX, STOP_WORDS_MAX } from '../limits.js';
import { excerpt, overLimit, SearchError, unsupported } from '../search-error.js';
import { ArgumentCursor, exceeds } from './argument-cursor.js';
import type { Field, IndexDefinition } from './definition.js';
import { parseField } from './parse-field.js';
import { DEFAULT_STOP_WORDS, foldCase } from './words.js';

const UNSUPPORTED_OPTIONS = [
  ...['FILTER', 'LANGUAGE_FIELD', 'SCORE_FIELD', 'PAYLOAD_FIELD', 'TEMPORARY', 'SKIPINITIALSCAN', 'INDEXALL'],
  ...['NOOFFSETS', 'NOFIELDS', 'NOFREQS', 'ASYNC'],
];
/** They concern only features that are refused: `FT.ALTER` and highlighting. */
const IGNORED_OPTIONS = ['MAXTEXTFIELDS', 'NOHL'];

/** `given` are the arguments from the name on. The result keeps copies of them. Throws `SearchError`. */
export function parseDefinition(given: readonly Buffer[]): IndexDefinition {
  if (exceeds(given, DEFINITION_BYTES_MAX)) throw overLimit('an index definition', DEFINITION_BYTES_MAX, 'bytes');
  const cursor = new ArgumentCursor(given);
  const name = cursor.name('FT.CREATE');
  let on = 'HASH';
  let prefixes: string[] = [];
  let stopWords: Set<string> | undefined;
  while (!cursor.accept('SCHEMA')) {
    if (cursor.left === 0) throw new SearchError('No schema found');
    const { keyword } = cursor;
    if (cursor.accept('ON')) on = cursor.word('ON');
    else if (cursor.accept('PREFIX')) prefixes = parseNames(cursor, 'PREFIX', PREFIXES_MAX);
    else if (cursor.accept('STOPWORDS')) stopWords = new Set(parseNames(cursor, keyword, STOP_WORDS_MAX).map(foldCase));
    else if (cursor.accept('LANGUAGE')) cursor.only('LANGUAGE', 'ENGLISH');
    else if (cursor.accept('SCORE')) parseScore(cursor);
    else if (IGNORED_OPTIONS.includes(keyword)) cursor.bytes(keyword);
    else if (UNSUPPORTED_OPTIONS.includes(keyword)) throw unsupported(keyword);
    else throw new SearchError(`Unknown argument \`${excerpt(cursor.text('FT.CREATE'))}\``);
  }
  const { name: type, searchable } = TYPE_MODULES.find((each) => each.searchable?.on === on) ?? {};
  if (type === undefined || searchable === undefined) throw new SearchError('Invalid rule type');

  if (cursor.left === 0) throw new SearchError('Fields arguments are missing');
  const fields = new Map<string, Field>();
  while (cursor.left > 0) {
    if (fields.size === FIELDS_MAX) throw overLimit('a schema', FIELDS_MAX, 'fields');
    const field = parseField(cursor, searchable, fields.size);
    if (fields.has(field.name)) throw new SearchError(`Duplicate field in schema - ${excerpt(field.name)}`);
    fields.set(field.name, field);
  }
  return {
    name,
    args: given.map((argument) => Buffer.from(argument)),
    type,
    searchable,
    prefixes: prefixes.length === 0 ? [''] : prefixes,
    stopWords: stopWords ?? DEFAULT_STOP_WORDS,
    hasOwnStopWords: stopWords !== undefined,
    fields: [...fields.values()],
  };
}

function parseNames(cursor: ArgumentCursor, option: string, countMax: number): string[] {
  const list = new ArgumentCursor(cursor.list(option, countMax));
  return Array.from({ length: list.left }, () => list.name(option));
}

/** redis-py always sends the default. */
function parseScore(cursor: ArgumentCursor): void {
  if (cursor.number('SCORE') !== 1) throw unsupported('a SCORE other than 1');
}
