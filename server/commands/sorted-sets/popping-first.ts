/** `ZMPOP`, `BZPOPMIN`, `BZPOPMAX` and `BZMPOP`: members of the first of several sorted sets that has some. It is one step. */

import { namedFunction } from '../../datatypes/key-function.js';
import type { CommandRow } from '../command.js';
import { type FunctionCall, functionOf } from '../function-call.js';
import { popping, poppingMany, withKey } from '../pop-first.js';
import { addingCommands } from './adding.js';
import { POPPING_COST, popPairs, poppingCommands } from './popping.js';

const ZADD = functionOf(addingCommands, 'zadd');
const ZMPOP = namedFunction('zmpop', popPairs);
const EACH_KEY = 'O(log(N)) with N being the number of elements in the sorted set.';

/** `popped` has each member before its score. */
function undo(popped: readonly string[]): FunctionCall {
  const pairs = popped.flatMap((score, at) => (at % 2 === 0 ? [] : [score, popped[at - 1]]));
  // A newer score stays.
  return [ZADD, 'NX', ...pairs];
}

const many = poppingMany({
  type: 'zset',
  undo: () => undo,
  ends: ['MIN', 'MAX'],
  command: ({ end, count }) => [ZMPOP, end, String(count)],
});

/** How long an array of two begins. */
const ARRAY_BYTES = '*2\r\n'.length;

/** An array of the key, the member and its score. */
function withMember(key: Buffer, popped: Buffer): Buffer {
  return withKey(key, popped.subarray(ARRAY_BYTES), 3);
}

export const poppingFirstCommands: readonly CommandRow[] = [
  {
    name: 'zmpop',
    complexity: `O(K) + ${POPPING_COST}`,
    summary:
      'Remove members with the lowest or highest scores from the first sorted set that is not empty. It is one step',
    onKey: popPairs,
    ...many.atOnce,
  },
  {
    name: 'bzmpop',
    complexity: `O(K) + ${POPPING_COST}`,
    summary: 'As ZMPOP, but waits until a sorted set has a member',
    ...many.waiting,
  },
  {
    name: 'bzpopmin',
    complexity: EACH_KEY,
    summary: 'Remove the member with the lowest score from the first sorted set that has one. Waits until there is one',
    run: popping({ type: 'zset', command: [functionOf(poppingCommands, 'zpopmin')], reply: withMember, undo }),
  },
  {
    name: 'bzpopmax',
    complexity: EACH_KEY,
    summary:
      'Remove the member with the highest score from the first sorted set that has one. Waits until there is one',
    run: popping({ type: 'zset', command: [functionOf(poppingCommands, 'zpopmax')], reply: withMember, undo }),
  },
];
