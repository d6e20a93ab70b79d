/**
 * `SORT` and `SORT_RO`. With `STORE` the command is atomic. Otherwise the keys referenced by patterns are read without
 * locks and may change meanwhile.
 */

import type { Work } from '../../../cluster/collections/key-command.js';
import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import { mayReadAllKeys } from '../../acl/permission.js';
import { eachOf, mapped } from '../../datatypes/work.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { checkKey, keyAt } from '../arguments/key-argument.js';
import { keyword } from '../arguments/words.js';
import type { CommandRow, Handler } from '../command.js';
import { fail } from '../command-error.js';
import { largeReply, type Program, runAtomically, runDirectly, type Steps } from '../program.js';
import { AS_LIST, replaceKey } from '../replace-key.js';
import type { Server } from '../server.js';
import { parseSort, type SortArguments, storePosition } from './sort-arguments.js';
import { orderOf } from './sort-order.js';
import { lookUp } from './sort-pattern.js';
import { readUnsorted } from './sort-source.js';

/** The output of `SORT`. An item is undefined where a `GET` pattern finds no value. */
type Results = readonly (string | undefined)[];

function sortHandler(mayStore: boolean): Handler {
  return (call) => {
    const { server, slot, connection, job, args } = call;
    const { command } = slot;
    const options = parseSort(
      args,
      mayStore,
      () => job.user.isUnrestricted || (command !== undefined && mayReadAllKeys(job.user, command, args)),
    );
    if (typeof options === 'string') fail(options);
    const source = keyAt(call, 1);
    if (options.target !== undefined) checkKey(call, options.target);
    // As in Redis, sets are always sorted in scripts and with `STORE`, to make the result deterministic.
    const isScript = job.kind === 'script';
    const target = options.target && job.addressOf(options.target);
    const program: Program = function* (keys) {
      const results = yield* sorted(server, keys, source, options, isScript || target !== undefined);
      if (target !== undefined) return yield* replaceKey(keys, target, AS_LIST, results);
      return yield* largeReply(call, results.length, (out) => writeResults(out, results));
    };
    const begin = (): void => (target ? runAtomically(call, [source, target], program) : runDirectly(call, program));
    const hasPatterns = options.gets.length > 0 || (options.by !== undefined && !options.isUnsorted);
    // The keys to read are not known yet, so hold the client's later requests: their writes must not be visible.
    if (!hasPatterns || job.holdsLocks) begin();
    else if (target === undefined) connection.requests.runOnAnyKeys(slot, 'listing', begin);
    else connection.requests.runExclusive(slot, begin);
  };
}

function writeResults(out: ReplyBuffer, results: Results): Work<void> {
  out.array(results.length);
  return eachOf(results, (value) => (value === undefined ? out.nullBulk() : out.bulk(Buffer.from(value, 'latin1'))));
}

/** `ordersSets` sorts a set lexicographically even if `BY` disables sorting. */
function* sorted(
  server: Server,
  keys: Keys,
  source: Address,
  options: SortArguments,
  ordersSets: boolean,
): Steps<Results> {
  const { isSet, elements } = yield* readUnsorted(server, keys, source);
  server.statistics.countLookup(elements.length > 0);
  const { gets, start, count, isDescending, isUnsorted } = options;
  let order: readonly number[] | undefined;
  if (isUnsorted && isSet && ordersSets) {
    order = yield* orderOf(elements, elements, true, isDescending);
  } else if (isUnsorted) {
    const isReverse = isDescending && !isSet;
    order = yield* mapped(elements.keys(), (index) => (isReverse ? elements.length - 1 - index : index));
  } else {
    const weights =
      options.by === undefined ? elements : yield* lookUp(server, keys, source.db, elements, [options.by]);
    order = yield* orderOf(elements, weights, options.isAlphabetic, isDescending);
  }
  if (order === undefined) fail("ERR One or more scores can't be converted into double");
  const indexes = order.slice(start, count < 0 ? undefined : start + count);
  const chosen = yield* mapped(indexes, (index) => elements[index]);
  return gets.length === 0 ? chosen : yield* lookUp(server, keys, source.db, chosen, gets);
}

function hasNoPatterns(args: readonly Buffer[]): boolean {
  return !args.slice(2).some((argument) => ['BY', 'GET'].includes(keyword(argument)));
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
const COST = 'O(N*log(N)) for N elements, plus a read per element for each BY or GET pattern';

export const sortCommands: readonly CommandRow[] = [
  {
    name: 'sort',
    keys: { ...SOURCE, parts: [SOURCE, PATTERNS, TARGET] },
    complexity: COST,
    summary: 'Sort the elements of a list, a set or a sorted set. Atomic with STORE',
    isSimple: hasNoPatterns,
    run: sortHandler(true),
  },
  {
    name: 'sort_ro',
    keys: { ...SOURCE, parts: [SOURCE, PATTERNS] },
    complexity: COST,
    summary: 'Sort the elements of a list, a set or a sorted set. Read-only variant of SORT',
    isSimple: hasNoPatterns,
    run: sortHandler(false),
  },
];
