/**
 * Predicts the undeclared keys that a script will access. Each unexpected key forces a rerun, so predicted keys are
 * acquired up front. Their names are derived from declared keys and arguments: `queue:wait` and the argument `7` give
 * `queue:7:lock`. A number that matches no argument, such as a new job id, is assumed to be sequential.
 */
import { binaryText } from '../../cluster/bytes/short-bytes.js';

/** A learned pattern for a key name: the prefix of a declared key, then `separator`, `middle` and `suffix`. */
interface KeyTemplate {
  /** Index of the declared key, and the ending to strip from it to get the prefix. */
  readonly key: number;
  readonly tail: string;
  /** The text after the prefix, such as the colon in `KEYS[1] .. ":" .. ARGV[1]`. */
  readonly separator: string;
  /** The variable part: an argument index, nothing, or the next sequential id. */
  readonly middle: number | 'nothing' | 'next number';
  readonly suffix: string;
  /** Number of times a missing key matched this template. */
  seen: number;
}

/** The id counter for key names that differ only in a number. */
interface IdSequence {
  last: number;
  /** Number of upcoming ids predicted for scripts that are still running. */
  reserved: number;
}

const SCRIPTS_MAX = 1_000;
const TEMPLATES_MAX = 32;
const SEQUENCES_MAX = 10_000;
/** A template is used only from its second occurrence, because a single one may never recur. */
const SEEN_MIN = 2;

/** The prediction for one script call. All names are binary strings. */
export interface KeyPrediction {
  /** The predicted keys, excluding the declared ones. */
  readonly names: readonly string[];
  /** Reports the keys whose absence forced a rerun. */
  recordMissing(missing: readonly string[]): void;
  /** Reports the end of the call. `isUsed` returns whether a predicted key was accessed. */
  finish(isUsed: (name: string) => boolean): void;
}

export class KeyPredictor {
  /** Templates by script, ordered from the least to the most recent miss. */
  readonly #templates = new Map<string, KeyTemplate[]>();
  /** Keyed by the key name with its number removed. */
  readonly #sequences = new Map<string, IdSequence>();

  predict(script: string, keys: readonly string[], args: readonly Buffer[]): KeyPrediction {
    let names: string[] = [];
    const reserved: { readonly name: string; readonly number: number; readonly numbers: IdSequence }[] = [];
    for (const { key, tail, separator, middle, suffix, seen } of this.#templates.get(script) ?? []) {
      const declaredKey = keys[key];
      if (seen < SEEN_MIN || declaredKey?.endsWith(tail) !== true) continue;
      const start = declaredKey.slice(0, declaredKey.length - tail.length) + separator;
      const sequence = middle === 'next number' ? this.#sequences.get(withoutNumber(start, suffix)) : undefined;
      if (sequence !== undefined) {
        const number = sequence.last + ++sequence.reserved;
        reserved.push({ name: start + number + suffix, number, numbers: sequence });
        names.push(start + number + suffix);
      } else if (middle === 'nothing') names.push(start + suffix);
      else if (middle !== 'next number' && args[middle] !== undefined)
        names.push(start + binaryText(args[middle]) + suffix);
    }
    if (names.length > 0) names = [...new Set(names)].filter((name) => !keys.includes(name));
    return {
      names,
      recordMissing: (missing) => {
        this.#recordMissing(
          script,
          keys,
          args.map((word) => binaryText(word)),
          missing,
        );
      },
      finish: (isUsed) => {
        for (const { name, number, numbers: sequence } of reserved) {
          sequence.reserved--;
          if (isUsed(name)) sequence.last = Math.max(sequence.last, number);
        }
      },
    };
  }

  #recordMissing(script: string, keys: readonly string[], args: readonly string[], missing: readonly string[]): void {
    const templates = this.#templates.get(script) ?? [];
    this.#templates.delete(script);
    this.#templates.set(script, templates);
    for (const name of missing) {
      const template = this.#templateOf(name, keys, args);
      if (template === undefined) continue;
      const known = templates.find(
        ({ key, tail, separator, middle, suffix }) =>
          key === template.key &&
          tail === template.tail &&
          separator === template.separator &&
          middle === template.middle &&
          suffix === template.suffix,
      );
      if (known !== undefined) known.seen++;
      else templates.push(template);
      // Prefer to evict a template that has not recurred.
      const rare = templates.findIndex(({ seen }) => seen < SEEN_MIN);
      if (templates.length > TEMPLATES_MAX) templates.splice(Math.max(0, rare), 1);
    }
    evictOldest(this.#templates, SCRIPTS_MAX);
  }

  #templateOf(name: string, keys: readonly string[], args: readonly string[]): KeyTemplate | undefined {
    let [key, start] = [-1, ''];
    for (const [index, other] of keys.entries()) {
      const shared = commonPrefix(name, other);
      if (shared.length > start.length) [key, start] = [index, shared];
    }
    if (key < 0) return undefined;
    const tail = keys[key]?.slice(start.length) ?? '';
    const joined = name.slice(start.length);
    const separator = argumentIn(joined, args) >= 0 ? '' : (/^[^a-z0-9]*/i.exec(joined)?.[0] ?? '');
    const rest = joined.slice(separator.length);
    const digits = /^\d*/.exec(rest)?.[0] ?? '';
    const middle = argumentIn(rest, args);
    if (middle >= 0) return { key, tail, separator, middle, suffix: rest.slice(args[middle]?.length), seen: 1 };
    if (digits === '' || !Number.isSafeInteger(Number(digits))) {
      return { key, tail, separator, middle: 'nothing', suffix: rest, seen: 1 };
    }
    const suffix = rest.slice(digits.length);
    const without = withoutNumber(start + separator, suffix);
    const sequence = this.#sequences.get(without) ?? { last: 0, reserved: 0 };
    sequence.last = Number(digits);
    this.#sequences.delete(without);
    this.#sequences.set(without, sequence);
    evictOldest(this.#sequences, SEQUENCES_MAX);
    return { key, tail, separator, middle: 'next number', suffix, seen: 1 };
  }
}

function withoutNumber(start: string, suffix: string): string {
  return `${start}#${suffix}`;
}

function evictOldest(known: Map<string, unknown>, max: number): void {
  if (known.size <= max) return;
  const [oldest] = known.keys();
  if (oldest !== undefined) known.delete(oldest);
}

/** Returns all of `key` if `name` starts with it, otherwise their common prefix up to the last separator. */
function commonPrefix(name: string, key: string): string {
  if (name.startsWith(key)) return key;
  let length = 0;
  while (length < key.length && name[length] === key[length]) length++;
  while (length > 0 && /[a-z0-9]/i.test(key[length - 1] ?? '')) length--;
  return key.slice(0, length);
}

/** Returns the index of the argument that `text` starts with, or -1. A leading number must match in full. */
function argumentIn(text: string, args: readonly string[]): number {
  const digits = /^\d*/.exec(text)?.[0] ?? '';
  return digits === '' ? longestPrefixIndex(text, args) : args.indexOf(digits);
}

/** Returns the index of the longest non-empty entry of `texts` that is a prefix of `name`, or -1. */
function longestPrefixIndex(name: string, texts: readonly string[]): number {
  let longest = -1;
  for (const [index, text] of texts.entries()) {
    if (text.length > (texts[longest]?.length ?? 0) && name.startsWith(text)) longest = index;
  }
  return longest;
}
