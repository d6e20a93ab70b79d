/**
 * The commands that one client asks of collections, in their order. Those that wait travel together, also with what other clients of the node
 * ask of the same key.
 */
import type { Failure } from '../../failure.js';
import type { CommandRequest } from '../../ports/commands.js';
import type { Address } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { newestKind } from '../../version/encoded.js';
import { LARGE } from '../../version/kinds.js';
import type { Peer } from '../../wire/peer.js';
import type { Change } from '../changes/change.js';
import { type CommandDone, decodeAnswers } from '../changes/command.js';
import { ASK_AGAIN_MS, ASK_AGAIN_MS_MAX } from '../collections/limits.js';
import { areElsewhere, awaitReply, comeLater, fetchAnswers } from '../collections/long-answers.js';
import { isLead } from '../coordinate.js';
import type { Coordination } from '../coordination.js';
import type { LongRead, ModifyDone } from '../keys.js';
import { AskedCommands, type CommandsDone, NOT_LEAD } from '../leading/asked.js';
import { OPENING } from '../leading/runs-turns.js';
import { isNothingDone } from '../outcome.js';
import type { AskedTogether } from './asked-together.js';
import type { ClientOrder } from './client-order.js';
import { CommandBatch } from './command-batch.js';
import type { ForwardedReply, ForwardedRequest } from './forwarded.js';

const UNHEARD_END = (): void => undefined;
const ANSWER_LOST: Failure = { code: 'OutcomeUnknown', reason: 'the coordinator went away with its answer' };

/** How the same client has other nodes do something. Its later operations on the key wait meanwhile. */
export interface Elsewhere {
  change<T>(address: Address, change: Change, state: T, done: ModifyDone<T>): void;
  forward(request: ForwardedRequest, done: (reply: ForwardedReply) => void, storeFailure?: Failure): void;
}

export class ClientCommands {
  readonly #node: Coordination;
  readonly #order: ClientOrder<unknown>;
  readonly #elsewhere: Elsewhere;
  readonly #together: AskedTogether | undefined;

  /** `together`: for what other clients of this node may ask at the same time. */
  constructor(node: Coordination, order: ClientOrder<unknown>, elsewhere: Elsewhere, together?: AskedTogether) {
    this.#node = node;
    this.#order = order;
    this.#elsewhere = elsewhere;
    this.#together = together;
  }

  /** As `Keys.command`. */
  ask(address: Address, request: CommandRequest, done: CommandDone, read?: LongRead): void {
    // Mostly nothing else of this client is under way, and others ask something of the same key.
    if (read === undefined && this.#together?.isAwaited(address) === true && this.#order.isFree(address)) {
      this.#order.hold(address);
      this.#together.ask(address, request, (failure, answer) => {
        done(failure, answer);
        this.#order.release(address);
      });
      return;
    }
    const last = read?.isNext === true ? undefined : this.#order.lastInLine(address);
    const onlyReads = read !== undefined;
    if (last instanceof CommandBatch && last.address.db === address.db && last.takes(request, done, onlyReads)) {
      last.isShared &&= read?.isShared === true;
      return;
    }
    const batch = new CommandBatch(address);
    batch.takes(request, done, onlyReads);
    batch.isShared = read?.isShared === true;
    if (read?.isNext === true) this.#order.goOnWith(address, () => this.#run(batch));
    else if (this.#order.waitsToWrite(address, () => this.#run(batch))) this.#order.setLastInLine(address, batch);
    else this.#runInTurn(batch);
  }

  /** The waiting commands have their turn. */
  #run(batch: CommandBatch): void {
    this.#order.leavesLine(batch.address, batch);
    if (!this.#order.waitsToWrite(batch.address, () => this.#run(batch))) this.#runInTurn(batch);
  }

  #runInTurn(batch: CommandBatch): void {
    const { address, hasReads, isShared, parts } = batch;
    // Where this node leads, small collections have their turns as soon as somebody asks.
    const isAlone = hasReads ? !isShared || parts.length > 1 : this.#leads(address) && !isOpen(this.#node, address);
    if (isAlone || this.#together === undefined) this.send(batch);
    else this.#askTogether(this.#together, batch);
  }

  #askTogether(together: AskedTogether, { address, parts }: CommandBatch): void {
    this.#order.hold(address);
    let missing = parts.length;
    for (const { request, done, onlyReads } of parts) {
      const answered: CommandDone = (failure, answer) => {
        done(failure, answer);
        if (--missing === 0) this.#order.release(address);
      };
      if (onlyReads) together.askToRead(address, request, answered);
      else together.ask(address, request, answered);
    }
  }

  /** Whether this node runs the commands of the key. */
  #leads(address: Address): boolean {
    return isLead(this.#node, address);
  }

  /** Sends commands that are not to wait for others any more. Calls `ended` once they have been answered. */
  send(batch: CommandBatch, ended: () => void = UNHEARD_END): void {
    if (this.#leads(batch.address)) {
      this.#runHere(batch, ended);
      return;
    }
    this.#elsewhere.change(batch.address, batch.change, batch, (_batch, failure, _applied, encoded) =>
      this.#answered(batch, failure, encoded, ended),
    );
  }

  #runHere(batch: CommandBatch, ended: () => void): void {
    const { address, requests } = batch;
    const { turns, hybridClock } = this.#node;
    this.#order.hold(address);
    const asked = hybridClock.next();
    const ran: CommandsDone = (failure, answers) => {
      if (failure?.code === 'StoreFailed' || failure === NOT_LEAD) {
        // Another node runs them, in its turn.
        const { change } = batch;
        const request = {
          kind: 'modify',
          address,
          change,
          asked,
          again: change.onlyReads !== true && failure !== NOT_LEAD && !isNothingDone(failure),
        } as const;
        this.#elsewhere.forward(
          request,
          (reply) => this.#answered(batch, reply.failure, reply.previous, ended),
          failure === NOT_LEAD ? undefined : failure,
        );
        return;
      }
      this.#end(batch, failure, answers, ended);
      this.#order.release(address);
    };
    turns.run(address, new AskedCommands(requests, ran));
  }

  /** `encoded`: the answers of another node. */
  #answered(batch: CommandBatch, failure: Failure | undefined, encoded: Buffer | undefined, ended: () => void): void {
    const { turns } = this.#node;
    if (failure?.code === 'Overloaded' && failure.reason === OPENING.reason && this.#sendsAgain(batch, ended)) return;
    if (encoded === undefined || !areElsewhere(encoded)) {
      this.#end(batch, failure, this.#answersIn(encoded), ended);
      return;
    }
    const { targets } = this.#node.routes.placement(batch.address.partition, 1);
    const peerOf = (id: NodeId): Peer | undefined => targets.find((target) => target.id === id)?.peer;
    if (comeLater(encoded)) {
      const { address } = batch;
      // Before what was asked of the key since.
      this.#order.holdWith(address, () => {
        this.#order.hold(address);
        void awaitReply(encoded, peerOf, this.#node.world.timers).then((reply) => {
          this.#answered(batch, reply === undefined ? ANSWER_LOST : reply.failure, reply?.previous, ended);
          this.#order.release(address);
        });
      });
      return;
    }
    void fetchAnswers(encoded, turns.longAnswers, peerOf).then((answers) => {
      this.#end(batch, answers === undefined ? ANSWER_LOST : failure, this.#answersIn(answers), ended);
    });
  }

  /** Whatever this node writes from now on comes after what the commands have written. */
  #answersIn(encoded: Buffer | undefined): readonly Buffer[] {
    if (encoded === undefined) return [];
    const { counter, answers } = decodeAnswers(encoded);
    this.#node.hybridClock.observe(counter);
    return answers;
  }

  /** If a write has failed, or may have, commands that only read do not share its fate: they are sent again. */
  #end(batch: CommandBatch, failure: Failure | undefined, answers: readonly Buffer[], ended: () => void): void {
    const isOfWrite = failure?.code === 'OutcomeUnknown' || failure?.code === 'WriteQuorumNotMet';
    const reads = isOfWrite ? batch.takeReads() : undefined;
    batch.answered(failure, answers);
    if (reads !== undefined) {
      if (this.#sendsAgain(reads, ended)) return;
      const { r } = this.#node.keyspaces.ofRow(batch.address);
      reads.answered({ code: 'ReadQuorumNotMet', answered: 0, needed: r }, []);
    }
    ended();
  }

  /**
   * Sends commands that have changed nothing once more, a little later and before what came after them. False: that has been tried for long
   * enough.
   */
  #sendsAgain(batch: CommandBatch, ended: () => void): boolean {
    const { clock, timers } = this.#node.world;
    const nowUs = clock.monotonicUs();
    batch.sentUntilUs ??= nowUs + ASK_AGAIN_MS_MAX * 1000;
    if (nowUs > batch.sentUntilUs) return false;
    const { address } = batch;
    this.#order.goOnWith(address, () => {
      this.#order.hold(address);
      timers.after(ASK_AGAIN_MS, () => this.send(batch, ended));
    });
    return true;
  }
}

/** Whether the elements of the collection under the key are open at its lead. */
export function isOpen({ replica }: Coordination, address: Address): boolean {
  const local = replica.peek(address);
  return local !== undefined && local !== null && newestKind(local) === LARGE;
}
