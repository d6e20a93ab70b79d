/** HOT PATH. Commands on one key that travel together, and each get their answer. */
import assert from 'node:assert/strict';
import type { Failure } from '../../failure.js';
import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { Peer } from '../../wire/peer.js';
import { commandChange, decodeAnswers } from '../changes/command.js';
import type { Operate } from '../changes/operation.js';
import { COMMANDS_A_TURN_MAX } from '../collections/limits.js';
import { areElsewhere, awaitReply, comeLater, fetchAnswers } from '../collections/long-answers.js';
import { AskedCommands, type CommandsDone } from '../leading/asked.js';
import { isOpening } from '../leading/runs-turns.js';
import type { ClientCommand } from './asks-leads.js';
import { type Carrier, Errand } from './errand.js';
import { bareReply, type ForwardedReply } from './forwarded.js';

const ANSWER_LOST: Failure = { code: 'OutcomeUnknown', reason: 'the coordinator went away with its answer' };
const NO_ANSWERS: readonly Buffer[] = [];

export class CommandErrand extends Errand {
  #commands: readonly ClientCommand[];
  readonly #over: (() => void) | undefined;
  /** Of one read: those who get the same answer. */
  #sharers: ClientCommand[] | undefined;
  #change: Operate | undefined;
  /** Of a run at this node. */
  #answers = NO_ANSWERS;

  /** `over` is called when all are answered. */
  constructor(road: Carrier, address: Address, commands: readonly ClientCommand[], over?: () => void) {
    super(road, address);
    this.#commands = commands;
    this.#over = over;
  }

  /** False: they would be too many. */
  takes(commands: readonly ClientCommand[]): boolean {
    assert(this.asked === 0, 'commands join an errand that has set out');
    if (this.#commands.length + commands.length > COMMANDS_A_TURN_MAX) return false;
    this.#commands = this.#commands.concat(commands);
    return true;
  }

  /** These ask what its only command does. */
  shares(commands: readonly ClientCommand[]): true {
    assert(this.asked === 0, 'a read shares an answer that was asked for before it');
    this.#sharers ??= [];
    this.#sharers.push(...commands);
    return true;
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
    const ran: CommandsDone = (failure, answers) => {
      this.#answers = answers;
      this.answered(bareReply(failure), true);
    };
    const requests = this.#commands.map(({ request }) => request);
    this.road.node.turns.run(this.address, new AskedCommands(requests, ran));
  }

  protected ended({ failure, previous: encoded }: Pick<ForwardedReply, 'failure' | 'previous'>): void {
    if (isOpening(failure) && this.#sendsAgain(this.#commands)) return;
    if (encoded === undefined) this.#answer(failure, this.#answers);
    else if (areElsewhere(encoded)) void this.#fetch(encoded);
    else {
      const { counter, answers } = decodeAnswers(encoded);
      // Whatever this node writes from now on comes after what the commands have written.
      this.road.node.hybridClock.observe(counter);
      this.#answer(failure, answers);
    }
  }

  /** Gets answers that are long, or take long. `where` is good for the call. */
  async #fetch(where: Buffer): Promise<void> {
    const { routes, turns, world } = this.road.node;
    const { targets } = routes.placement(this.address.partition, 1);
    const peerOf = (id: NodeId): Peer | undefined => targets.find((target) => target.id === id)?.peer;
    if (comeLater(where)) this.ended((await awaitReply(where, peerOf, world.timers)) ?? bareReply(ANSWER_LOST));
    else {
      const previous = await fetchAnswers(where, turns.longAnswers, peerOf);
      this.ended({ failure: previous === undefined ? ANSWER_LOST : undefined, previous });
    }
  }

  /** If a write has failed, or may have, commands that only read do not share its fate: they are sent again. */
  #answer(failure: Failure | undefined, answers: readonly Buffer[]): void {
    if (failure?.code !== 'OutcomeUnknown' && failure?.code !== 'WriteQuorumNotMet') {
      this.#tell(this.#commands, failure, answers);
      return;
    }
    const reads = this.#commands.filter(({ onlyReads }) => onlyReads);
    for (const command of this.#commands) if (!command.onlyReads) command.answered(failure, undefined);
    if (reads.length > 0 && this.#sendsAgain(reads)) return;
    const needed = this.road.node.keyspaces.ofRow(this.address).r;
    this.#tell(reads, { code: 'ReadQuorumNotMet', answered: 0, needed }, NO_ANSWERS);
  }

  #tell(commands: readonly ClientCommand[], failure: Failure | undefined, answers: readonly Buffer[]): void {
    for (let at = 0; at < commands.length; at++) commands[at].answered(failure, answers[at]);
    if (this.#sharers !== undefined) for (const sharer of this.#sharers) sharer.answered(failure, answers[0]);
    this.#over?.();
  }

  #sendsAgain(commands: readonly ClientCommand[]): boolean {
    const next = new CommandErrand(this.road, this.address, commands, this.#over);
    next.#sharers = this.#sharers;
    return this.sendsInItsPlace(next);
  }
}
