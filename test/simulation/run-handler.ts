/**
 * Runs the server's command handlers on a session or transaction, for simulations that drive a node without its
 * dispatcher. `server/` has the simulation of the whole server.
 */

import assert from 'node:assert/strict';
import type { Keys } from '../../cluster/executor/keys.js';
import type { Failure } from '../../cluster/failure.js';
import { type Call, catching } from '../../server/commands/command.js';
import { LongValues } from '../../server/commands/long-values.js';
import { commandRows, keyFunctions } from '../../server/commands/table.js';
import { completeConfig } from '../../server/config/config.js';
import { encodeRequest } from '../../server/datatypes/key-function.js';
import { JobContext } from '../../server/net/connection/job-context.js';
import { ReplySlot } from '../../server/net/connection/reply-queue.js';
import { ReplyBuffer } from '../../server/protocol/resp/reply-buffer.js';
import { BufferPool } from '../../server/protocol/resp/reply-memory.js';
import { nodeBehind } from './machine.js';
import { DB } from './row-name.js';

const HANDLERS = new Map(commandRows.map(({ name, run }) => [name, catching(run)]));
const CONFIG = completeConfig({});
const POOL = new BufferPool();
const NO_PAUSES = { clock: { monotonicUs: () => 0 }, timers: { endOfTick: (resume: () => void) => resume() } };
/** Commands whose reply is passed on as a bare value, without its RESP type. */
const BARE_REPLIES = ['get', 'incrby', 'append', 'setrange', 'setbit'];

type Done = (failure: Failure | undefined, reply: string) => void;

/**
 * Runs a command on one key. `done` receives the cluster's failure, or the reply as flattened by `wordsOf`. A command
 * on a collection goes straight to its function at the leader, even if it only reads, and has the form that the leader
 * receives.
 */
export function runCommand(keys: Keys, words: readonly string[], done: Done): void {
  const name = words[0].toLowerCase();
  const args = words.map((word) => Buffer.from(word));
  if (keyFunctions.has(name)) {
    const address = keys.addressOf(keys.storedDatabase(DB), args[1]);
    keys.command(address, encodeRequest(args, 2), (failure, reply) => done(failure, wordsOf(reply?.toString() ?? '')));
  } else runHandler(keys, name, args, done);
}

function runHandler(keys: Keys, name: string, args: readonly Buffer[], done: Done): void {
  const handler = HANDLERS.get(name);
  assert(handler !== undefined, `there is no command ${name}`);
  let failure: Failure | undefined;
  const out = new ReplyBuffer(POOL);
  const complete = (): void => {
    const reply = out.takeAll().toString();
    done(failure, failure !== undefined ? '' : BARE_REPLIES.includes(name) ? bareValue(reply) : wordsOf(reply));
  };
  const slot = new ReplySlot({ out, isNext: () => true, newBuffer: () => out, complete });
  const observed = observeFailures(keys, (seen) => {
    failure ??= seen;
  });
  const job: JobContext = Reflect.construct(JobContext, [observed, DB]);
  const [node, statistics] = [nodeBehind(keys), { countLookup: () => undefined }];
  const server = { ...NO_PAUSES, node, config: CONFIG, statistics, longValues: new LongValues(node) };
  // The handlers of key commands use no user and no other parts of the server, and the connection tracks no keys.
  handler({ server, connection: {}, job, slot, args } as unknown as Call);
}

/** Handlers turn failures into error texts, but the callers need them as values. */
function observeFailures(keys: Keys, onFailure: (failure: Failure) => void): Keys {
  const observe = (argument: unknown): unknown =>
    typeof argument !== 'function'
      ? argument
      : (...results: unknown[]) => {
          const failure = results.find(isFailure);
          if (failure !== undefined) onFailure(failure);
          return argument(...results);
        };
  return new Proxy(keys, {
    get(target, property) {
      const member: unknown = Reflect.get(target, property);
      return typeof member === 'function' ? (...args: unknown[]) => member.apply(target, args.map(observe)) : member;
    },
  });
}

function isFailure(value: unknown): value is Failure {
  return typeof value === 'object' && value !== null && 'code' in value;
}

/** Nil becomes the empty string. */
function bareValue(reply: string): string {
  return reply.startsWith('$') ? reply.slice(reply.indexOf('\n') + 1, -2) : wordsOf(reply).replace(/^:/, '');
}

/** Flattens a RESP reply to space-separated words, dropping the length headers. */
export function wordsOf(reply: string): string {
  const lines = reply.split('\r\n').filter(Boolean);
  return lines.length === 1 ? (lines[0] ?? '') : lines.filter((line) => !/^[*$]/.test(line)).join(' ');
}
