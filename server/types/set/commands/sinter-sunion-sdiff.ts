/** Atomic intersection, union and difference commands for sets. */

import type { Work } from '../../../../cluster/collections/key-command.js';
import type { Keys } from '../../../../cluster/executor/keys.js';
import type { Address } from '../../../../cluster/ring/address.js';
import { keysAt } from '../../../commands/arguments/key-argument.js';
import { keyword, parseInt64 } from '../../../commands/arguments/words.js';
import type { Call, CommandRow, Handler } from '../../../commands/command.js';
import { fail, SYNTAX_ERROR } from '../../../commands/command-error.js';
import { largeReply, runAtomically, type Steps } from '../../../commands/program.js';
import { AS_MEMBERS, replaceKey } from '../../../commands/replace-key.js';
import { type MemberSet, SET } from '../member-set.js';
import { writeMembers } from './member-replies.js';
import { difference, intersection, union } from './set-algebra.js';
import { openSources, type Walks } from './source-sets.js';

interface SetOperation {
  readonly of: (sets: readonly MemberSet[]) => Work<readonly string[]>;
  readonly walks: Walks;
}

const INTERSECTION: SetOperation = { of: intersection, walks: 'smallest' };
const UNION: SetOperation = { of: union, walks: 'all' };
const DIFFERENCE: SetOperation = { of: difference, walks: 'first' };

/** Applies the set operation to the source keys and returns the resulting members. */
function* combined(
  { server }: Call,
  keys: Keys,
  sources: Address[],
  { of, walks }: SetOperation,
): Steps<readonly string[]> {
  const sets = yield* openSources(server, keys, sources, [SET], walks);
  for (const { size } of sets) server.statistics.countLookup(size > 0);
  return yield* of(sets);
}

function replyHandler(combine: SetOperation): Handler {
  return (call) => {
    const sources = keysAt(call, 1);
    runAtomically(call, sources, function* (keys) {
      const members = yield* combined(call, keys, sources, combine);
      return yield* largeReply(call, members.length, (out) => writeMembers(out, members));
    });
  };
}

const interCard: Handler = (call) => {
  const { keys: count, countMax } = parseInterCard(call.args);
  const sources = keysAt(call, 2, 2 + count);
  const upTo: SetOperation = { ...INTERSECTION, of: (sets) => intersection(sets, countMax) };
  runAtomically(call, sources, function* (keys) {
    return (yield* combined(call, keys, sources, upTo)).length;
  });
};

/** Parses `numkeys` and `LIMIT` of `SINTERCARD`. */
function parseInterCard(args: readonly Buffer[]): { readonly keys: number; readonly countMax: number } {
  const keys = parseInt64(args[1]) ?? 0n;
  if (keys < 1n) fail('ERR numkeys should be greater than 0');
  if (keys > args.length - 2) fail("ERR Number of keys can't be greater than number of args");
  let countMax = 0n;
  for (let at = 2 + Number(keys); at < args.length; at += 2) {
    const limit = args[at + 1];
    if (keyword(args[at]) !== 'LIMIT' || limit === undefined) fail(SYNTAX_ERROR);
    countMax = parseInt64(limit) ?? -1n;
    if (countMax < 0n) fail("ERR LIMIT can't be negative");
  }
  return { keys: Number(keys), countMax: countMax === 0n ? Number.POSITIVE_INFINITY : Number(countMax) };
}

function storeHandler(combine: SetOperation): Handler {
  return (call) => {
    const [target, ...sources] = keysAt(call, 1);
    runAtomically(call, [target, ...sources], function* (keys) {
      return yield* replaceKey(keys, target, AS_MEMBERS, yield* combined(call, keys, sources, combine));
    });
  };
}

const INTERSECTION_COST = 'O(S*K) to look up the S members of the smallest set in K sets';
const SUM_COST = 'At most O(T) for T members across the input sets';

/** `SINTER`, `SUNION`, `SDIFF`, their `STORE` variants, and `SINTERCARD`. */
export const combinationCommands: readonly CommandRow[] = [
  {
    name: 'sinter',
    complexity: INTERSECTION_COST,
    summary: 'Atomically get the intersection of sets',
    run: replyHandler(INTERSECTION),
  },
  {
    name: 'sintercard',
    keys: { first: 2, last: -1, step: 1, countAt: 1, flags: ['RO', 'access'] },
    complexity: INTERSECTION_COST,
    summary: 'Atomically count the members of the intersection of sets',
    run: interCard,
  },
  {
    name: 'sinterstore',
    complexity: INTERSECTION_COST,
    summary: 'Atomically store the intersection of sets',
    run: storeHandler(INTERSECTION),
  },
  {
    name: 'sunion',
    complexity: SUM_COST,
    summary: 'Atomically get the union of sets',
    run: replyHandler(UNION),
  },
  {
    name: 'sunionstore',
    complexity: SUM_COST,
    summary: 'Atomically store the union of sets',
    run: storeHandler(UNION),
  },
  {
    name: 'sdiff',
    complexity: SUM_COST,
    summary: 'Atomically get the difference between the first set and the others',
    run: replyHandler(DIFFERENCE),
  },
  {
    name: 'sdiffstore',
    complexity: SUM_COST,
    summary: 'Atomically store the difference between the first set and the others',
    run: storeHandler(DIFFERENCE),
  },
];
