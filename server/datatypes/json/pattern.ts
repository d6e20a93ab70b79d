/**
 * The regular expressions of filters. RedisJSON uses Rust's `regex`, whose syntax is nearly that of RE2, but whose
 * `\w`, `\d`, `\s` and `\b` know Unicode.
 */

import { RE2JS, RE2JSException } from 're2js';
import type { Budget } from './budget.js';
import { JsonError } from './json-error.js';
import {
  ATOMS_PER_CLASS,
  PATTERN_CHARS_MAX,
  PATTERN_STEPS_KEPT_MAX,
  STEPS_PER_ATOM,
  STEPS_PER_CLASS,
  STEPS_PER_FOLDED_RANGE,
  STEPS_PER_TRANSITION,
} from './limits.js';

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

type Meter = Pick<Budget, 'spend'>;

/** The patterns of one search. They may come from the document, so there may be any number of them. */
export class Patterns implements Meter {
  readonly #kept = new Map<string, Pattern>();
  #steps = 0;

  constructor(private readonly budget: Budget) {}

  /** Throws `JsonError`. */
  isFound(source: string, text: string): boolean {
    if (this.#steps > PATTERN_STEPS_KEPT_MAX) {
      this.#kept.clear();
      this.#steps = 0;
    }
    const pattern = this.#kept.get(source) ?? new Pattern(source, this);
    this.#kept.set(source, pattern);
    return pattern.isFoundIn(text);
  }

  spend(steps: number, chars = 0): void {
    this.#steps += steps;
    this.budget.spend(steps, chars);
  }
}

class Pattern {
  readonly #source: string;
  /** Undefined if the pattern is invalid. It then matches nothing. */
  readonly #compiled = new Map<Form, RE2JS | undefined>();

  constructor(
    source: string,
    private readonly budget: Meter,
  ) {
    if (source.length > PATTERN_CHARS_MAX)
      throw new JsonError(`ERR a regular expression may have at most ${PATTERN_CHARS_MAX} characters`);
    this.#source = source.replace(QUOTED, (escaped, text?: string) =>
      text === undefined ? escaped : RE2JS.quote(text),
    );
  }

  isFoundIn(text: string): boolean {
    const { budget } = this;
    const source = this.#source;
    const form = !NOT_ASCII.test(text) ? 'ascii' : /\\[bB]/.test(source) ? 'padded' : 'unicode';
    if (!this.#compiled.has(form)) {
      budget.spend(compileSteps(source, form));
      this.#compiled.set(form, compiled(translated(source, form), budget));
    }
    budget.spend(1 + (form === 'padded' ? text.length / 2 : 0), text.length);
    return this.#compiled.get(form)?.test(form === 'padded' ? text.replace(/./gsu, withPadding) : text) === true;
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

/**
 * The work of matching varies a hundredfold for the same sizes, because RE2 builds the states of its DFA on demand.
 * Each new transition is therefore charged as it is built, and a search for which the DFA gives up is charged its worst
 * case.
 */
function compiled(pattern: string, budget: Meter): RE2JS | undefined {
  let regex: RE2JS;
  try {
    regex = RE2JS.compile(pattern);
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error;
    if (!BEYOND_RE2.test(error.message)) return undefined;
    throw new JsonError(`ERR regular expressions do not support this: ${error.message.slice(0, PATTERN_CHARS_MAX)}`);
  }
  const { dfa } = regex.re2();
  const [step, match] = [dfa.step.bind(dfa), dfa.match.bind(dfa)];
  dfa.step = (state, kind, rune, anchor) => {
    if (!state.next?.[kind]) budget.spend(STEPS_PER_TRANSITION + 2 * state.nfaStates.length + dfa.numClasses / 8);
    return step(state, kind, rune, anchor);
  };
  dfa.match = (input, at, anchor) => {
    const isFound = match(input, at, anchor);
    if (isFound === null) budget.spend(input.endPos() * regex.programSize());
    return isFound;
  };
  return regex;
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
