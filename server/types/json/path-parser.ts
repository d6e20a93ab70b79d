/** Parses the two path dialects of RedisJSON. A *legacy* path is JSONPath without its `$`. */

import { BoundedCache } from '../../../cluster/bytes/bounded-cache.js';
import { InvalidPath, JsonError } from './json-error.js';
import { FILTER_DEPTH_MAX, PATH_BYTES_MAX, PATH_CHARS_CACHED_MAX, PATH_OVERHEAD_CHARS } from './limits.js';
import { type Json, numberOf } from './value.js';

export type Selector =
  | { readonly kind: 'all' }
  | { readonly kind: 'names'; readonly names: readonly string[] }
  | { readonly kind: 'indexes'; readonly indexes: readonly number[] }
  | { readonly kind: 'slice'; readonly start: number; readonly end: number; readonly stride: number }
  | { readonly kind: 'filter'; readonly filter: Filter };

export interface Step {
  readonly selector: Selector;
  /** After `..`: the selector applies to the value and to everything below it. */
  readonly isRecursive: boolean;
}

export type Operator = '==' | '!=' | '<=' | '>=' | '<' | '>' | '=~';
export type Term = { readonly from: '@' | '$'; readonly steps: readonly Step[] } | { readonly literal: Json };
export type Filter =
  | { readonly kind: '&&' | '||'; readonly parts: readonly Filter[] }
  | { readonly kind: 'exists'; readonly term: Term }
  | { readonly kind: 'compare'; readonly left: Term; readonly operator: Operator; readonly right: Term };

const PARSED = new BoundedCache<readonly Step[]>(PATH_CHARS_CACHED_MAX, ({ length }) => length + PATH_OVERHEAD_CHARS);

/** As in RedisJSON, a path is parsed only when it is evaluated, so a missing key hides its errors. */
export class Path {
  readonly isLegacy: boolean;
  readonly isRoot: boolean;
  readonly #text: string;
  #steps: readonly Step[] | undefined;

  /** Throws `JsonError`. */
  constructor(bytes: Buffer) {
    if (bytes.length > PATH_BYTES_MAX) throw new JsonError(`ERR a path may have at most ${PATH_BYTES_MAX} bytes`);
    this.#text = bytes.toString();
    this.isRoot = this.#text === '$' || this.#text === '.';
    this.isLegacy = !/^\$(?:[.[]|$)/.test(this.#text);
  }

  /** Throws `InvalidPath`. */
  get steps(): readonly Step[] {
    this.#steps ??= this.isRoot ? [] : (PARSED.get(this.#text) ?? PARSED.set(this.#text, this.#parse()));
    return this.#steps;
  }

  #parse(): Step[] {
    const prefix = this.isLegacy && !this.#text.startsWith('.') ? '.' : '';
    return new PathParser(prefix + this.#text, Number(!this.isLegacy), prefix.length).whole();
  }
}

export const LEGACY_ROOT = new Path(Buffer.from('.'));

const ALL: Selector = { kind: 'all' };
const OPERATORS: readonly Operator[] = ['==', '!=', '<=', '>=', '<', '>', '=~'];
const KEYWORDS: readonly Json[] = [true, false, null];
const NAME = /[\w\-:/$#%^+~`\u0080-\uffff]+/y;
const INDEX = /-?(?:0|[1-9]\d*)/y;
const STRIDE = /[1-9]\d*/y;
const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][-+]?\d+)?/y;
const QUOTED = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'/sy;

class PathParser {
  #depth = 0;

  constructor(
    private readonly text: string,
    private at: number,
    private readonly prefixChars: number,
  ) {}

  whole(): Step[] {
    const steps = this.#steps();
    return this.at === this.text.length ? steps : this.#fail('a dot or a bracket');
  }

  #steps(): Step[] {
    const steps: Step[] = [];
    for (;;) {
      const isRecursive = this.#takes('..');
      const hasDot = isRecursive || this.#takes('.');
      const isBracket = this.#takes('[');
      if (!hasDot && !isBracket) return steps;
      const selector = isBracket ? this.#closed(this.#bracketed(), ']') : (this.#bare() ?? this.#fail('a name'));
      steps.push({ isRecursive, selector });
    }
  }

  #bare(): Selector | undefined {
    if (this.#takes('*')) return ALL;
    const name = this.#match(NAME);
    return name === undefined ? undefined : { kind: 'names', names: [name] };
  }

  #bracketed(): Selector {
    if (this.#takes('*')) return ALL;
    if (this.#takes('?')) return { kind: 'filter', filter: this.#filter() };
    const name = this.#quoted();
    if (name !== undefined) return { kind: 'names', names: this.#list(name, () => this.#quoted(), 'a quoted name') };
    const start = this.#number(INDEX);
    if (this.#takes(':')) {
      const end = this.#number(INDEX) ?? Number.POSITIVE_INFINITY;
      return { kind: 'slice', start: start ?? 0, end, stride: (this.#takes(':') && this.#number(STRIDE)) || 1 };
    }
    const first = start ?? this.#fail('an index, a slice, a quoted name, * or a filter');
    return { kind: 'indexes', indexes: this.#list(first, () => this.#number(INDEX), 'an index') };
  }

  #filter(): Filter {
    if (++this.#depth > FILTER_DEPTH_MAX) this.#fail(`at most ${FILTER_DEPTH_MAX} nested filters and parentheses`);
    const filter = this.#joined('||', () => this.#joined('&&', () => this.#condition()));
    this.#depth--;
    return filter;
  }

  #joined(kind: '&&' | '||', next: () => Filter): Filter {
    const parts = [next()];
    while (this.#takes(kind)) parts.push(next());
    return parts.length === 1 ? parts[0] : { kind, parts };
  }

  #condition(): Filter {
    if (this.#takes('(')) return this.#closed(this.#filter(), ')');
    const left = this.#term();
    const operator = OPERATORS.find((each) => this.#takes(each));
    return operator === undefined
      ? { kind: 'exists', term: left }
      : { kind: 'compare', left, operator, right: this.#term() };
  }

  #term(): Term {
    const from = (['@', '$'] as const).find((each) => this.#takes(each));
    if (from !== undefined) {
      // The first dot is optional.
      const selector = this.#bare();
      return {
        from,
        steps: [...(selector ? [{ selector, isRecursive: false }] : []), ...this.#steps()],
      };
    }
    const number = this.#match(NUMBER);
    if (number !== undefined) return { literal: numberOf(number) };
    const literal = this.#quoted() ?? KEYWORDS.find((each) => this.#takes(`${each}`));
    return literal === undefined ? this.#fail('@, $ or a value') : { literal };
  }

  #list<T>(first: T, next: () => T | undefined, expected: string): T[] {
    const items = [first];
    while (this.#takes(',')) items.push(next() ?? this.#fail(expected));
    return items;
  }

  /** A backslash escapes only quotes and itself, so that regular expressions keep theirs. */
  #quoted(): string | undefined {
    return this.#match(QUOTED)
      ?.slice(1, -1)
      .replace(/\\(["'\\])/g, '$1');
  }

  #number(pattern: RegExp): number | undefined {
    const digits = this.#match(pattern);
    return digits === undefined ? undefined : Number(digits);
  }

  #closed<T>(inner: T, closing: string): T {
    return this.#takes(closing) ? inner : this.#fail(closing);
  }

  #takes(token: string): boolean {
    this.#skipSpaces();
    const isNext = this.text.startsWith(token, this.at);
    if (isNext) this.at += token.length;
    return isNext;
  }

  #match(pattern: RegExp): string | undefined {
    this.#skipSpaces();
    pattern.lastIndex = this.at;
    const found = pattern.exec(this.text)?.[0];
    this.at += found?.length ?? 0;
    return found;
  }

  #skipSpaces(): void {
    while (this.text[this.at] === ' ') this.at++;
  }

  #fail(expected: string): never {
    throw new InvalidPath(`ERR invalid JSON path: expected ${expected} at position ${this.at + 1 - this.prefixChars}`);
  }
}
