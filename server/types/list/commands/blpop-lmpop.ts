/** `LMPOP`, `BLPOP`, `BRPOP` and `BLMPOP`: atomically pop from the first non-empty list. */

import { blockingPop, multiPop, withKey } from '../../../commands/blocking/pop-first.js';
import type { CommandRow } from '../../../commands/command.js';
import { type FunctionCall, functionOf } from '../../../commands/function-call.js';
import { ENDS, type End } from './lmove.js';
import { POPS, PUSHES } from './lpush-lpop.js';
import { indexCommands } from './lrange-lset-lrem.js';

const COST = 'O(K+M) to try K keys and pop M elements';
const LISTS = { type: 'list', size: [functionOf(indexCommands, 'llen')] } as const;
const EACH_KEY = 'O(K) for K keys';

/** Undoes a pop by pushing the values back in reverse order. */
function undoPop(end: End): (popped: readonly string[]) => FunctionCall {
  return (popped) => [PUSHES[end], ...popped.toReversed()];
}

const many = multiPop({
  ...LISTS,
  undo: undoPop,
  ends: ENDS,
  command: ({ end, count }) => [POPS[end], String(count)],
});

export const listMultiPopCommands: readonly CommandRow[] = [
  {
    name: 'lmpop',
    complexity: COST,
    summary: 'Atomically pop values from the first non-empty list',
    ...many.nonBlocking,
  },
  {
    name: 'blmpop',
    complexity: COST,
    summary: 'Blocking variant of LMPOP',
    ...many.blocking,
  },
  {
    name: 'blpop',
    complexity: EACH_KEY,
    summary: 'Remove the first value of the first non-empty list and return it, blocking if all are empty',
    run: blockingPop({ ...LISTS, command: [POPS.LEFT], reply: withKey, undo: undoPop('LEFT') }),
  },
  {
    name: 'brpop',
    complexity: EACH_KEY,
    summary: 'Remove the last value of the first non-empty list and return it, blocking if all are empty',
    run: blockingPop({ ...LISTS, command: [POPS.RIGHT], reply: withKey, undo: undoPop('RIGHT') }),
  },
];
