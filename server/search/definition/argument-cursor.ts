/** Reads the arguments of a command in order. Its errors have the texts of RediSearch. */

import { NAME_BYTES_MAX } from '../limits.js';
import { excerpt, overLimit, SearchError, unsupported } from '../search-error.js';

const KEYWORD_BYTES_MAX = 32;
const NUMBER_BYTES_MAX = 400;
const DECIMAL = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const INFINITE = /^[+-]?inf(?:inity)?$/i;
const NOT_CONVERTIBLE = 'Could not convert argument to expected type';

export function numberOf(text: string): number | undefined {
  if (text.length > NUMBER_BYTES_MAX) return undefined;
  if (DECIMAL.test(text)) return Number(text);
  if (!INFINITE.test(text)) return undefined;
  return text.startsWith('-') ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
}

/** Parses an integer that is not negative. */
export function countOf(text: string): number | undefined {
  const value = numberOf(text);
  return value !== undefined && Number.isInteger(value) && value >= 0 ? value : undefined;
}

/** Whether the arguments exceed `bytesMax`. Each counts one more byte, which bounds their number. */
export function exceeds(args: readonly Buffer[], bytesMax: number): boolean {
  let bytes = args.length;
  for (let at = 0; at < args.length && bytes <= bytesMax; at++) bytes += args[at].length;
  return bytes > bytesMax;
}

export function badArguments(option: string, reason: string): SearchError {
  return new SearchError(`Bad arguments for ${option}: ${reason}`);
}

/** The parameter `option` of a method names what is being read, for its errors. Strings are binary. */
export class ArgumentCursor {
  #at = 0;

  constructor(private readonly args: readonly Buffer[]) {}

  get left(): number {
    return this.args.length - this.#at;
  }

  /** The next argument in upper case, without advancing. Empty at the end. */
  get keyword(): string {
    return this.keywordAt(0);
  }

  keywordAt(ahead: number): string {
    if (this.left <= ahead) return '';
    return this.args[this.#at + ahead]
      .toString('latin1', 0, KEYWORD_BYTES_MAX)
      .replace(/[a-z]+/g, (letters) => letters.toUpperCase());
  }

  /** Advances if the next argument is `keyword`. */
  accept(keyword: string): boolean {
    const isNext = this.left > 0 && this.args[this.#at].length === keyword.length && this.keyword === keyword;
    if (isNext) this.#at++;
    return isNext;
  }

  bytes(option: string): Buffer {
    if (this.left === 0) throw badArguments(option, 'Expected an argument, but none provided');
    return this.args[this.#at++];
  }

  text(option: string): string {
    return this.bytes(option).toString('latin1');
  }

  name(option: string): string {
    const bytes = this.bytes(option);
    if (bytes.length > NAME_BYTES_MAX) throw overLimit(`a name in ${option}`, NAME_BYTES_MAX, 'bytes');
    return bytes.toString('latin1');
  }

  /** Reads an argument in upper case. */
  word(option: string): string {
    const { keyword } = this;
    this.bytes(option);
    return keyword;
  }

  count(option: string): number {
    const value = countOf(this.text(option));
    if (value === undefined) throw badArguments(option, NOT_CONVERTIBLE);
    return value;
  }

  /** Reads a finite number that is not negative. */
  number(option: string): number {
    const value = numberOf(this.text(option));
    if (value === undefined) throw badArguments(option, NOT_CONVERTIBLE);
    if (value < 0 || !Number.isFinite(value)) throw badArguments(option, 'Value is outside acceptable bounds');
    return value;
  }

  /** Reads a count and that many arguments. */
  list(option: string, countMax: number): Buffer[] {
    const count = this.count(option);
    if (count > this.left) throw badArguments(option, 'Expected an argument, but none provided');
    if (count > countMax) throw overLimit(option, countMax, 'arguments');
    this.#at += count;
    return this.args.slice(this.#at - count, this.#at);
  }

  /** Reads the value of an option of which only one is supported, such as `LANGUAGE`. */
  only(option: string, supported: string): void {
    if (!this.accept(supported)) throw unsupported(`${option} ${excerpt(this.text(option))}`, `use ${supported}`);
  }
}
