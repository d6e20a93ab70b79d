/** Splits a query into tokens as RediSearch does. Punctuation without a meaning separates them, like a space. */

export type Dialect = 1 | 2;

const SIGNS = ['=>', '|', '(', ')', '{', '}', '[', ']', ':', ';', '-', '~', '*', '%', '"'] as const;
type Sign = (typeof SIGNS)[number];

export interface Token {
  readonly kind: Sign | 'word' | 'number' | 'parameter' | 'quoted' | 'field' | 'comparison' | 'wildcard' | 'end';
  /** With its escapes, but without `$`, `@`, quotes or stars. */
  readonly text: string;
  /** The stars around a word, a number, a parameter or a quoted text. */
  readonly match: 'whole' | 'prefix' | 'suffix' | 'infix';
  readonly start: number;
  readonly end: number;
  /** What an error quotes. Most signs keep that of the preceding token. */
  readonly near: string;
}

const NUMBER: Readonly<Record<Dialect, RegExp>> = {
  1: /-?\d+(?:\.\d+)?(?:e[+-]?\d+)?|[+-]?inf(?![\w\x80-\xff])/iy,
  2: /[+-]?(?:(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?|inf(?![\w\x80-\xff]))/iy,
};
/** Matches wherever a token may begin. */
const START =
  /[\w\x80-\xff|(){}[\]:;~*%"'-]|[@$](?=[\w\x80-\xff\\])|[+.](?=\.?[\di])|=(?=>)|\\(?=[\t-\r -/:-@[-`{-~])/gi;
const COMPARISON = /[ \t-\r]*([=!]=|[<>]=?)/y;
const ESCAPE = /\\([\t-\r -/:-@[-`{-~])/g;
const BACKSLASH = 92;
const IS_LETTER = Uint8Array.from({ length: 256 }, (_, code) => +/[\w\x80-\xff]/.test(String.fromCharCode(code)));
const IS_ESCAPABLE = Uint8Array.from(
  { length: 256 },
  (_, code) => +/[\t-\r -/:-@[-`{-~]/.test(String.fromCharCode(code)),
);

export function unescaped(text: string): string {
  return text.includes('\\') ? text.replace(ESCAPE, '$1') : text;
}

/** The end of the letters, digits and escaped characters at `start`. */
function endOfWord(query: string, start: number): number {
  let at = start;
  while (at < query.length) {
    const code = query.charCodeAt(at);
    if (IS_LETTER[code] === 1) at++;
    else if (code === BACKSLASH && IS_ESCAPABLE[query.charCodeAt(at + 1)] === 1) at += 2;
    else break;
  }
  return at;
}

type Value = Pick<Token, 'kind' | 'text' | 'end'>;

export class Lexer {
  #last: Token = { kind: 'end', text: '', match: 'whole', start: 0, end: 0, near: '' };
  /** The quotes that are known to have no closing one. */
  #unclosed = '';

  /** `query` is a binary string. */
  constructor(
    private readonly query: string,
    private readonly dialect: Dialect,
  ) {}

  /** The end has the position of the last token, which errors report. */
  next(): Token {
    let token = this.#last.kind === 'field' ? this.#comparison() : undefined;
    for (START.lastIndex = this.#last.end; token === undefined && START.test(this.query);)
      token = this.#tokenAt(START.lastIndex - 1);
    this.#last = token ?? { ...this.#last, kind: 'end', match: 'whole', end: this.query.length };
    return this.#last;
  }

  #comparison(): Token | undefined {
    COMPARISON.lastIndex = this.#last.end;
    const text = this.dialect === 2 ? COMPARISON.exec(this.query)?.[1] : undefined;
    if (text === undefined) return undefined;
    return { ...this.#last, kind: 'comparison', text, end: COMPARISON.lastIndex, near: text };
  }

  #tokenAt(start: number): Token | undefined {
    const { query } = this;
    const first = query[start];
    if (first === '@') return this.#field(start);
    const isSuffix = first === '*';
    const value = this.#valueAt(isSuffix ? start + 1 : start);
    if (value !== undefined) {
      const { kind, text, end } = value;
      const isPrefix = query[end] === '*';
      const match = isSuffix ? (isPrefix ? 'infix' : 'suffix') : isPrefix ? 'prefix' : 'whole';
      return { kind, text, match, start, end: isPrefix ? end + 1 : end, near: text };
    }
    const kind = SIGNS.find((sign) => query.startsWith(sign, start));
    if (kind === undefined) return undefined;
    const near = kind === '=>' ? query.slice(start + 1, start + 3) : this.#last.near;
    return { kind, text: '', match: 'whole', start, end: start + kind.length, near };
  }

  /** RediSearch wants the dots of a name escaped, but LangChain does not escape them. */
  #field(start: number): Token | undefined {
    const { query } = this;
    let end = endOfWord(query, start + 1);
    if (end === start + 1) return undefined;
    while (query[end] === '.' && IS_LETTER[query.charCodeAt(end + 1)] === 1) end = endOfWord(query, end + 1);
    const text = query.slice(start + 1, end);
    return { kind: 'field', text, match: 'whole', start, end, near: text };
  }

  #valueAt(start: number): Value | undefined {
    const { query } = this;
    if (query[start] === '$') {
      const end = endOfWord(query, start + 1);
      return end === start + 1 ? undefined : { kind: 'parameter', text: query.slice(start + 1, end), end };
    }
    const quoted = query[start] === 'w' ? this.#quotedAt(start + 1, 'wildcard') : this.#quotedAt(start, 'quoted');
    if (quoted !== undefined) return quoted;
    const end = endOfWord(query, start);
    const pattern = NUMBER[this.dialect];
    pattern.lastIndex = start;
    if (pattern.test(query) && pattern.lastIndex >= end)
      return { kind: 'number', text: query.slice(start, pattern.lastIndex), end: pattern.lastIndex };
    return end === start ? undefined : { kind: 'word', text: query.slice(start, end), end };
  }

  #quotedAt(start: number, kind: 'quoted' | 'wildcard'): Value | undefined {
    const { query } = this;
    const quote = query[start];
    if (this.dialect === 1 || (quote !== '"' && quote !== "'") || this.#unclosed.includes(quote)) return undefined;
    for (let at = start + 1; at < query.length; at += query[at] === '\\' ? 2 : 1)
      if (query[at] === quote) return { kind, text: query.slice(start + 1, at), end: at + 1 };
    this.#unclosed += quote;
    return undefined;
  }
}
