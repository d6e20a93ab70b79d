/**
 * HOT PATH. The changes and commands of one client, in its order for each key. Each holds its key back until it is answered. Of those that wait
 * meanwhile, increments go on as one, and commands together.
 */

import type { CommandRequest } from '../collections/key-command.js';
import type { CommandDone, LongRead, ModifyDone } from '../executor/keys.js';
import type { Failure } from '../failure.js';
import type { Address } from '../ring/address.js';
import type { Change } from '../updates/change.js';
import { ClientOrder, heldKey } from './client-order.js';
import type { ClientCommand } from './commands-request.js';
import { type IncrementAnswer, IncrementSum } from './increment-sum.js';
import { UpdateRequest } from './leader-request.js';
import { COMMANDS_A_REQUEST_MAX } from './limits.js';
import type { RequestBatcher } from './request-batcher.js';

export class ClientChanges {
  /** Also of the client's gets and puts. */
  readonly order = new ClientOrder<IncrementSum | CommandBatch>();

  constructor(private readonly batcher: RequestBatcher) {}

  /** As `Keys.modify`. */
  modify<T>(address: Address, change: Change, state: T, done: ModifyDone<T>): void {
    if (this.order.isWritable(heldKey(address)) || !this.#waits(address, change, state, done))
      this.#change(address, change, state, done);
  }

  #waits<T>(address: Address, change: Change, state: T, done: ModifyDone<T>): boolean {
    if (change.kind !== 'increment')
      return this.order.waitsToWrite(heldKey(address), () => this.modify(address, change, state, done));
    const answer: IncrementAnswer = (failure, applied, value, object) => done(state, failure, applied, value, object);
    const last = this.order.lastInLine.get(heldKey(address));
    if (last instanceof IncrementSum && last.address.db === address.db && last.takes(change, answer)) return true;
    return this.#enqueues(new IncrementSum(address, change, answer));
  }

  #change<T>(address: Address, change: Change, state: T, done: ModifyDone<T>): void {
    this.order.hold(heldKey(address));
    new UpdateRequest(this.batcher, address, change, ({ failure, applied, previous, object }) => {
      done(state, failure, applied, previous, object);
      this.order.release(heldKey(address));
    }).start();
  }

  /** Whether it has to wait. Later requests may then join it. */
  #enqueues(queued: IncrementSum | CommandBatch): boolean {
    const held = heldKey(queued.address);
    const waits = this.order.waitsToWrite(held, () => this.#run(queued));
    if (waits) this.order.lastInLine.set(held, queued);
    return waits;
  }

  #add(sum: IncrementSum): void {
    const { address } = sum;
    this.#change(address, sum.change, sum, (_sum, failure, _applied, value, object) => {
      // Before everything that has arrived since.
      for (const alone of sum.ended(failure, value, object).reverse()) {
        this.order.holdWith(heldKey(address), () => this.#run(alone));
      }
    });
  }

  /** As `Keys.command`. */
  command(address: Address, request: CommandRequest, done: CommandDone, read: LongRead | undefined): void {
    const { order } = this;
    const isNext = read?.isNext === true;
    const isFree = !isNext && order.isWritable(heldKey(address));
    const last = isNext || isFree ? undefined : order.lastInLine.get(heldKey(address));
    if (last instanceof CommandBatch && last.address.db === address.db && last.takes(request, done, read)) return;
    const batch = new CommandBatch(address, order);
    batch.takes(request, done, read);
    if (isNext) order.goOnWith(heldKey(address), () => this.#run(batch));
    else if (isFree || !this.#enqueues(batch)) this.#send(batch);
  }

  /** Runs the queued increments or commands. */
  #run(queued: IncrementSum | CommandBatch): void {
    const held = heldKey(queued.address);
    if (this.order.lastInLine.get(held) === queued) this.order.lastInLine.delete(held);
    if (this.order.waitsToWrite(held, () => this.#run(queued))) return;
    if (queued instanceof CommandBatch) this.#send(queued);
    else this.#add(queued);
  }

  #send({ address, commands, isShared }: CommandBatch): void {
    this.order.hold(heldKey(address));
    this.batcher.commands(address, commands, isShared);
  }
}

/** Commands on one key that a client sends while an earlier one is under way. The last answer lets go of the key. */
class CommandBatch {
  readonly commands: ClientCommand[] = [];
  /** As for `RequestBatcher.commands`. */
  isShared = false;
  #unanswered = 0;

  constructor(
    readonly address: Address,
    readonly order: Pick<ClientOrder<unknown>, 'release'>,
  ) {}

  /** False: there are too many already. */
  takes(request: CommandRequest, done: CommandDone, read: LongRead | undefined): boolean {
    if (this.commands.length >= COMMANDS_A_REQUEST_MAX) return false;
    this.isShared = this.commands.length === 0 && read?.isShared === true;
    this.#unanswered++;
    const answered = (failure: Failure | undefined, answer: Buffer | undefined): void => {
      done(failure, answer);
      if (--this.#unanswered === 0) this.order.release(heldKey(this.address));
    };
    this.commands.push({ request, onlyReads: read !== undefined, answered });
    return true;
  }
}
