/** Atomic union, intersection and difference commands for sorted sets. Inputs may also be plain sets. */

import type { Work } from '../../../../cluster/collections/key-command.js';
import { sorted } from '../../../../cluster/collections/sorted.js';
import { checkKeys, keyAt, keysAt } from '../../../commands/arguments/key-argument.js';
import { integerOf, keyword, parseInt64 } from '../../../commands/arguments/words.js';
import type { CommandRow, Handler } from '../../../commands/command.js';
import { fail, SYNTAX_ERROR } from '../../../commands/command-error.js';
import { largeReply, runAtomically } from '../../../commands/program.js';
import { AS_SCORED, replaceKey } from '../../../commands/replace-key.js';
import { parseDouble } from '../../../datatypes/parse-double.js';
import type { KeySpec } from '../../../protocol/catalog/described-command.js';
import { namesOf, openSources, type Walks } from '../../set/commands/source-sets.js';
import { type MemberSet, SET } from '../../set/member-set.js';
import { compareMembers, type Member, SORTED_SET, type SortedSet } from '../sorted-set.js';
import { AGGREGATES, type Aggregate, difference, intersection, type Scores, type Source, union } from './algebra.js';
import { writeMembers } from './member-replies.js';

/** As in Redis, members of plain sets have score 1. With `counts`, all scores are 1. */
function scoresOf(members: MemberSet | SortedSet, counts: boolean): Scores {
  const common = { size: members.size, names: () => namesOf(members) };
  if (!('score' in members)) return { ...common, score: (name) => (members.has(name) ? 1 : undefined) };
  if (counts) return { ...common, score: (name) => (members.score(name) === undefined ? undefined : 1) };
  return { ...common, score: (name) => members.score(name) };
}

interface SetOperation {
  readonly of: (sources: readonly Source[], options: Options) => Work<readonly Member[]>;
  readonly walks: Walks;
}

/** Whether the command returns, stores or counts the result. */
type Output = 'shown' | 'stored' | 'counted';

interface Options {
  readonly weights: readonly number[];
  readonly aggregate: Aggregate;
  /** `AGGREGATE COUNT`: scores are ignored, and each source that contains a member contributes its weight. */
  readonly counts: boolean;
  readonly withScores: boolean;
  readonly countMax: number;
}

/** Parses the options after the key list. `keys` is the number of source keys. */
function readOptions(words: readonly Buffer[], keys: number, isDifference: boolean, output: Output): Options {
  const combines = !isDifference && output !== 'counted';
  let weights: readonly number[] = [];
  let aggregate = AGGREGATES.SUM as Aggregate;
  let counts = false;
  let withScores = false;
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
    } else if (word === 'WITHSCORES' && output === 'shown') {
      withScores = true;
    } else if (word === 'LIMIT' && output === 'counted' && left >= 1) {
      const limit = parseInt64(words[++at] as Buffer) ?? -1n;
      if (limit < 0n) fail("ERR LIMIT can't be negative");
      countMax = limit === 0n ? Number.POSITIVE_INFINITY : Number(limit);
    } else {
      fail(SYNTAX_ERROR);
    }
  }
  return { weights, aggregate, counts, withScores, countMax };
}

function combineHandler(combine: SetOperation, output: Output): Handler {
  return (call) => {
    const { server, args } = call;
    const countAt = output === 'stored' ? 2 : 1;
    const count = integerOf(args[countAt] as Buffer);
    if (count < 1n) {
      const name = keyword(args[0]).toLowerCase();
      fail(`ERR at least 1 input key is needed for '${name}' command`);
    }
    const [keys, from] = [Number(count), countAt + 1];
    if (keys > args.length - from) fail(SYNTAX_ERROR);
    checkKeys(call, 1);
    const sources = keysAt(call, from, from + keys);
    const target = output === 'stored' ? keyAt(call, 1) : undefined;
    runAtomically(call, target ? [target, ...sources] : sources, function* (within) {
      const sets = yield* openSources<MemberSet | SortedSet>(server, within, sources, [SET, SORTED_SET], combine.walks);
      // Redis checks key types before it validates the options.
      const options = readOptions(args.slice(from + keys), keys, combine === DIFFERENCE, output);
      const given = sets.map((set, at) => ({
        scores: scoresOf(set, options.counts),
        weight: options.weights[at] ?? 1,
      }));
      const found = yield* combine.of(given, options);
      if (target !== undefined) return yield* replaceKey(within, target, AS_SCORED, found);
      if (output === 'counted') return found.length;
      const members = yield* sorted(found, compareMembers);
      return yield* largeReply(call, members.length, (out) => writeMembers(out, members, options.withScores));
    });
  };
}

const UNION: SetOperation = { of: (sources, { aggregate }) => union(sources, aggregate), walks: 'all' };
const INTERSECTION: SetOperation = {
  of: (sources, { aggregate, countMax }) => intersection(sources, aggregate, countMax),
  walks: 'smallest',
};
const DIFFERENCE: SetOperation = { of: difference, walks: 'first' };
const SUM_COST = 'At most O(T+M*log(M)) to combine T members into a result of M';
const INTERSECTION_COST = 'O(S*K+M*log(M)) for K sets, with S members in the smallest and M in the result';

/** Source keys follow `numkeys`. The `STORE` variants have a target key before it. */
const SOURCES: KeySpec = { first: 2, last: -1, step: 1, countAt: 1, flags: ['RO', 'access'] };
const TARGET: KeySpec = { first: 1, last: 1, step: 1, flags: ['OW', 'update'] };
const STORING: KeySpec = { ...TARGET, parts: [TARGET, { ...SOURCES, first: 3, countAt: 2 }] };

/** `ZUNION`, `ZINTER`, `ZDIFF`, their `STORE` variants, and `ZINTERCARD`. */
export const combiningCommands: readonly CommandRow[] = [
  {
    name: 'zunion',
    keys: SOURCES,
    complexity: SUM_COST,
    summary: 'Atomically get the union of sorted sets',
    run: combineHandler(UNION, 'shown'),
  },
  {
    name: 'zinter',
    keys: SOURCES,
    complexity: INTERSECTION_COST,
    summary: 'Atomically get the intersection of sorted sets',
    run: combineHandler(INTERSECTION, 'shown'),
  },
  {
    name: 'zdiff',
    keys: SOURCES,
    complexity: SUM_COST,
    summary: 'Atomically get the difference between the first sorted set and the others',
    run: combineHandler(DIFFERENCE, 'shown'),
  },
  {
    name: 'zintercard',
    keys: SOURCES,
    complexity: INTERSECTION_COST,
    summary: 'Atomically count the members of the intersection of sorted sets',
    run: combineHandler(INTERSECTION, 'counted'),
  },
  {
    name: 'zunionstore',
    keys: STORING,
    complexity: SUM_COST,
    summary: 'Atomically store the union of sorted sets',
    run: combineHandler(UNION, 'stored'),
  },
  {
    name: 'zinterstore',
    keys: STORING,
    complexity: INTERSECTION_COST,
    summary: 'Atomically store the intersection of sorted sets',
    run: combineHandler(INTERSECTION, 'stored'),
  },
  {
    name: 'zdiffstore',
    keys: STORING,
    complexity: SUM_COST,
    summary: 'Atomically store the difference between the first sorted set and the others',
    run: combineHandler(DIFFERENCE, 'stored'),
  },
];
