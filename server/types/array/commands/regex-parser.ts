/**
 * Parses Redis's regular expression syntax: POSIX extended, plus the extensions of the TRE library except approximate
 * matching.
 */
import type { ByteSet, Regex } from './regex-automaton.js';
import { ANY, ASSERTIONS, CLASSES, complement, ESCAPED_SETS, inBothCases, setOf } from './regex-classes.js';

const REPEATS_MAX = 255;
const UNBOUNDED = Number.POSITIVE_INFINITY;
const REPEATS: ReadonlyMap<string, readonly [min: number, max: number]> = new Map([
  ['*', [0, UNBOUNDED]],
  ['+', [1, UNBOUNDED]],
  ['?', [0, 1]],
]);
const EMPTY: Regex = { kind: 'sequence', parts: [] };
const APPROXIMATE = /^\{[\d,]*[-+#~ <][^}]*\}/;

/** A parse error whose message is sent to the client. */
class RegexError extends Error {}

function invalid(reason: string): RegexError {
  return new RegexError(`ERR invalid regular expression: ${reason}`);
}

/** Parses the binary string `pattern`. Returns the syntax tree or an error message. */
export function parseRegex(pattern: string, ignoresCase: boolean): Regex | string {
  if (pattern === '') return 'ERR regular expression is empty';
  try {
    return new Parser(pattern, ignoresCase).parse();
  } catch (error) {
    if (error instanceof RegexError) return error.message;
    throw error;
  }
}

class Parser {
  /** The unparsed remainder of the pattern. */
  #rest: string;
  #ignoresCase: boolean;
  #depth = 0;
  #groups = 0;
  /** The highest group number used in a backreference. */
  #reference: number | undefined;

  constructor(pattern: string, ignoresCase: boolean) {
    this.#rest = pattern;
    this.#ignoresCase = ignoresCase;
  }

  parse(): Regex {
    const regex = this.#choice();
    if (this.#reference === undefined) return regex;
    if (this.#reference > this.#groups) throw invalid('Invalid back reference');
    throw new RegexError('ERR regular expression backreferences are not supported');
  }

  /**
   * Consumes a match of `pattern`, which must be anchored with `^`. Returns the match and its groups, or an empty
   * array.
   */
  #take(pattern: RegExp): readonly (string | undefined)[] {
    const found = pattern.exec(this.#rest) ?? [];
    this.#rest = this.#rest.slice(found[0]?.length);
    return found;
  }

  #accept(text: string): boolean {
    const isPresent = this.#rest.startsWith(text);
    if (isPresent) this.#rest = this.#rest.slice(text.length);
    return isPresent;
  }

  #choice(): Regex {
    const parts = [this.#sequence()];
    while (this.#accept('|')) parts.push(this.#sequence());
    return parts.length === 1 ? parts[0] : { kind: 'choice', parts };
  }

  #sequence(): Regex {
    const parts: Regex[] = [];
    // Outside a group, `)` is a literal.
    while (this.#rest !== '' && this.#rest[0] !== '|' && !(this.#rest[0] === ')' && this.#depth > 0)) {
      parts.push(this.#repeats(this.#atom()));
    }
    return parts.length === 1 ? parts[0] : { kind: 'sequence', parts };
  }

  #repeats(atom: Regex): Regex {
    let part = atom;
    while (/^[*+?{]/.test(this.#rest)) {
      const [min, max] = REPEATS.get(this.#take(/^[*+?]/)[0] ?? '') ?? this.#bounds();
      // Ignore the lazy modifier `?`: it does not affect whether the expression matches.
      if (!this.#accept('?') && /^[*+]/.test(this.#rest)) throw invalid('Invalid use of repetition operators');
      part = { kind: 'repeat', part, min, max };
    }
    return part;
  }

  #bounds(): readonly [min: number, max: number] {
    if (APPROXIMATE.test(this.#rest)) throw new RegexError('ERR approximate regular expressions are not supported');
    const [all, minText = '', comma, maxText = ''] = this.#take(/^\{(\d*)(,?)(\d*)/);
    if (all === '{' && this.#rest === '') throw invalid("Missing '}'");
    const min = Number(minText);
    const max = comma === '' ? min : maxText === '' ? UNBOUNDED : Number(maxText);
    if (min > max) throw invalid('Invalid contents of {}');
    if (Math.max(min, Number(maxText)) > REPEATS_MAX)
      throw invalid(`Maximum repetition in {} larger than ${REPEATS_MAX}`);
    if (this.#rest === '') throw invalid("Missing '}'");
    if (all === '{' || !this.#accept('}')) throw invalid('Invalid contents of {}');
    return [min, max];
  }

  #atom(): Regex {
    if (/^[*+?{]/.test(this.#rest)) return EMPTY;
    if (this.#accept('(?')) return this.#withOptions();
    if (this.#accept('(')) {
      this.#groups++;
      return this.#group();
    }
    if (this.#accept('[')) return { kind: 'byte', set: this.#bracket() };
    if (this.#accept('.')) return { kind: 'byte', set: ANY };
    const [token = ''] = this.#take(/^\\?./s);
    const holds = ASSERTIONS.get(token);
    if (holds !== undefined) return { kind: 'assert', holds };
    if (token === '\\') throw invalid('Trailing backslash');
    return token.length === 1 ? this.#literal(token) : this.#escaped(token.charAt(1));
  }

  #group(): Regex {
    this.#depth++;
    const inner = this.#choice();
    this.#depth--;
    if (!this.#accept(')')) throw invalid("Missing ')'");
    return inner;
  }

  /** Parses inline flags and comments: `(?i)` (applies to the rest of the enclosing group), `(?i:…)` and `(?#…)`. */
  #withOptions(): Regex {
    const [, on = '', off = '', end] = this.#take(/^([inrU]*)(?:-([-inrU]*))?(:|\)|#[^)]*\))/);
    if (end === undefined) throw invalid('Invalid regexp');
    if (on.includes('n')) throw new RegexError('ERR the option (?n) of regular expressions is not supported');
    const before = this.#ignoresCase;
    this.#ignoresCase = (before || on.includes('i')) && !off.includes('i');
    const inner = end === ':' ? this.#group() : this.#choice();
    this.#ignoresCase = before;
    return inner;
  }

  #escaped(letter: string): Regex {
    const set = ESCAPED_SETS.get(letter);
    if (set !== undefined) return { kind: 'byte', set };
    if (letter === 'Q') {
      const [, text = ''] = this.#take(/^(.*?)(?:\\E|$)/s);
      return { kind: 'sequence', parts: Array.from(text, (char) => this.#literal(char)) };
    }
    if (letter === 'x') {
      const [all, braced, plain] = this.#take(/^(?:\{([\da-f]*)\}|(?!\{)([\da-f]{0,2}))/i);
      if (all === undefined) throw invalid("Missing '}'");
      const code = Number.parseInt(`0${braced ?? plain}`, 16);
      return { kind: 'byte', set: setOf((byte) => byte === code) };
    }
    if (!/\d/.test(letter)) return { kind: 'byte', set: setOf((byte) => byte === letter.charCodeAt(0)) };
    this.#reference = Math.max(this.#reference ?? 0, Number(letter));
    return EMPTY;
  }

  #literal(char: string): Regex {
    const code = char.charCodeAt(0);
    return { kind: 'byte', set: this.#cased(setOf((byte) => byte === code)) };
  }

  #cased(set: ByteSet): ByteSet {
    return this.#ignoresCase ? inBothCases(set) : set;
  }

  /** Parses a bracket expression. A leading `]` and all backslashes are literals. */
  #bracket(): ByteSet {
    const isNegated = this.#accept('^');
    const items = [this.#bracketItem(true)];
    while (!this.#accept(']')) items.push(this.#bracketItem(false));
    const set = this.#cased(setOf((byte) => items.some((has) => has(byte))));
    return isNegated ? complement(set) : set;
  }

  #bracketItem(isFirst: boolean): (byte: number) => boolean {
    if (this.#rest === '') throw invalid("Missing ']'");
    const [range] = this.#take(/^.-[^\]]/s);
    if (range !== undefined) {
      const [low, high] = [range.charCodeAt(0), range.charCodeAt(2)];
      if (low > high) throw invalid('Invalid character range');
      return (byte) => byte >= low && byte <= high;
    }
    if (/^\[[.=]/.test(this.#rest)) throw invalid('Unknown collating element');
    if (this.#accept('[:')) {
      const set = CLASSES.get(this.#take(/^([^:]*):\]/)[1] ?? '');
      if (set === undefined) throw invalid('Unknown character class name');
      return (byte) => set[byte] === 1;
    }
    if (!isFirst && /^-[^\]]/.test(this.#rest)) throw invalid('Invalid character range');
    const code = this.#take(/^./s)[0]?.charCodeAt(0);
    return (byte) => byte === code;
  }
}
