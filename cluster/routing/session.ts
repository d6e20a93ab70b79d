/**
 * HOT PATH. The key operations of one client connection. Operations on the same key take effect in call order; those on
 * different keys run concurrently (`client-order.ts`).
 */

import type { CommandRequest } from '../collections/key-command.js';
import { mayHaveRows } from '../collections/key-state.js';
import type { Executor } from '../executor/executor.js';
import type { Job, JobClient } from '../executor/job.js';
import { CommandsJob, ProgramJob, UpdateJob } from '../executor/jobs.js';
import type {
  ClientPut,
  CommandDone,
  ForwardableProgram,
  Keys,
  LargeRead,
  ModifyDone,
  PutsDone,
  TransactionBody,
  WriteDone,
} from '../executor/keys.js';
import { TICK_ATOMIC_WRITES_MAX, TICK_WRITES_MAX } from '../executor/limits.js';
import type { WantedKey } from '../executor/locked-key.js';
import type { QueuePosition } from '../executor/program-queues.js';
import type { StrictKeys } from '../executor/strict-keys.js';
import { countReachable, type Target } from '../placement/target.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { GetOperation, type ReadDone } from '../quorum/get.js';
import { placementOf } from '../quorum/key-placement.js';
import { afterAll } from '../quorum/outcome.js';
import type { Databases } from '../replicated-config/databases/databases.js';
import type { Address } from '../ring/address.js';
import type { KeyPrefetcher } from '../storage/cache/key-prefetcher.js';
import type { Update } from '../updates/update.js';
import type { Written } from '../versioning/codec.js';
import type { VersionVector } from '../versioning/object.js';
import { ClientOrder, orderingKey, orderingKeys } from './client-order.js';
import { ClientPuts } from './client-puts.js';
import { ClientReads } from './client-reads.js';
import { ClientUpdates } from './client-updates.js';
import type { RoutingDependencies } from './dependencies.js';
import type { ExpiryReads } from './expiry-reads.js';
import { LastWrites, type UnconfirmedWrites, undeclaredWrites } from './last-writes.js';
import { BACKLOG_MIN } from './limits.js';
import { putRouteOf } from './put-route.js';
import type { RequestBatcher } from './request-batcher.js';
import { type Done, StrictQueue } from './strict-queue.js';

export interface SessionDependencies extends RoutingDependencies {
  readonly batcher: RequestBatcher;
  readonly expiryReads: ExpiryReads;
  readonly strict: StrictKeys;
  readonly databases: Pick<Databases, 'stored'>;
}

export class Session implements Keys, JobClient {
  uncommittedJobs = 0;
  readonly #node: QuorumDependencies;
  readonly #updates: ClientUpdates;
  readonly #reads: ClientReads;
  readonly #puts: ClientPuts;
  readonly #order = new ClientOrder();
  readonly #lastWrites = new LastWrites();
  #isOnlyRequest = false;
  #strictQueue: StrictQueue | undefined;

  /** With `isWithinJob`, the session runs the commands of a job that still has its place in the executor's queue. */
  constructor(
    private readonly routing: SessionDependencies,
    private readonly isWithinJob = false,
  ) {
    this.#node = routing.quorum;
    this.#updates = new ClientUpdates(routing.batcher, this.#order);
    this.#reads = new ClientReads(routing, routing.expiryReads, this.#order, this);
    this.#puts = new ClientPuts(routing.batcher, this.#order);
  }

  get missing(): undefined {
    return undefined;
  }

  get isStuck(): false {
    return false;
  }

  abortRun(): void {
    throw new Error('only a transaction can abort');
  }

  requireOwnBatch(): true {
    return true;
  }

  savepoint(): undefined {
    return undefined;
  }

  /** Prefetches the keys of pipelined requests. */
  get prefetcher(): KeyPrefetcher {
    return this.#node.replica.prefetcher;
  }

  /** Reads the memory that the next request needs. The result means nothing. */
  prefetch(): number {
    return this.#reads.evaluatedAtMs ^ Number(this.#order.isEmpty);
  }

  /** False if `hasBacklogOn` is false for all keys. */
  get hasBacklog(): boolean {
    return this.#order.waiterCount >= BACKLOG_MIN;
  }

  /** Whether several requests wait for the key that could not be combined, and so take a round trip each. */
  hasBacklogOn(address: Address): boolean {
    return this.#order.waitersOn(orderingKey(address)) >= BACKLOG_MIN;
  }

  nowMs(): number {
    return this.#reads.evaluatedAtMs || this.#node.world.clock.nowMs();
  }

  /**
   * HOT PATH. Replaces the time that `nowMs` returns during the callback of a read, and returns the previous one. 0
   * stands for the clock.
   */
  swapReadTime(ms: number): number {
    const previousMs = this.#reads.evaluatedAtMs;
    this.#reads.evaluatedAtMs = ms;
    return previousMs;
  }

  /** Maps a client-visible database number to its stored database, which all other methods expect. */
  storedDatabase(number: number): number {
    return this.routing.databases.stored(number);
  }

  /** `db` is a stored database. */
  addressOf(db: number, key: Buffer): Address {
    return this.#node.routes.partitioner.addressOf(db, key);
  }

  /** Whether a job can lock this key without waiting, which holds for non-strict keys in a single-node cluster. */
  locksImmediately(address: Address): boolean {
    return placementOf(this.#node, address).targets.length === 1 && !this.#isStrict(address);
  }

  soleLeader(keys: readonly WantedKey[]): Target | undefined {
    return this.routing.executor.soleLeader(keys);
  }

  hasAllPrimaries(address: Address): boolean {
    const { n, targets } = placementOf(this.#node, address);
    return countReachable(targets, 0, n) === n && this.#node.leaders.areAllCaughtUp;
  }

  /** Whether `putMany` would write these keys atomically. */
  ordersPuts(keys: readonly { readonly address: Address }[]): boolean {
    if (keys.some(({ address }) => this.#isStrict(address))) return false;
    return keys.some(({ address }) => putRouteOf(this.routing, address) !== 'unordered');
  }

  forwardingOf(keys: readonly WantedKey[]): ReturnType<Executor['forwardingOf']> {
    return this.routing.executor.forwardingOf(keys);
  }

  /** See `Partitioner.intern`. */
  internedAddressOf(db: number, key: Buffer): Address {
    return this.#node.routes.partitioner.intern(db, key);
  }

  /** Reads a key, and passes `state` through to `done`, which may be called synchronously. */
  get<T>(address: Address, state: T, done: ReadDone<T>): void {
    if (this.#isStrict(address)) this.#strict.get(address, state, done);
    else this.#reads.get(address, state, done);
  }

  /**
   * Like `get`, but never waits for a job. A strict key gets a plain quorum read, which may miss a write in flight, and
   * this node's clock decides what has expired.
   */
  getWithoutWaiting<T>(address: Address, state: T, done: ReadDone<T>): void {
    if (this.#isStrict(address)) new GetOperation(this.#node, address, state, done).start();
    else this.#reads.get(address, state, done, false);
  }

  getMany(addresses: readonly Address[], done: ReadDone<number>): void {
    if (!addresses.some((address) => this.#isStrict(address))) this.#reads.getMany(addresses, done);
    else for (const [index, address] of addresses.entries()) this.get(address, index, done);
  }

  #isStrict(address: Address): boolean {
    const { strict } = this.routing;
    return strict.isOn && strict.covers(address);
  }

  get #strict(): StrictQueue {
    this.#strictQueue ??= new StrictQueue(this.routing.strict, this.#reads, (wanted, run, done) =>
      this.#transact(wanted, run, done, true, true),
    );
    return this.#strictQueue;
  }

  /**
   * Writes a value or tombstone that supersedes the versions in `context`, or all of the coordinator's versions if that
   * is undefined. `written.value` is not always copied, so it must not change until `done`.
   */
  put<T>(address: Address, context: VersionVector | undefined, written: Written, state: T, done: WriteDone<T>): void {
    const refusal = this.#node.site.writeRefusal(address);
    if (refusal !== undefined) {
      done(state, refusal, undefined);
      return;
    }
    this.#lastWrites.note(address);
    if (this.#isStrict(address)) this.#strict.put(address, context, written, state, done);
    else this.#puts.put(address, context, written, state, done);
  }

  /** Strict keys are written one by one, because they cannot share a transaction with others. */
  putMany(rows: readonly ClientPut[], done: PutsDone): void {
    for (const { address } of rows) {
      const refusal = this.#node.site.writeRefusal(address);
      if (refusal !== undefined) {
        done(refusal);
        return;
      }
      this.#lastWrites.note(address);
    }
    const strict = rows.filter(({ address }) => this.#isStrict(address));
    if (strict.length === 0) {
      this.#puts.putMany(rows, this, done);
      return;
    }
    const ended = afterAll(strict.length + 1, done);
    for (const { address, context, written } of strict)
      this.#strict.put(address, context, written, undefined, (_state, failure) => ended(failure));
    const others = rows.filter(({ address }) => !this.#isStrict(address));
    this.#puts.putMany(others, this, ended);
  }

  /** Runs a read-modify-write at the key's leader. */
  modify<T>(address: Address, change: Update, state: T, done: ModifyDone<T>): void {
    this.#lastWrites.note(address);
    if (this.#isStrict(address)) this.#strict.modify(address, change, state, done);
    else if (!this.#mayRunNow(address) || !this.#runsNow(new UpdateJob(address, change, state, done), address)) {
      this.#updates.modify(address, change, state, done);
    }
  }

  elementsClock(address: Address): VersionVector {
    return this.#node.replica.elements.clock(address);
  }

  isOpen(address: Address): boolean {
    if (this.uncommittedJobs > 0 && this.routing.executor.hasDecoded(address)) return true;
    const local = this.#node.replica.peek(address);
    return local !== undefined && local !== null && mayHaveRows(local);
  }

  openKey(): undefined {
    return undefined;
  }

  command(address: Address, request: CommandRequest, done: CommandDone, read?: LargeRead): void {
    if (read === undefined) this.#lastWrites.note(address);
    if (this.#isStrict(address)) this.#strict.command(address, request, done);
    else if (
      read?.isContinuation === true ||
      !this.#mayRunNow(address) ||
      !this.#commandRunsNow(address, request, done)
    ) {
      this.#updates.command(address, request, done, read);
    }
  }

  /** Whether this node is the key's only replica, and no earlier request of the client on the key waits. */
  #mayRunNow(address: Address): boolean {
    return placementOf(this.#node, address).written === 1 && this.#order.isUnused(address);
  }

  #commandRunsNow(address: Address, request: CommandRequest, done: CommandDone): boolean {
    if ('argumentCount' in request && request.argumentCount > TICK_WRITES_MAX) return false;
    return this.#runsNow(new CommandsJob(address, [request], (failure, replies) => done(failure, replies[0])), address);
  }

  #runsNow(job: Job, address: Address): boolean {
    job.client = this;
    return this.routing.executor.runNow(job, address) === 'run';
  }

  /** Runs a transaction after this session's earlier operations on its keys, and blocks later ones until it ends. */
  transact(
    wanted: readonly WantedKey[],
    run: TransactionBody,
    done: Done,
    mayNeedMore = false,
    portable?: ForwardableProgram,
  ): void {
    for (const { address, isReadOnly } of wanted) if (isReadOnly !== true) this.#lastWrites.note(address);
    const isStrict = wanted.some(({ address, isGuess }) => isGuess !== true && this.#isStrict(address));
    if (isStrict) this.#strict.transact(wanted, run, done);
    else this.#transact(wanted, run, done, mayNeedMore, false, portable);
  }

  /** A transaction that `begin` starts is not ordered per key. The client must have no other request until it ends. */
  asOnlyRequest(begin: () => void): void {
    this.#isOnlyRequest = true;
    begin();
    this.#isOnlyRequest = false;
  }

  #transact(
    wanted: readonly WantedKey[],
    run: TransactionBody,
    done: Done,
    mayNeedMore: boolean,
    isStrict: boolean,
    portable?: ForwardableProgram,
  ): void {
    const { executor } = this.routing;
    const order = this.#order;
    let release: (() => void) | undefined;
    const job = new ProgramJob(wanted, run, this.openWithinJob, (failure) => {
      for (const address of undeclaredWrites(job.used, wanted)) this.#lastWrites.note(address);
      done(failure);
      release?.();
    });
    job.client = this;
    job.mayNeedMore = mayNeedMore;
    job.isStrict = isStrict;
    job.forwardable = portable;
    if (this.#isOnlyRequest) {
      executor.submitProgram(job, undefined);
      return;
    }
    const isReplicated = wanted.length > 0 && placementOf(this.#node, wanted[0].address).written > 1;
    const mayRunNow = !isStrict && !isReplicated && wanted.length <= TICK_ATOMIC_WRITES_MAX;
    const isFree =
      mayRunNow && (order.isEmpty || order.positionAfter(orderingKeys(wanted, mayNeedMore)) === 'anywhere');
    const ran = isFree ? executor.runNow(job, wanted[0]?.address) : 'no';
    if (ran === 'run') return;
    const held = orderingKeys(wanted, mayNeedMore);
    release = () => order.endTransaction(held);
    // Later jobs cannot queue behind a paused one, so they wait for its end.
    if (ran === 'paused') {
      order.beginTransaction(held, undefined);
      return;
    }
    const submit = (after: QueuePosition | undefined): QueuePosition => {
      // Behind the enclosing job, this one would wait forever.
      const at = executor.submitProgram(job, after ?? (this.isWithinJob ? executor.newPosition() : undefined));
      order.beginTransaction(held, at);
      return at;
    };
    if (!mayRunNow || isFree || wanted.length === 0) {
      const position = order.positionAfter(held);
      if (position !== undefined) submit(position === 'anywhere' ? undefined : position);
      else if (!order.joinsGroup(held, submit)) void order.submitWhenFree(held, submit);
      return;
    }
    // Wait and retry the fast path instead of queueing. If this job queued, all later ones would too, and a busy client
    // would never get back to the per-tick batch.
    void order.holdAll(held).then((distinct) => {
      const ranLate = executor.runNow(job, wanted[0].address);
      if (ranLate === 'no') return void submit(undefined);
      if (ranLate === 'paused') return order.beginTransaction(held, undefined);
      release = undefined;
      for (const key of distinct) order.release(key);
    });
  }

  /** Opens a session for requests that a job of this one waits for. */
  readonly openWithinJob = (): Keys => new Session(this.routing, true);

  /** For an undeclared key that a job has written at another node. */
  noteWrite(address: Address): void {
    this.#lastWrites.note(address);
  }

  /** The keys that this session has written last, or is writing: at most `LAST_WRITES_MAX`. */
  unconfirmedWrites(mustBeSynced: boolean): UnconfirmedWrites {
    return this.#lastWrites.unconfirmed(mustBeSynced);
  }
}
