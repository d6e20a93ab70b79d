/**
 * Lets multi-step commands (see `program.ts`) call the functions that implement single-key commands. These run on the
 * key's leader and emit keyspace events.
 */

import assert from 'node:assert/strict';
import { binaryText, bytesOfText, partOf } from '../../cluster/bytes/short-bytes.js';
import type { CommandRequest } from '../../cluster/collections/key-command.js';
import { keyStateOf } from '../../cluster/collections/key-state.js';
import type { PopTurn } from '../../cluster/collections/pop-turn.js';
import type { CommandDone, Keys, LargeRead } from '../../cluster/executor/keys.js';
import type { Failure } from '../../cluster/failure.js';
import type { Address } from '../../cluster/ring/address.js';
import { REPLY_CHUNK_BYTES } from '../../cluster/routing/limits.js';
import type { ObjectBytes } from '../../cluster/versioning/codec.js';
import { KeyRequest, type NamedFunction, namedFunction } from '../datatypes/key-function.js';
import type { ReplySlot } from '../net/connection/reply-queue.js';
import type { RespVersion } from '../protocol/resp/reply-buffer.js';
import type { CommandRow } from './command.js';
import { CommandError } from './command-error.js';
import { errorOf } from './errors.js';
import { runOnObject } from './on-key.js';
import { type Steps, waitFor } from './program.js';
import type { Server } from './server.js';

const ERROR = 45; // ASCII '-'
const CARRIAGE_RETURN = 13;
const NO_REPLY = Buffer.alloc(0);
const EMPTY_REPLIES: readonly string[] = ['$-1\r\n', '*-1\r\n', '*0\r\n', '_\r\n'];
const EMPTY_REPLY_BYTES_MAX = 5;
export const SHARED_READ: LargeRead = { isContinuation: false, isShared: true };

/** A key function and the arguments that follow the key. String arguments are latin1. */
export type FunctionCall = readonly [called: NamedFunction, ...args: (Buffer | string)[]];

type KeyCallAt = readonly [Address, FunctionCall, (PopTurn | undefined)?];

/** Returns the key function that implements the named command. */
export function functionOf(rows: readonly CommandRow[], name: string): NamedFunction {
  const called = rows.find((row) => row.name === name)?.onKey;
  assert(called !== undefined, `${name} is not a single-key command`);
  // The caller may only be looking for an element, as a blocking pop does.
  return namedFunction(name, { ...called, isWrite: false });
}

/** Returns the encoded reply, or throws it if it is an error. See `Keys.command` for `read`. */
export function* callFunction(
  keys: Keys,
  address: Address,
  call: FunctionCall,
  resp: RespVersion = 2,
  read?: LargeRead,
  turn?: PopTurn,
): Steps<Buffer> {
  const reply = yield* waitFor<Buffer>((done) => send(keys, address, requestOf(address, call, resp, turn), read, done));
  if (isErrorReply(reply)) throw errorIn(reply);
  return reply;
}

/** Synchronous version of `callFunction`, for use inside a transaction. */
export function callNow(tx: Keys, address: Address, call: FunctionCall, turn?: PopTurn): Buffer {
  let result: Buffer | CommandError | undefined;
  send(tx, address, requestOf(address, call, 2, turn), undefined, (failure, reply) => {
    result = resultOf(failure, reply);
  });
  assert(result !== undefined, 'a function was called outside a transaction');
  if (result instanceof CommandError) throw result;
  return result;
}

/** Makes several calls in parallel, and returns their replies or errors in order. */
export function callAll(
  keys: Keys,
  calls: readonly KeyCallAt[],
  resp: RespVersion,
  read: LargeRead | undefined,
): Steps<(Buffer | CommandError)[]> {
  return waitFor((done) => {
    const results: (Buffer | CommandError)[] = [];
    let pending = calls.length;
    if (pending === 0) done(undefined, results);
    for (const [index, [address, call, turn]] of calls.entries()) {
      send(keys, address, requestOf(address, call, resp, turn), read, (failure, reply) => {
        results[index] = resultOf(failure, reply);
        if (--pending === 0) done(undefined, results);
      });
    }
  });
}

/**
 * Like `callAll`, for read-only calls on many keys. Outside a transaction, the keys are read together. Only large
 * collections need a job at their leader, and the keys whose object `isCurrent` rejects.
 */
export function readAll(
  server: Server,
  keys: Keys,
  calls: readonly KeyCallAt[],
  resp: RespVersion,
  isCurrent?: (index: number, object: ObjectBytes | undefined) => boolean,
): Steps<(Buffer | CommandError)[]> {
  if (keys.missing !== undefined || calls.length === 0) return callAll(keys, calls, resp, SHARED_READ);
  const addresses = calls.map(([address]) => address);
  return waitFor((done) => {
    const results: (Buffer | CommandError)[] = [];
    let pending = addresses.length;
    keys.getMany(addresses, (index, readFailure, object) => {
      const end = (failure: Failure | undefined, reply: Buffer): void => {
        results[index] = resultOf(failure, reply);
        if (--pending === 0) done(undefined, results);
      };
      if (readFailure !== undefined) return end(readFailure, NO_REPLY);
      const [address, call] = calls[index];
      const request = requestOf(address, call, resp);
      const held = keyStateOf(server.node, address, object ?? null, keys.nowMs());
      const reply =
        isCurrent?.(index, object) === false ? undefined : runOnObject(server, address, object, held, call[0], request);
      if (reply === undefined) send(keys, address, request, { isContinuation: true, isShared: true }, end);
      else end(undefined, Buffer.from(reply));
    });
  });
}

/**
 * Like `Keys.command`, but the reply stays valid after the callback. Short replies from other nodes arrive in reused
 * memory, so they are copied.
 */
export function send(
  keys: Keys,
  address: Address,
  request: CommandRequest,
  read: LargeRead | undefined,
  done: (failure: Failure | undefined, reply: Buffer) => void,
): void {
  const onReply: CommandDone = (failure, reply = NO_REPLY) =>
    done(failure, keys.missing !== undefined || reply.length > REPLY_CHUNK_BYTES ? reply : Buffer.from(reply));
  keys.command(address, request, onReply, read);
}

function requestOf({ key }: Address, call: FunctionCall, resp: RespVersion, turn?: PopTurn): KeyRequest {
  const args = [bytesOfText(call[0].name), bytesOfText(key)];
  for (const arg of call.slice(1) as (Buffer | string)[]) args.push(typeof arg === 'string' ? bytesOfText(arg) : arg);
  return new KeyRequest(call[0], args, resp, turn);
}

function resultOf(failure: Failure | undefined, reply: Buffer): Buffer | CommandError {
  if (failure !== undefined) return errorOf(failure);
  return isErrorReply(reply) ? errorIn(reply) : reply;
}

function errorIn(reply: Buffer): CommandError {
  return new CommandError(reply.toString('latin1', 1, reply.length - 2), 'latin1');
}

/** Returns the `read` argument of `Keys.command` for the slot's command, or undefined if the command may write. */
export function readOptionsFor({ command }: ReplySlot): LargeRead | undefined {
  return command?.row.flags.includes('readonly') === true ? SHARED_READ : undefined;
}

export function isErrorReply(reply: Buffer): boolean {
  return reply[0] === ERROR;
}

/** Whether the reply is null or an empty array. */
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

/** Yields the strings and numbers of a reply as binary strings, flattening nested arrays. */
export function* valuesIn(reply: Buffer): Generator<string, void> {
  for (let at = 0; at < reply.length;) {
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
