/** HOT PATH. Commands on one key that are sent to its leader together. Each gets its own reply. */

import assert from 'node:assert/strict';
import { tryDecode } from '../bytes/byte-fields.js';
import type { CommandRequest } from '../collections/key-command.js';
import { indexRetryMs } from '../collections/scores/limits.js';
import type { CommandDone } from '../executor/keys.js';
import { NO_MEMORY_FOR_PAGES } from '../executor/size-guard.js';
import type { Failure } from '../failure.js';
import { isTransientRefusal, noQuorum } from '../quorum/key-placement.js';
import { mayHaveWritten } from '../quorum/outcome.js';
import type { Address } from '../ring/address.js';
import type { OperationUpdate } from '../updates/operation.js';
import type { Peer } from '../wire/peer.js';
import { commandChange, decodeReplies } from './command-list.js';
import { commandsContent, fetchReplies, isPendingHandle } from './deferred-replies.js';
import { bareReply, decodeReply, type ForwardedReply } from './forward-message.js';
import { LeaderRequest, type Transport } from './leader-request.js';

const REPLY_LOST: Failure = {
  code: 'OutcomeUnknown',
  reason: 'the coordinator became unreachable before its reply was fetched',
};
const NO_REPLIES: readonly Buffer[] = [];

/** A command that a client waits for. */
export interface ClientCommand {
  readonly request: CommandRequest;
  readonly onlyReads: boolean;
  readonly answered: CommandDone;
}

function lacksMemory(failure: Failure | undefined): boolean {
  return failure?.code === 'Refused' && failure.reason === NO_MEMORY_FOR_PAGES.reason;
}

export class CommandsRequest extends LeaderRequest {
  #commands: readonly ClientCommand[];
  readonly #onEnd: (() => void) | undefined;
  /** Identical reads from other clients that share this read's reply. */
  #sharers: ClientCommand[] | undefined;
  #change: OperationUpdate | undefined;
  /** The replies, if the commands ran on this node. */
  #replies = NO_REPLIES;
  #indexRetries = 0;

  constructor(carrier: Transport, address: Address, commands: readonly ClientCommand[], onEnd?: () => void) {
    super(carrier, address);
    this.#commands = commands;
    this.#onEnd = onEnd;
  }

  /** Returns false if the request would exceed the command limit. */
  tryAdd(commands: readonly ClientCommand[]): boolean {
    assert(this.acceptedAt === 0, 'cannot add commands to a request that was already sent');
    if (this.#commands.length + commands.length > this.node.quorum.thresholds.commandsPerRequestMax) return false;
    this.#commands = this.#commands.concat(commands);
    return true;
  }

  /** Adds identical reads that share the reply of this request's single command. */
  share(commands: readonly ClientCommand[]): void {
    assert(this.acceptedAt === 0, 'a read cannot share the reply to a request that was already sent');
    this.#sharers ??= [];
    this.#sharers.push(...commands);
  }

  /** Encoded lazily, because a local run does not need the bytes. */
  get change(): OperationUpdate {
    this.#change ??= commandChange(this.#commands.map(({ request }) => request));
    return this.#change;
  }

  protected get onlyReads(): boolean {
    return this.#commands.every(({ onlyReads }) => onlyReads);
  }

  protected override runHere(): void {
    if (this.isRetry) {
      super.runHere();
      return;
    }
    const requests = this.#commands.map(({ request }) => request);
    const job = this.node.popGate.jobOf(this.address, requests, (failure, replies) => {
      this.#replies = replies;
      this.answered(bareReply(failure), true);
    });
    this.node.popGate.submit(job, this.address);
  }

  protected ended({ failure, content }: Pick<ForwardedReply, 'failure' | 'content'>): void {
    if (failure?.code === 'KeyBusy' && this.#tryResend(this.#commands)) return;
    if (failure?.code === 'IndexBuilding') this.#retryForIndex();
    else if (this.#commands.length > 1 && lacksMemory(failure)) this.#sendSingly(0);
    else if (content === undefined) this.#reply(failure, this.#replies);
    else if (content.kind === 'handle' && this.repliedBy !== undefined) void this.#fetch(content.bytes, this.repliedBy);
    else {
      const { counter, answers: replies } = decodeReplies(content.bytes);
      // This node's later writes must be newer than those of the commands.
      this.node.quorum.hybridClock.observe(counter);
      this.#reply(failure, replies);
    }
  }

  /** Fetches large or slow replies from the leader. `handle` is valid only until the first `await`. */
  async #fetch(handle: Buffer, leader: Peer): Promise<void> {
    const isFullReply = isPendingHandle(handle);
    const bytes = await fetchReplies(handle, leader, this.node.quorum);
    const reply =
      bytes &&
      (isFullReply
        ? tryDecode(() => decodeReply(bytes, commandsContent))
        : { failure: undefined, content: commandsContent(bytes) });
    if (reply === undefined || (reply.failure && mayHaveWritten(reply.failure)))
      return this.recover(() => this.ended(reply ?? bareReply(REPLY_LOST)));
    this.closeTicket();
    if (reply.failure && isTransientRefusal(this.node.quorum, this.address, reply.failure)) this.declined();
    else this.ended(reply);
  }

  /** Delivers the replies. Reads that were batched with a failed write are resent rather than failed. */
  #reply(failure: Failure | undefined, replies: readonly Buffer[]): void {
    if (failure?.code !== 'OutcomeUnknown' && failure?.code !== 'WriteQuorumNotMet') {
      this.#deliver(this.#commands, failure, replies);
      return;
    }
    const reads = this.#commands.filter(({ onlyReads }) => onlyReads);
    for (const command of this.#commands) if (!command.onlyReads) command.answered(failure, undefined);
    if (reads.length > 0 && this.#tryResend(reads)) return;
    this.#deliver(reads, noQuorum(this.node.quorum, this.address, true), NO_REPLIES);
  }

  #deliver(commands: readonly ClientCommand[], failure: Failure | undefined, replies: readonly Buffer[]): void {
    for (let at = 0; at < commands.length; at++) commands[at].answered(failure, replies[at]);
    if (this.#sharers !== undefined) for (const sharer of this.#sharers) sharer.answered(failure, replies[0]);
    this.#onEnd?.();
  }

  /** Has no time limit, because a build takes time in proportion to its set, and always ends. */
  #retryForIndex(): void {
    const next = this.#successor(this.#commands);
    this.node.quorum.world.timers.after(indexRetryMs(next.#indexRetries++), () => next.start());
  }

  /** The commands are no transaction, so they must not fail because they are too large together. */
  #sendSingly(at: number): void {
    const next = at + 1 < this.#commands.length ? () => this.#sendSingly(at + 1) : this.#onEnd;
    new CommandsRequest(this.transport, this.address, [this.#commands[at]], next).start();
  }

  #tryResend(commands: readonly ClientCommand[]): boolean {
    return this.tryResend(this.#successor(commands));
  }

  #successor(commands: readonly ClientCommand[]): CommandsRequest {
    const next = new CommandsRequest(this.transport, this.address, commands, this.#onEnd);
    next.#sharers = this.#sharers;
    next.#indexRetries = this.#indexRetries;
    return next;
  }
}
