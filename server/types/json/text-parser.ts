/** HOT PATH. Parses JSON text into exact values. The errors are those of serde_json, which RedisJSON passes on. */

import { type FloatWidth, fitsIn, narrowItems } from './float-widths.js';
import { JsonError } from './json-error.js';
import { DEPTH_MAX } from './limits.js';
import { arrayOf, type Container, isNumber, type Json, numberOf, objectOf } from './value.js';

const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][-+]?\d+)?/y;
/** The longest text with which a number can begin. */
const NUMBER_START = /-?(?:(?:0|[1-9]\d*)(?:(?:\.\d+)?[eE][-+]?\d*|\.\d*)?)?/y;
const AFTER_NUMBER = '0123456789.eE';
// biome-ignore lint/suspicious/noControlCharactersInRegex: JSON forbids them in strings.
const PLAIN_CHARS = /[^"\\\x00-\x1f]*/y;
const ESCAPE =
  /\\(?:["\\/bfnrt]|u(?![dD][89a-fA-F])[\da-fA-F]{4}|u[dD][89abAB][\da-fA-F]{2}\\u[dD][c-fC-F][\da-fA-F]{2})/y;
const SURROGATE_ESCAPE = /\\u[dD][89a-fA-F][\da-fA-F]{2}/y;

export interface ParseOptions {
  /** Set for a stored text, whose holes all have the same name. */
  readonly hasHoles?: boolean;
  /** See `narrowItems`. */
  readonly width?: FloatWidth | undefined;
}

export class TextParser {
  #at = 0;
  #depth = 0;

  constructor(
    private readonly text: string,
    private readonly options: ParseOptions,
  ) {}

  /** Throws `JsonError`. */
  whole(): Json {
    const value = this.#value();
    return this.#peek() === undefined ? value : this.#fail('trailing characters');
  }

  #value(): Json {
    const first = this.#peek();
    if (first === '"') return this.#string();
    if (first === '{') return this.#object();
    if (first === '[') return this.#array();
    if (first === 't' || first === 'f') return this.#keyword(first === 't');
    if (first === 'n') return this.#keyword(null);
    const isNumeric = first !== undefined && (first === '-' || (first >= '0' && first <= '9'));
    return isNumeric ? this.#number() : this.#fail('expected value');
  }

  #keyword(value: boolean | null): Json {
    for (const char of `${value}`) {
      if (this.text[this.#at] !== char) this.#fail('expected ident');
      this.#at++;
    }
    return value;
  }

  #number(): Json {
    const start = this.#at;
    if (!this.#skips(NUMBER) || AFTER_NUMBER.includes(this.text[this.#at] ?? ' ')) {
      this.#at = start;
      this.#skips(NUMBER_START);
      this.#fail('invalid number');
    }
    const number = numberOf(this.text.slice(start, this.#at));
    if (typeof number === 'bigint' || Number.isFinite(number)) return number;
    this.#at--;
    return this.#fail('number out of range');
  }

  #string(): string {
    const start = this.#at++;
    for (let isEscaped = false; ; isEscaped = true) {
      this.#skips(PLAIN_CHARS);
      const char = this.text[this.#at];
      if (char === '"') {
        const end = this.#at++;
        return isEscaped ? JSON.parse(this.text.slice(start, end + 1)) : this.text.slice(start + 1, end);
      }
      if (char !== '\\') this.#fail('control character (\\u0000-\\u001F) found while parsing a string', 'a string');
      if (this.#skips(ESCAPE)) continue;
      if (this.#skips(SURROGATE_ESCAPE)) this.#fail('lone leading surrogate in hex escape', 'a string');
      this.#at++;
      this.#fail('invalid escape', 'a string');
    }
  }

  #array(): Container {
    const values: Json[] = [];
    let { width } = this.options;
    for (let hasMore = this.#opens(']', 'a list'); hasMore; hasMore = this.#continues(']', 'a list')) {
      const value = this.#value();
      values.push(value);
      if (!isNumber(value)) width = undefined;
      else if (width !== undefined && !fitsIn(Number(value), width)) this.#fail(`value out of range for ${width.name}`);
    }
    if (this.options.width !== undefined) narrowItems(values, this.options.width);
    return arrayOf(values);
  }

  #object(): Container {
    const names: string[] = [];
    const values: Json[] = [];
    for (let hasMore = this.#opens('}', 'an object'); hasMore; hasMore = this.#continues('}', 'an object')) {
      if (this.#peek() !== '"') this.#fail('key must be a string');
      names.push(this.#string());
      if (this.#peek() !== ':') this.#fail('expected `:`', 'an object');
      this.#at++;
      values.push(this.#value());
    }
    return this.options.hasHoles === true ? { names, values } : objectOf(names, values);
  }

  /** Enters a container, and returns whether it has children. */
  #opens(closing: string, inside: string): boolean {
    if (++this.#depth > DEPTH_MAX) this.#fail('recursion limit exceeded');
    this.#at++;
    if (this.#peek() === undefined) this.#fail('', inside);
    return !this.#closes(closing);
  }

  /** Returns whether another child follows. */
  #continues(closing: string, inside: string): boolean {
    if (this.#closes(closing)) return false;
    if (this.text[this.#at] !== ',') this.#fail(`expected \`,\` or \`${closing}\``, inside);
    this.#at++;
    return this.#peek() !== closing || this.#fail('trailing comma');
  }

  #closes(closing: string): boolean {
    if (this.#peek() !== closing) return false;
    this.#at++;
    this.#depth--;
    return true;
  }

  /** Skips white space. */
  #peek(): string | undefined {
    for (; this.#at < this.text.length; this.#at++) {
      const char = this.text[this.#at];
      if (char !== ' ' && char !== '\n' && char !== '\t' && char !== '\r') return char;
    }
    return undefined;
  }

  #skips(pattern: RegExp): boolean {
    pattern.lastIndex = this.#at;
    const isNext = pattern.test(this.text);
    if (isNext) this.#at = pattern.lastIndex;
    return isNext;
  }

  /** At the end of the text, the problem is always that `inside` is incomplete. Columns count bytes. */
  #fail(problem: string, inside = 'a value'): never {
    const isEnd = this.#at >= this.text.length;
    const lines = this.text.slice(0, this.#at).split('\n');
    const column = Buffer.byteLength(lines[lines.length - 1]) + Number(!isEnd);
    throw new JsonError(`${isEnd ? `EOF while parsing ${inside}` : problem} at line ${lines.length} column ${column}`);
  }
}
