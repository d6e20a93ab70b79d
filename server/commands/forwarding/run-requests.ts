/** HOT PATH. Runs requests that the dispatcher has admitted already, one after the other, inside a transaction. */

import type { ClientConnection } from '../../net/connection/connection.js';
import { Caller, type JobContext } from '../../net/connection/job-context.js';
import { ReplySlot } from '../../net/connection/reply-queue.js';
import type { ReplyBuffer, RespVersion } from '../../protocol/resp/reply-buffer.js';
import type { Handler } from '../command.js';
import type { Server } from '../server.js';
import type { Request } from './forwarded-job.js';
import { isScript } from './job-forwarding.js';
import type { ScriptRecord } from './script-record.js';

/** One run of a job that another node has forwarded. That node counts its commands, and shows them to monitors. */
export class RemoteCaller extends Caller {
  /** Whether the job must run at its origin instead. */
  isUnsuited = false;
  /** The commands of the script that has just ended. */
  record: ScriptRecord | undefined;

  constructor(
    job: JobContext,
    readonly origin: { readonly isMonitored: boolean; readonly isTracked: boolean },
  ) {
    super(job);
  }

  giveUp(): void {
    this.isUnsuited = true;
    this.job.keys.abortRun();
  }
}

export interface RequestsRun {
  readonly server: Server;
  readonly connection: ClientConnection;
  readonly caller: Caller;
  readonly resp: RespVersion;
  /** Called before each request. */
  mayRun?(request: Request): boolean;
  /** Must clear `reply` eventually. */
  replied(reply: ReplyBuffer): void;
}

/** Stops early if the transaction is stuck. */
export function runRequests(run: RequestsRun, requests: readonly Request[], done: () => void, from = 0): void {
  const { server, connection, caller, resp } = run;
  const { job } = caller;
  for (let at = from; at < requests.length && !job.keys.isStuck && run.mayRun?.(requests[at]) !== false; at++) {
    const { command, args } = requests[at];
    const out = connection.replies.newBuffer();
    const slot = new ReplySlot({ out, isNext: () => true, newBuffer: () => out, complete: () => run.replied(out) });
    slot.resp = out.resp = resp;
    // Errors are counted once a run is final. A script counts its own, unless its origin does.
    if (!(caller instanceof RemoteCaller) && isScript(command)) slot.command = command;
    const observed = server.events.isOn ? server.events.observe(job, command) : job;
    (command.row.run as Handler)({ server, connection, caller, job: observed, args, slot });
    if (slot.isComplete) continue;
    slot.onComplete = () => runRequests(run, requests, done, at + 1);
    return;
  }
  done();
}
