/** Runs scripts and functions atomically, as transactions. */

import type { Failure } from '../../../cluster/failure.js';
import { usesOnlyDeclaredKeys } from '../../scripting/declared-keys.js';
import { type LongScripts, NOTHING_WRITTEN } from '../../scripting/long-script.js';
import type { Script, ScriptRequest } from '../../scripting/script-host.js';
import { parseInt64 } from '../arguments/words.js';
import { type Call, refuse } from '../command.js';
import { sendReply } from '../forwarding/forwarded-job.js';
import { RemoteCaller } from '../forwarding/run-requests.js';
import { isLargeJob, transactLarge } from '../large-job.js';
import { afterLookups, outboxSender } from '../pubsub/publish.js';
import type { Server } from '../server.js';
import { ScriptExecution, ScriptOperation } from './script-operation.js';

const FIRST_KEY = 3;

export interface ScriptRun {
  readonly script: Script;
  /** The flags the script declares, or undefined if it has no declaration. */
  readonly flags: readonly string[] | undefined;
  /** True for `EVAL_RO`, `EVALSHA_RO` and `FCALL_RO`. */
  readonly isReadonly: boolean;
}

/** Parses `numkeys` from `args[2]`, or returns an error message. `notNumber` is the error for a non-integer. */
export function keyCount(args: readonly Buffer[], notNumber: string): number | string {
  const count = parseInt64(args[2]);
  if (count === undefined) return notNumber;
  if (count > args.length - FIRST_KEY) return "ERR Number of keys can't be greater than number of args";
  return count < 0n ? "ERR Number of keys can't be negative" : Number(count);
}

/** Runs a script and replies. The first `count` arguments after `numkeys` are its keys. */
export function runScript(call: Call, count: number, { script, flags, isReadonly }: ScriptRun) {
  const { server, connection, caller, job, slot, args } = call;
  const writes = flags?.includes('no-writes') !== true;
  // The origin of a forwarded script has checked its own memory.
  const allowsOom = flags?.includes('allow-oom') === true || caller instanceof RemoteCaller;
  if (flags !== undefined && writes) {
    if (isReadonly) return refuse(server, slot, 'ERR Can not execute a script with write flag using *_ro command.');
    if (!allowsOom && server.node.evictor.isOutOfMemory) {
      return refuse(server, slot, "OOM command not allowed when used memory > 'maxmemory'.");
    }
  }
  const firstArgument = FIRST_KEY + count;
  const invocation: ScriptRequest = {
    script,
    keys: args.slice(FIRST_KEY, firstArgument),
    args: args.slice(firstArgument),
    command: args,
    resp: slot.resp,
    isReadonly: isReadonly || !writes,
    allowsOom,
  };
  if (caller instanceof RemoteCaller) return runForOrigin(call, caller, invocation);
  const operation = new ScriptOperation(call, invocation);
  const { wanted, run, forwarded } = operation;
  const { requests } = connection;
  const { outbox: outer } = job;
  let send: ReturnType<typeof outboxSender> | undefined;
  const ended = (failure: Failure | undefined): void => {
    const result = failure === undefined ? forwarded?.result : undefined;
    if (result !== undefined) {
      send?.(result.outbox);
      sendReply(server, slot, result.replies[0]);
      return;
    }
    const error = operation.ended(failure, slot.command);
    send?.(error === undefined ? operation.outbox : []);
    if (error !== undefined) {
      refuse(server, slot, error);
      return;
    }
    if (outer !== undefined) for (const message of operation.outbox) outer.push(message);
    slot.out.append(operation.reply);
    operation.reply.clear();
    slot.complete();
  };
  const done =
    outer === undefined ? afterLookups(call, () => forwarded?.result?.outbox ?? operation.outbox, ended) : ended;
  // If this script or an earlier one may use undeclared keys, per-key ordering is not enough to keep the client's
  // requests in order.
  const mayNeedMore = !job.holdsLocks && (requests.hasScripts || !usesOnlyDeclaredKeys(script, server.commands));
  const isLarge = isLargeJob(call, wanted);
  const start = (): void => {
    if (outer === undefined) send = outboxSender(call);
    if (isLarge) transactLarge(call, { wanted, run, done, mayRunUnlocked: false });
    else job.keys.transact(wanted, run, done, mayNeedMore, forwarded);
  };
  // Undeclared keys are tracked as the script finds them, by the connection's latest reply and `CLIENT CACHING` flag.
  const tracksLater = mayNeedMore && connection.tracker !== undefined;
  if (job.isNested) start();
  // A subscriber gets the reply before the messages that it publishes.
  else if (isLarge || tracksLater || connection.subscriptions !== undefined) requests.runExclusive(slot, start);
  else if (mayNeedMore) requests.runOnAnyKeys(slot, 'script', start);
  else start();
}

function runForOrigin(call: Call, caller: RemoteCaller, invocation: ScriptRequest): void {
  const { server, job, slot } = call;
  const execution = new ScriptExecution(call, invocation);
  const ended = (): void => {
    for (const message of execution.outbox) job.outbox?.push(message);
    caller.record = execution.record;
    slot.out.append(execution.reply);
    execution.reply.clear();
    slot.complete();
  };
  // The origin must track a key before it is read, and knows only the declared ones.
  if (caller.origin.isTracked && !usesOnlyDeclaredKeys(invocation.script, server.commands)) caller.giveUp();
  if (caller.isUnsuited) ended();
  else execution.execute(job.keys, ended, undefined);
}

/** Returns the oldest long-running function. */
export function longFunction({ scripting }: Server): LongScripts['running'][number] | undefined {
  return scripting.runner.long.running.find(({ functionName }) => functionName !== undefined);
}

/** Implements `SCRIPT KILL` and `FUNCTION KILL`: aborts all long-running scripts of that kind. */
export function killLong({ server, slot }: Call, what: 'SCRIPT' | 'FUNCTION') {
  const { running } = server.scripting.runner.long;
  const targets = running.filter(({ functionName }) => (functionName !== undefined) === (what === 'FUNCTION'));
  if (targets.length === 0) {
    const other = what === 'SCRIPT' ? 'FUNCTION' : 'SCRIPT';
    const text =
      running.length === 0
        ? 'NOTBUSY No scripts in execution right now.'
        : `BUSY Redis is busy running a script. You can only call ${other} KILL or SHUTDOWN NOSAVE.`;
    return refuse(server, slot, text);
  }
  for (const { end } of targets) {
    end(`ERR Error running script: Script killed by user with ${what} KILL. ${NOTHING_WRITTEN}`);
  }
  slot.out.ok();
  slot.complete();
}
