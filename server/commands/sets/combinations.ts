/** Commands that combine several sets. Each is one step. */

import type { Work } from '../../../cluster/collections/key-command.js';
import type { Keys } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import { type MemberSet, SET } from '../../collections/member-set.js';
import { eachOf } from '../../collections/work.js';
import type { ReplyBuffer } from '../../resp/reply-buffer.js';
import type { Server } from '../../server.js';
import { refusesKeys } from '../arguments/key-argument.js';
import { keyword, parseInt64 } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, refuse } from '../command.js';
import { SYNTAX_ERROR } from '../errors.js';
import { replyStep } from '../long-reply.js';
import { readable } from '../on-key.js';
import { AS_MEMBERS, replaceStep } from '../replace-key.js';
import { inOneStep, type Steps, workStep } from '../steps.js';
import { difference, intersection, union } from './set-algebra.js';
import { openSources, type Walks } from './sources.js';
import { writeMembers } from './write-members.js';

interface Combine {
  readonly of: (sets: readonly MemberSet[]) => Work<readonly string[]>;
  readonly walks: Walks;
}

type Write = (out: ReplyBuffer, members: readonly string[]) => Work<void>;

const READABLE_SET = readable(SET);
const INTERSECTION: Combine = { of: intersection, walks: 'smallest' };
const UNION: Combine = { of: union, walks: 'all' };
const DIFFERENCE: Combine = { of: difference, walks: 'first' };

/** Combines the sets under these keys, and has `write` write the reply. Others have their turn meanwhile. */
function combineRead(call: Call, keys: readonly Buffer[], combine: Combine, write: Write): void {
  const addresses = keys.map((key) => call.connection.addressOf(key));
  let reply = (): void => undefined;
  function* steps(within: Keys): Steps<number | string | Failure> {
    const sets = yield* openSets(call.server, within, addresses, combine);
    if (!Array.isArray(sets)) return sets;
    const members = yield* workStep(combine.of(sets));
    reply = yield* replyStep(call.slot, members.length, (out) => write(out, members));
    return members.length;
  }
  const wanted = addresses.map((address) => ({ address, reads: true }));
  inOneStep<number | string>(call, wanted, steps, (result) => {
    if (typeof result === 'string') return result;
    reply();
    return undefined;
  });
}

function answered(combine: Combine): Handler {
  return (call) => {
    if (refusesKeys(call, 1)) return;
    combineRead(call, call.args.slice(1), combine, writeMembers);
  };
}

const interCard: Handler = (call) => {
  const { server, slot, args } = call;
  const asked = parseInterCard(args);
  if (typeof asked === 'string') return refuse(server, slot, asked);
  if (refusesKeys(call, 2)) return;
  const { keys, countMax } = asked;
  const upTo: Combine = { ...INTERSECTION, of: (sets) => intersection(sets, countMax) };
  combineRead(call, args.slice(2, 2 + keys), upTo, writeCount);
};

function writeCount(out: ReplyBuffer, { length }: readonly string[]): Work<void> {
  return eachOf([length], (count) => out.integer(count));
}

/** How many keys there are, and up to which number to count; or the error. */
function parseInterCard(args: readonly Buffer[]): { readonly keys: number; readonly countMax: number } | string {
  const keys = parseInt64(args[1]) ?? 0n;
  if (keys < 1n) return 'ERR numkeys should be greater than 0';
  if (keys > args.length - 2) return "ERR Number of keys can't be greater than number of args";
  let countMax = 0n;
  for (let at = 2 + Number(keys); at < args.length; at += 2) {
    const limit = args[at + 1];
    if (keyword(args[at]) !== 'LIMIT' || limit === undefined) return SYNTAX_ERROR;
    countMax = parseInt64(limit) ?? -1n;
    if (countMax < 0n) return "ERR LIMIT can't be negative";
  }
  return { keys: Number(keys), countMax: countMax === 0n ? Number.POSITIVE_INFINITY : Number(countMax) };
}

function stored(combine: Combine): Handler {
  return (call) => {
    const { server, slot, connection, args } = call;
    if (refusesKeys(call, 1)) return;
    const { db, session } = connection;
    const [target, ...sources] = args.slice(1).map((key) => session.addressOf(db, key));
    if (target === undefined) return;
    const wanted = [target, ...sources].map((address) => ({ address, reads: true }));
    inOneStep<number | string>(
      call,
      wanted,
      (within) => store(server, within, target, sources, combine),
      (result) => {
        if (typeof result === 'string') return result;
        slot.out.integer(result);
        return undefined;
      },
    );
  };
}

/** The sets under these keys, or the text of an error. */
function* openSets(
  server: Server,
  within: Keys,
  addresses: readonly Address[],
  { walks }: Combine,
): Steps<MemberSet[] | string | Failure> {
  const sets = yield* openSources(server, within, addresses, READABLE_SET, walks);
  if (Array.isArray(sets)) for (const { size } of sets) server.statistics.countLookup(size > 0);
  return sets;
}

/** Returns how many members the new set has, or the text of an error. */
function* store(
  server: Server,
  within: Keys,
  target: Address,
  sources: readonly Address[],
  combine: Combine,
): Steps<number | string | Failure> {
  const sets = yield* openSets(server, within, sources, combine);
  if (!Array.isArray(sets)) return sets;
  const members = yield* workStep(combine.of(sets));
  const failed = yield* replaceStep(within, target, AS_MEMBERS, members);
  if (failed === undefined) return members.length;
  return 'error' in failed ? failed.error : failed;
}

const INTERSECTION_COST =
  'O(N*M) worst case where N is the cardinality of the smallest set and M is the number of sets.';
const SUM_COST = 'O(N) where N is the total number of elements in all given sets.';

/** `SINTER`, `SUNION`, `SDIFF`, their forms that store the result, and `SINTERCARD`. */
export const combinationCommands: readonly CommandRow[] = [
  {
    name: 'sinter',
    complexity: INTERSECTION_COST,
    summary: 'Get the members that are in all of several sets. It is one step',
    run: answered(INTERSECTION),
  },
  {
    name: 'sintercard',
    keys: { first: 2, last: -1, step: 1, countAt: 1, flags: ['RO', 'access'] },
    complexity: INTERSECTION_COST,
    summary: 'Count the members that are in all of several sets. It is one step',
    run: interCard,
  },
  {
    name: 'sinterstore',
    complexity: INTERSECTION_COST,
    summary: 'Store the members that are in all of several sets. It is one step',
    run: stored(INTERSECTION),
  },
  {
    name: 'sunion',
    complexity: SUM_COST,
    summary: 'Get the members of several sets. It is one step',
    run: answered(UNION),
  },
  {
    name: 'sunionstore',
    complexity: SUM_COST,
    summary: 'Store the members of several sets in one. It is one step',
    run: stored(UNION),
  },
  {
    name: 'sdiff',
    complexity: SUM_COST,
    summary: 'Get the members of a set that are in none of the others. It is one step',
    run: answered(DIFFERENCE),
  },
  {
    name: 'sdiffstore',
    complexity: SUM_COST,
    summary: 'Store the members of a set that are in none of the others. It is one step',
    run: stored(DIFFERENCE),
  },
];
