/**
 * Which keys a script uses that its caller does not name. It runs again for each key that it lacks, so those that it has lacked before are
 * taken from the beginning. Such names follow from others: `queue:wait` and the argument `7` give `queue:7:lock`. Where a number is none of
 * the arguments, such as that of a new job, it follows on the last one.
 */
import { binaryText } from '../../cluster/bytes/short-bytes.js';

/** How a name is made: the beginning of a key, what joins it to a middle, the middle, and the rest. */
interface Form {
  /** The place of the key, and what its name has behind the beginning. */
  readonly key: number;
  readonly tail: string;
  /** Such as the colon of `KEYS[1] .. ":" .. ARGV[1]`. */
  readonly joint: string;
  /** The place of an argument. */
  readonly middle: number | 'nothing' | 'next number';
  readonly suffix: string;
  /** How often a script had to run again for it. */
  seen: number;
}

/** The numbers of names that are the same but for these. */
interface Numbers {
  last: number;
  /** How many scripts run that were given the next ones. */
  given: number;
}

const SCRIPTS_MAX = 1_000;
const FORMS_MAX = 32;
const NUMBERS_MAX = 10_000;
/** A script that has named all its keys so often in a row goes on to do so. */
const NAMING_RUNS_MIN = 100;
/** A name that was lacked only once may never come again. */
const SEEN_MIN = 2;

/** What one call of a script is expected to use. All names are binary strings. */
export interface Expected {
  /** Whether it may use other keys than those that it names. */
  readonly mayNeedMore: boolean;
  /** Besides the keys that it names. */
  readonly names: readonly string[];
  /** The script had to run again, because it lacked these keys. */
  lacked(missing: readonly string[]): void;
  /** It has ended. `isUsed` tells which of the names it has used. `usedOthers`: it has used further undeclared keys. */
  ended(isUsed: (name: string) => boolean, usedOthers?: boolean): void;
}

export class UsualKeys {
  /** By script. Those that lacked a key last come last. */
  readonly #forms = new Map<string, Form[]>();
  /** How often in a row each script has named all its keys. Those that run for the first time come last. */
  readonly #naming = new Map<string, number>();
  /** By the name without its number. */
  readonly #numbers = new Map<string, Numbers>();

  expect(script: string, keys: readonly string[], args: readonly Buffer[]): Expected {
    let names: string[] = [];
    const given: { readonly name: string; readonly number: number; readonly numbers: Numbers }[] = [];
    for (const { key, tail, joint, middle, suffix, seen } of this.#forms.get(script) ?? []) {
      const whole = keys[key];
      if (seen < SEEN_MIN || whole?.endsWith(tail) !== true) continue;
      const start = whole.slice(0, whole.length - tail.length) + joint;
      const numbers = middle === 'next number' ? this.#numbers.get(withoutNumber(start, suffix)) : undefined;
      if (numbers !== undefined) {
        const number = numbers.last + ++numbers.given;
        given.push({ name: start + number + suffix, number, numbers });
        names.push(start + number + suffix);
      } else if (middle === 'nothing') names.push(start + suffix);
      else if (middle !== 'next number' && args[middle] !== undefined)
        names.push(start + binaryText(args[middle]) + suffix);
    }
    if (names.length > 0) names = [...new Set(names)].filter((name) => !keys.includes(name));
    let namesAll = true;
    return {
      mayNeedMore: (this.#naming.get(script) ?? 0) < NAMING_RUNS_MIN,
      names,
      lacked: (missing) => {
        namesAll = false;
        this.#lacked(
          script,
          keys,
          args.map((word) => binaryText(word)),
          missing,
        );
      },
      ended: (isUsed, usedOthers) => {
        if (namesAll && !usedOthers && !names.some(isUsed))
          this.#naming.set(script, (this.#naming.get(script) ?? 0) + 1);
        else this.#naming.set(script, 0);
        forget(this.#naming, SCRIPTS_MAX);
        for (const { name, number, numbers } of given) {
          numbers.given--;
          if (isUsed(name)) numbers.last = Math.max(numbers.last, number);
        }
      },
    };
  }

  #lacked(script: string, keys: readonly string[], args: readonly string[], missing: readonly string[]): void {
    const forms = this.#forms.get(script) ?? [];
    this.#forms.delete(script);
    this.#forms.set(script, forms);
    for (const name of missing) {
      const made = this.#formOf(name, keys, args);
      if (made === undefined) continue;
      const known = forms.find(
        ({ key, tail, joint, middle, suffix }) =>
          key === made.key &&
          tail === made.tail &&
          joint === made.joint &&
          middle === made.middle &&
          suffix === made.suffix,
      );
      if (known !== undefined) known.seen++;
      else forms.push(made);
      // Those that come again and again stay.
      const rare = forms.findIndex(({ seen }) => seen < SEEN_MIN);
      if (forms.length > FORMS_MAX) forms.splice(Math.max(0, rare), 1);
    }
    forget(this.#forms, SCRIPTS_MAX);
  }

  #formOf(name: string, keys: readonly string[], args: readonly string[]): Form | undefined {
    let [key, start] = [-1, ''];
    for (const [place, other] of keys.entries()) {
      const shared = sharedStart(name, other);
      if (shared.length > start.length) [key, start] = [place, shared];
    }
    if (key < 0) return undefined;
    const tail = keys[key]?.slice(start.length) ?? '';
    const joined = name.slice(start.length);
    const joint = argumentIn(joined, args) >= 0 ? '' : (/^[^a-z0-9]*/i.exec(joined)?.[0] ?? '');
    const rest = joined.slice(joint.length);
    const digits = /^\d*/.exec(rest)?.[0] ?? '';
    const middle = argumentIn(rest, args);
    if (middle >= 0) return { key, tail, joint, middle, suffix: rest.slice(args[middle]?.length), seen: 1 };
    if (digits === '' || !Number.isSafeInteger(Number(digits))) {
      return { key, tail, joint, middle: 'nothing', suffix: rest, seen: 1 };
    }
    const suffix = rest.slice(digits.length);
    const without = withoutNumber(start + joint, suffix);
    const numbers = this.#numbers.get(without) ?? { last: 0, given: 0 };
    numbers.last = Number(digits);
    this.#numbers.delete(without);
    this.#numbers.set(without, numbers);
    forget(this.#numbers, NUMBERS_MAX);
    return { key, tail, joint, middle: 'next number', suffix, seen: 1 };
  }
}

function withoutNumber(start: string, suffix: string): string {
  return `${start}#${suffix}`;
}

/** Forgets what came first. */
function forget(known: Map<string, unknown>, most: number): void {
  if (known.size <= most) return;
  const [oldest] = known.keys();
  if (oldest !== undefined) known.delete(oldest);
}

/** What a name shares with a key: all of the key, or its beginning up to a separator. */
function sharedStart(name: string, key: string): string {
  if (name.startsWith(key)) return key;
  let length = 0;
  while (length < key.length && name[length] === key[length]) length++;
  while (length > 0 && /[a-z0-9]/i.test(key[length - 1] ?? '')) length--;
  return key.slice(0, length);
}

/** The place of the argument that `text` begins with; -1: there is none. Of a number it has all digits. */
function argumentIn(text: string, args: readonly string[]): number {
  const digits = /^\d*/.exec(text)?.[0] ?? '';
  return digits === '' ? longestStart(text, args) : args.indexOf(digits);
}

/** The place of the longest text, of at least one character, that `name` begins with; -1: there is none. */
function longestStart(name: string, texts: readonly string[]): number {
  let longest = -1;
  for (const [place, text] of texts.entries()) {
    if (text.length > (texts[longest]?.length ?? 0) && name.startsWith(text)) longest = place;
  }
  return longest;
}
