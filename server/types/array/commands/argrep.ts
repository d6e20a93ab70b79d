/** `ARGREP`: finds the array elements whose values match strings, globs or regular expressions. */

import { BoundedCache } from '../../../../cluster/bytes/bounded-cache.js';
import { compileExactGlob } from '../../../../cluster/bytes/glob.js';
import type { Work } from '../../../../cluster/collections/key-command.js';
import type { Element } from '../../../../cluster/versioning/collection.js';
import { keyword } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { fail, SYNTAX_ERROR } from '../../../commands/command-error.js';
import { onParsed } from '../../../commands/parsed-row.js';
import { eachOf } from '../../../datatypes/work.js';
import { indexOfName, parseIndex } from '../names.js';
import { ARRAY } from '../sparse-array.js';
import { INVALID_INDEX, parseLimit, writeIndex, writePair } from './indexes.js';
import { Automaton, countStates } from './regex-automaton.js';
import { parseRegex } from './regex-parser.js';

/** The next two limits match Redis. */
const PREDICATES_MAX = 250;
const REGEX_BYTES_MAX = 2_048;
/** Maximum automaton states across all regular expressions of a command, with repetitions expanded. */
const STATES_MAX = 10_000;
/** The total states and pattern bytes of the regular expressions that stay compiled between commands. */
const STATES_CACHED_MAX = 50_000;
/**
 * A step matches one byte of a value against one automaton state or glob character. Matching a single value blocks the
 * event loop, hence the limit.
 */
const STEPS_PER_VALUE_MAX = 2 ** 28;
const STEPS_PER_YIELD = 2 ** 18;
/** Fixed cost per value, in bytes, added to its length when counting steps. */
const VALUE_OVERHEAD = 32;

interface Predicate {
  /** `text` is the value as a binary string, lower-cased under `NOCASE`. */
  matches(text: string, value: Buffer): boolean;
  /** Worst-case matching steps per byte. */
  readonly weight: number;
}

interface Search {
  readonly start: Bound;
  readonly end: Bound;
  readonly predicates: readonly Predicate[];
  readonly needsAll: boolean;
  readonly ignoresCase: boolean;
  readonly withValues: boolean;
  readonly limit: number;
}

type Bound = bigint | 'last';
type PredicateArgument = readonly [kind: string, pattern: Buffer];

const TEXT_PREDICATES: ReadonlyMap<string, (pattern: string) => Predicate> = new Map([
  ['EXACT', (pattern: string): Predicate => ({ matches: (text) => text === pattern, weight: 1 })],
  ['MATCH', (pattern: string): Predicate => ({ matches: (text) => text.includes(pattern), weight: 1 })],
  ['GLOB', glob],
]);
const REGEXES = new BoundedCache<Predicate>(STATES_CACHED_MAX, ({ length }, { weight }) => length + weight);
const FLAGS: readonly string[] = ['AND', 'OR', 'NOCASE', 'WITHVALUES'];

/** As in Redis, not even `*` matches an empty value. */
function glob(pattern: string): Predicate {
  let matches: ((text: string) => boolean) | undefined;
  return {
    matches(text) {
      matches ??= compileExactGlob(pattern);
      return text === '' ? pattern === '' : matches(text);
    },
    weight: pattern.length + 1,
  };
}

/** Case folding applies to ASCII letters only. */
function textOf(bytes: Buffer, ignoresCase: boolean): string {
  const text = bytes.toString('latin1');
  return ignoresCase ? text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase()) : text;
}

function boundOf(argument: Buffer): Bound | undefined {
  const sign = argument.length === 1 ? keyword(argument) : '';
  return sign === '-' ? 0n : sign === '+' ? 'last' : parseIndex(argument);
}

function predicatesOf(given: readonly PredicateArgument[], ignoresCase: boolean): Predicate[] {
  const predicates: Predicate[] = [];
  let states = 0;
  for (const [kind, pattern] of given) {
    const makePredicate = TEXT_PREDICATES.get(kind);
    if (makePredicate !== undefined) {
      predicates.push(makePredicate(textOf(pattern, ignoresCase)));
      continue;
    }
    const predicate = regexOf(pattern.toString('latin1'), ignoresCase);
    states += predicate.weight;
    if (states > STATES_MAX) fail(`ERR regular expressions are too large, maximum is ${STATES_MAX} states`);
    predicates.push(predicate);
  }
  return predicates;
}

/** The automaton is built on first use, after its size has been checked. */
function regexOf(pattern: string, ignoresCase: boolean): Predicate {
  const key = `${Number(ignoresCase)}${pattern}`;
  const cached = REGEXES.get(key);
  if (cached !== undefined) return cached;
  const regex = parseRegex(pattern, ignoresCase);
  if (typeof regex === 'string') fail(regex);
  let automaton: Automaton | undefined;
  return REGEXES.set(key, {
    matches(_text, value) {
      automaton ??= new Automaton(regex);
      return automaton.matches(value);
    },
    weight: countStates(regex),
  });
}

function parseSearch(args: readonly Buffer[]): Search {
  const [start, end] = [boundOf(args[2]), boundOf(args[3])];
  if (start === undefined || end === undefined) fail(INVALID_INDEX);
  const given: PredicateArgument[] = [];
  const flags: string[] = [];
  let limit = Number.POSITIVE_INFINITY;
  for (let at = 4; at < args.length; at++) {
    const word = keyword(args[at]);
    if (FLAGS.includes(word)) {
      flags.push(word);
      continue;
    }
    if (++at === args.length || !(TEXT_PREDICATES.has(word) || word === 'RE' || word === 'LIMIT')) fail(SYNTAX_ERROR);
    if (word === 'LIMIT') limit = parseLimit(args[at]);
    else given.push([word, args[at]]);
    if (given.length > PREDICATES_MAX) fail(`ERR too many predicates, maximum is ${PREDICATES_MAX}`);
    if (word === 'RE' && args[at].length > REGEX_BYTES_MAX) {
      fail(`ERR regular expression is too long, maximum is ${REGEX_BYTES_MAX} bytes`);
    }
  }
  const ignoresCase = flags.includes('NOCASE');
  const predicates = given.length === 0 ? fail(SYNTAX_ERROR) : predicatesOf(given, ignoresCase);
  const needsAll = flags.lastIndexOf('AND') > flags.lastIndexOf('OR');
  return { start, end, predicates, needsAll, ignoresCase, withValues: flags.includes('WITHVALUES'), limit };
}

function* findMatches(elements: readonly Element[], search: Search): Work<Element[] | string> {
  const { predicates, needsAll, ignoresCase, limit } = search;
  const weight = predicates.reduce((sum, predicate) => sum + predicate.weight, 0);
  const found: Element[] = [];
  let steps = 0;
  for (const element of elements) {
    const { value } = element;
    if (value.length * weight > STEPS_PER_VALUE_MAX) {
      return `ERR a value of ${value.length} bytes is too long for these patterns`;
    }
    const text = textOf(value, ignoresCase);
    const matches = (predicate: Predicate): boolean => predicate.matches(text, value);
    if ((needsAll ? predicates.every(matches) : predicates.some(matches)) && found.push(element) === limit) break;
    steps += (value.length + VALUE_OVERHEAD) * weight;
    if (steps < STEPS_PER_YIELD) continue;
    steps = 0;
    yield;
  }
  return found;
}

export const arrayGrepCommands: readonly CommandRow[] = [
  onParsed(ARRAY, {
    name: 'argrep',
    complexity: 'O(N) to load all N elements of the array',
    summary: 'Find the values in a range that match strings, globs or regular expressions',
    parse: parseSearch,
    *run(array, search, { out }) {
      const indexOf = (bound: Bound): bigint => (bound === 'last' ? array.length - 1n : bound);
      const elements = array.size === 0 ? [] : array.between(indexOf(search.start), indexOf(search.end));
      const found = yield* findMatches(elements, search);
      if (typeof found === 'string') return found;
      out.array(found.length);
      yield* eachOf(found, (element) =>
        search.withValues ? writePair(out, element) : writeIndex(out, indexOfName(element.name)),
      );
      return undefined;
    },
  }),
];
