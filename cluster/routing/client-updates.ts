/**
 * HOT PATH. Orders one client's updates and commands per key. Each blocks later requests on its key until it has a
 * reply. Queued increments are summed into one, and queued commands are sent as a batch.
 */

import type { CommandRequest } from '../collections/key-command.js';
import type { CommandDone, LargeRead, ModifyDone } from '../executor/keys.js';
import type { Failure } from '../failure.js';
import type { Address } from '../ring/address.js';
import type { Update } from '../updates/update.js';
import { type ClientOrder, orderingKey } from './client-order.js';
import type { ClientCommand } from './commands-request.js';
import { type IncrementDone, IncrementSum } from './increment-sum.js';
import { UpdateRequest } from './leader-request.js';
import type { RequestBatcher } from './request-batcher.js';

export class ClientUpdates {
  constructor(
    private readonly batcher: RequestBatcher,
    private readonly order: ClientOrder,
  ) {}

  /** See `Keys.modify`. */
  modify<T>(address: Address, change: Update, state: T, done: ModifyDone<T>): void {
    if (this.order.isUnused(address) || !this.#deferIfBusy(address, change, state, done))
      this.#sendUpdate(address, change, state, done);
  }

  #deferIfBusy<T>(address: Address, change: Update, state: T, done: ModifyDone<T>): boolean {
    if (change.kind !== 'increment')
      return this.order.waits(orderingKey(address), () => this.modify(address, change, state, done));
    const answer: IncrementDone = (failure, applied, value, object) => done(state, failure, applied, value, object);
    const last = this.order.lastQueuedOn(address);
    if (last instanceof IncrementSum && last.tryAdd(change, answer)) return true;
    this.#run(new IncrementSum(address, change, answer));
    return true;
  }

  #sendUpdate<T>(address: Address, change: Update, state: T, done: ModifyDone<T>): void {
    this.order.hold(orderingKey(address));
    new UpdateRequest(this.batcher, address, change, ({ failure, applied, content, object }) => {
      done(state, failure, applied, content?.bytes, object);
      this.order.release(orderingKey(address));
    }).start();
  }

  #sendSum(sum: IncrementSum): void {
    const { address } = sum;
    this.#sendUpdate(address, sum.change, sum, (_sum, failure, _applied, value, object) => {
      // Increments that must be retried individually go to the front of the queue.
      for (const alone of sum.ended(failure, value, object).reverse()) {
        this.order.holdWith(orderingKey(address), () => this.#run(alone));
      }
    });
  }

  /** See `Keys.command`. */
  command(address: Address, request: CommandRequest, done: CommandDone, read: LargeRead | undefined): void {
    // A leader of an earlier release would not know the command.
    const refusal = Buffer.isBuffer(request)
      ? undefined
      : this.batcher.node.quorum.types.clusterRefusal(request.type?.name);
    if (refusal !== undefined) {
      done(refusal, undefined);
      return;
    }
    const { order } = this;
    const isNext = read?.isContinuation === true;
    const isFree = !isNext && order.isUnused(address);
    const last = isNext || isFree ? undefined : order.lastQueuedOn(address);
    if (last instanceof CommandBatch && last.tryAdd(request, done, read)) return;
    const batch = new CommandBatch(address, order, this.batcher.node.quorum.thresholds.commandsPerRequestMax);
    batch.tryAdd(request, done, read);
    if (isNext) order.runNext(orderingKey(address), () => this.#run(batch));
    else if (isFree) this.#send(batch);
    else this.#run(batch);
  }

  /** Sends increments or commands once their key is free. Until then, later ones may be combined with them. */
  #run(queued: IncrementSum | CommandBatch): void {
    if (this.order.queues(queued, () => this.#run(queued))) return;
    if (queued instanceof CommandBatch) this.#send(queued);
    else this.#sendSum(queued);
  }

  #send({ address, commands, isShared }: CommandBatch): void {
    this.order.hold(orderingKey(address));
    this.batcher.commands(address, commands, isShared);
  }
}

/** Commands on one key that a client pipelines behind an in-flight request. The last reply releases the key. */
class CommandBatch {
  readonly commands: ClientCommand[] = [];
  /** Whether this is a single read whose reply may be shared with other clients. */
  isShared = false;
  #unanswered = 0;

  constructor(
    readonly address: Address,
    readonly order: Pick<ClientOrder, 'release'>,
    private readonly commandsMax: number,
  ) {}

  /** Returns false if the batch is full. */
  tryAdd(request: CommandRequest, done: CommandDone, read: LargeRead | undefined): boolean {
    if (this.commands.length >= this.commandsMax) return false;
    this.isShared = this.commands.length === 0 && read?.isShared === true;
    this.#unanswered++;
    const answered = (failure: Failure | undefined, answer: Buffer | undefined): void => {
      done(failure, answer);
      if (--this.#unanswered === 0) this.order.release(orderingKey(this.address));
    };
    this.commands.push({ request, onlyReads: read !== undefined, answered });
    return true;
  }
}
