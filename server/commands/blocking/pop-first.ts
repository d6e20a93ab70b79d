/** Blocking and non-blocking commands that pop from the first non-empty key of several. */

import type { Keys } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { CollectionType } from '../../../cluster/versioning/collection.js';
import { checkKeys } from '../arguments/key-argument.js';
import { type MultiPop, parseMultiPop } from '../arguments/pop-arguments.js';
import type { Call, CommandRow, Handler } from '../command.js';
import { callFunction, type FunctionCall, isEmptyReply, valuesIn } from '../function-call.js';
import { type Program, runProgram, type Steps } from '../program.js';
import { NULL_ARRAY } from '../reply.js';
import { retainCall } from '../retain-call.js';
import { type Attempt, attemptOnce, ignoreIfWaiting, type TurnAt } from './attempt.js';
import { addressesOf, attemptOrWait, timeoutOf } from './blocking.js';

interface Pop {
  readonly type: CollectionType;
  /** The single-key command that pops the elements. */
  readonly command: FunctionCall;
  /** The command that counts a key's elements. */
  readonly size: FunctionCall;
  /** Builds the client's reply from the reply of `command`. */
  readonly reply: (key: Buffer, popped: Buffer) => Buffer;
  /** Returns the command that restores the popped elements. `popped` holds all values of the reply. */
  readonly undo: (popped: readonly string[]) => FunctionCall;
}

/** Returns the handler for a command of the form `key [key ...] timeout`, such as `BLPOP`. */
export function blockingPop(pop: Pop): Handler {
  return (given) => {
    const call = retainCall(given);
    const { args } = call;
    const timeoutMs = timeoutOf(args.at(-1) as Buffer);
    checkKeys(call, 1);
    waitToPop(call, args.slice(1, -1), pop, timeoutMs);
  };
}

interface MultiPopSpec<End extends string> extends Pick<Pop, 'type' | 'size'> {
  readonly ends: readonly End[];
  readonly command: (options: MultiPop<End>) => FunctionCall;
  readonly undo: (end: End) => Pop['undo'];
}

type Implementation = Pick<CommandRow, 'keys' | 'run'>;

/** Implements a pair of commands such as `LMPOP` and `BLMPOP`. */
export function multiPop<End extends string>(
  spec: MultiPopSpec<End>,
): { readonly nonBlocking: Implementation; readonly blocking: Implementation } {
  const { type, size, ends } = spec;
  const popOf = (options: MultiPop<End>): Pop => ({
    type,
    size,
    command: spec.command(options),
    reply: withKey,
    undo: spec.undo(options.end),
  });
  return {
    nonBlocking: {
      keys: { first: 2, last: -1, step: 1, countAt: 1, flags: ['RW', 'access', 'delete'] },
      run(call) {
        const options = parseMultiPop(call.args, 1, ends);
        checkKeys(call, 2);
        const addresses = options.keys.map((key) => call.job.addressOf(key));
        attemptOnce(call, popFirst(call, options.keys, addresses, popOf(options)), NULL_ARRAY);
      },
    },
    blocking: {
      keys: { first: 3, last: -1, step: 1, countAt: 2, flags: ['RW', 'access', 'delete'] },
      run(given) {
        const call = retainCall(given);
        const { args } = call;
        const options = parseMultiPop(args, 2, ends);
        const timeoutMs = timeoutOf(args[1]);
        checkKeys(call, 3);
        waitToPop(call, options.keys, popOf(options), timeoutMs);
      },
    },
  };
}

function waitToPop(call: Call, keys: readonly Buffer[], pop: Pop, timeoutMs: number): void {
  const attempt = (only?: ReadonlySet<string>): Attempt => {
    const candidates = only === undefined ? keys : keys.filter((key) => only.has(key.toString('latin1')));
    return popFirst(call, candidates, addressesOf(call, candidates), pop);
  };
  attemptOrWait(call, { type: pop.type, size: pop.size, timeoutMs, attempt, emptyReply: NULL_ARRAY });
}

function popFirst(
  { slot }: Call,
  keys: readonly Buffer[],
  addresses: readonly Address[],
  { command, reply, undo }: Pop,
): Attempt {
  const { resp } = slot.out;
  let putBack: Attempt['putBack'];
  function* run(within: Keys, isWaiting: boolean, turnAt?: TurnAt): Steps<Buffer | undefined> {
    for (const [index, address] of addresses.entries()) {
      try {
        const popped = yield* callFunction(within, address, command, resp, undefined, turnAt?.(address));
        if (isEmptyReply(popped)) continue;
        const restore: Program = (session) => callFunction(session, address, undo([...valuesIn(popped)]));
        putBack = (session) => runProgram(session, restore, () => undefined);
        return reply(keys[index], popped);
      } catch (thrown) {
        ignoreIfWaiting(thrown, isWaiting);
      }
    }
    return undefined;
  }
  return { addresses, run, putBack: (keys) => putBack?.(keys) };
}

/** Encodes an array reply of the key followed by the popped elements. */
export function withKey(key: Buffer, popped: Buffer, length = 2): Buffer {
  return Buffer.concat([Buffer.from(`*${length}\r\n$${key.length}\r\n`), key, Buffer.from('\r\n'), popped]);
}
