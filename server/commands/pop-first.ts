/** Commands that remove elements from the first of several keys that has some, at once or when there are any. */
import type { Keys } from '../../cluster/executor/keys.js';
import type { Address } from '../../cluster/ring/address.js';
import { SET_KEYS_MIN } from '../../cluster/services/blocking/limits.js';
import type { CollectionType } from '../../cluster/versioning/collection.js';
import type { ClientConnection } from '../net/connection/connection.js';
import { checkKeys } from './arguments/key-argument.js';
import { type MultiplePop, readMultiplePop } from './arguments/multiple-pop.js';
import { type Attempt, attemptOnce, ignoreIfWaiting } from './attempt.js';
import { attemptOrWait, keptCall, timeoutOf } from './blocking.js';
import type { Call, CommandRow, Handler } from './command.js';
import { callFunction, type FunctionCall, isEmptyReply, valuesIn } from './function-call.js';
import { type Program, runProgram, type Steps } from './program.js';
import { NULL_ARRAY } from './reply.js';

interface Pop {
  readonly type: CollectionType;
  /** The command that removes elements of one key. */
  readonly command: FunctionCall;
  /** Makes the whole reply from that of the command. */
  readonly reply: (key: Buffer, popped: Buffer) => Buffer;
  /** The command that puts back what was removed. `popped`: all values of the reply. */
  readonly undo: (popped: readonly string[]) => FunctionCall;
}

/** `BLPOP` and its like: `key [key ...] timeout`. */
export function popping(pop: Pop): Handler {
  return (given) => {
    const call = keptCall(given);
    const { args } = call;
    const timeoutMs = timeoutOf(args.at(-1) as Buffer);
    checkKeys(call, 1);
    waitToPop(call, args.slice(1, -1), pop, timeoutMs);
  };
}

interface ManyPop<End extends string> extends Pick<Pop, 'type'> {
  readonly ends: readonly End[];
  readonly command: (wish: MultiplePop<End>) => FunctionCall;
  readonly undo: (end: End) => Pop['undo'];
}

type Running = Pick<CommandRow, 'keys' | 'run'>;

/** `LMPOP`, `BLMPOP` and their like. */
export function poppingMany<End extends string>(
  many: ManyPop<End>,
): { readonly atOnce: Running; readonly waiting: Running } {
  const { type, ends } = many;
  const popOf = (wish: MultiplePop<End>): Pop => ({
    type,
    command: many.command(wish),
    reply: withKey,
    undo: many.undo(wish.end),
  });
  return {
    atOnce: {
      keys: { first: 2, last: -1, step: 1, countAt: 1, flags: ['RW', 'access', 'delete'] },
      run(call) {
        const wish = readMultiplePop(call.args, 1, ends);
        checkKeys(call, 2);
        const addresses = wish.keys.map((key) => call.connection.addressOf(key));
        attemptOnce(call, popFirst(call, wish.keys, addresses, popOf(wish)), NULL_ARRAY);
      },
    },
    waiting: {
      keys: { first: 3, last: -1, step: 1, countAt: 2, flags: ['RW', 'access', 'delete'] },
      run(given) {
        const call = keptCall(given);
        const { args } = call;
        const wish = readMultiplePop(args, 2, ends);
        const timeoutMs = timeoutOf(args[1]);
        checkKeys(call, 3);
        waitToPop(call, wish.keys, popOf(wish), timeoutMs);
      },
    },
  };
}

function waitToPop(call: Call, keys: readonly Buffer[], pop: Pop, timeoutMs: number): void {
  const attempt = (only?: ReadonlySet<string>): Attempt => {
    const some = only === undefined ? keys : keys.filter((key) => only.has(key.toString('latin1')));
    return popFirst(call, some, addressesOf(call.connection, some), pop);
  };
  attemptOrWait(call, { type: pop.type, isOneCommand: true, timeoutMs, attempt, emptyReply: NULL_ARRAY });
}

const lastAddresses = new WeakMap<ClientConnection, { keys: readonly Buffer[]; addresses: readonly Address[] }>();

/** For the buffers of `keptCall`. A repeated command with many keys gets the same array, so they are hashed and encoded once. */
function addressesOf(connection: ClientConnection, keys: readonly Buffer[]): readonly Address[] {
  const last = lastAddresses.get(connection);
  const isSame = last?.keys.length === keys.length && last.keys.every((key, at) => key === keys[at]);
  if (isSame && last.addresses[0].db === connection.addressOf(keys[0]).db) return last.addresses;
  const addresses = keys.map((key) => connection.addressOf(key));
  if (keys.length >= SET_KEYS_MIN) lastAddresses.set(connection, { keys, addresses });
  return addresses;
}

function popFirst(
  { slot }: Call,
  keys: readonly Buffer[],
  addresses: readonly Address[],
  { command, reply, undo }: Pop,
): Attempt {
  const { resp } = slot.out;
  let putBack: Attempt['putBack'];
  function* run(within: Keys, isWaiting: boolean): Steps<Buffer | undefined> {
    for (const [index, address] of addresses.entries()) {
      try {
        const popped = yield* callFunction(within, address, command, resp);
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

/** An array of the key and what was removed. */
export function withKey(key: Buffer, popped: Buffer, length = 2): Buffer {
  return Buffer.concat([Buffer.from(`*${length}\r\n$${key.length}\r\n`), key, Buffer.from('\r\n'), popped]);
}
