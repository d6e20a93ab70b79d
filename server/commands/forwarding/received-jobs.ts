/** HOT PATH. Runs the jobs that other nodes forward to this leader. */

import { tryDecode } from '../../../cluster/bytes/byte-fields.js';
import { decode, encode } from '../../../cluster/bytes/codecs.js';
import { binaryText, bytesOfText } from '../../../cluster/bytes/short-bytes.js';
import { runToCompletion } from '../../../cluster/collections/key-command.js';
import { mayHaveRows } from '../../../cluster/collections/key-state.js';
import type { TransactionBody } from '../../../cluster/executor/keys.js';
import type { WantedKey } from '../../../cluster/executor/locked-key.js';
import { PROGRAM_REPLY_BYTES_MAX } from '../../../cluster/routing/limits.js';
import type { ReceivedProgram } from '../../../cluster/routing/serve-programs.js';
import { denialOf } from '../../acl/permission.js';
import type { User } from '../../acl/user.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import { JobContext } from '../../net/connection/job-context.js';
import type { ClientListener } from '../../net/connection/listener.js';
import type { Outgoing, WatchedKey } from '../../net/connection/transaction.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { sha1 } from '../../scripting/host-functions.js';
import { CommandError } from '../command-error.js';
import { functionOf } from '../functions.js';
import { firstChange } from '../key-state.js';
import { runProgram } from '../program.js';
import type { Server } from '../server.js';
import type { Request } from './forwarded-job.js';
import { isPortable, JobForwarding, mayTakeLong } from './job-forwarding.js';
import { JOB, type JobResult, type PortableJob, RESULT } from './job-message.js';
import { RemoteCaller, type RequestsRun, runRequests } from './run-requests.js';
import { keysOf } from './transaction-keys.js';

class ReceivedJob implements ReceivedProgram, RequestsRun {
  readonly wanted: readonly WantedKey[];
  readonly isHosted: boolean;
  readonly resp: 2 | 3;
  caller: RemoteCaller;
  readonly #watched: readonly WatchedKey[];
  #replies: JobResult['replies'][number][] = [];
  #outbox: Outgoing[] = [];

  constructor(
    readonly server: Server,
    readonly connection: ClientConnection,
    private readonly job: JobContext,
    private readonly sent: PortableJob,
    private readonly requests: readonly Request[],
  ) {
    this.resp = sent.resp;
    this.caller = new RemoteCaller(job, sent);
    this.#watched = sent.watched.map(({ number, db, key, state, timestamp, checksum }) => ({
      ...{ number, address: job.keys.addressOf(db, bytesOfText(key)), state },
      ...(timestamp !== undefined && { timestamp }),
      ...(checksum !== undefined && { checksum }),
    }));
    const { anchor } = sent;
    this.wanted =
      anchor === undefined
        ? runToCompletion(keysOf(server, job, sent.requests, this.#watched)).wanted
        : [
            {
              address: job.keys.addressOf(job.db, bytesOfText(anchor.key)),
              reads: true,
              isGuess: anchor.role === 'prefix',
            },
          ];
    this.isHosted = anchor?.role === 'host';
  }

  readonly run: TransactionBody = (within, end) => {
    [this.#replies, this.#outbox] = [[], []];
    this.caller = new RemoteCaller(this.job.nested('transaction', within, this.#outbox), this.sent);
    if (this.sent.isSeparable && this.requests.some(mayTakeLong)) {
      within.get(this.wanted[0].address, undefined, (_state, _failure, object) => {
        if (object !== undefined && mayHaveRows(object)) this.caller.giveUp();
      });
    }
    const begin = (outcome: unknown): void => {
      this.caller.isUnsuited ||= outcome instanceof CommandError && !within.isStuck;
      if (outcome === 'done') runRequests(this, this.requests, end);
      else end();
    };
    if (this.#watched.length === 0) begin('done');
    else runProgram(within, () => firstChange(this.server, within, this.#watched), begin);
  };

  /** A permission may have been revoked since the job was sent. The origin then reports that to its client. */
  mayRun({ command, args }: Request): boolean {
    const { user } = this.job;
    if (!user.isUnrestricted && denialOf(user, command, args) !== undefined) this.caller.giveUp();
    return !this.caller.isUnsuited;
  }

  replied(out: ReplyBuffer): void {
    const { caller } = this;
    if (out.isOverfull || out.length > PROGRAM_REPLY_BYTES_MAX) caller.isUnsuited = true;
    else this.#replies.push({ reply: out.takeAll(), record: caller.record?.toPortable() });
    caller.record = undefined;
    out.clear();
  }

  takeReply(written: JobResult['written']): Buffer | undefined {
    return this.caller.isUnsuited
      ? undefined
      : encode(RESULT, { replies: this.#replies, outbox: this.#outbox, written });
  }
}

/** Starts serving the jobs of other nodes. A job that would not run here exactly as at its origin is refused. */
export function receiveJobs(server: Server, listener: ClientListener): void {
  const forwarding = JobForwarding.of(server);
  const unrestricted = server.access.users.unrestricted();
  const findUser = (name: string | undefined): User | undefined =>
    name === undefined ? unrestricted : server.access.users.find(name);
  let connection: ClientConnection | undefined;
  server.node.receivePrograms((bytes) => {
    const sent = tryDecode(() => decode(JOB, bytes));
    if (sent === undefined || !forwarding.isOn || sent.eventClasses !== server.events.observedClasses) return undefined;
    if (sent.context.selected >= server.config.databases) return undefined;
    for (const source of sent.sources) server.node.scripts.add(sha1(source), Buffer.from(source));
    connection ??= listener.detachedConnection();
    const job = JobContext.restore(sent.context, connection.clusterSession, findUser);
    const requests = job && requestsOf(server, sent);
    return job && requests && new ReceivedJob(server, connection, job, sent, requests);
  });
}

/** Returns undefined if this node lacks one of the commands, scripts or functions. */
function requestsOf(server: Server, sent: PortableJob): Request[] | undefined {
  const requests: Request[] = [];
  let functions = 0;
  for (const args of sent.requests) {
    const command = server.commands.resolve(args);
    if (command === undefined || !command.matchesArity(args.length) || !isPortable(command, args)) return undefined;
    const { fullName } = command;
    if (fullName.startsWith('evalsha') && !server.node.scripts.get(binaryText(args[1]).toLowerCase())) return undefined;
    if (fullName.startsWith('fcall') && (functionOf(server, args[1])?.script.sha ?? '') !== sent.libraries[functions++])
      return undefined;
    requests.push({ command, args });
  }
  return requests;
}
