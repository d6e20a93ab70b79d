/**
 * Runs programs: command implementations that make several key requests. A program is a plain function on the
 * transaction, or a generator if it may need to pause or run without locks. It returns its reply or throws a
 * `CommandError`.
 */

import { isGeneratorObject } from 'node:util/types';
import { runToCompletion, type Work } from '../../cluster/collections/key-command.js';
import type { Keys, TransactionBody } from '../../cluster/executor/keys.js';
import { toRead } from '../../cluster/executor/locked-key.js';
import type { Failure } from '../../cluster/failure.js';
import { asPartialWrite } from '../../cluster/quorum/outcome.js';
import type { Address } from '../../cluster/ring/address.js';
import { ReplyBuffer } from '../protocol/resp/reply-buffer.js';
import { BufferPool } from '../protocol/resp/reply-memory.js';
import { type Call, finish } from './command.js';
import { CommandError, caught } from './command-error.js';
import { errorOf } from './errors.js';
import { transactCommand } from './forwarding/forwarded-job.js';
import { RemoteCaller } from './forwarding/run-requests.js';
import type { Reply } from './reply.js';
import type { Server } from './server.js';

/** Limits of one time slice: a program returns to the event loop after this many `yield`s or microseconds. */
const SLICE_YIELDS_MAX = 1_000;
const SLICE_US_MAX = 3_000;
/** The first time slice is longer, because a command that pauses may have to restart in its own execution batch. */
const FIRST_SLICE_US_MAX = 10_000;
/** A reply with more items than this is encoded over several time slices. */
const REPLY_ITEMS_MAX = 1_000;

/** A bare `yield` allows a pause. A yielded function starts a request, and resumes the program with the response. */
export type Steps<T> = Generator<((resume: () => void) => void) | undefined, T, undefined>;
export type Program<T = Reply> = (keys: Keys) => T | Steps<T>;

/**
 * Runs a program as one transaction on `addresses`, and replies after the commit. The `writeOnly` keys may be
 * overwritten but not read.
 */
export function runAtomically(
  call: Call,
  addresses: readonly Address[],
  program: Program,
  writeOnly: readonly Address[] = [],
): void {
  const { server, caller, job } = call;
  let result: Reply | CommandError;
  const run: TransactionBody = (keys, end) => {
    const rollback = keys.savepoint();
    // A forwarded job that would pause goes back to its origin.
    const pacer =
      !job.mayPause(addresses.length + writeOnly.length) && !(caller instanceof RemoteCaller) ? undefined : server;
    const ended = (last: Reply | CommandError): void => {
      result = last;
      if (last instanceof CommandError && last.failure !== undefined) {
        if (rollback === undefined) result = errorOf(asPartialWrite(last.failure));
        else rollback();
      }
      end();
    };
    runProgram(keys, program, ended, pacer);
  };
  const isReadOnly = call.slot.command?.row.flags.includes('readonly') === true;
  const read = addresses.map(isReadOnly ? (address) => ({ address, reads: true, isReadOnly }) : toRead);
  const wanted = [...writeOnly.map((address) => ({ address, reads: false })), ...read];
  transactCommand(call, wanted, run, (failure) => finish(call, failure ? errorOf(failure) : result));
}

/** Runs a program without starting a transaction, and sends its result to the client. */
export function runDirectly(call: Call, program: Program): void {
  const { keys, holdsLocks } = call.job;
  runProgram(keys, program, (result) => finish(call, result), holdsLocks ? undefined : call.server);
}

/** Without a `pacer` the program never pauses, so in a transaction `done` is called synchronously. */
export function runProgram<T>(
  keys: Keys,
  program: Program<T>,
  done: (result: T | CommandError) => void,
  pacer?: Pick<Server, 'clock' | 'timers'>,
): void {
  const started = caught(() => program(keys));
  if (!isSteps(started)) {
    done(started);
    return;
  }
  const advance = () => started.next();
  const runSlice = (sliceUs: number) => {
    const untilUs = (pacer?.clock.monotonicUs() ?? 0) + sliceUs;
    for (let count = 1; ; count++) {
      const next = caught(advance);
      if (next instanceof CommandError) return done(next);
      if (next.done === true) return done(next.value);
      if (next.value !== undefined) {
        // The request's return and its response each decrement this. The later one continues the program, so
        // synchronous responses don't grow the stack.
        let pending = 2;
        next.value(() => {
          if (--pending === 0) runSlice(sliceUs);
        });
        if (--pending > 0) return;
      } else if (pacer !== undefined && (count >= SLICE_YIELDS_MAX || pacer.clock.monotonicUs() >= untilUs)) {
        // No client sees this error, because the command is retried in its own execution batch.
        if (!keys.requireOwnBatch()) return done(new CommandError('ERR the command was interrupted'));
        pacer.timers.endOfTick(() => runSlice(SLICE_US_MAX));
        return;
      }
    }
  };
  runSlice(FIRST_SLICE_US_MAX);
}

function isSteps<T>(started: T | Steps<T> | CommandError): started is Steps<T> {
  return typeof started === 'object' && isGeneratorObject(started);
}

/**
 * Waits for the response to a request, and throws if the request failed. The program resumes as soon as the response
 * arrives.
 */
export function* waitFor<T = void>(
  request: (done: (failure: Failure | undefined, value: T) => void) => void,
): Steps<T> {
  let failed: Failure | undefined;
  let result: T | undefined;
  yield (resume) =>
    request((failure, value) => {
      failed = failure;
      result = value;
      resume();
    });
  if (failed !== undefined) throw errorOf(failed);
  return result as T;
}

/**
 * Builds a reply of `count` items. A large reply is encoded in time slices into a separate buffer, and later moved to
 * the slot.
 */
export function* largeReply({ slot }: Call, count: number, write: (out: ReplyBuffer) => Work<void>): Work<Reply> {
  if (count <= REPLY_ITEMS_MAX) return (out) => runToCompletion(write(out));
  const buffer = new ReplyBuffer(new BufferPool());
  buffer.resp = slot.out.resp;
  yield* write(buffer);
  return (out) => out.append(buffer);
}
