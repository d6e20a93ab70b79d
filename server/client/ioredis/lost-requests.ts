/** What happens to the requests in flight on a connection that has ended. */
import { BARRIER, kindOf, type Rank, type Request, UNORDERED } from './request.js';

/** `dismissed`: the node has said that it ran none of them. */
export type Loss = 'dismissed' | 'closed' | 'silent';

const ERRORS = {
  closed: 'INDOUBT the connection to the node of this command was closed, so the command may or may not have run',
  silent: 'INDOUBT the node of this command does not respond, so the command may have run, or may still run',
};

/** Rejects the requests that must not be sent again. */
export function rejectUnrepeatable(requests: readonly Request[], loss: Loss): void {
  if (loss === 'dismissed') return;
  for (const command of unrepeatable(requests).flatMap(unansweredOf)) command.reject(new Error(ERRORS[loss]));
}

/**
 * For waiting requests that a plain client would have sent, and lost together with earlier ones. A push must not run
 * without the write before it. Commands such as `SELECT` remain, because ioredis restores their effect.
 */
export function abortRequests(requests: readonly Request[]): void {
  const aborted = requests.filter(({ commands }) => kindOf(commands[0]).role !== 'state');
  for (const command of aborted.flatMap(unansweredOf)) {
    const fields = { name: 'AbortError', command: { name: command.name, args: command.args } };
    command.reject(Object.assign(new Error('Command aborted due to connection close'), fields));
  }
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
