/**
 * HOT PATH. One client's plain reads. A read holds its key until it has a reply, because a later request could overtake
 * it at another replica. Reads that queue behind one another share a quorum read.
 */

import { mayHaveRows } from '../collections/key-state.js';
import type { JobClient } from '../executor/job.js';
import type { Failure } from '../failure.js';
import { GetOperation, type ReadDone, readLocally } from '../quorum/get.js';
import { MultiGet } from '../quorum/multi-get.js';
import type { Address } from '../ring/address.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { someHistory } from '../versioning/encoded.js';
import { refersToRows } from '../versioning/merging/history.js';
import { type ClientOrder, orderingKey } from './client-order.js';
import type { RoutingDependencies } from './dependencies.js';
import { ForwardOperation } from './forward.js';

type Reader = (failure: Failure | undefined, object: ObjectBytes | undefined) => void;

class QueuedReads {
  constructor(
    readonly address: Address,
    readonly readers: Reader[],
  ) {}
}

class PendingGet<T> {
  constructor(
    readonly order: ClientOrder,
    readonly held: string,
    readonly state: T,
    readonly done: ReadDone<T>,
  ) {}
}

export class ClientReads {
  constructor(
    private readonly routing: RoutingDependencies,
    private readonly order: ClientOrder,
    private readonly client: JobClient,
  ) {}

  /** See `Keys.get`. */
  get<T>(address: Address, state: T, done: ReadDone<T>): void {
    if (this.#mayStart(address)) this.#start(address, state, done);
    else this.#enqueue(address, state, done);
  }

  /** Reads several keys, with one request per remote replica (`multi-get.ts`). */
  getMany(addresses: readonly Address[], done: ReadDone<number>): void {
    const { quorum } = this.routing;
    const { keyspaces, replica, routes } = quorum;
    for (const address of addresses) replica.prefetcher.expectRow(address);
    replica.prefetcher.fetchToRead();
    const together = new MultiGet<PendingGet<number>>(quorum, endGet);
    for (let index = 0; index < addresses.length; index++) {
      const address = addresses[index];
      const keyspace = keyspaces.ofRow(address);
      const placement = routes.placement(address.partition, keyspace.n);
      const pending = new PendingGet(this.order, orderingKey(address), index, done);
      if (this.#mayStart(address) && together.tryAdd(address, keyspace, placement, pending))
        this.order.hold(pending.held);
      else this.get(address, index, done);
    }
    together.start();
  }

  #mayStart(address: Address): boolean {
    return this.order.isUnused(address) && !this.#mayMissOwnWrite(address);
  }

  /** This client's writes in the current tick's batch have not reached the replica yet. */
  #mayMissOwnWrite(address: Address): boolean {
    return this.client.uncommittedJobs > 0 && this.routing.table.isLocked(address.name);
  }

  #start<T>(address: Address, state: T, done: ReadDone<T>): void {
    const { quorum } = this.routing;
    const keyspace = quorum.keyspaces.ofRow(address);
    const placement = quorum.routes.placement(address.partition, keyspace.n);
    const local = readLocally(quorum, address, keyspace, placement);
    if (local !== undefined) {
      done(state, undefined, local ?? undefined);
      return;
    }
    const pending = new PendingGet(this.order, orderingKey(address), state, done);
    this.order.hold(pending.held);
    if (placement.isPrimary) new GetOperation(quorum, address, pending, endGet, keyspace, placement).start();
    else this.#forward(address, pending);
  }

  // Closures have methods of their own, because V8 heap-allocates the arguments that a closure captures.

  #forward<T>(address: Address, pending: PendingGet<T>): void {
    new ForwardOperation(this.routing, { kind: 'get', address }, ({ failure, object }) =>
      endGet(pending, failure, object),
    ).start();
  }

  #enqueue<T>(address: Address, state: T, done: ReadDone<T>): void {
    const reader: Reader = (failure, object) => done(state, failure, object);
    const last = this.order.lastQueuedOn(address);
    if (last instanceof QueuedReads) last.readers.push(reader);
    else this.#run(new QueuedReads(address, [reader]));
  }

  #run(queued: QueuedReads): void {
    const { address } = queued;
    const retry = (): void => this.#run(queued);
    if (this.order.queues(queued, retry)) return;
    if (this.#mayMissOwnWrite(address) && this.order.waitsForLock(this.routing.table, address, retry)) return;
    this.#start(address, undefined, (_state, failure, object) => this.#deliver(queued, failure, object));
  }

  /**
   * A reader of a large collection continues at the leader, and may see later writes. Those after it must read again.
   */
  #deliver({ address, readers }: QueuedReads, failure: Failure | undefined, object: ObjectBytes | undefined): void {
    if (readers.length > 1 && object !== undefined && (mayHaveRows(object) || someHistory(object, refersToRows))) {
      const rest = new QueuedReads(address, readers.splice(1));
      this.order.runNext(orderingKey(address), () => this.#run(rest));
    }
    for (const reader of readers) reader(failure, object);
  }
}

function endGet<T>(pending: PendingGet<T>, failure: Failure | undefined, object: ObjectBytes | undefined): void {
  pending.done(pending.state, failure, object);
  pending.order.release(pending.held);
}
