/** Reads the regular expressions of Redis: the extended ones of POSIX, with what the library TRE adds but for its approximate matches. */
import type { ByteSet, Regex } from './regex-automaton.js';
import { ANY, ASSERTIONS, CLASSES, ESCAPED_SETS, inBothCases, setOf, without } from './regex-bytes.js';

const REPEATS_MAX = 255;
const ALWAYS = Number.POSITIVE_INFINITY;
const REPEATS: ReadonlyMap<string, readonly [min: number, max: number]> = new Map([
  ['*', [0, ALWAYS]],
  ['+', [1, ALWAYS]],
  ['?', [0, 1]],
]);
const NOTHING: Regex = { kind: 'sequence', parts: [] };
const APPROXIMATE = /^\{[\d,]*[-+#~ <][^}]*\}/;

/** Its message is the reply. */
class Refusal extends Error {}

function invalid(reason: string): Refusal {
  return new Refusal(`ERR invalid regular expression: ${reason}`);
}

/** `pattern`: a binary string. Returns the expression, or the text of an error. */
export function parseRegex(pattern: string, ignoresCase: boolean): Regex | string {
  if (pattern === '') return 'ERR regular expression is empty';
  try {
    return new Parser(pattern, ignoresCase).whole();
  } catch (error) {
    if (error instanceof Refusal) return error.message;
    throw error;
  }
}

class Parser {
  /** What is not read yet. */
  #rest: string;
  #ignoresCase: boolean;
  #depth = 0;
  #groups = 0;
  /** The highest group that is referred to. */
  #reference: number | undefined;

  constructor(pattern: string, ignoresCase: boolean) {
    this.#rest = pattern;
    this.#ignoresCase = ignoresCase;
  }

  whole(): Regex {
    const regex = this.#choice();
    if (this.#reference === undefined) return regex;
    if (this.#reference > this.#groups) throw invalid('Invalid back reference');
    throw new Refusal('ERR regular expression backreferences are not supported');
  }

  /** Reads what fits, which begins with `^`. Returns all of it and its groups, or nothing. */
  #take(pattern: RegExp): readonly (string | undefined)[] {
    const found = pattern.exec(this.#rest) ?? [];
    this.#rest = this.#rest.slice(found[0]?.length);
    return found;
  }

  #skips(text: string): boolean {
    const isThere = this.#rest.startsWith(text);
    if (isThere) this.#rest = this.#rest.slice(text.length);
    return isThere;
  }

  #choice(): Regex {
    const parts = [this.#sequence()];
    while (this.#skips('|')) parts.push(this.#sequence());
    return parts.length === 1 ? parts[0] : { kind: 'choice', parts };
  }

  #sequence(): Regex {
    const parts: Regex[] = [];
    // Outside of a group `)` is a byte like any other.
    while (this.#rest !== '' && this.#rest[0] !== '|' && !(this.#rest[0] === ')' && this.#depth > 0)) {
      parts.push(this.#repeats(this.#atom()));
    }
    return parts.length === 1 ? parts[0] : { kind: 'sequence', parts };
  }

  #repeats(atom: Regex): Regex {
    let part = atom;
    while (/^[*+?{]/.test(this.#rest)) {
      const [min, max] = REPEATS.get(this.#take(/^[*+?]/)[0] ?? '') ?? this.#bounds();
      // Whether it takes as little as it can makes no difference to whether it fits.
      if (!this.#skips('?') && /^[*+]/.test(this.#rest)) throw invalid('Invalid use of repetition operators');
      part = { kind: 'repeat', part, min, max };
    }
    return part;
  }

  #bounds(): readonly [min: number, max: number] {
    if (APPROXIMATE.test(this.#rest)) throw new Refusal('ERR approximate regular expressions are not supported');
    const [all, least = '', comma, most = ''] = this.#take(/^\{(\d*)(,?)(\d*)/);
    if (all === '{' && this.#rest === '') throw invalid("Missing '}'");
    const min = Number(least);
    const max = comma === '' ? min : most === '' ? ALWAYS : Number(most);
    if (min > max) throw invalid('Invalid contents of {}');
    if (Math.max(min, Number(most)) > REPEATS_MAX) throw invalid(`Maximum repetition in {} larger than ${REPEATS_MAX}`);
    if (this.#rest === '') throw invalid("Missing '}'");
    if (all === '{' || !this.#skips('}')) throw invalid('Invalid contents of {}');
    return [min, max];
  }

  #atom(): Regex {
    if (/^[*+?{]/.test(this.#rest)) return NOTHING;
    if (this.#skips('(?')) return this.#withOptions();
    if (this.#skips('(')) {
      this.#groups++;
      return this.#group();
    }
    if (this.#skips('[')) return { kind: 'byte', set: this.#bracket() };
    if (this.#skips('.')) return { kind: 'byte', set: ANY };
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
    if (!this.#skips(')')) throw invalid("Missing ')'");
    return inner;
  }

  /** `(?i)` for the rest of its group, `(?i:…)` for a group of its own, and the comment `(?#…)`. */
  #withOptions(): Regex {
    const [, on = '', off = '', end] = this.#take(/^([inrU]*)(?:-([-inrU]*))?(:|\)|#[^)]*\))/);
    if (end === undefined) throw invalid('Invalid regexp');
    if (on.includes('n')) throw new Refusal('ERR the option (?n) of regular expressions is not supported');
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
    return NOTHING;
  }

  #literal(char: string): Regex {
    const code = char.charCodeAt(0);
    return { kind: 'byte', set: this.#cased(setOf((byte) => byte === code)) };
  }

  #cased(set: ByteSet): ByteSet {
    return this.#ignoresCase ? inBothCases(set) : set;
  }

  /** A `]` that comes first is a byte, and so is any backslash. */
  #bracket(): ByteSet {
    const isNegated = this.#skips('^');
    const items = [this.#bracketItem(true)];
    while (!this.#skips(']')) items.push(this.#bracketItem(false));
    const set = this.#cased(setOf((byte) => items.some((has) => has(byte))));
    return isNegated ? without(set) : set;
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
    if (this.#skips('[:')) {
      const set = CLASSES.get(this.#take(/^([^:]*):\]/)[1] ?? '');
      if (set === undefined) throw invalid('Unknown character class name');
      return (byte) => set[byte] === 1;
    }
    if (!isFirst && /^-[^\]]/.test(this.#rest)) throw invalid('Invalid character range');
    const code = this.#take(/^./s)[0]?.charCodeAt(0);
    return (byte) => byte === code;
  }
}
