/** What happens to the requests in flight on a connection that has ended. */
import type { Command } from 'ioredis';
import { BARRIER, kindOf, type Rank, type Request, UNORDERED } from './request.js';

/** `dismissed`: the node has said that it ran none of them. */
export type Loss = 'dismissed' | 'closed' | 'silent';

const ERRORS = {
  closed: 'INDOUBT the connection to the node of this command was closed, so the command may or may not have run',
  silent: 'INDOUBT the node of this command does not respond, so the command may have run, or may still run',
};
const CANCELLED = 'TRYAGAIN the command has not run, because it must follow a write whose outcome is unknown';

/** Rejects the `recalled` requests that must not be sent again, and their followers. `waiting` includes `recalled`. */
export function rejectUnrepeatable(recalled: readonly Request[], waiting: readonly Request[], loss: Loss): void {
  if (loss === 'dismissed') return;
  const lost = unrepeatable(recalled);
  const followers = followersOf(new Set(lost), waiting);
  for (const command of lost.flatMap(unansweredOf)) command.reject(new Error(ERRORS[loss]));
  for (const request of followers) cancel(request);
}

/**
 * The waiting writes that must follow a lost one: a push must not run without the write before it. Only those of the same
 * tick count, or one silent node would fail the unrelated commands of everyone who shares the client.
 */
function followersOf(lost: ReadonlySet<Request>, waiting: readonly Request[]): Request[] {
  const found: Request[] = [];
  let failed: { readonly tick: number; readonly slots: Set<number>; rank: Rank } | undefined;
  for (const request of waiting.filter(({ isRead }) => !isRead)) {
    const { tick, rank, slots } = request;
    if (failed?.tick !== tick) failed = undefined;
    if (!lost.has(request)) {
      if (failed === undefined || changesConnection(request)) continue;
      const { slots: failedSlots } = failed;
      if (rank <= failed.rank && !slots.some((at) => failedSlots.has(at))) continue;
      found.push(request);
    }
    failed ??= { tick, slots: new Set(), rank };
    // Every write must follow a barrier.
    if (rank === BARRIER) failed.rank = UNORDERED;
    else if (rank < failed.rank) failed.rank = rank;
    for (const slot of slots) failed.slots.add(slot);
  }
  return found;
}

/** Later commands rely on such a request. A transaction in several requests is cancelled by its `EXEC` alone. */
function changesConnection({ commands, isBound }: Request): boolean {
  const { name, role } = kindOf(commands[0]);
  return isBound ? name !== 'exec' : role === 'state' || name === 'watch' || name === 'unwatch';
}

function cancel(request: Request): void {
  if (!request.isBound) {
    for (const command of unansweredOf(request)) command.reject(new Error(CANCELLED));
    return;
  }
  // An `EXEC` with an argument discards the transaction and its watches, even if the user may not run `DISCARD`.
  const [exec] = request.commands;
  const { reject } = exec;
  exec.args.push('cancelled');
  exec.reject = (error) => reject.call(exec, error.name === 'ReplyError' ? new Error(CANCELLED) : error);
}

/**
 * For waiting requests that a plain client would have sent, and lost together with earlier ones. A push must not run
 * without the write before it. Commands such as `SELECT` remain, because ioredis restores their effect.
 */
export function abortRequests(requests: readonly Request[]): void {
  const aborted = requests.filter(({ commands }) => kindOf(commands[0]).role !== 'state');
  for (const command of aborted.flatMap(unansweredOf)) {
    const fields = { name: 'AbortError', command: { name: command.name, args: loggableArguments(command) } };
    command.reject(Object.assign(new Error('Command aborted due to connection close'), fields));
  }
}

/** Without passwords, in the versions of ioredis that hide them in their own errors. */
function loggableArguments({ constructor: Class, name, args }: Command): unknown {
  return (Class as Partial<typeof Command>).redactSensitiveArgs?.(name, args) ?? args;
}

function unansweredOf({ commands, unanswered }: Request): Request['commands'] {
  return commands.slice(commands.length - unanswered);
}

/**
 * ioredis aborts the rest of a partly answered pipeline instead of repeating it, and recognizes one by a gap in its
 * indexes. Those on the home connection restart after every other command in between. Returns those pipelines.
 */
export function markPartlyAnswered(requests: readonly Request[], answeredPipelines: WeakSet<object>): Set<unknown> {
  const marked = new Set<object>();
  for (const { pipeline, commands } of requests) {
    if (pipeline === undefined || !answeredPipelines.has(pipeline)) continue;
    for (const command of commands) command.pipelineIndex = -1;
    marked.add(pipeline);
  }
  return marked;
}

/** The writes, and the reads that one of them had to follow: a repeated `GET` could see the `DEL` behind it. */
function unrepeatable(requests: readonly Request[]): Request[] {
  const writtenSlots = new Set<number>();
  let writtenRank: Rank = UNORDERED;
  const found: Request[] = [];
  for (const request of requests.toReversed()) {
    const { isRead, rank, slots } = request;
    if (!isRead) {
      for (const slot of slots) writtenSlots.add(slot);
      if (rank > writtenRank) writtenRank = rank;
    }
    const precedesWrite =
      rank === BARRIER ? writtenRank !== UNORDERED : rank < writtenRank || slots.some((at) => writtenSlots.has(at));
    if (!isRead || (rank !== UNORDERED && precedesWrite)) found.push(request);
  }
  return found.reverse();
}
