/** `ZMPOP`, `BZPOPMIN`, `BZPOPMAX` and `BZMPOP`: atomically pop from the first non-empty sorted set. */

import { blockingPop, multiPop, withKey } from '../../../commands/blocking/pop-first.js';
import type { CommandRow } from '../../../commands/command.js';
import { type FunctionCall, functionOf } from '../../../commands/function-call.js';
import { namedFunction } from '../../../datatypes/key-function.js';
import { zaddCommands } from './zadd-zincrby-zrem.js';
import { POPPING_COST, popPairs, zpopCommands } from './zpopmin-zpopmax.js';
import { memberCommands } from './zscore-zrank-zscan.js';

const ZADD = functionOf(zaddCommands, 'zadd');
const ZMPOP = namedFunction('zmpop', popPairs);
const SORTED_SETS = { type: 'zset', size: [functionOf(memberCommands, 'zcard')] } as const;
const EACH_KEY = 'O(K+log(N)) to try K keys and pop one of N members, once the set is loaded or indexed';

/** Undoes a pop. `popped` alternates members and scores. */
function undo(popped: readonly string[]): FunctionCall {
  const pairs = popped.flatMap((score, at) => (at % 2 === 0 ? [] : [score, popped[at - 1]]));
  // `NX` preserves a score written since the pop.
  return [ZADD, 'NX', ...pairs];
}

const many = multiPop({
  ...SORTED_SETS,
  undo: () => undo,
  ends: ['MIN', 'MAX'],
  command: ({ end, count }) => [ZMPOP, end, String(count)],
});

/** Length of the RESP header of a two-element array. */
const ARRAY_BYTES = '*2\r\n'.length;

/** Builds the reply `[key, member, score]`. */
function withMember(key: Buffer, popped: Buffer): Buffer {
  return withKey(key, popped.subarray(ARRAY_BYTES), 3);
}

export const zsetMultiPopCommands: readonly CommandRow[] = [
  {
    name: 'zmpop',
    complexity: `O(K) for K keys, plus ${POPPING_COST}`,
    summary: 'Atomically pop the members with the lowest or highest scores from the first non-empty sorted set',
    onKey: popPairs,
    ...many.nonBlocking,
  },
  {
    name: 'bzmpop',
    complexity: `O(K) for K keys, plus ${POPPING_COST}`,
    summary: 'Blocking variant of ZMPOP',
    ...many.blocking,
  },
  {
    name: 'bzpopmin',
    complexity: EACH_KEY,
    summary: 'Remove the member with the lowest score from the first non-empty sorted set, blocking if all are empty',
    run: blockingPop({ ...SORTED_SETS, command: [functionOf(zpopCommands, 'zpopmin')], reply: withMember, undo }),
  },
  {
    name: 'bzpopmax',
    complexity: EACH_KEY,
    summary: 'Remove the member with the highest score from the first non-empty sorted set, blocking if all are empty',
    run: blockingPop({ ...SORTED_SETS, command: [functionOf(zpopCommands, 'zpopmax')], reply: withMember, undo }),
  },
];
