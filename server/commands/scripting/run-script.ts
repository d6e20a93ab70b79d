/** Runs scripts and functions as one step, as a transaction is. */

import type { Failure } from '../../../cluster/failure.js';
import { FunctionBook, type FunctionIndex } from '../../scripting/function-index.js';
import type { LongScripts } from '../../scripting/long-script.js';
import type { AskedScript, Script } from '../../scripting/script-host.js';
import { parseInt64 } from '../arguments/words.js';
import { type Call, refuse } from '../command.js';
import { sendAll } from '../pubsub/publishing.js';
import type { Server } from '../server.js';
import { engine, runner, ScriptOperation } from './script-operation.js';

const FIRST_KEY = 3;

export const functionBook = new FunctionBook(engine);

/** The functions that this node knows. */
export function functionsOf({ node, log }: Server): FunctionIndex {
  return functionBook.of(node.libraries.state, (reason) =>
    log.warn({ reason }, 'a library of functions does not load'),
  );
}

export interface ScriptRun {
  readonly script: Script;
  /** What the script says of itself. Undefined: nothing. */
  readonly flags: readonly string[] | undefined;
  /** Whether the command is one for scripts that write nothing. */
  readonly isReadonly: boolean;
}

/** Returns the number of keys in `args[2]`, or the error. `notNumber`: the error if it is none. */
export function keyCount(args: readonly Buffer[], notNumber: string): number | string {
  const count = parseInt64(args[2]);
  if (count === undefined) return notNumber;
  if (count > args.length - FIRST_KEY) return "ERR Number of keys can't be greater than number of args";
  return count < 0n ? "ERR Number of keys can't be negative" : Number(count);
}

/** Runs a script on the first `count` arguments behind their number as keys, and answers. */
export function runScript(
  { server, connection, slot, args }: Call,
  count: number,
  { script, flags, isReadonly }: ScriptRun,
) {
  const writes = flags?.includes('no-writes') !== true;
  const writesAnyway = flags?.includes('allow-oom') === true;
  if (flags !== undefined && writes) {
    if (isReadonly) return refuse(server, slot, 'ERR Can not execute a script with write flag using *_ro command.');
    if (!writesAnyway && server.node.evictor.isOutOfMemory) {
      return refuse(server, slot, "OOM command not allowed when used memory > 'maxmemory'.");
    }
  }
  const firstArgument = FIRST_KEY + count;
  const asked: AskedScript = {
    script,
    keys: args.slice(FIRST_KEY, firstArgument),
    args: args.slice(firstArgument),
    command: args,
    resp: slot.resp,
    isReadonly: isReadonly || !writes,
    writesAnyway,
  };
  const operation = new ScriptOperation(server, connection, asked);
  const { wanted, run } = operation;
  const { own, session, requests, outbox: outer } = connection;
  const done = (failure: Failure | undefined): void => {
    const error = operation.ended(failure, slot.command);
    if (error !== undefined) {
      refuse(server, slot, error);
      return;
    }
    if (outer === undefined) sendAll(server, operation.outbox);
    else for (const message of operation.outbox) outer.push(message);
    slot.out.append(operation.reply);
    operation.reply.clear();
    slot.complete();
  };
  // What this client has asked before may use any key, and so may this script, before what comes later does.
  const mayNeedMore = connection.asksCluster && (operation.mayNeedMore || requests.hasScripts);
  const start = (): void =>
    operation.isPortable
      ? own.transact(wanted, run, done, mayNeedMore, operation)
      : session.transact(wanted, run, done, mayNeedMore);
  if (mayNeedMore) requests.runAsScript(slot, start);
  else start();
}

/** The long function that has run for longest. */
export function longFunction(): LongScripts['running'][number] | undefined {
  return runner.long.running.find(({ functionName }) => functionName !== undefined);
}

/** Ends all long functions, or all other long scripts, and answers. */
export function killLong({ server, slot }: Call, what: 'SCRIPT' | 'FUNCTION') {
  const { running } = runner.long;
  const meant = running.filter(({ functionName }) => (functionName !== undefined) === (what === 'FUNCTION'));
  if (meant.length === 0) {
    const other = what === 'SCRIPT' ? 'FUNCTION' : 'SCRIPT';
    const text =
      running.length === 0
        ? 'NOTBUSY No scripts in execution right now.'
        : `BUSY Redis is busy running a script. You can only call ${other} KILL or SHUTDOWN NOSAVE.`;
    return refuse(server, slot, text);
  }
  for (const { end } of meant) {
    end(`ERR Error running script: Script killed by user with ${what} KILL. It has written nothing`);
  }
  slot.out.ok();
  slot.complete();
}
