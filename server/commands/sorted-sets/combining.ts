/** Commands that combine several sorted sets, or plain sets. Each is one step. */

import type { Work } from '../../../cluster/collections/key-command.js';
import { type MemberSet, SET } from '../../datatypes/member-set.js';
import { sorted } from '../../datatypes/sorted.js';
import { inOrderOfScores, type Member, SORTED_SET, type SortedSet } from '../../datatypes/sorted-set.js';
import type { KeySpec } from '../../protocol/catalog/described-command.js';
import { parseDouble } from '../arguments/double.js';
import { checkKeys, keyAt, keysAt } from '../arguments/key-argument.js';
import { integerOf, keyword, parseInt64 } from '../arguments/words.js';
import type { CommandRow, Handler } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { largeReply, runAtomically } from '../program.js';
import { AS_SCORED, replaceKey } from '../replace-key.js';
import { namesOf, openSources, type Walks } from '../sets/sources.js';
import { AGGREGATES, type Aggregate, difference, intersection, type Scores, type Source, union } from './algebra.js';
import { writeMembers } from './write-members.js';

/** Redis takes plain sets for sorted ones whose scores are 1. With `counts`, all scores are 1. */
function scoresOf(members: MemberSet | SortedSet, counts: boolean): Scores {
  const common = { size: members.size, names: () => namesOf(members) };
  if (!('score' in members)) return { ...common, score: (name) => (members.has(name) ? 1 : undefined) };
  if (counts) return { ...common, score: (name) => (members.score(name) === undefined ? undefined : 1) };
  return { ...common, score: (name) => members.score(name) };
}

interface Combine {
  readonly of: (sources: readonly Source[], options: Options) => Work<readonly Member[]>;
  readonly walks: Walks;
}

/** What becomes of the result. */
type Ending = 'shown' | 'stored' | 'counted';

interface Options {
  readonly weights: readonly number[];
  readonly aggregate: Aggregate;
  /** `AGGREGATE COUNT`: each source counts as its weight, whatever its scores. */
  readonly counts: boolean;
  readonly showsScores: boolean;
  readonly countMax: number;
}

/** Reads what stands behind `keys` keys. */
function readOptions(words: readonly Buffer[], keys: number, isDifference: boolean, ending: Ending): Options {
  const combines = !isDifference && ending !== 'counted';
  let weights: readonly number[] = [];
  let aggregate = AGGREGATES.SUM as Aggregate;
  let counts = false;
  let showsScores = false;
  let countMax = Number.POSITIVE_INFINITY;
  for (let at = 0; at < words.length; at++) {
    const word = keyword(words[at]);
    const left = words.length - at - 1;
    if (word === 'WEIGHTS' && combines && left >= keys) {
      const given = words.slice(at + 1, at + 1 + keys).map((weight) => parseDouble(weight));
      weights = given.filter((weight) => weight !== undefined);
      if (weights.length < keys) fail('ERR weight value is not a float');
      at += keys;
    } else if (word === 'AGGREGATE' && combines && left >= 1) {
      const chosen = AGGREGATES[keyword(words[++at])];
      counts = keyword(words[at]) === 'COUNT';
      if (chosen === undefined) fail(SYNTAX_ERROR);
      aggregate = chosen;
    } else if (word === 'WITHSCORES' && ending === 'shown') {
      showsScores = true;
    } else if (word === 'LIMIT' && ending === 'counted' && left >= 1) {
      const limit = parseInt64(words[++at] as Buffer) ?? -1n;
      if (limit < 0n) fail("ERR LIMIT can't be negative");
      countMax = limit === 0n ? Number.POSITIVE_INFINITY : Number(limit);
    } else {
      fail(SYNTAX_ERROR);
    }
  }
  return { weights, aggregate, counts, showsScores, countMax };
}

function combined(combine: Combine, ending: Ending): Handler {
  return (call) => {
    const { server, args } = call;
    const countAt = ending === 'stored' ? 2 : 1;
    const count = integerOf(args[countAt] as Buffer);
    if (count < 1n) {
      const name = keyword(args[0]).toLowerCase();
      fail(`ERR at least 1 input key is needed for '${name}' command`);
    }
    const [keys, from] = [Number(count), countAt + 1];
    if (keys > args.length - from) fail(SYNTAX_ERROR);
    checkKeys(call, 1);
    const sources = keysAt(call, from, from + keys);
    const target = ending === 'stored' ? keyAt(call, 1) : undefined;
    runAtomically(call, target ? [target, ...sources] : sources, function* (within) {
      const sets = yield* openSources<MemberSet | SortedSet>(server, within, sources, [SET, SORTED_SET], combine.walks);
      // Redis looks at the keys before it looks at the options.
      const options = readOptions(args.slice(from + keys), keys, combine === APART, ending);
      const given = sets.map((set, at) => ({
        scores: scoresOf(set, options.counts),
        weight: options.weights[at] ?? 1,
      }));
      const found = yield* combine.of(given, options);
      if (target !== undefined) return yield* replaceKey(within, target, AS_SCORED, found);
      if (ending === 'counted') return found.length;
      const members = yield* sorted(found, inOrderOfScores);
      return yield* largeReply(call, members.length, (out) => writeMembers(out, members, options.showsScores));
    });
  };
}

const TOGETHER: Combine = { of: (sources, { aggregate }) => union(sources, aggregate), walks: 'all' };
const COMMON: Combine = {
  of: (sources, { aggregate, countMax }) => intersection(sources, aggregate, countMax),
  walks: 'smallest',
};
const APART: Combine = { of: difference, walks: 'first' };
const SUM_COST =
  'O(N)+O(M*log(M)) with N being the sum of the sizes of the sets, and M the number of members in the result.';
const COMMON_COST =
  'O(N*K)+O(M*log(M)) worst case with N being the size of the smallest set, K the number of sets and M the number of members in the result.';

/** The keys behind their number, and for those that store the result one before it. */
const SOURCES: KeySpec = { first: 2, last: -1, step: 1, countAt: 1, flags: ['RO', 'access'] };
const TARGET: KeySpec = { first: 1, last: 1, step: 1, flags: ['OW', 'update'] };
const STORING: KeySpec = { ...TARGET, parts: [TARGET, { ...SOURCES, first: 3, countAt: 2 }] };

/** `ZUNION`, `ZINTER`, `ZDIFF`, their forms that store the result, and `ZINTERCARD`. */
export const combiningCommands: readonly CommandRow[] = [
  {
    name: 'zunion',
    keys: SOURCES,
    complexity: SUM_COST,
    summary: 'Get the members of several sorted sets. It is one step',
    takesMany: true,
    run: combined(TOGETHER, 'shown'),
  },
  {
    name: 'zinter',
    keys: SOURCES,
    complexity: COMMON_COST,
    summary: 'Get the members that are in all of several sorted sets. It is one step',
    takesMany: true,
    run: combined(COMMON, 'shown'),
  },
  {
    name: 'zdiff',
    keys: SOURCES,
    complexity: SUM_COST,
    summary: 'Get the members of a sorted set that are in none of the others. It is one step',
    takesMany: true,
    run: combined(APART, 'shown'),
  },
  {
    name: 'zintercard',
    keys: SOURCES,
    complexity: COMMON_COST,
    summary: 'Count the members that are in all of several sorted sets. It is one step',
    takesMany: true,
    run: combined(COMMON, 'counted'),
  },
  {
    name: 'zunionstore',
    keys: STORING,
    complexity: SUM_COST,
    summary: 'Store the members of several sorted sets in one. It is one step',
    takesMany: true,
    run: combined(TOGETHER, 'stored'),
  },
  {
    name: 'zinterstore',
    keys: STORING,
    complexity: COMMON_COST,
    summary: 'Store the members that are in all of several sorted sets. It is one step',
    takesMany: true,
    run: combined(COMMON, 'stored'),
  },
  {
    name: 'zdiffstore',
    keys: STORING,
    complexity: SUM_COST,
    summary: 'Store the members of a sorted set that are in none of the others. It is one step',
    takesMany: true,
    run: combined(APART, 'stored'),
  },
];
