/** `LMPOP`, `BLPOP`, `BRPOP` and `BLMPOP`: values from the first of several lists that has some. It is one step. */
import type { CommandRow } from '../command.js';
import type { FunctionCall } from '../function-call.js';
import { popping, poppingMany, withKey } from '../pop-first.js';
import { ENDS, type End } from './moving.js';
import { POPS, PUSHES } from './push-and-pop.js';

const COST = 'O(N+M) where N is the number of provided keys and M is the number of elements returned.';
const EACH_KEY = 'O(N) where N is the number of provided keys.';

/** Pushes the last one first, as it was the innermost. */
function undoing(end: End): (popped: readonly string[]) => FunctionCall {
  return (popped) => [PUSHES[end], ...popped.toReversed()];
}

const many = poppingMany({
  type: 'list',
  undo: undoing,
  ends: ENDS,
  command: ({ end, count }) => [POPS[end], String(count)],
});

export const poppingFirstCommands: readonly CommandRow[] = [
  {
    name: 'lmpop',
    complexity: COST,
    summary: 'Remove values from one end of the first list that has some, and return them. It is one step',
    ...many.atOnce,
  },
  {
    name: 'blmpop',
    complexity: COST,
    summary: 'As LMPOP, but waits until a list has a value',
    ...many.waiting,
  },
  {
    name: 'blpop',
    complexity: EACH_KEY,
    summary: 'Remove the first value of the first list that has one, and return it. Waits until there is one',
    run: popping({ type: 'list', command: [POPS.LEFT], reply: withKey, undo: undoing('LEFT') }),
  },
  {
    name: 'brpop',
    complexity: EACH_KEY,
    summary: 'Remove the last value of the first list that has one, and return it. Waits until there is one',
    run: popping({ type: 'list', command: [POPS.RIGHT], reply: withKey, undo: undoing('RIGHT') }),
  },
];
