/** Parses the conditions on text. They are undefined if they consist of stop words, which a query leaves out. */

import type { TextField } from '../definition/definition.js';
import { foldCase } from '../definition/words.js';
import { wordsOf } from '../documents/terms.js';
import { type Token, unescaped } from './lexer.js';
import type { Query } from './query.js';
import { checkedTerm, errorAt, NOTHING, type QueryReader, unsupportedAt } from './query-reader.js';

const EDITS_MAX = 3;

/** A word, a pattern, a fuzzy word or a phrase. */
export function parseText(reader: QueryReader, fields: readonly TextField[]): Query | undefined {
  const query = parseInFields(reader, fields);
  return query !== undefined && fields.length === 0 ? NOTHING : query;
}

function parseInFields(reader: QueryReader, fields: readonly TextField[]): Query | undefined {
  if (reader.isAt('%')) return parseFuzzy(reader, fields);
  if (reader.isAt('"') && reader.options.dialect === 1) return parseBarePhrase(reader, fields);
  if (!reader.isAtValue()) throw errorAt(reader.peek());
  reader.countClause();
  const isBare = isAtWord(reader);
  const token = reader.take();
  if (token.kind === 'quoted' && token.match === 'whole' && token.text !== '')
    return quotedPhrase(reader, fields, token);
  const text = foldCase(checkedTerm(reader.textOf(token)));
  if (isBare && reader.definition.stopWords.has(text)) return undefined;
  if (text === '') throw unsupportedAt(token, 'the empty text');
  if (token.match !== 'whole') return { kind: 'pattern', fields, pattern: { match: token.match, text } };
  return { kind: 'word', fields, word: text, isVerbatim: reader.options.isVerbatim };
}

/** In dialect 2, the text between quotes is split as that of a document is. */
function quotedPhrase(reader: QueryReader, fields: readonly TextField[], token: Token): Query {
  const words: string[] = [];
  for (const word of wordsOf(token.text, reader.definition.stopWords)) {
    if (word === '') continue;
    reader.countClause();
    words.push(word);
  }
  return phraseOf(reader, fields, words);
}

export function isAtWord(reader: QueryReader): boolean {
  return reader.isAt('word') || reader.isAt('number');
}

export function isAtStopWord(reader: QueryReader): boolean {
  return isAtWord(reader) && reader.definition.stopWords.has(foldCase(unescaped(reader.peek().text)));
}

function parseFuzzy(reader: QueryReader, fields: readonly TextField[]): Query {
  reader.countClause();
  let editsMax = 0;
  while (editsMax < EDITS_MAX && reader.accept('%')) editsMax++;
  const word = foldCase(checkedTerm(reader.value()));
  for (let closed = 0; closed < editsMax; closed++) reader.expect('%');
  return { kind: 'fuzzy', fields, word, editsMax };
}

/** In dialect 1, quotes are tokens. Its grammar rejects a stop word among the first two words, and redis-om knows it. */
function parseBarePhrase(reader: QueryReader, fields: readonly TextField[]): Query {
  reader.expect('"');
  const words: string[] = [];
  do {
    if (!isAtWord(reader) || (words.length < 2 && isAtStopWord(reader))) throw errorAt(reader.peek());
    reader.countClause();
    words.push(foldCase(checkedTerm(reader.value())));
  } while (!reader.accept('"'));
  return phraseOf(reader, fields, words);
}

function phraseOf({ definition }: QueryReader, fields: readonly TextField[], all: readonly string[]): Query {
  const words = all.filter((word) => !definition.stopWords.has(word));
  if (words.length === 0) return NOTHING;
  return words.length === 1
    ? { kind: 'word', fields, word: words[0], isVerbatim: true }
    : { kind: 'phrase', fields, words };
}
