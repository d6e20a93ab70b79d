/** HOT PATH. Runs several commands of a connection as one job. Each gets its own reply. */

import type { TransactionBody } from '../../../cluster/executor/keys.js';
import type { WantedKey } from '../../../cluster/executor/locked-key.js';
import type { Failure } from '../../../cluster/failure.js';
import { Caller } from '../../net/connection/job-context.js';
import type { Outgoing } from '../../net/connection/transaction.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import type { Call } from '../command.js';
import { replyIfFailed } from '../errors.js';
import { type ForwardedJob, type Request, sendReply } from '../forwarding/forwarded-job.js';
import { isScript } from '../forwarding/job-forwarding.js';
import { runRequests } from '../forwarding/run-requests.js';
import { ScriptRecord } from '../forwarding/script-record.js';
import { afterLookups, outboxSender } from '../pubsub/publish.js';

export interface Admitted extends Request {
  readonly call: Call;
}

export function runJoined(
  admitted: readonly Admitted[],
  wanted: readonly WantedKey[],
  forwarded: ForwardedJob | undefined,
): void {
  const { server, connection, job, slot } = admitted[0].call;
  const { resp } = slot;
  const replies: ReplyBuffer[] = [];
  const outbox: Outgoing[] = [];
  const send = outboxSender(admitted[admitted.length - 1].call);
  const run: TransactionBody = (within, end) => {
    for (const reply of replies.splice(0)) reply.clear();
    outbox.length = 0;
    const caller = new Caller(job.nested('transaction', within, outbox));
    runRequests({ server, connection, caller, resp, replied: (reply) => replies.push(reply) }, admitted, end);
  };
  const ended = (failure: Failure | undefined): void => {
    const result = forwarded?.result;
    send(failure === undefined ? (result?.outbox ?? outbox) : []);
    for (const [at, { slot: each }] of admitted.map((request) => request.call).entries()) {
      if (replyIfFailed(server, each, failure)) continue;
      if (result !== undefined) sendReply(server, each, result.replies[at]);
      else {
        if (!isScript(admitted[at].command)) new ScriptRecord(server).ended(each.command, replies[at].first());
        each.out.append(replies[at]);
        each.complete();
      }
    }
    for (const reply of replies) reply.clear();
  };
  const done = afterLookups(admitted[0].call, () => forwarded?.result?.outbox ?? outbox, ended);
  connection.clusterSession.transact(wanted, run, done, false, forwarded);
}
