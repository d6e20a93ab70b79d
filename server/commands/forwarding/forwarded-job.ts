/** HOT PATH. The origin's side of a job that may run at the leader of its keys (`cluster/routing/README.md`). */

import { FieldWriter, tryDecode } from '../../../cluster/bytes/byte-fields.js';
import { decode } from '../../../cluster/bytes/codecs.js';
import { binaryText, bytesOfText, copyOf } from '../../../cluster/bytes/short-bytes.js';
import type { ForwardableProgram, TransactionBody } from '../../../cluster/executor/keys.js';
import type { WantedKey } from '../../../cluster/executor/locked-key.js';
import type { Failure } from '../../../cluster/failure.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import type { PortableContext } from '../../net/connection/job-context.js';
import type { ReplySlot } from '../../net/connection/reply-queue.js';
import type { WatchedKey } from '../../net/connection/transaction.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import type { Call } from '../command.js';
import { functionOf } from '../functions.js';
import { isLargeJob, transactLarge, UNLOCKED_MAX } from '../large-job.js';
import { outboxSender } from '../pubsub/publish.js';
import type { Server } from '../server.js';
import { watchedState } from '../watched-state.js';
import { isPortable, isScript, JobForwarding, mayTakeLong } from './job-forwarding.js';
import { type Anchor, JOB, type JobResult, RESULT } from './job-message.js';
import { ScriptRecord } from './script-record.js';

/** Including the sources of scripts, and chosen so that a full batch of jobs fits into one frame. */
const JOB_BYTES_MAX = 120 * 1024;
const KEYS_MAX = 1_000;
const REQUESTS_MAX = 1_000;
const HEADER_BYTES = 128;
const LENGTH_BYTES = 4;
const WATCH_BYTES = 64;
/** A job of several commands is known by the names of this many. */
const NAMED_COMMANDS_MAX = 4;

export interface Request {
  readonly command: Command;
  readonly args: readonly Buffer[];
}

export class ForwardedJob implements ForwardableProgram {
  /** Set once the leader has committed the job. */
  result: JobResult | undefined;
  isUnsuited = false;
  isSeparable = false;
  readonly #context: PortableContext;
  readonly #resp: 2 | 3;
  readonly #sources: Buffer[] = [];
  readonly #libraries: string[] = [];
  #bytes = HEADER_BYTES;

  private constructor(
    private readonly call: Call,
    private readonly name: string,
    private readonly requests: readonly Request[],
    private readonly watched: readonly WatchedKey[],
    readonly spansLeaders: boolean,
    private readonly anchor: Anchor | undefined,
  ) {
    this.#context = call.job.toPortable();
    this.#resp = call.slot.resp;
  }

  /** Returns undefined unless another node could run the requests. `name` identifies a script, which `anchor` may locate. */
  static of(
    call: Call,
    wanted: readonly WantedKey[],
    requests: readonly Request[],
    watched: readonly WatchedKey[] = [],
    name?: string,
    anchor?: Anchor,
  ): ForwardedJob | undefined {
    const { server, connection, job } = call;
    const to = job.isNested || wanted.length > KEYS_MAX ? undefined : connection.clusterSession.forwardingOf(wanted);
    if (to === undefined) return undefined;
    const forwarding = JobForwarding.of(server);
    if (!forwarding.isOn || server.node.evictor.isOutOfMemory || requests.length > REQUESTS_MAX) return undefined;
    if (connection.follows !== undefined || connection.isMonitor || requests.length === 0) return undefined;
    const spansLeaders = to === 'host' || anchor?.role === 'host';
    const forwarded = new ForwardedJob(call, name ?? nameOf(requests), requests, watched, spansLeaders, anchor);
    return forwarded.#collect() && !forwarding.backsOff(forwarded.name) ? forwarded : undefined;
  }

  get hasRunElsewhere(): boolean {
    return this.result !== undefined;
  }

  encode(leader: NodeId): Buffer {
    const { server, connection } = this.call;
    const forwarding = JobForwarding.of(server);
    const writer = new FieldWriter(this.#bytes);
    JOB.write(writer, {
      context: this.#context,
      resp: this.#resp,
      eventClasses: server.events.observedClasses,
      isMonitored: server.monitors.isOn,
      isTracked: connection.tracker !== undefined,
      isSeparable: this.isSeparable,
      sources: this.#sources.filter((source) => forwarding.takeUnsent(source, leader)),
      libraries: this.#libraries,
      watched: this.watched.map((watch) => {
        const { number, address, timestamp, checksum } = watch;
        const state = watchedState(watch, server.node.holdLapses);
        return { number, db: address.db, key: address.key, state, timestamp, checksum };
      }),
      requests: this.requests.map(({ args }) => args),
      anchor: this.anchor,
    });
    return writer.finish();
  }

  acceptReply(bytes: Buffer): boolean {
    const result = tryDecode(() => decode(RESULT, copyOf(bytes)));
    const count = result?.replies.length;
    if (count !== this.requests.length && (count !== 0 || this.watched.length === 0)) return false;
    this.result = result;
    const session = this.call.connection.clusterSession;
    for (const { db, key } of result?.written ?? []) session.noteWrite(session.internedAddressOf(db, bytesOfText(key)));
    JobForwarding.of(this.call.server).noteSuited(this.name);
    return true;
  }

  keepWhole(): void {
    this.isSeparable &&= this.requests.some(mayTakeLong);
  }

  markUnsuitable(): void {
    const forwarding = JobForwarding.of(this.call.server);
    this.isUnsuited = true;
    forwarding.noteUnsuited(this.name);
    // The leader may have lost the source of a script.
    for (const source of this.#sources) forwarding.forgetSource(source);
  }

  /** Finds the scripts and functions that the requests call. Returns false if the job cannot be sent. */
  #collect(): boolean {
    const { server } = this.call;
    let sourceBytes = 0;
    for (const { command, args } of this.requests) {
      if (!isPortable(command, args)) return false;
      // A leader of an earlier release would report the payload of a new type as damaged.
      if (!server.node.knowsAllTypes && command.fullName.startsWith('restore')) return false;
      for (const { length } of args) this.#bytes += LENGTH_BYTES + length;
      if (!isScript(command) || command.fullName === 'eval' || command.fullName === 'eval_ro') continue;
      if (command.fullName.startsWith('fcall')) {
        const sha = functionOf(server, args[1])?.script.sha;
        if (sha === undefined) return false;
        this.#libraries.push(sha);
        continue;
      }
      const source = server.node.scripts.get(binaryText(args[1]).toLowerCase());
      if (source === undefined) return false;
      this.#sources.push(source);
      sourceBytes += source.length;
    }
    for (const { address, state } of this.watched) this.#bytes += WATCH_BYTES + address.key.length + state.length;
    this.#bytes += this.anchor?.key.length ?? 0;
    return this.#bytes + sourceBytes <= JOB_BYTES_MAX;
  }
}

/**
 * Runs the call's command as a transaction. If it runs at the leader instead, this sends the reply and does not call
 * `done`.
 */
export function transactCommand(
  call: Call,
  wanted: readonly WantedKey[],
  run: TransactionBody,
  done: (failure: Failure | undefined) => void,
): void {
  const { server, job, args, slot } = call;
  const forwarded = slot.command && ForwardedJob.of(call, wanted, [{ command: slot.command, args }]);
  if (forwarded === undefined) {
    if (!isLargeJob(call, wanted)) job.keys.transact(wanted, run, done);
    else transactLarge(call, { wanted, run, done, mayRunUnlocked: call.args.length <= UNLOCKED_MAX.arguments });
    return;
  }
  const send = outboxSender(call);
  const ended = (failure: Failure | undefined): void => {
    const result = failure === undefined ? forwarded.result : undefined;
    send(result?.outbox ?? []);
    if (result === undefined) done(failure);
    else sendReply(server, slot, result.replies[0]);
  };
  job.keys.transact(wanted, run, ended, false, forwarded);
}

/** Completes the slot of a command that has run at the leader. */
export function sendReply(server: Server, slot: ReplySlot, { reply, record }: JobResult['replies'][number]): void {
  ScriptRecord.from(server, record).ended(slot.command, reply);
  slot.send(reply);
}

function nameOf(requests: readonly Request[]): string {
  return requests
    .slice(0, NAMED_COMMANDS_MAX)
    .map(({ command }) => command.fullName)
    .join();
}
