/** HOT PATH. Commands on one key that travel to its leader together. Each gets its own answer. */

import assert from 'node:assert/strict';
import { readable } from '../bytes/byte-fields.js';
import type { CommandRequest } from '../collections/key-command.js';
import { CommandsJob } from '../executor/jobs.js';
import type { CommandDone } from '../executor/keys.js';
import { hasReason, KEY_BUSY } from '../executor/locked-key.js';
import type { Failure } from '../failure.js';
import { isTransientRefusal, noQuorum } from '../quorum/key-placement.js';
import { mayHaveWritten } from '../quorum/outcome.js';
import type { Address } from '../ring/address.js';
import type { Operate } from '../updates/operation.js';
import type { Peer } from '../wire/peer.js';
import { commandChange, decodeAnswers } from './command-list.js';
import { bareReply, decodeReply, type ForwardedReply } from './forwarded.js';
import { type Carrier, LeaderRequest } from './leader-request.js';
import { COMMANDS_A_REQUEST_MAX } from './limits.js';
import { areElsewhere, comeLater, fetchAnswers } from './long-answers.js';

const ANSWER_LOST: Failure = { code: 'OutcomeUnknown', reason: 'the coordinator went away with its answer' };
const NO_ANSWERS: readonly Buffer[] = [];

/** A command that a client waits for. */
export interface ClientCommand {
  readonly request: CommandRequest;
  readonly onlyReads: boolean;
  readonly answered: CommandDone;
}

export class CommandsRequest extends LeaderRequest {
  #commands: readonly ClientCommand[];
  readonly #onEnd: (() => void) | undefined;
  /** For a single read: the commands of other clients that get the same answer. */
  #sharers: ClientCommand[] | undefined;
  #change: Operate | undefined;
  /** Of a run at this node. */
  #answers = NO_ANSWERS;

  constructor(carrier: Carrier, address: Address, commands: readonly ClientCommand[], onEnd?: () => void) {
    super(carrier, address);
    this.#commands = commands;
    this.#onEnd = onEnd;
  }

  /** False: they would be too many. */
  takes(commands: readonly ClientCommand[]): boolean {
    assert(this.asked === 0, 'commands join a request that was sent');
    if (this.#commands.length + commands.length > COMMANDS_A_REQUEST_MAX) return false;
    this.#commands = this.#commands.concat(commands);
    return true;
  }

  /** These commands are the same read as its only one. */
  share(commands: readonly ClientCommand[]): void {
    assert(this.asked === 0, 'a read shares an answer that was requested before it');
    this.#sharers ??= [];
    this.#sharers.push(...commands);
  }

  /** Only another node needs the bytes. */
  get change(): Operate {
    this.#change ??= commandChange(this.#commands.map(({ request }) => request));
    return this.#change;
  }

  protected get onlyReads(): boolean {
    return this.#commands.every(({ onlyReads }) => onlyReads);
  }

  protected override runHere(): void {
    if (this.again) {
      super.runHere();
      return;
    }
    const requests = this.#commands.map(({ request }) => request);
    const job = new CommandsJob(this.address, requests, (failure, answers) => {
      this.#answers = answers;
      this.answered(bareReply(failure), true);
    });
    this.node.executor.submit(job, this.address);
  }

  protected ended({ failure, previous: encoded }: Pick<ForwardedReply, 'failure' | 'previous'>): void {
    if (hasReason(failure, KEY_BUSY) && this.#resends(this.#commands)) return;
    if (encoded === undefined) this.#answer(failure, this.#answers);
    else if (this.repliedBy !== undefined && areElsewhere(encoded)) void this.#fetch(encoded, this.repliedBy);
    else {
      const { counter, answers } = decodeAnswers(encoded);
      // This node's later writes must be newer than those of the commands.
      this.node.quorum.hybridClock.observe(counter);
      this.#answer(failure, answers);
    }
  }

  /** Gets answers that are long or slow. `where` is valid until the first wait. */
  async #fetch(where: Buffer, leader: Peer): Promise<void> {
    const isWholeReply = comeLater(where);
    const bytes = await fetchAnswers(where, leader, this.node.quorum);
    const reply =
      bytes && (isWholeReply ? readable(() => decodeReply(bytes)) : { failure: undefined, previous: bytes });
    if (reply === undefined || (reply.failure && mayHaveWritten(reply.failure)))
      return this.recover(() => this.ended(reply ?? bareReply(ANSWER_LOST)));
    this.closeTicket();
    if (reply.failure && isTransientRefusal(this.node.quorum, this.address, reply.failure)) this.declined();
    else this.ended(reply);
  }

  /** Reads do not share the fate of a failed write. They are sent again. */
  #answer(failure: Failure | undefined, answers: readonly Buffer[]): void {
    if (failure?.code !== 'OutcomeUnknown' && failure?.code !== 'WriteQuorumNotMet') {
      this.#tell(this.#commands, failure, answers);
      return;
    }
    const reads = this.#commands.filter(({ onlyReads }) => onlyReads);
    for (const command of this.#commands) if (!command.onlyReads) command.answered(failure, undefined);
    if (reads.length > 0 && this.#resends(reads)) return;
    this.#tell(reads, noQuorum(this.node.quorum, this.address, true), NO_ANSWERS);
  }

  #tell(commands: readonly ClientCommand[], failure: Failure | undefined, answers: readonly Buffer[]): void {
    for (let at = 0; at < commands.length; at++) commands[at].answered(failure, answers[at]);
    if (this.#sharers !== undefined) for (const sharer of this.#sharers) sharer.answered(failure, answers[0]);
    this.#onEnd?.();
  }

  #resends(commands: readonly ClientCommand[]): boolean {
    const next = new CommandsRequest(this.carrier, this.address, commands, this.#onEnd);
    next.#sharers = this.#sharers;
    return this.resends(next);
  }
}
