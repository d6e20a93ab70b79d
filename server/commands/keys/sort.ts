/**
 * `SORT` and `SORT_RO`: the elements of a list, a set or a sorted set in an order, which other keys may decide. With `STORE` it is one step.
 * Otherwise the other keys are read one after the other, while others may change them.
 */

import type { Work } from '../../../cluster/collections/key-command.js';
import type { Keys } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import { mayReadAllKeys } from '../../acl/permission.js';
import { eachOf, mapped } from '../../collections/work.js';
import type { ReplyBuffer } from '../../resp/reply-buffer.js';
import type { Server } from '../../server.js';
import { refusesKey } from '../arguments/key-argument.js';
import { type Call, type CommandRow, type Handler, refuse } from '../command.js';
import { refusesFailure } from '../errors.js';
import { replyStep } from '../long-reply.js';
import type { ErrorText } from '../on-key.js';
import { AS_LIST, replaceStep } from '../replace-key.js';
import { beginAlone, inOneStep, runSteps, type Steps, workStep } from '../steps.js';
import { parseSort, type SortArguments, storePosition } from './sort-arguments.js';
import { orderOf } from './sort-order.js';
import { lookUp } from './sort-pattern.js';
import { readUnsorted } from './sort-source.js';

/** What `SORT` gives: undefined where a pattern leads to nothing. */
type Results = readonly (string | undefined)[];

function sorting(mayStore: boolean): Handler {
  return (call) => {
    const { server, slot, connection, args } = call;
    const { command } = slot;
    const { session, asksCluster, login } = connection;
    const asked = parseSort(
      args,
      mayStore,
      () => login.isUnrestricted || (command !== undefined && mayReadAllKeys(login.user, command, args)),
    );
    if (typeof asked === 'string') return refuse(server, slot, asked);
    if (refusesKey(call, args[1]) || (asked.target !== undefined && refusesKey(call, asked.target))) return;
    const source = connection.addressOf(args[1]);
    // As in Redis, what scripts and copies get of a set has an order.
    const isScript = !asksCluster && connection.executing === 0;
    const target = asked.target && connection.addressOf(asked.target);
    const begin = (): void => {
      if (target !== undefined) store(call, source, target, asked);
      else show({ server, slot }, sorted(server, session, source, asked, isScript), asksCluster);
    };
    const hasPatterns = asked.gets.length > 0 || (asked.by !== undefined && !asked.isUnsorted);
    // Nobody knows yet which keys it reads. What the client writes behind it must not be seen.
    if (hasPatterns && asksCluster) beginAlone(call, begin);
    else begin();
  };
}

function show(
  call: Pick<Call, 'server' | 'slot'>,
  finding: Steps<Results | Failure | ErrorText>,
  mayPause: boolean,
): void {
  const { server, slot } = call;
  function* steps(): Steps<(() => void) | Failure | ErrorText> {
    const results = yield* finding;
    if ('error' in results || 'code' in results) return results;
    return yield* replyStep(slot, results.length, (out) => writeResults(out, results));
  }
  const answer = (reply: (() => void) | Failure | ErrorText): void => {
    if (typeof reply === 'function') {
      reply();
      slot.complete();
    } else if ('error' in reply) refuse(server, slot, reply.error);
    else refusesFailure(server, slot, reply);
  };
  runSteps(steps(), answer, mayPause ? { clock: server.clock, goesOn: () => true } : undefined);
}

function writeResults(out: ReplyBuffer, results: Results): Work<void> {
  out.array(results.length);
  return eachOf(results, (value) => (value === undefined ? out.nullBulk() : out.bulk(Buffer.from(value, 'latin1'))));
}

function store(call: Call, source: Address, target: Address, asked: SortArguments): void {
  const { server, slot } = call;
  inOneStep<number | string>(
    call,
    [source, target].map((address) => ({ address, reads: true })),
    (within) => stored(server, within, source, target, asked),
    (result) => {
      if (typeof result === 'string') return result;
      slot.out.integer(result);
      return undefined;
    },
  );
}

/** Returns the length of the new list, or the text of an error. */
function* stored(
  server: Server,
  within: Keys,
  source: Address,
  target: Address,
  asked: SortArguments,
): Steps<number | string | Failure> {
  const results = yield* sorted(server, within, source, asked, true);
  if ('error' in results) return results.error;
  if ('code' in results) return results;
  const failed = yield* replaceStep(within, target, AS_LIST, results);
  if (failed === undefined) return results.length;
  return 'error' in failed ? failed.error : failed;
}

/** `ordersSets`: whether a set that is not to be sorted is, nevertheless. */
function* sorted(
  server: Server,
  keys: Keys,
  source: Address,
  asked: SortArguments,
  ordersSets: boolean,
): Steps<Results | Failure | ErrorText> {
  const held = yield* readUnsorted(server, keys, source);
  if (!('elements' in held)) return held;
  const { isSet, elements } = held;
  server.statistics.countLookup(elements.length > 0);
  const { gets, start, count, isDescending, isUnsorted } = asked;
  let order: readonly number[] | undefined;
  if (isUnsorted && isSet && ordersSets) {
    order = yield* workStep(orderOf(elements, elements, true, isDescending));
  } else if (isUnsorted) {
    const isBack = isDescending && !isSet;
    order = yield* workStep(mapped(elements.keys(), (place) => (isBack ? elements.length - 1 - place : place)));
  } else {
    const weights = asked.by === undefined ? elements : yield* lookUp(server, keys, source.db, elements, [asked.by]);
    if ('code' in weights) return weights;
    order = yield* workStep(orderOf(elements, weights, asked.isAlphabetic, isDescending));
  }
  if (order === undefined) return { error: "ERR One or more scores can't be converted into double" };
  const places = order.slice(start, count < 0 ? undefined : start + count);
  const chosen = yield* workStep(mapped(places, (place) => elements[place]));
  return gets.length === 0 ? chosen : yield* lookUp(server, keys, source.db, chosen, gets);
}

const SOURCE = { first: 1, last: 1, step: 1, flags: ['RO', 'access'] } as const;
const PATTERNS = {
  ...SOURCE,
  find: () => [],
  notes:
    "For the optional BY/GET keyword. It is marked 'unknown' because the key names derive from the content of the key we sort",
} as const;
const TARGET = {
  ...SOURCE,
  flags: ['OW', 'update'],
  find: storePosition,
  notes:
    "For the optional STORE keyword. It is marked 'unknown' because the keyword can appear anywhere in the argument array",
} as const;
const COST =
  'O(N+M*log(M)) where N is the number of elements in the list or set to sort, and M the number of returned elements. When the elements are not sorted, complexity is O(N).';

/** `SORT` and `SORT_RO`. */
export const sortCommands: readonly CommandRow[] = [
  {
    name: 'sort',
    keys: { ...SOURCE, parts: [SOURCE, PATTERNS, TARGET] },
    complexity: COST,
    summary: 'Sort the elements of a list, a set or a sorted set. With STORE it is one step',
    run: sorting(true),
  },
  {
    name: 'sort_ro',
    keys: { ...SOURCE, parts: [SOURCE, PATTERNS] },
    complexity: COST,
    summary: 'Sort the elements of a list, a set or a sorted set. Read-only variant of SORT',
    run: sorting(false),
  },
];
