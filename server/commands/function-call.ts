/** Calls from programs to the functions of single-key commands. They run at the key's leader, and cause keyspace events. */

import assert from 'node:assert/strict';
import { binaryText, bytesOfText, partOf } from '../../cluster/bytes/short-bytes.js';
import type { CommandRequest } from '../../cluster/collections/key-command.js';
import type { CommandDone, Keys, LongRead } from '../../cluster/executor/keys.js';
import type { Failure } from '../../cluster/failure.js';
import type { Address } from '../../cluster/ring/address.js';
import { ANSWER_PIECE_BYTES } from '../../cluster/routing/limits.js';
import { KeyRequest, type NamedFunction, namedFunction } from '../datatypes/key-function.js';
import type { ReplySlot } from '../net/connection/reply-line.js';
import type { RespVersion } from '../protocol/resp/reply-buffer.js';
import type { CommandRow } from './command.js';
import { CommandError } from './command-error.js';
import { errorOf } from './errors.js';
import { type Steps, waitFor } from './program.js';

const ERROR = 45; // -
const CARRIAGE_RETURN = 13;
const NO_REPLY = Buffer.alloc(0);
const EMPTY_REPLIES: readonly string[] = ['$-1\r\n', '*-1\r\n', '*0\r\n', '_\r\n'];
const EMPTY_REPLY_BYTES_MAX = 5;
export const SHARED_READ: LongRead = { isNext: false, isShared: true };

/** A function, and the arguments after its key. Strings are binary. */
export type FunctionCall = readonly [called: NamedFunction, ...args: (Buffer | string)[]];

/** The function of the command of that name. */
export function functionOf(rows: readonly CommandRow[], name: string): NamedFunction {
  const called = rows.find((row) => row.name === name)?.onKey;
  assert(called !== undefined, `${name} is not a function of one key`);
  return namedFunction(name, called);
}

/** Returns the encoded reply, or throws it if it is an error. `read`: as for `Keys.command`. */
export function* callFunction(
  keys: Keys,
  address: Address,
  call: FunctionCall,
  resp: RespVersion = 2,
  read?: LongRead,
): Steps<Buffer> {
  const reply = yield* waitFor<Buffer>((done) => send(keys, address, requestOf(address, call, resp), read, done));
  if (isErrorReply(reply)) throw errorIn(reply);
  return reply;
}

/** As `callFunction`, on a transaction, which responds at once. */
export function callNow(tx: Keys, address: Address, call: FunctionCall): Buffer {
  let result: Buffer | CommandError | undefined;
  send(tx, address, requestOf(address, call, 2), undefined, (failure, reply) => {
    result = resultOf(failure, reply);
  });
  assert(result !== undefined, 'a function was called outside a transaction');
  if (result instanceof CommandError) throw result;
  return result;
}

/** Makes several calls in parallel, and returns their replies or errors in order. */
export function callAll(
  keys: Keys,
  calls: readonly (readonly [Address, FunctionCall])[],
  resp: RespVersion,
  read: LongRead | undefined,
): Steps<(Buffer | CommandError)[]> {
  return waitFor((done) => {
    const results: (Buffer | CommandError)[] = [];
    let pending = calls.length;
    if (pending === 0) done(undefined, results);
    for (const [index, [address, call]] of calls.entries()) {
      send(keys, address, requestOf(address, call, resp), read, (failure, reply) => {
        results[index] = resultOf(failure, reply);
        if (--pending === 0) done(undefined, results);
      });
    }
  });
}

/** As `Keys.command`, but the reply stays valid. Short replies from other nodes arrive in reused memory. */
export function send(
  keys: Keys,
  address: Address,
  request: CommandRequest,
  read: LongRead | undefined,
  done: (failure: Failure | undefined, reply: Buffer) => void,
): void {
  const answered: CommandDone = (failure, reply = NO_REPLY) =>
    done(failure, keys.missing !== undefined || reply.length > ANSWER_PIECE_BYTES ? reply : Buffer.from(reply));
  keys.command(address, request, answered, read);
}

function requestOf({ key }: Address, call: FunctionCall, resp: RespVersion): KeyRequest {
  const args = [bytesOfText(call[0].name), bytesOfText(key)];
  for (const word of call.slice(1) as (Buffer | string)[])
    args.push(typeof word === 'string' ? bytesOfText(word) : word);
  return new KeyRequest(call[0], args, resp);
}

function resultOf(failure: Failure | undefined, reply: Buffer): Buffer | CommandError {
  if (failure !== undefined) return errorOf(failure);
  return isErrorReply(reply) ? errorIn(reply) : reply;
}

function errorIn(reply: Buffer): CommandError {
  return new CommandError(reply.toString('latin1', 1, reply.length - 2), 'latin1');
}

/** For `Keys.command`: how the command of this slot reads. Undefined: it may write. */
export function readingFor({ command }: ReplySlot): LongRead | undefined {
  return command?.row.flags.includes('readonly') === true ? SHARED_READ : undefined;
}

export function isErrorReply(reply: Buffer): boolean {
  return reply[0] === ERROR;
}

/** Whether it is null or an empty array. */
export function isEmptyReply(reply: Buffer): boolean {
  return reply.length <= EMPTY_REPLY_BYTES_MAX && EMPTY_REPLIES.includes(binaryText(reply));
}

export function integerIn(reply: Buffer): number {
  return Number(binaryText(reply, 1, reply.length - 2));
}

export function bulkIn(reply: Buffer): Buffer {
  let end = 0;
  while (reply[end] !== CARRIAGE_RETURN) end++;
  return partOf(reply, end + 2, reply.length - 2);
}

/** The strings and numbers of a reply as binary strings, also those of nested arrays. */
export function* valuesIn(reply: Buffer): Generator<string, void> {
  for (let at = 0; at < reply.length; ) {
    let end = at;
    while (reply[end] !== CARRIAGE_RETURN) end++;
    const type = String.fromCharCode(reply[at]);
    const line = binaryText(reply, at + 1, end);
    at = end + 2;
    if (type === '$') {
      yield reply.toString('latin1', at, at + Number(line));
      at += Number(line) + 2;
    } else if (type !== '*') {
      yield line;
    }
  }
}
