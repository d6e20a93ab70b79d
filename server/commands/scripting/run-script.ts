/** Runs scripts and functions as one step, as a transaction is. */

import type { Keys } from '../../../cluster/coordinator/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Outgoing } from '../../net/transaction.js';
import { FunctionBook, type FunctionIndex } from '../../scripting/function-index.js';
import type { LongScripts } from '../../scripting/long-script.js';
import { ScriptCalls } from '../../scripting/script-calls.js';
import { ScriptEngine } from '../../scripting/script-engine.js';
import type { Script } from '../../scripting/script-host.js';
import { ScriptRecord } from '../../scripting/script-record.js';
import { ScriptRunner } from '../../scripting/script-runner.js';
import { UsualKeys } from '../../scripting/usual-keys.js';
import type { Server } from '../../server.js';
import { parseInt64 } from '../arguments/words.js';
import { type Call, refuse } from '../command.js';
import { refusesFailure } from '../errors.js';
import { sendAll } from '../pubsub/publishing.js';

const TOO_OLD = 'ERR a script may use 10,000 keys, and needs all nodes of the cluster to run this version';
const FIRST_KEY = 3;

/** The interpreters of this process. */
export const engine = new ScriptEngine();
const runner = new ScriptRunner(engine);
const usualKeys = new UsualKeys();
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
  const keys = args.slice(FIRST_KEY, firstArgument);
  const name = `${script.sha} ${script.functionName ?? ''}`;
  const expected = usualKeys.expect(name, texts(keys), texts(args.slice(firstArgument)));
  const usual = expected.names.map((key) => Buffer.from(key, 'latin1'));
  let unused = new Set<string>();
  const wanted = [...keys, ...usual].map((key, at) => ({
    address: connection.addressOf(key),
    reads: true,
    isGuess: at >= count,
  }));
  const reply = connection.replies.newBuffer();
  reply.resp = slot.resp;
  let isTooOld = false;
  const { outbox: outer } = connection;
  /** What the script publishes. It may run more than once. */
  const outbox: Outgoing[] = [];
  const record = new ScriptRecord(server);
  const begin = (): void => {
    outbox.length = 0;
    record.begin();
    unused = new Set(expected.names);
    reply.clear();
  };
  const lacking = (within: Keys, end: () => void): void => {
    const missing = within.missing?.filter(({ db }) => db === connection.db) ?? [];
    if (missing.length > 0) expected.lacked(missing.map(({ key }) => key));
    end();
  };
  const run = (within: Keys, end: () => void): void => {
    isTooOld = within.missing === undefined;
    if (isTooOld) {
      end();
      return;
    }
    const uses = (key: string): boolean => unused.delete(key);
    const rights = { isReadonly: isReadonly || !writes, writesAnyway, outbox, uses, record };
    runner.run({
      script,
      keys,
      args: args.slice(firstArgument),
      command: args,
      within,
      reply,
      clock: server.clock,
      limitMs: server.config.luaTimeLimit,
      begin,
      host: (pace) => new ScriptCalls(server, connection, within, rights, pace),
      end: () => lacking(within, end),
    });
  };
  const done = (failure: Failure | undefined): void => {
    expected.ended((key) => !unused.has(key));
    if (refusesFailure(server, slot, failure)) return;
    if (isTooOld) {
      refuse(server, slot, TOO_OLD);
      return;
    }
    if (outer === undefined) sendAll(server, outbox);
    else for (const message of outbox) outer.push(message);
    record.ended(slot.command, reply);
    slot.out.append(reply);
    reply.clear();
    slot.complete();
  };
  // What this client has asked before may use any key, and so may this script, before what comes later does.
  const mayNeedMore = connection.asksCluster && (expected.mayNeedMore || connection.requests.hasScripts);
  const { session } = connection;
  const start = (): void => session.turn(wanted, run, done, mayNeedMore);
  if (mayNeedMore) connection.requests.runAsScript(slot, start);
  else start();
}

function texts(words: readonly Buffer[]): string[] {
  return words.map((word) => word.toString('latin1'));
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
