/** Runs a script's command outside the script's transaction, where it may reply later. */

import type { ClientConnection } from '../../net/connection/connection.js';
import { Caller, type JobContext } from '../../net/connection/job-context.js';
import { ReplySlot } from '../../net/connection/reply-queue.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import type { RespVersion } from '../../protocol/resp/reply-buffer.js';
import type { Handler } from '../command.js';
import type { Server } from '../server.js';

export interface DetachedCall {
  readonly command: Command;
  /** Must not point into the interpreter's memory. */
  readonly args: readonly Buffer[];
  readonly job: JobContext;
  readonly resp: RespVersion;
}

class DetachedSlot extends ReplySlot {
  override get isDetached(): boolean {
    return true;
  }
}

/** Returns the encoded reply, or a promise of it that never rejects. */
export function runDetached(
  server: Server,
  connection: ClientConnection,
  { command, args, job, resp }: DetachedCall,
): Buffer | Promise<Buffer> {
  const out = connection.replies.newBuffer();
  const slot = new DetachedSlot({ out, isNext: () => true, newBuffer: () => out, complete: () => undefined });
  slot.resp = out.resp = resp;
  const observed = server.events.isOn ? server.events.observe(job, command) : job;
  (command.row.run as Handler)({ server, connection, caller: new Caller(job), job: observed, args, slot });
  const reply = (): Buffer => Buffer.from(out.takeAll());
  if (slot.isComplete) return reply();
  return new Promise((resolve) => {
    slot.onComplete = () => resolve(reply());
  });
}
