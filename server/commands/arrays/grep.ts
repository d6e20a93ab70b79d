/** `ARGREP`: the elements of an array whose values fit some texts or patterns. */

import type { Work } from '../../../cluster/collections/key-command.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { indexOfName, parseIndex } from '../../datatypes/array-names.js';
import { ARRAY } from '../../datatypes/sparse-array.js';
import { eachOf } from '../../datatypes/work.js';
import { compileExactGlob } from '../../protocol/catalog/glob.js';
import { keyword } from '../arguments/words.js';
import type { CommandRow } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { onParsed } from '../parsed-row.js';
import { INVALID_INDEX, limitOf, writeIndex, writePair } from './indexes.js';
import { Automaton, statesOf } from './regex-automaton.js';
import { parseRegex } from './regex-parser.js';

/** These two as in Redis. */
const PREDICATES_MAX = 250;
const REGEX_BYTES_MAX = 2_048;
/** Of all regular expressions of a command, with what they repeat written out. */
const STATES_MAX = 10_000;
/** A step is one byte of a value against one state, or one character of a glob. Nobody else has a turn within a value. */
const STEPS_A_VALUE_MAX = 2 ** 28;
const STEPS_A_TURN = 2 ** 18;
/** What a value costs however short it is, in bytes. */
const VALUE_OVERHEAD = 32;

interface Predicate {
  /** `text`: binary, and in lower case with `NOCASE`. */
  fits(text: string, value: Buffer): boolean;
  /** The most steps for each byte. */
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
type Given = readonly [kind: string, pattern: Buffer];

const OF_TEXTS: ReadonlyMap<string, (pattern: string) => Predicate> = new Map([
  ['EXACT', (pattern: string): Predicate => ({ fits: (text) => text === pattern, weight: 1 })],
  ['MATCH', (pattern: string): Predicate => ({ fits: (text) => text.includes(pattern), weight: 1 })],
  ['GLOB', glob],
]);
const FLAGS: readonly string[] = ['AND', 'OR', 'NOCASE', 'WITHVALUES'];

/** In Redis not even `*` fits an empty value. */
function glob(pattern: string): Predicate {
  let fits: ((text: string) => boolean) | undefined;
  return {
    fits(text) {
      fits ??= compileExactGlob(pattern);
      return text === '' ? pattern === '' : fits(text);
    },
    weight: pattern.length + 1,
  };
}

/** Only the letters of ASCII have a case. */
function textOf(bytes: Buffer, ignoresCase: boolean): string {
  const text = bytes.toString('latin1');
  return ignoresCase ? text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase()) : text;
}

function boundOf(argument: Buffer): Bound | undefined {
  const sign = argument.length === 1 ? keyword(argument) : '';
  return sign === '-' ? 0n : sign === '+' ? 'last' : parseIndex(argument);
}

function predicatesOf(given: readonly Given[], ignoresCase: boolean): Predicate[] {
  const predicates: Predicate[] = [];
  let states = 0;
  for (const [kind, pattern] of given) {
    const ofText = OF_TEXTS.get(kind);
    if (ofText !== undefined) {
      predicates.push(ofText(textOf(pattern, ignoresCase)));
      continue;
    }
    const regex = parseRegex(pattern.toString('latin1'), ignoresCase);
    if (typeof regex === 'string') fail(regex);
    const weight = statesOf(regex);
    states += weight;
    if (states > STATES_MAX) fail(`ERR regular expressions are too large, maximum is ${STATES_MAX} states`);
    const automaton = new Automaton(regex);
    predicates.push({ fits: (_text, value) => automaton.finds(value), weight });
  }
  return predicates;
}

function searchOf(args: readonly Buffer[]): Search {
  const [start, end] = [boundOf(args[2]), boundOf(args[3])];
  if (start === undefined || end === undefined) fail(INVALID_INDEX);
  const given: Given[] = [];
  const flags: string[] = [];
  let limit = Number.POSITIVE_INFINITY;
  for (let at = 4; at < args.length; at++) {
    const word = keyword(args[at]);
    if (FLAGS.includes(word)) {
      flags.push(word);
      continue;
    }
    if (++at === args.length || !(OF_TEXTS.has(word) || word === 'RE' || word === 'LIMIT')) fail(SYNTAX_ERROR);
    if (word === 'LIMIT') limit = limitOf(args[at]);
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

function* fitting(elements: readonly Element[], search: Search): Work<Element[] | string> {
  const { predicates, needsAll, ignoresCase, limit } = search;
  const weight = predicates.reduce((sum, predicate) => sum + predicate.weight, 0);
  const found: Element[] = [];
  let steps = 0;
  for (const element of elements) {
    const { value } = element;
    if (value.length * weight > STEPS_A_VALUE_MAX) {
      return `ERR a value of ${value.length} bytes is too long for these patterns`;
    }
    const text = textOf(value, ignoresCase);
    const fits = (predicate: Predicate): boolean => predicate.fits(text, value);
    if ((needsAll ? predicates.every(fits) : predicates.some(fits)) && found.push(element) === limit) break;
    steps += (value.length + VALUE_OVERHEAD) * weight;
    if (steps < STEPS_A_TURN) continue;
    steps = 0;
    yield;
  }
  return found;
}

export const arrayGrepCommands: readonly CommandRow[] = [
  onParsed(ARRAY, {
    name: 'argrep',
    summary: 'Find the values in a range that fit texts, globs or regular expressions',
    parse: searchOf,
    *run(array, search, { out }) {
      const indexOf = (bound: Bound): bigint => (bound === 'last' ? array.length - 1n : bound);
      const elements = array.size === 0 ? [] : array.between(indexOf(search.start), indexOf(search.end));
      const found = yield* fitting(elements, search);
      if (typeof found === 'string') return found;
      out.array(found.length);
      yield* eachOf(found, (element) =>
        search.withValues ? writePair(out, element) : writeIndex(out, indexOfName(element.name)),
      );
      return undefined;
    },
  }),
];
