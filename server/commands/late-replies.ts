/**
 * Replies in a transaction that need another node's response. No later command can depend on them, so the transaction
 * goes on. A rerun would repeat the effects of commands such as `CLIENT KILL`, which cannot be rolled back.
 */

import type { LateReply } from '../net/connection/client-state.js';
import type { ReplyBuffer } from '../protocol/resp/reply-buffer.js';
import type { Call } from './command.js';
import { type Reply, respond, writeReply } from './reply.js';

/** Whether the command may use `respondLater`. A script needs each reply at once. */
export function mayRespondLater(call: Call): boolean {
  return !call.job.holdsLocks || call.connection.execution?.caller === call.caller;
}

/** `reply` must not reject. `committed` is called before the reply is sent, and not for a run that is discarded. */
export function respondLater(
  { connection: { execution }, job, slot }: Call,
  reply: Promise<Reply>,
  committed?: () => void,
): void {
  if (execution === undefined || !job.holdsLocks) {
    committed?.();
    void reply.then((value) => respond(slot, value));
    return;
  }
  const write = reply.then((value) => (out: ReplyBuffer) => {
    committed?.();
    writeReply(out, value);
  });
  execution.late.push({ offset: execution.replies.length, write });
  slot.complete();
}

export async function insertLateReplies(replies: ReplyBuffer, late: readonly LateReply[]): Promise<void> {
  const writers = await Promise.all(late.map(({ write }) => write));
  if (replies.isOverfull) return;
  const bytes = replies.takeAll();
  let start = 0;
  for (const [at, { offset }] of late.entries()) {
    replies.raw(bytes.subarray(start, offset));
    writers[at](replies);
    start = offset;
  }
  replies.raw(bytes.subarray(start));
}
