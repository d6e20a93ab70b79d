import { bytesOf, decodeUtf8 } from './text-lines.js';

/** A parsed value, or the reason parsing failed. */
export type Parsed<T> = { readonly ok: true; readonly value: T } | ParseFailure;

export interface ParseFailure {
  readonly ok: false;
  /** The error text, identical to Redis's where Redis has one. */
  readonly reason: string;
  /** Whether the reason only repeats the type's `bounds`. */
  readonly repeatsBounds: boolean;
}

/** Parser and formatter for an option's values. Strings are latin1 (one character per byte). */
export interface OptionType<T> {
  /** Human-readable description of the allowed values, e.g. `0 to 65535`. */
  readonly bounds: string;
  /** Replaces `bounds` in the manual's table, whose introduction explains lists and names once. */
  readonly brief?: string;
  /** `before` is the current value, for options that can be updated in part. */
  parse(text: string, before?: T): Parsed<T>;
  /** The value consists of several words. */
  readonly hasWords?: true;
  readonly namesFile?: true;
  /** Returns false if the value configures only features that Cartwheel lacks. Such a value is ignored. */
  applies?(text: string): boolean;
  /** Formats a value for `CONFIG GET`, in a form that `parse` accepts. */
  print(value: T): string;
}

export const PORT_MAX = 65535;
export const MB = 1024 ** 2;
export const GB = 1024 ** 3;

const PATH_CHARS_MAX = 4096;
const INTEGER = /^-?\d{1,15}$/;

function good<T>(value: T): Parsed<T> {
  return { ok: true, value };
}

function bad<T>(reason: string): Parsed<T> {
  return { ok: false, reason, repeatsBounds: false };
}

function outOfBounds<T>(reason: string): Parsed<T> {
  return { ok: false, reason, repeatsBounds: true };
}

function within(value: number, min: number, max: number): Parsed<number> {
  if (value < min || value > max) return outOfBounds(`argument must be between ${min} and ${max} inclusive`);
  return good(value);
}

export function integer(min: number, max: number): OptionType<number> {
  return {
    bounds: min === max ? `${min}` : `${min} to ${max}`,
    parse(text) {
      if (!INTEGER.test(text)) return bad("argument couldn't be parsed into an integer");
      return within(Number(text), min, max);
    },
    print: String,
  };
}

export function powerOfTwo(min: number, max: number): OptionType<number> {
  const plain = integer(min, max);
  return {
    bounds: `a power of two, ${min} to ${max}`,
    parse(text) {
      const parsed = plain.parse(text);
      if (parsed.ok && !Number.isInteger(Math.log2(parsed.value))) return bad('argument must be a power of two');
      return parsed;
    },
    print: String,
  };
}

// As in redis.conf: k, m and g are powers of 1000, and kb, mb and gb are powers of 1024.
const SIZE_UNITS: ReadonlyMap<string, number> = new Map([
  ['', 1],
  ['b', 1],
  ['k', 1000],
  ['kb', 1024],
  ['m', 1000 ** 2],
  ['mb', 1024 ** 2],
  ['g', 1000 ** 3],
  ['gb', 1024 ** 3],
]);

/** A number of bytes with the units of redis.conf: `64kb`, `1mb`, `2g`. */
export function size(min: number, max: number): OptionType<number> {
  return {
    bounds: `${printSize(min)} to ${printSize(max)}`,
    parse(text) {
      const match = /^(\d{1,15})([a-z]*)$/.exec(text.toLowerCase());
      const unit = SIZE_UNITS.get(match?.[2] ?? 'none');
      if (match === null || unit === undefined) return bad('argument must be a memory value');
      return within(Number(match[1]) * unit, min, max);
    },
    print: String,
  };
}

/** A size in the largest unit that divides it: `64kb`. */
export function printSize(bytes: number): string {
  for (const unit of ['gb', 'mb', 'kb']) {
    const factor = SIZE_UNITS.get(unit) ?? 1;
    if (bytes >= factor && bytes % factor === 0) return `${bytes / factor}${unit}`;
  }
  return String(bytes);
}

const DURATION_UNITS_MS: ReadonlyMap<string, number> = new Map([
  ['ms', 1],
  ['s', 1000],
  ['m', 60_000],
  ['h', 3_600_000],
]);

/** Milliseconds: a plain number, or one with `ms`, `s`, `m` or `h`. */
export function milliseconds(min: number, max: number): OptionType<number> {
  return {
    bounds: `${min} to ${max} ms`,
    parse(text) {
      const match = /^(\d{1,15})(ms|s|m|h)?$/.exec(text.toLowerCase());
      if (match === null) return bad('argument must be a number of milliseconds, or a number with ms, s, m or h');
      return within(Number(match[1]) * (DURATION_UNITS_MS.get(match[2] ?? 'ms') ?? 1), min, max);
    },
    print: String,
  };
}

export const yesNo: OptionType<boolean> = {
  bounds: 'yes or no',
  parse(text) {
    const word = text.toLowerCase();
    return word === 'yes' || word === 'no' ? good(word === 'yes') : outOfBounds("argument must be 'yes' or 'no'");
  },
  print: (value) => (value ? 'yes' : 'no'),
};

/** A case-insensitive enum. */
export function oneOf<const W extends readonly string[]>(...words: W): OptionType<W[number]> {
  const printed = words.map((word) => (word === '' ? '""' : word));
  return {
    bounds: printed.join(', '),
    parse(text) {
      const word = words.find((known) => known === text.toLowerCase());
      return word === undefined
        ? outOfBounds(`argument(s) must be one of the following: ${printed.join(', ')}`)
        : good<W[number]>(word);
    },
    print: String,
  };
}

/** A UTF-8 string of at most `lengthMax` characters that matches `pattern`, if given. */
export function text(
  lengthMax: number,
  pattern?: { readonly form: RegExp; readonly description: string; readonly brief?: string },
): OptionType<string> {
  const bounds = pattern?.description ?? `up to ${lengthMax} characters`;
  return {
    bounds,
    brief: pattern?.brief ?? 'text',
    parse(bytes) {
      const value = decodeUtf8(bytes);
      if (bytesOf(value) !== bytes) return bad('argument must be in UTF-8');
      if (value.length > lengthMax) return bad(`argument must have at most ${lengthMax} characters`);
      if (pattern !== undefined && !pattern.form.test(value))
        return outOfBounds(`argument must be ${pattern.description}`);
      return good(value);
    },
    print: bytesOf,
  };
}

export const host: OptionType<string> = text(253, {
  form: /^[\w.:%-]*$/,
  description: 'a host name or an IP address',
  brief: 'host',
});
export const word: OptionType<string> = text(64, {
  form: /^[\w.-]*$/,
  description: 'up to 64 letters, digits and any of ._-',
  brief: 'name',
});

/** A file or directory path. */
export const path: OptionType<string> = { ...text(PATH_CHARS_MAX), brief: 'path' };

/** A path that is resolved against `dir` if it is relative. */
export const file: OptionType<string> = { ...path, namesFile: true };

/** Raw bytes in any encoding, for values such as passwords that must match what clients send. */
export function bytes(lengthMax: number, description = `up to ${lengthMax} bytes`): OptionType<string> {
  return {
    bounds: description,
    brief: 'text',
    parse: (value) => (value.length > lengthMax ? bad(`argument must have at most ${lengthMax} bytes`) : good(value)),
    print: String,
  };
}

/**
 * A list separated by spaces or commas. `check` returns an error for an invalid item, and `normalize` returns an item's
 * canonical form.
 */
export function listOf(
  what: string,
  countMax: number,
  check: (item: string) => string | undefined,
  normalize: (item: string) => string = String,
): OptionType<readonly string[]> {
  return {
    bounds: `up to ${countMax} ${what}, separated by spaces or commas`,
    brief: `up to ${countMax} ${what}`,
    hasWords: true,
    parse(value) {
      const items = value.split(/[\s,]+/).filter((item) => item !== '');
      if (items.length > countMax) return bad(`argument must have at most ${countMax} items`);
      for (const item of items) {
        const reason = check(item);
        if (reason !== undefined) return bad(reason.includes(item) ? reason : `'${item}': ${reason}`);
      }
      return good(Object.freeze(items.map(normalize)));
    },
    print: (value) => value.join(' '),
  };
}
