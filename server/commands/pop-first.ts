/** Commands that remove elements from the first of several keys that has some, at once or when there are any. */
import type { Keys } from '../../cluster/executor/keys.js';
import type { CollectionType } from '../../cluster/version/collection.js';
import type { ReplyBuffer } from '../resp/reply-buffer.js';
import { refusesKeys } from './arguments/key-argument.js';
import type { MultiplePop } from './arguments/multiple-pop.js';
import { type Attempt, type Attempted, attemptOnce } from './attempt.js';
import { attemptOrWait, keptCall, timeoutOf } from './blocking.js';
import { type Call, type CommandRow, type Handler, refuse } from './command.js';
import { functionStep } from './on-key.js';
import { runSteps, type Steps } from './steps.js';

/** What a function of one key answers if it has removed nothing. */
const NOTHING: readonly string[] = ['$-1\r\n', '*-1\r\n', '*0\r\n', '_\r\n'];
const NOTHING_BYTES_MAX = 5;

interface Pop {
  readonly type: CollectionType;
  /** The command that removes elements of one key. */
  readonly command: (key: Buffer) => readonly (Buffer | string)[];
  /** Makes the whole reply from that of the command. */
  readonly reply: (key: Buffer, popped: Buffer) => Buffer;
  /** The command that puts back what was removed. `popped`: all values of the reply. */
  readonly undo: (key: Buffer, popped: readonly Buffer[]) => readonly (Buffer | string)[];
}

/** `BLPOP` and its like: `key [key ...] timeout`. */
export function popping(pop: Pop): Handler {
  return (given) => {
    const call = keptCall(given);
    const { server, slot, args } = call;
    const timeoutMs = timeoutOf(args.at(-1) as Buffer);
    if (typeof timeoutMs === 'string') return refuse(server, slot, timeoutMs);
    if (!refusesKeys(call, 1)) waitToPop(call, args.slice(1, -1), pop, timeoutMs);
  };
}

interface ManyPop<End extends string> extends Pick<Pop, 'type'> {
  /** Reads the arguments from the number of keys on, or returns the text of an error. */
  readonly read: (args: readonly Buffer[], at: number) => MultiplePop<End> | string;
  readonly command: (key: Buffer, wish: MultiplePop<End>) => readonly (Buffer | string)[];
  readonly undo: (end: End) => Pop['undo'];
}

type Running = Pick<CommandRow, 'keys' | 'run'>;

/** `LMPOP`, `BLMPOP` and their like. */
export function poppingMany<End extends string>(
  many: ManyPop<End>,
): { readonly atOnce: Running; readonly waiting: Running } {
  const { type, read } = many;
  const popOf = (wish: MultiplePop<End>): Pop => ({
    type,
    command: (key) => many.command(key, wish),
    reply: withKey,
    undo: many.undo(wish.end),
  });
  return {
    atOnce: {
      keys: { first: 2, last: -1, step: 1, countAt: 1, flags: ['RW', 'access', 'delete'] },
      run(call) {
        const wish = read(call.args, 1);
        if (typeof wish === 'string') return refuse(call.server, call.slot, wish);
        if (!refusesKeys(call, 2)) attemptOnce(call, popFirst(call, wish.keys, popOf(wish)), answerNothing);
      },
    },
    waiting: {
      keys: { first: 3, last: -1, step: 1, countAt: 2, flags: ['RW', 'access', 'delete'] },
      run(given) {
        const call = keptCall(given);
        const { server, slot, args } = call;
        const wish = read(args, 2);
        if (typeof wish === 'string') return refuse(server, slot, wish);
        const timeoutMs = timeoutOf(args[1]);
        if (typeof timeoutMs === 'string') return refuse(server, slot, timeoutMs);
        if (!refusesKeys(call, 3)) waitToPop(call, wish.keys, popOf(wish), timeoutMs);
      },
    },
  };
}

function waitToPop(call: Call, keys: readonly Buffer[], pop: Pop, timeoutMs: number): void {
  const attempt = (only?: ReadonlySet<string>): Attempt => {
    const some = only === undefined ? keys : keys.filter((key) => only.has(key.toString('latin1')));
    return popFirst(call, some, pop);
  };
  attemptOrWait(call, { type: pop.type, timeoutMs, attempt, answerNothing });
}

function answerNothing(out: ReplyBuffer): void {
  out.nullArray();
}

function popFirst({ connection, slot }: Call, keys: readonly Buffer[], { command, reply, undo }: Pop): Attempt {
  const addresses = keys.map((key) => connection.addressOf(key));
  const { resp } = slot.out;
  let putBack: Attempt['putBack'];
  function* steps(within: Keys, isWaiting: boolean): Steps<Attempted> {
    for (const [index, address] of addresses.entries()) {
      const key = keys[index] as Buffer;
      const popped = yield* functionStep(within, address, command(key), resp);
      if (!Buffer.isBuffer(popped)) {
        if ('error' in popped && isWaiting) continue;
        return popped;
      }
      const isNothing = popped.length <= NOTHING_BYTES_MAX && NOTHING.includes(popped.toString('latin1'));
      if (isNothing) continue;
      putBack = (keys) => runSteps(functionStep(keys, address, undo(key, valuesIn(popped))), () => undefined);
      return reply(key, popped);
    }
    return undefined;
  }
  return { addresses, steps, putBack: (keys) => putBack?.(keys) };
}

/** An array of the key and what was removed. */
export function withKey(key: Buffer, popped: Buffer, length = 2): Buffer {
  return Buffer.concat([Buffer.from(`*${length}\r\n$${key.length}\r\n`), key, Buffer.from('\r\n'), popped]);
}

/** The strings and numbers of a reply, also of arrays within arrays. */
function valuesIn(reply: Buffer): Buffer[] {
  const values: Buffer[] = [];
  for (let at = 0; at < reply.length; ) {
    const end = reply.indexOf('\r\n', at);
    const type = String.fromCharCode(reply[at]);
    const line = reply.subarray(at + 1, end);
    at = end + 2;
    if (type === '$') {
      const length = Number(line.toString('latin1'));
      values.push(reply.subarray(at, at + length));
      at += length + 2;
    } else if (type !== '*') {
      values.push(line);
    }
  }
  return values;
}
