/**
 * `SORT` and `SORT_RO`: the elements of a list, a set or a sorted set in an order, which other keys may decide. With `STORE` it is one step.
 * Otherwise the other keys are read one after the other, while others may change them.
 */

import type { Work } from '../../../cluster/collections/key-command.js';
import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import { mayReadAllKeys } from '../../acl/permission.js';
import { eachOf, mapped } from '../../datatypes/work.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { checkKey, keyAt } from '../arguments/key-argument.js';
import { beginAlone } from '../behind-others.js';
import type { CommandRow, Handler } from '../command.js';
import { fail } from '../command-error.js';
import { largeReply, type Program, runAtomically, runDirectly, type Steps } from '../program.js';
import { AS_LIST, replaceKey } from '../replace-key.js';
import type { Server } from '../server.js';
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
    const { asksCluster, login } = connection;
    const asked = parseSort(
      args,
      mayStore,
      () => login.isUnrestricted || (command !== undefined && mayReadAllKeys(login.user, command, args)),
    );
    if (typeof asked === 'string') fail(asked);
    const source = keyAt(call, 1);
    if (asked.target !== undefined) checkKey(call, asked.target);
    // As in Redis, what scripts and copies get of a set has an order.
    const isScript = !asksCluster && connection.executing === 0;
    const target = asked.target && connection.addressOf(asked.target);
    const program: Program = function* (keys) {
      const results = yield* sorted(server, keys, source, asked, isScript || target !== undefined);
      if (target !== undefined) return yield* replaceKey(keys, target, AS_LIST, results);
      return yield* largeReply(call, results.length, (out) => writeResults(out, results));
    };
    const begin = (): void => (target ? runAtomically(call, [source, target], program) : runDirectly(call, program));
    const hasPatterns = asked.gets.length > 0 || (asked.by !== undefined && !asked.isUnsorted);
    // Nobody knows yet which keys it reads. What the client writes behind it must not be seen.
    if (hasPatterns && asksCluster) beginAlone(call, begin);
    else begin();
  };
}

function writeResults(out: ReplyBuffer, results: Results): Work<void> {
  out.array(results.length);
  return eachOf(results, (value) => (value === undefined ? out.nullBulk() : out.bulk(Buffer.from(value, 'latin1'))));
}

/** `ordersSets`: whether a set that is not to be sorted is, nevertheless. */
function* sorted(
  server: Server,
  keys: Keys,
  source: Address,
  asked: SortArguments,
  ordersSets: boolean,
): Steps<Results> {
  const { isSet, elements } = yield* readUnsorted(server, keys, source);
  server.statistics.countLookup(elements.length > 0);
  const { gets, start, count, isDescending, isUnsorted } = asked;
  let order: readonly number[] | undefined;
  if (isUnsorted && isSet && ordersSets) {
    order = yield* orderOf(elements, elements, true, isDescending);
  } else if (isUnsorted) {
    const isBack = isDescending && !isSet;
    order = yield* mapped(elements.keys(), (place) => (isBack ? elements.length - 1 - place : place));
  } else {
    const weights = asked.by === undefined ? elements : yield* lookUp(server, keys, source.db, elements, [asked.by]);
    order = yield* orderOf(elements, weights, asked.isAlphabetic, isDescending);
  }
  if (order === undefined) fail("ERR One or more scores can't be converted into double");
  const places = order.slice(start, count < 0 ? undefined : start + count);
  const chosen = yield* mapped(places, (place) => elements[place]);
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
