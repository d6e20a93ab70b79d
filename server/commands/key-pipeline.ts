/**
 * HOT PATH. Consecutive commands of a client on one key. If they are of different kinds, each would wait for a round trip
 * of the one before it, so they run as one job instead.
 */

import { hasSameBytes } from '../../cluster/bytes/short-bytes.js';
import type { TransactionBody } from '../../cluster/executor/keys.js';
import { toRead } from '../../cluster/executor/locked-key.js';
import type { Failure } from '../../cluster/failure.js';
import { Caller } from '../net/connection/job-context.js';
import type { Outgoing } from '../net/connection/transaction.js';
import type { Command } from '../protocol/catalog/command-table.js';
import { keyPositions } from '../protocol/catalog/described-command.js';
import type { ReplyBuffer } from '../protocol/resp/reply-buffer.js';
import { usesOnlyDeclaredKeys } from '../scripting/declared-keys.js';
import type { Call } from './command.js';
import { replyIfFailed } from './errors.js';
import { ForwardedJob, type Request, sendReply } from './forwarding/forwarded-job.js';
import { isPortable, isScript, mayTakeLong } from './forwarding/job-forwarding.js';
import { runRequests } from './forwarding/run-requests.js';
import { ScriptRecord } from './forwarding/script-record.js';
import { outboxSender } from './pubsub/publish.js';
import { knownScriptOf } from './scripting/eval-script.js';

const COMMANDS_MAX = 64;
/** Without options, these need no leader. */
const PLAIN_WRITES: readonly string[] = ['set', 'setex', 'psetex'];
const SINGLE_KEY = new WeakMap<Command, boolean>();

interface Admitted extends Request {
  readonly call: Call;
}

export class KeyPipeline {
  readonly #admitted: Admitted[];

  /** `runAlone` runs a command in the ordinary way. */
  private constructor(
    first: Admitted,
    private readonly runAlone: (call: Call, command: Command) => void,
  ) {
    this.#admitted = [first];
  }

  static begin(call: Call, command: Command, runAlone: KeyPipeline['runAlone']): KeyPipeline | undefined {
    return hasSingleKey(command) ? new KeyPipeline({ call, command, args: call.args }, runAlone) : undefined;
  }

  /** A script may hold the client's later requests, so it must start at once. */
  get isFull(): boolean {
    const admitted = this.#admitted;
    return admitted.length >= COMMANDS_MAX || isScript(admitted[admitted.length - 1].command);
  }

  tryAdd(call: Call, command: Command): boolean {
    const [first] = this.#admitted;
    const key = hasSingleKey(command) ? call.args[1] : scriptKeyOf(call, command);
    if (key === undefined || call.job !== first.call.job || !hasSameBytes(key, first.args[1])) return false;
    this.#admitted.push({ call, command, args: call.args });
    return true;
  }

  run(): void {
    if (!this.#isMixed || !this.#runTogether())
      for (const { call, command } of this.#admitted) this.runAlone(call, command);
  }

  /** Commands of one kind are combined by the session, which also combines those of different clients. */
  get #isMixed(): boolean {
    const admitted = this.#admitted;
    return admitted.some(({ command }) => command !== admitted[0].command) && admitted.some(needsLeader);
  }

  #runTogether(): boolean {
    const admitted = this.#admitted;
    const [{ call, args }] = admitted;
    const { server, connection, job, slot } = call;
    const session = connection.clusterSession;
    const wanted = [toRead(job.addressOf(args[1]))];
    // Single commands can do without a leader or a read quorum in more cases.
    const leader = session.hasAllPrimaries(wanted[0].address) ? session.soleLeader(wanted) : undefined;
    if (leader === undefined || (admitted.some(mayTakeLong) && session.isOpen(wanted[0].address))) return false;
    const forwarded = leader.peer && ForwardedJob.of(call, wanted, admitted);
    if (forwarded !== undefined) forwarded.isSeparable = true;
    else if (leader.peer !== undefined) return false;
    const { resp } = slot;
    const replies: ReplyBuffer[] = [];
    const outbox: Outgoing[] = [];
    const send = outboxSender(server, connection);
    const run: TransactionBody = (within, end) => {
      for (const reply of replies.splice(0)) reply.clear();
      outbox.length = 0;
      const caller = new Caller(job.nested('transaction', within, outbox));
      runRequests({ server, connection, caller, resp, replied: (reply) => replies.push(reply) }, admitted, end);
    };
    const done = (failure: Failure | undefined): void => {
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
    server.node.paths['commands on one key run as one job']++;
    session.transact(wanted, run, done, false, forwarded);
    return true;
  }
}

function hasSingleKey(command: Command): boolean {
  let known = SINGLE_KEY.get(command);
  if (known === undefined) {
    const { flags, keys } = command.row;
    const isFirstArgument = keys?.first === 1 && keys.last === 1 && keys.find === undefined && keys.parts === undefined;
    // `MOVE` also writes the key in another database.
    known =
      isFirstArgument &&
      command.fullName !== 'move' &&
      isPortable(command) &&
      (flags.includes('write') || flags.includes('readonly'));
    SINGLE_KEY.set(command, known);
  }
  return known;
}

/** The key of a script that can use no other. */
function scriptKeyOf({ server, args }: Call, command: Command): Buffer | undefined {
  const positions = isScript(command) ? keyPositions(command.row, args) : undefined;
  const script = positions?.length === 1 ? knownScriptOf(server, command, args) : undefined;
  return positions && script && usesOnlyDeclaredKeys(script, server.commands) ? args[positions[0]] : undefined;
}

function needsLeader({ command }: Request): boolean {
  return isScript(command) || (command.row.flags.includes('write') && !PLAIN_WRITES.includes(command.fullName));
}
