/** `LMOVE`, `RPOPLPUSH` and their blocking variants. Each is atomic across both lists. */

import type { Keys } from '../../../../cluster/executor/keys.js';
import { checkKey } from '../../../commands/arguments/key-argument.js';
import { keyword } from '../../../commands/arguments/words.js';
import { type Attempt, attemptOnce, ignoreIfWaiting, type TurnAt } from '../../../commands/blocking/attempt.js';
import { attemptOrWait, timeoutOf } from '../../../commands/blocking/blocking.js';
import type { Call, CommandRow, Handler } from '../../../commands/command.js';
import { CommandError, caught, fail, SYNTAX_ERROR } from '../../../commands/command-error.js';
import { bulkIn, callNow, isEmptyReply } from '../../../commands/function-call.js';
import { writeReply } from '../../../commands/reply.js';
import { retainCall } from '../../../commands/retain-call.js';
import { namedFunction } from '../../../datatypes/key-function.js';
import type { KeyFunction } from '../../../datatypes/key-type.js';
import { LIST, type List } from '../list.js';
import { POPS, PUSHES } from './lpush-lpop.js';

export const ENDS = ['LEFT', 'RIGHT'] as const;
export type End = (typeof ENDS)[number];

function endOf(argument: Buffer | undefined): End | undefined {
  const word = keyword(argument);
  return ENDS.find((end) => end === word);
}

/** Builds the attempt that pops from the list `args[1]` and pushes to `args[2]`. */
function moveAttempt({ job, args }: Call, from: End, to: End): Attempt {
  const source = job.addressOf(args[1]);
  const target = job.addressOf(args[2]);
  const isSame = source.key === target.key;
  const run = (tx: Keys, isWaiting: boolean, turnAt?: TurnAt): Buffer | undefined => {
    const popped = caught(() =>
      callNow(tx, source, isSame ? [ROTATE, args[2], from, to] : [POPS[from]], turnAt?.(source)),
    );
    if (popped instanceof CommandError) return ignoreIfWaiting(popped, isWaiting);
    if (isEmptyReply(popped)) return undefined;
    // If the target rejects the element, the attempt is rolled back.
    if (!isSame) callNow(tx, target, [PUSHES[to], bulkIn(popped)]);
    return popped;
  };
  return { addresses: [source, target], sources: [source], run };
}

/** Moves an element within one list in a single call, so that a one-element list keeps its TTL. */
const rotate: KeyFunction<List> = {
  type: LIST,
  run(list, { args, out }) {
    const value = list.pop(endOf(args[3]) === 'LEFT');
    if (value !== undefined) list.push([value], endOf(args[4]) === 'LEFT');
    writeReply(out, value);
    return undefined;
  },
};
const ROTATE = namedFunction('lmove', rotate);

/** `timeout` is the raw timeout argument, or undefined for the non-blocking commands. */
function move(given: Call, from: End | undefined, to: End | undefined, timeout?: Buffer) {
  const call = timeout === undefined ? given : retainCall(given);
  if (from === undefined || to === undefined) fail(SYNTAX_ERROR);
  const timeoutMs = timeout && timeoutOf(timeout);
  checkKey(call, call.args[1]);
  checkKey(call, call.args[2]);
  const attempt = (): Attempt => moveAttempt(call, from, to);
  if (timeoutMs === undefined) attemptOnce(call, attempt(), undefined);
  else attemptOrWait(call, { type: 'list', timeoutMs, attempt, emptyReply: undefined });
}

const lmove: Handler = (call) => move(call, endOf(call.args[3]), endOf(call.args[4]));

export const listMoveCommands: readonly CommandRow[] = [
  {
    name: 'lmove',
    summary: 'Atomically pop a value from a list and push it to another or the same list',
    onKey: rotate,
    run: lmove,
  },
  {
    name: 'rpoplpush',
    summary: 'Atomically move the last value of a list to the front of another',
    run: (call) => move(call, 'RIGHT', 'LEFT'),
  },
  {
    name: 'blmove',
    summary: 'Blocking variant of LMOVE',
    run: (call) => move(call, endOf(call.args[3]), endOf(call.args[4]), call.args[5]),
  },
  {
    name: 'brpoplpush',
    summary: 'Blocking variant of RPOPLPUSH',
    run: (call) => move(call, 'RIGHT', 'LEFT', call.args[3]),
  },
];
