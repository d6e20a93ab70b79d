/**
 * The regular expressions of filters. RedisJSON uses Rust's `regex`, whose syntax is nearly that of RE2, but whose
 * `\w`, `\d`, `\s` and `\b` know Unicode.
 */

import { RE2JS, RE2JSException } from 're2js';
import { BoundedCache } from '../../../cluster/bytes/bounded-cache.js';
import type { Budget } from './budget.js';
import { JsonError } from './json-error.js';
import {
  ATOMS_PER_CLASS,
  DFA_STEPS_KEPT_MAX,
  PATTERN_CHARS_MAX,
  PATTERN_STEPS_CACHED_MAX,
  PATTERN_STEPS_KEPT_MAX,
  STEPS_PER_ATOM,
  STEPS_PER_CLASS,
  STEPS_PER_FOLDED_RANGE,
} from './limits.js';
import { type Meter, MeteredRegex } from './metered-regex.js';

const WORD = '\\p{Alphabetic}\u200c\u200d\\p{M}\\p{Nd}\\p{Pc}';
const WORD_CHAR = new RegExp(`[${WORD}]`, 'u');
const CLASSES: Readonly<Record<string, string>> = {
  '\\w': WORD,
  '\\d': '\\p{Nd}',
  '\\D': '\\P{Nd}',
  '\\s': '\\p{White_Space}',
  '\\S': '\\P{White_Space}',
};
const NOT_ASCII = /[\u0080-\uffff]/;
/** RE2 refuses more. */
const REPEATS_MAX = 1_000;
const CODE_POINTS = 0x110000;

const ESCAPE = /\\(?:[pPxuU]\{[^}]*\}|[pP].|x..|u.{4}|U.{8}|[0-7]{1,3}|.)/gsu;
/** Any escape, with the text of `\Q…\E`. */
const QUOTED = /\\Q(.*?)(?:\\E|$)|\\./gsu;
/** RE2's errors for what Rust accepts: other names of Unicode classes, and more than 1,000 repetitions. */
const BEYOND_RE2 = /invalid repeat count|invalid character class range: `\\[pP]/;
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

/** The patterns of all searches, by form and source. */
const COMPILED = new BoundedCache<Pattern>(PATTERN_STEPS_CACHED_MAX, (_key, { steps }) => steps + DFA_STEPS_KEPT_MAX);

/**
 * The patterns of one search. They may come from the document, so there may be any number of them. The search pays for
 * compiling each, even if it is cached, so that every node gives the same reply.
 */
export class Patterns implements Meter {
  /** The patterns that the search has paid for, with the keys of `COMPILED`. */
  readonly #kept = new Map<string, Pattern>();
  #steps = 0;

  constructor(private readonly budget: Budget) {}

  /** Throws `JsonError`. */
  isFound(source: string, text: string): boolean {
    if (source.length > PATTERN_CHARS_MAX)
      throw new JsonError(`ERR a regular expression may have at most ${PATTERN_CHARS_MAX} characters`);
    if (this.#steps > PATTERN_STEPS_KEPT_MAX) this.release();
    const isAscii = !NOT_ASCII.test(text);
    const key = (isAscii ? 'a' : 'u') + source;
    let pattern = this.#kept.get(key);
    if (pattern === undefined) {
      pattern = COMPILED.get(key) ?? COMPILED.set(key, new Pattern(source, isAscii));
      this.spend(pattern.steps);
      this.#kept.set(key, pattern);
    }
    return pattern.isFoundIn(text, this);
  }

  spend(steps: number, chars = 0): void {
    this.#steps += steps;
    this.budget.spend(steps, chars);
  }

  /** Call at the end of the search, so that the cache keeps no large DFA. */
  release(): void {
    for (const pattern of this.#kept.values()) pattern.release();
    this.#kept.clear();
    this.#steps = 0;
  }
}

/** A pattern for either ASCII texts or others. It is compiled on first use. */
class Pattern {
  /** The cost of compiling. */
  readonly steps: number;
  readonly #source: string;
  readonly #form: Form;
  #regex: MeteredRegex | 'invalid' | undefined;

  constructor(source: string, isAscii: boolean) {
    this.#source = source.replace(QUOTED, (escaped, text?: string) =>
      text === undefined ? escaped : RE2JS.quote(text),
    );
    this.#form = isAscii ? 'ascii' : /\\[bB]/.test(this.#source) ? 'padded' : 'unicode';
    this.steps = compileSteps(this.#source, this.#form);
  }

  /** An invalid pattern matches nothing. */
  isFoundIn(text: string, meter: Meter): boolean {
    const isPadded = this.#form === 'padded';
    this.#regex ??= compiled(translated(this.#source, this.#form));
    meter.spend(1 + (isPadded ? text.length / 2 : 0), text.length);
    return this.#regex !== 'invalid' && this.#regex.test(isPadded ? text.replace(/./gsu, withPadding) : text, meter);
  }

  release(): void {
    if (this.#regex !== 'invalid') this.#regex?.release();
  }
}

function withPadding(char: string): string {
  const padding = char === '\n' ? char : WORD_CHAR.test(char) ? 'a' : ' ';
  return padding + char + padding;
}

/** An estimate that is available before the work is done. A repetition copies what it repeats. */
function compileSteps(source: string, form: Form): number {
  /** The atoms of each open group, and those that a repetition would apply to. */
  const groups = [0];
  let last = 0;
  const classesIn = (text: string): number => text.match(form === 'ascii' ? /\\[pP]/g : /\\[pPwW]/g)?.length ?? 0;
  for (const [token, operator] of source.matchAll(TOKEN)) {
    if (operator?.[0] === '{') {
      const copies = Math.min(REPEATS_MAX, Math.max(1, ...(operator.match(/\d+/g) ?? []).map(Number)));
      groups[groups.length - 1] += last * (copies - 1);
      last *= copies;
    } else if (operator?.[0] === '(' && !operator.endsWith(')')) groups.push(0);
    else if (token === ')' && groups.length > 1) {
      last = groups.pop() ?? 0;
      groups[groups.length - 1] += last;
    } else {
      const size = 1 + classesIn(token) * ATOMS_PER_CLASS + (token.match(/\\[dD]|.{32}/gs)?.length ?? 0);
      groups[groups.length - 1] += size;
      last = '*+?'.includes(token) ? last + 1 : size;
    }
  }
  const atoms = groups.reduce((sum, count) => sum + count) * (form === 'padded' ? 3 : 1);
  const classes = classesIn(source);
  const foldedRanges = /\(\?[a-zA-Z-]*i/.test(source) ? (source.match(/-(?:\\[xuU]|[^ -~])/g)?.length ?? 0) : 0;
  return (source.length + atoms) * STEPS_PER_ATOM + classes * STEPS_PER_CLASS + foldedRanges * STEPS_PER_FOLDED_RANGE;
}

function compiled(pattern: string): MeteredRegex | 'invalid' {
  try {
    return new MeteredRegex(RE2JS.compile(pattern));
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error;
    if (!BEYOND_RE2.test(error.message)) return 'invalid';
    throw new JsonError(`ERR regular expressions do not support this: ${error.message.slice(0, PATTERN_CHARS_MAX)}`);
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
  // With an anchor at its start, a pattern would get another engine than the DFA. The last branch never matches.
  return `${form === 'padded' ? `\\A(?:${ANY.repeat(3)})*?(?:${pattern})` : pattern}|\\z\\x00`;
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
