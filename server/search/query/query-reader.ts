/** The state that the parts of the query parser share: tokens, parameters, fields and limits. */

import { numberOf } from '../definition/argument-cursor.js';
import type { Field, IndexDefinition } from '../definition/definition.js';
import { QUERY_BYTES_MAX, QUERY_CLAUSES_MAX, TERM_BYTES_MAX } from '../limits.js';
import { excerpt, overLimit, SearchError, unsupported } from '../search-error.js';
import { type Dialect, Lexer, type Token, unescaped } from './lexer.js';
import type { Query } from './query.js';

export const NOTHING: Query = { kind: 'nothing' };

export interface QueryOptions {
  readonly dialect: Dialect;
  readonly parameters: ReadonlyMap<string, Buffer>;
  readonly isVerbatim: boolean;
}

export function errorAt({ start, near }: Token, problem = 'Syntax error'): SearchError {
  return new SearchError(`${problem} at offset ${start} near ${excerpt(near)}`);
}

export function unsupportedAt({ start }: Token, feature: string): SearchError {
  return unsupported(`${feature} at offset ${start}`);
}

/** Returns a word or a tag. The index has only the start of a longer one, so it could not be found. */
export function checkedTerm(text: string): string {
  if (text.length > TERM_BYTES_MAX) throw overLimit('a word or tag in a query', TERM_BYTES_MAX, 'bytes');
  return text;
}

export class QueryReader {
  /** The names of the distances that the query has yielded so far. */
  readonly distanceNames: string[] = [];
  vectorClauses = 0;
  readonly #lexer: Lexer;
  #token: Token;
  #following: Token;
  #bytes = 0;
  #clauses = 0;

  constructor(
    readonly definition: IndexDefinition,
    query: Buffer,
    readonly options: QueryOptions,
  ) {
    this.#addBytes(query.length);
    this.#lexer = new Lexer(query.toString('latin1'), options.dialect);
    this.#token = this.#lexer.next();
    this.#following = this.#lexer.next();
  }

  /** The next token. */
  peek(): Token {
    return this.#token;
  }

  /** Whether the next tokens have these kinds, and the first has no stars. */
  isAt(kind: Token['kind'], following?: Token['kind']): boolean {
    const token = this.#token;
    return (
      token.kind === kind && token.match === 'whole' && (following ?? this.#following.kind) === this.#following.kind
    );
  }

  take(): Token {
    const token = this.#token;
    this.#token = this.#following;
    this.#following = this.#lexer.next();
    return token;
  }

  accept(kind: Token['kind']): boolean {
    const isNext = this.isAt(kind);
    if (isNext) this.take();
    return isNext;
  }

  expect(kind: Token['kind']): Token {
    if (!this.isAt(kind)) throw errorAt(this.#token);
    return this.take();
  }

  /** Whether a word, a number, a quoted text or a parameter is next, with or without stars. */
  isAtValue(): boolean {
    const { kind } = this.#token;
    if (kind === 'wildcard') throw unsupportedAt(this.#token, "the wildcard pattern w'...'");
    return kind === 'word' || kind === 'number' || kind === 'quoted' || (kind === 'parameter' && this.hasParameters);
  }

  get hasParameters(): boolean {
    return this.options.dialect === 2;
  }

  /** Takes such a value without stars, and returns its text. */
  value(): string {
    if (!this.isAtValue() || this.#token.match !== 'whole') throw errorAt(this.#token);
    return this.textOf(this.take());
  }

  /** The text of a value without its escapes. As in RediSearch, the value of a parameter can have escapes too. */
  textOf(token: Token): string {
    if (token.kind !== 'parameter') return unescaped(token.text);
    const value = this.parameter(token);
    this.#addBytes(value.length);
    return unescaped(value.toString('latin1'));
  }

  parameter({ text }: Token): Buffer {
    const value = this.options.parameters.get(text);
    if (value === undefined) throw new SearchError(`No such parameter \`${excerpt(text)}\``);
    return value;
  }

  number(): number {
    const { value, isExcluded } = this.bound();
    if (isExcluded) throw errorAt(this.#token);
    return value;
  }

  /** Takes a number, which `(` excludes from its range. A parameter may contain the parenthesis. */
  bound(): { readonly value: number; readonly isExcluded: boolean } {
    const hasParenthesis = this.accept('(');
    const sign = this.accept('-') ? -1 : 1;
    const token = this.expect(this.hasParameters && this.isAt('parameter') ? 'parameter' : 'number');
    const text = this.textOf(token);
    const value = numberOf(text.replace(/^\(/, ''));
    if (value !== undefined) return { value: sign * value, isExcluded: hasParenthesis || text.startsWith('(') };
    if (token.kind === 'number') throw errorAt(token);
    throw new SearchError(`Invalid numeric value (${excerpt(text)}) for parameter \`${excerpt(token.text)}\``);
  }

  /**
   * The field that `token` names. Undefined if a condition on it matches nothing: it has `NOINDEX`, or in dialect 1
   * it is unknown or has another type.
   */
  field<T extends Field['type']>(token: Token, type: T): Extract<Field, { type: T }> | undefined {
    const name = unescaped(token.text);
    const field = this.definition.fields.find((each) => each.name === name);
    if (field !== undefined && hasType(field, type)) return field.isIndexed ? field : undefined;
    if (this.options.dialect === 1) return undefined;
    throw errorAt(token, field === undefined ? 'Unknown field' : `Expected a ${type} field`);
  }

  countClause(): void {
    if (++this.#clauses > QUERY_CLAUSES_MAX) throw overLimit('a query', QUERY_CLAUSES_MAX, 'words, tags and ranges');
  }

  #addBytes(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes > QUERY_BYTES_MAX) throw overLimit('a query', QUERY_BYTES_MAX, 'bytes');
  }
}

function hasType<T extends Field['type']>(field: Field, type: T): field is Extract<Field, { type: T }> {
  return field.type === type;
}
