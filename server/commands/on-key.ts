/** Builds definitions of commands that are implemented as a function of one key. See `../datatypes/key-function.ts`. */

import type { DataType } from '../../cluster/collections/data-type.js';
import { runToCompletion } from '../../cluster/collections/key-command.js';
import { keyStateOf } from '../../cluster/collections/key-state.js';
import { NO_DOTS } from '../../cluster/collections/rollback-log.js';
import type { Keys, LargeRead } from '../../cluster/executor/keys.js';
import type { Failure } from '../../cluster/failure.js';
import type { Address } from '../../cluster/ring/address.js';
import type { ObjectBytes } from '../../cluster/versioning/codec.js';
import { someHistory } from '../../cluster/versioning/encoded.js';
import { LARGE } from '../../cluster/versioning/kinds.js';
import { refersToRows } from '../../cluster/versioning/merging/history.js';
import type { NamedFunction } from '../datatypes/key-function.js';
import { KeyRequest, namedFunction } from '../datatypes/key-function.js';
import type { KeyFunction } from '../datatypes/key-type.js';
import type { ReplySlot } from '../net/connection/reply-queue.js';
import { redisCommand } from '../protocol/catalog/redis-commands.js';
import { checkKey, checkValues } from './arguments/key-argument.js';
import { type Call, type CommandRow, type Handler, refuse } from './command.js';
import { replyIfFailed } from './errors.js';
import type { Server } from './server.js';

const ERROR = 45; // ASCII '-'

/** A command definition with a key function in place of the handler. */
export interface KeyRow<T> extends Omit<CommandRow, 'run'>, Omit<KeyFunction<T>, 'type' | 'isWrite'> {
  /** Whether `value-max-len` does not apply to the arguments, because the command stores them in parts. */
  readonly takesLongValues?: true;
  /** Validates the arguments before the key is read, as Redis does. Returns an error message if they are invalid. */
  readonly check?: (args: readonly Buffer[]) => string | undefined;
}

/** Defines a command whose first argument is the key. Its flags determine whether it reads or writes. */
export function onKey<T>(
  type: DataType<T>,
  { run, check, needs, onlyAdds, wrongType, takesLongValues, ...row }: KeyRow<T>,
): CommandRow {
  const known = redisCommand(row.name);
  const flags = row.flags ?? known?.flags ?? [];
  const isWrite = flags.includes('write');
  const onKey = namedFunction(row.name, { type, run, needs, onlyAdds, isWrite, wrongType });
  const isRandom = known?.tips?.includes('nondeterministic_output') === true;
  const handler = isWrite ? writeHandler(onKey, takesLongValues === true) : readHandler(onKey, !isRandom);
  return {
    ...row,
    onKey,
    run: check === undefined ? handler : checked(check, handler),
  };
}

function checked(check: (args: Call['args']) => string | undefined, handler: Handler): Handler {
  return (call) => {
    const error = check(call.args);
    if (error === undefined) handler(call);
    else refuse(call.server, call.slot, error, 'latin1');
  };
}

/** Returns a handler that runs the function on the key's leader. */
function writeHandler(called: NamedFunction, takesLongValues: boolean): Handler {
  return (call) => {
    const { server, slot, job, args } = call;
    checkKey(call, args[1]);
    if (!takesLongValues) checkValues(call, 2, 1);
    runAtLeader(server, slot, job.keys, job.addressOf(args[1]), new KeyRequest(called, args, slot.resp));
  };
}

/** See `Keys.command` for `read`. */
function runAtLeader(
  server: Server,
  slot: ReplySlot,
  keys: Keys,
  address: Address,
  request: KeyRequest,
  read?: LargeRead,
): void {
  keys.command(address, request, (failure, response) => reply(server, slot, failure, response), read);
}

function reply(server: Server, slot: ReplySlot, failure: Failure | undefined, response: Buffer | undefined): void {
  if (replyIfFailed(server, slot, failure) || response === undefined) return;
  if (response[0] === ERROR) {
    refuse(server, slot, response.toString('latin1', 1, response.length - 2), 'latin1');
    return;
  }
  slot.send(response);
}

/**
 * Returns a handler that runs the function locally on the result of a quorum read. Only large or already loaded
 * collections go to the leader. See `LargeRead` for `isShared`.
 */
function readHandler(called: NamedFunction, isShared: boolean): Handler {
  return (call) => {
    const { server, slot, job, args } = call;
    checkKey(call, args[1]);
    const address = job.addressOf(args[1]);
    const { keys } = job;
    const request = new KeyRequest(called, args, slot.resp);
    if (keys.isOpen(address) || server.longValues.isReadAtLeader(call.connection.clusterSession, job, address, true)) {
      server.statistics.countLookup(true);
      runAtLeader(server, slot, keys, address, request, { isContinuation: false, isShared });
      return;
    }
    keys.get(address, undefined, (_state, failure, object) => {
      if (replyIfFailed(server, slot, failure)) return;
      const held = keyStateOf(server.node, address, object ?? null, job.nowMs());
      server.statistics.countLookup(held.newest !== undefined);
      const response = runOnObject(server, address, object, held, called, request);
      if (response === undefined) {
        // Only a plain read can report a missing key for its event.
        if (!server.events.isOn) server.longValues.noteCollection(address);
        return runAtLeader(server, slot, keys, address, request, { isContinuation: true, isShared });
      }
      server.longValues.noteRead(address, object, response.length);
      reply(server, slot, undefined, response);
    });
  };
}

/** Runs a read-only function on the result of a quorum read. Returns undefined if it must continue at the leader. */
export function runOnObject(
  server: Server,
  address: Address,
  object: ObjectBytes | undefined,
  held: ReturnType<typeof keyStateOf>,
  called: NamedFunction,
  request: KeyRequest,
): Buffer | undefined {
  if (held.newest?.kind === LARGE || (object !== undefined && someHistory(object, refersToRows))) return undefined;
  const { random } = server;
  // Spreading the object is slow.
  const { nextDot, revision } = NO_DOTS;
  const context = {
    nextDot,
    revision,
    nowMs: held.nowMs,
    random,
    position: 0,
    valueBytesMax: server.node.valueBytesMax,
    isManyRows: false,
  };
  return server.node.oneRows.read(address, object, held, called.type, (live) => {
    const started = request.run(live, context);
    return Buffer.isBuffer(started) ? started : runToCompletion(started);
  });
}
