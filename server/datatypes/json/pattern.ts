/**
 * The regular expressions of filters. RedisJSON uses Rust's `regex`, whose syntax is nearly that of RE2, but whose
 * `\w`, `\d`, `\s` and `\b` know Unicode.
 */

import { RE2JS, RE2JSException } from 're2js';
import { JsonError } from './json-error.js';
import { PATTERN_CHARS_MAX } from './limits.js';

const WORD = '\\p{Alphabetic}\\p{M}\\p{Nd}\\p{Pc}\u200c\u200d';
const WORD_CHAR = new RegExp(`[${WORD}]`, 'u');
const CLASSES: Readonly<Record<string, string>> = {
  '\\w': WORD,
  '\\d': '\\p{Nd}',
  '\\D': '\\P{Nd}',
  '\\s': '\\p{White_Space}',
  '\\S': '\\P{White_Space}',
};
const NOT_ASCII = /[\u0080-\uffff]/;
const CODE_POINTS = 0x110000;

const ESCAPE = /\\(?:[pPxuU]\{[^}]*\}|[pP].|x..|u.{4}|U.{8}|.)/gsu;
const CLASS = /\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]\\])*\]/su;
/** What matches no character: operators, the start of a group, flags and assertions. */
const OPERATOR = /\((?:\?(?:P?<\w+>|[a-zA-Z-]*[:)]))?|\{\d+(?:,\d*)?\}|[|)*+?^$]|\\[AzbB]/u;
const TOKEN = new RegExp(`(${OPERATOR.source})|${CLASS.source}|${ESCAPE.source}|.`, 'gsu');
/** Tokens that RE2 would read differently: some flags, the ends of words, and operations on classes. */
const UNSUPPORTED =
  /^(?:\(\?[a-zA-Z-]*[xR]|\(\?[a-zA-Z]*-[a-zA-Z]*u|\\[<>]|\[(?:\[:\^?\w+:\]|\\.|[^\\])*?(?:&&|--|~~|\[(?!:)))/su;
const ANY = '(?s:.)';

/**
 * ASCII text needs no Unicode classes, which are slow to compile. RE2's `\b` knows only ASCII, so other text is
 * *padded* for it: each character gets an ASCII character of the same kind on both sides, which the pattern skips.
 */
type Form = 'ascii' | 'unicode' | 'padded';

export class Pattern {
  /** Undefined if the pattern is invalid. It then matches nothing. */
  readonly #compiled = new Map<Form, RE2JS | undefined>();

  /** Throws `JsonError`, as `isFoundIn` does. */
  constructor(private readonly source: string) {
    if (source.length > PATTERN_CHARS_MAX)
      throw new JsonError(`ERR a regular expression may have at most ${PATTERN_CHARS_MAX} characters`);
  }

  isFoundIn(text: string): boolean {
    const form = !NOT_ASCII.test(text) ? 'ascii' : /\\[bB]/.test(this.source) ? 'padded' : 'unicode';
    if (!this.#compiled.has(form)) this.#compiled.set(form, compiled(translated(this.source, form)));
    return this.#compiled.get(form)?.test(form === 'padded' ? text.replace(/./gsu, withPadding) : text) === true;
  }
}

function withPadding(char: string): string {
  const padding = char === '\n' ? char : WORD_CHAR.test(char) ? 'a' : ' ';
  return padding + char + padding;
}

function compiled(pattern: string): RE2JS | undefined {
  try {
    return RE2JS.compile(pattern);
  } catch (error) {
    if (error instanceof RE2JSException) return undefined;
    throw error;
  }
}

function translated(source: string, form: Form): string {
  const padding = form === 'padded' ? ANY : '';
  const pattern = source.replace(TOKEN, (token, operator: string | undefined) => {
    if (UNSUPPORTED.test(token)) throw new JsonError(`ERR regular expressions do not support ${token}`);
    if (operator !== undefined) return /^\(\?.*[:)]$/.test(operator) ? withoutFlagU(operator) : operator;
    const atom = token === '{' || (token.startsWith('\\') && token.length > 1) ? `[${token}]` : token;
    return `(?:${padding}${atom.replace(ESCAPE, (escaped) => inClass(escaped, form))}${padding})`;
  });
  return form === 'padded' ? `\\A(?:${ANY.repeat(3)})*?(?:${pattern})` : pattern;
}

/** Unicode is always on. */
function withoutFlagU(flags: string): string {
  return flags === '(?u)' ? '' : flags.replace('u', '');
}

/** Translates an escape for use inside a class. */
function inClass(escaped: string, form: Form): string {
  if (form === 'ascii' && /^\\[wWdD]$/.test(escaped)) return escaped;
  if (escaped === '\\W') return nonWordRanges();
  return CLASSES[escaped] ?? escaped.replace(/^\\[uU]\{?(\w+)\}?$/, '\\x{$1}');
}

let nonWord: string | undefined;

/** RE2 cannot negate a part of a class. */
function nonWordRanges(): string {
  if (nonWord !== undefined) return nonWord;
  const ranges: string[] = [];
  let first = 0;
  for (let code = 0; code <= CODE_POINTS; code++) {
    if (code < CODE_POINTS && !WORD_CHAR.test(String.fromCodePoint(code))) continue;
    if (first < code) ranges.push(`\\x{${first.toString(16)}}-\\x{${(code - 1).toString(16)}}`);
    first = code + 1;
  }
  nonWord = ranges.join('');
  return nonWord;
}
