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
import { lastDeadlineMs } from '../versioning/deadlines.js';
import { someHistory } from '../versioning/encoded.js';
import { refersToRows } from '../versioning/merging/history.js';
import { type ClientOrder, orderingKey } from './client-order.js';
import type { RoutingDependencies } from './dependencies.js';
import type { ExpiryReads } from './expiry-reads.js';
import { ForwardOperation } from './forward.js';
import { readUnderLease } from './leased-read.js';

type Reader = (failure: Failure | undefined, object: ObjectBytes | undefined) => void;

class QueuedReads {
  constructor(
    readonly address: Address,
    readonly readers: Reader[],
    readonly asksLeader: boolean,
  ) {}
}

class PendingGet<T> {
  constructor(
    readonly address: Address,
    readonly asksLeader: boolean,
    readonly held: string,
    readonly state: T,
    readonly done: ReadDone<T>,
  ) {}
}

export class ClientReads {
  /** During the callback of a read that has found a deadline: the time at which to evaluate it. Otherwise 0. */
  evaluatedAtMs = 0;

  constructor(
    private readonly routing: RoutingDependencies,
    private readonly expiries: ExpiryReads,
    private readonly order: ClientOrder,
    private readonly client: JobClient,
  ) {}

  /** See `Keys.get`. With `asksLeader`, the key's leader decides about a near deadline. */
  get<T>(address: Address, state: T, done: ReadDone<T>, asksLeader = true): void {
    if (this.#mayStart(address)) this.#start(address, state, done, asksLeader);
    else this.#enqueue(address, state, done, asksLeader);
  }

  /** Reads several keys, with one request per remote replica (`multi-get.ts`). */
  getMany(addresses: readonly Address[], done: ReadDone<number>): void {
    const { quorum } = this.routing;
    const { replica } = quorum;
    for (const address of addresses) replica.prefetcher.expectRow(address);
    replica.prefetcher.fetchToRead();
    const together = new MultiGet<PendingGet<number>>(quorum, this.#fetched);
    for (let index = 0; index < addresses.length; index++) {
      const address = addresses[index];
      if (!this.#mayStart(address)) this.#enqueue(address, index, done, true);
      else this.#start(address, index, done, true, together);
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

  #start<T>(
    address: Address,
    state: T,
    done: ReadDone<T>,
    asksLeader: boolean,
    together?: MultiGet<PendingGet<T>>,
  ): void {
    const { quorum } = this.routing;
    const keyspace = quorum.keyspaces.ofRow(address);
    const placement = quorum.routes.placement(address.partition, keyspace.n);
    let local = readLocally(quorum, address, keyspace, placement);
    if (local === undefined) local = readUnderLease(this.routing, address, keyspace, placement);
    const nowMs = this.#timeFor(address, local);
    if (local === null || (local !== undefined && !(asksLeader && this.#needsLeader(address, local, nowMs)))) {
      this.evaluate(state, done, undefined, local ?? undefined, nowMs);
      return;
    }
    const pending = new PendingGet(address, asksLeader, orderingKey(address), state, done);
    this.order.hold(pending.held);
    if (local !== undefined) this.#askLeader(pending, local, nowMs);
    else if (!placement.isPrimary) this.#forward(address, pending);
    else if (together?.tryAdd(address, keyspace, placement, pending) !== true)
      new GetOperation(quorum, address, pending, this.#fetched, keyspace, placement).start();
  }

  readonly #fetched = <T>(
    pending: PendingGet<T>,
    failure: Failure | undefined,
    object: ObjectBytes | undefined,
  ): void => {
    const nowMs = this.#timeFor(pending.address, object);
    if (object !== undefined && pending.asksLeader && this.#needsLeader(pending.address, object, nowMs))
      this.#askLeader(pending, object, nowMs);
    else this.#end(pending, failure, object, nowMs);
  };

  /** Returns 0, without reading the clock, if the object has no deadline. */
  #timeFor(address: Address, object: ObjectBytes | null | undefined): number {
    if (!object || lastDeadlineMs(object) === 0) return 0;
    const nowMs = this.routing.quorum.world.clock.nowMs();
    this.expiries.noteRead(address, object, nowMs);
    return nowMs;
  }

  #needsLeader(address: Address, object: ObjectBytes, nowMs: number): boolean {
    return nowMs !== 0 && this.expiries.needsLeader(address, object, nowMs);
  }

  #end<T>(pending: PendingGet<T>, failure: Failure | undefined, object: ObjectBytes | undefined, nowMs: number): void {
    this.evaluate(pending.state, pending.done, failure, object, nowMs);
    this.order.release(pending.held);
  }

  /** Calls `done`, which sees `nowMs` as the session's time. */
  evaluate<T>(
    state: T,
    done: ReadDone<T>,
    failure: Failure | undefined,
    object: ObjectBytes | undefined,
    nowMs: number,
  ): void {
    const outerMs = this.evaluatedAtMs;
    this.evaluatedAtMs = nowMs;
    done(state, failure, object);
    this.evaluatedAtMs = outerMs;
  }

  // Closures have methods of their own, because V8 heap-allocates the arguments that a closure captures.

  #askLeader<T>(pending: PendingGet<T>, found: ObjectBytes, foundMs: number): void {
    void this.expiries
      .ask(pending.address, found, foundMs)
      .then(({ object, nowMs }) => this.#end(pending, undefined, object, nowMs));
  }

  #forward<T>(address: Address, pending: PendingGet<T>): void {
    new ForwardOperation(this.routing, { kind: 'get', address }, ({ failure, object }) =>
      this.#fetched(pending, failure, object),
    ).start();
  }

  #enqueue<T>(address: Address, state: T, done: ReadDone<T>, asksLeader: boolean): void {
    const reader: Reader = (failure, object) => done(state, failure, object);
    const last = this.order.lastQueuedOn(address);
    if (last instanceof QueuedReads && last.asksLeader === asksLeader) last.readers.push(reader);
    else this.#run(new QueuedReads(address, [reader], asksLeader));
  }

  #run(queued: QueuedReads): void {
    const { address } = queued;
    const retry = (): void => this.#run(queued);
    if (this.order.queues(queued, retry)) return;
    if (this.#mayMissOwnWrite(address) && this.order.waitsForLock(this.routing.table, address, retry)) return;
    this.#start(
      address,
      undefined,
      (_state, failure, object) => this.#deliver(queued, failure, object),
      queued.asksLeader,
    );
  }

  /**
   * A reader of a large collection continues at the leader, and may see later writes. Those after it must read again.
   */
  #deliver(
    { address, readers, asksLeader }: QueuedReads,
    failure: Failure | undefined,
    object: ObjectBytes | undefined,
  ): void {
    if (readers.length > 1 && object !== undefined && (mayHaveRows(object) || someHistory(object, refersToRows))) {
      const rest = new QueuedReads(address, readers.splice(1), asksLeader);
      this.order.runNext(orderingKey(address), () => this.#run(rest));
    }
    for (const reader of readers) reader(failure, object);
  }
}
