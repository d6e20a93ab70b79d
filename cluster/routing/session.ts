/**
 * HOT PATH. The key operations of one client connection. Operations on the same key take effect in call order; those on
 * different keys run concurrently.
 *
 * Locally coordinated puts, and gets after them, need no queue: the local replica applies them in order, each put
 * supersedes the previous one, and frames to a peer arrive in order. A forwarded operation or read-modify-write blocks
 * the session's later operations on its key until it ends (`client-order.ts`).
 */

import type { CommandRequest } from '../collections/key-command.js';
import { mayHaveRows } from '../collections/key-state.js';
import type { Executor, QueuePosition } from '../executor/executor.js';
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
import type { StrictKeys } from '../executor/strict-keys.js';
import type { Failure } from '../failure.js';
import { countReachable, type Target } from '../placement/target.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { GetOperation, type ReadDone, readLocally } from '../quorum/get.js';
import { isPrimary, leaderOf, placementOf } from '../quorum/key-placement.js';
import { putLocally } from '../quorum/local-put.js';
import { MultiGet } from '../quorum/multi-get.js';
import { afterAll } from '../quorum/outcome.js';
import { replicate, replicateLoaded, replicateSeparately } from '../quorum/replicate.js';
import type { Policy, ReplicateDone, RowPut } from '../quorum/row-put.js';
import type { Databases } from '../replicated-config/databases/databases.js';
import type { Address } from '../ring/address.js';
import type { Update } from '../updates/update.js';
import type { ObjectBytes, Written } from '../versioning/codec.js';
import type { VersionVector } from '../versioning/object.js';
import type { KeyPrefetcher } from '../wire/messages.js';
import { type ClientOrder, orderingKey, orderingKeys, PendingRead } from './client-order.js';
import { ClientUpdates } from './client-updates.js';
import type { RoutingDependencies } from './dependencies.js';
import { EarlierPuts } from './earlier-puts.js';
import { ForwardOperation } from './forward.js';
import type { GetOrPut } from './forward-message.js';
import { LastWrites } from './last-writes.js';
import type { RequestBatcher } from './request-batcher.js';
import { type Done, StrictQueue } from './strict-queue.js';

export interface SessionDependencies extends RoutingDependencies {
  readonly batcher: RequestBatcher;
  readonly strict: StrictKeys;
  readonly databases: Pick<Databases, 'stored'>;
}

export class Session implements Keys, JobClient {
  uncommittedJobs = 0;
  readonly #node: QuorumDependencies;
  readonly #updates: ClientUpdates;
  readonly #order: ClientOrder<unknown>;
  readonly #lastWrites = new LastWrites();
  #puts = new EarlierPuts();
  #strictQueue: StrictQueue | undefined;
  /** The write policy for plain puts. */
  readonly #policy: Policy = {
    reusesMemory: true,
    onStoreFailure: (rows, storeFailure, done) => this.#putElsewhere(rows, storeFailure, done),
  };

  constructor(private readonly routing: SessionDependencies) {
    this.#node = routing.quorum;
    this.#updates = new ClientUpdates(routing.batcher);
    this.#order = this.#updates.order;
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

  nowMs(): number {
    return this.#node.world.clock.nowMs();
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

  forwardingOf(keys: readonly WantedKey[]): ReturnType<Executor['forwardingOf']> {
    return this.routing.executor.forwardingOf(keys);
  }

  /** See `Partitioner.intern`. */
  internedAddressOf(db: number, key: Buffer): Address {
    return this.#node.routes.partitioner.intern(db, key);
  }

  /** Reads a key, and passes `state` through to `done`, which may be called synchronously. */
  get<T>(address: Address, state: T, done: ReadDone<T>): void {
    if (this.#isStrict(address)) {
      this.#strict.get(address, state, done);
      return;
    }
    if ((!this.#order.isEmpty || this.uncommittedJobs > 0) && this.#getWaits(address, state, done)) return;
    const keyspace = this.#node.keyspaces.ofRow(address);
    const placement = this.#node.routes.placement(address.partition, keyspace.n);
    if (placement.isPrimary) {
      if ((keyspace.r === 1 || placement.n === 1) && this.#node.leaders.areAllCaughtUp) {
        // Fast path: a synchronous local read needs no order tracking.
        const object = readLocally(this.#node, address);
        if (object !== undefined) {
          done(state, undefined, object ?? undefined);
          return;
        }
      }
      const reading = new PendingGet(this.#order, orderingKey(address), state, done);
      this.#order.beginRead(reading);
      new GetOperation(this.#node, address, reading, endReading, keyspace, placement).start();
      return;
    }
    this.#forward({ kind: 'get', address }, state, done);
  }

  /** Like `get`, but never waits for a job: a strict key gets a plain quorum read, which may miss a write in flight. */
  getWithoutWaiting<T>(address: Address, state: T, done: ReadDone<T>): void {
    if (this.#isStrict(address)) new GetOperation(this.#node, address, state, done).start();
    else this.get(address, state, done);
  }

  /** Reads several keys, with one request per remote replica (`multi-get.ts`). */
  getMany(addresses: readonly Address[], done: ReadDone<number>): void {
    const { keyspaces, replica, routes } = this.#node;
    for (const address of addresses) replica.prefetcher.expectRow(address);
    replica.prefetcher.fetchToRead();
    const together = new MultiGet<PendingGet<number>>(this.#node, endReading);
    for (let index = 0; index < addresses.length; index++) {
      const address = addresses[index];
      const keyspace = keyspaces.ofRow(address);
      const placement = routes.placement(address.partition, keyspace.n);
      const reading = new PendingGet(this.#order, orderingKey(address), index, done);
      const isFree = this.#order.isEmpty && this.uncommittedJobs === 0 && !this.#isStrict(address);
      if (isFree && together.tryAdd(address, keyspace, placement, reading)) this.#order.beginRead(reading);
      else this.get(address, index, done);
    }
    together.start();
  }

  #isStrict(address: Address): boolean {
    const { strict } = this.routing;
    return strict.isOn && strict.covers(address);
  }

  get #strict(): StrictQueue {
    this.#strictQueue ??= new StrictQueue(this.routing.strict, (wanted, run, done) =>
      this.#transact(wanted, run, done, true, true),
    );
    return this.#strictQueue;
  }

  // Separate from `get`, because V8 heap-allocates the arguments that a closure captures, which would slow down every
  // request.

  #getWaits<T>(address: Address, state: T, done: ReadDone<T>): boolean {
    const retry = (): void => this.get(address, state, done);
    // This client's writes in the current tick's batch have not reached the replica yet, so wait for the lock.
    return (
      this.#order.waits(orderingKey(address), retry) || (this.uncommittedJobs > 0 && this.#waitsForLock(address, retry))
    );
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
    if (this.#isStrict(address)) {
      this.#strict.put(address, context, written, state, done);
      return;
    }
    const mayWait = !this.#order.isIdle || !this.routing.table.isEmpty;
    if (mayWait && this.#putWaits({ address, context, written }, state, done)) return;
    const keyspace = this.#node.keyspaces.ofRow(address);
    const placement = this.#node.routes.placement(address.partition, keyspace.n);
    if (placement.isPrimary) {
      if (placement.n === 1 && context === undefined) {
        const record = putLocally(this.#node, placement, keyspace, address, written);
        if (record !== undefined) {
          done(state, undefined, record);
          return;
        }
      }
      this.#putHere({ address, context, written: [written] }, state, done);
    } else {
      this.#forwardPut({ address, context, written }, state, done);
    }
  }

  #putHere<T>(row: RowPut, state: T, done: WriteDone<T>): void {
    this.#node.paths['plain put']++;
    const puts = this.#puts;
    puts.inFlight++;
    replicate(this.#node, [row], this.#policy, (failure, objects) => {
      puts.inFlight--;
      done(state, failure, objects[0]);
    });
  }

  #putWaits<T>({ address, context, written }: ClientPut, state: T, done: WriteDone<T>): boolean {
    const retry = (): void => this.put(address, context, written, state, done);
    return this.#order.waitsToWrite(orderingKey(address), retry) || this.#waitsForLock(address, retry);
  }

  /** Whether a batch has locked the key at this node. The session's later operations on the key wait too. */
  #waitsForLock(address: Address, retry: () => void): boolean {
    const isHeld = this.routing.table.waits(address, () => {
      this.#order.holdWith(orderingKey(address), retry);
      this.#order.release(orderingKey(address));
    });
    if (isHeld) this.#order.hold(orderingKey(address));
    return isHeld;
  }

  #forwardPut<T>({ address, context, written }: ClientPut, state: T, done: WriteDone<T>, storeFailure?: Failure): void {
    const acceptedAt = this.#node.hybridClock.next();
    this.#forward({ kind: 'put', address, context, written, acceptedAt }, state, done, storeFailure);
  }

  /**
   * Writes several rows, as `put` does one. Those that this node coordinates are written together (`replicate.ts`).
   * `done` is called once all are written, or have failed, with the first failure.
   */
  putMany(rows: readonly ClientPut[], done: PutsDone): void {
    const { prefetcher } = this.#node.replica;
    const localRows: RowPut[] = [];
    for (const { address, context, written } of rows) {
      const refusal = this.#node.site.writeRefusal(address);
      if (refusal !== undefined) {
        done(refusal);
        return;
      }
      this.#lastWrites.note(address);
      if (!isPrimary(this.#node, address) || this.#isStrict(address)) continue;
      localRows.push({ address, context, written: [written] });
      prefetcher.expectRow(address);
    }
    prefetcher.fetch();
    const puts = this.#puts;
    puts.inFlight++;
    const ended: PutsDone = (failure) => {
      puts.inFlight--;
      done(failure);
    };
    const isFree = localRows.length === rows.length && this.#order.isIdle;
    if (isFree && !this.#isAnyLocked(rows) && replicateLoaded(this.#node, localRows, this.#policy, ended)) return;
    void this.#putInOrder(rows, localRows, ended);
  }

  #isAnyLocked(rows: readonly ClientPut[]): boolean {
    const { table } = this.routing;
    return !table.isEmpty && rows.some(({ address }) => table.isLocked(address.name));
  }

  /** `localRows` are the rows for which this node is a primary. */
  async #putInOrder(rows: readonly ClientPut[], localRows: readonly RowPut[], done: PutsDone): Promise<void> {
    const held = new Set(rows.map(({ address }) => orderingKey(address)));
    await this.#order.holdAll([...held]);
    // If any key is locked, write the rows separately, so that each waits only for its own lock.
    const together = this.#isAnyLocked(rows) ? [] : localRows;
    const ours = new Set(together.map(({ address }) => address));
    const separate = rows.filter(({ address }) => !ours.has(address));
    const ended = afterAll(separate.length + (together.length > 0 ? 1 : 0), (failure) => {
      done(failure);
      for (const key of held) this.#order.release(key);
    });
    const within = new Session(this.routing);
    for (const { address, context, written } of separate) {
      within.put(address, context, written, undefined, (_state, failure) => ended(failure));
    }
    if (together.length > 0) replicate(this.#node, together, within.#policy, ended);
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
    this.#lastWrites.note(address);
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
    const order = this.#order;
    return placementOf(this.#node, address).written === 1 && (order.isIdle || order.isWritable(orderingKey(address)));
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
    for (const { address } of wanted) this.#lastWrites.note(address);
    const isStrict = wanted.some(({ address, isGuess }) => isGuess !== true && this.#isStrict(address));
    if (isStrict) this.#strict.transact(wanted, run, done);
    else this.#transact(wanted, run, done, mayNeedMore, false, portable);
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
    const job = new ProgramJob(wanted, run, this.#unlocked, (failure) => {
      done(failure);
      release?.();
    });
    job.client = this;
    job.mayNeedMore = mayNeedMore;
    job.isStrict = isStrict;
    job.forwardable = portable;
    const isReplicated = wanted.length > 0 && placementOf(this.#node, wanted[0].address).written > 1;
    const mayRunNow = !isStrict && !isReplicated && wanted.length <= TICK_ATOMIC_WRITES_MAX;
    const isFree = mayRunNow && (order.isIdle || order.positionAfter(orderingKeys(wanted, mayNeedMore)) === 'anywhere');
    const ran = isFree ? executor.runNow(job, wanted[0]?.address) : 'no';
    if (ran === 'run') return;
    const held = orderingKeys(wanted, mayNeedMore);
    release = () => order.endTransaction(held);
    // Later jobs cannot queue behind a paused one, so they wait for its end.
    if (ran === 'paused') {
      order.beginTransaction(held, undefined);
      return;
    }
    const submit = (after: QueuePosition | undefined): void => {
      if (portable?.spansLeaders === true && !this.#puts.haveEnded)
        [job.earlierPuts, this.#puts] = [this.#puts, new EarlierPuts(this.#puts)];
      order.beginTransaction(held, executor.submitProgram(job, after));
    };
    const unloaded = isStrict ? [] : job.keys.filter(({ address }) => this.#mayWaitUnsent(address));
    const position = unloaded.length > 0 ? undefined : order.positionAfter(held);
    // Wait and retry the fast path instead of queueing. If this job queued, all later ones would too, and a busy client
    // would never get back to the per-tick batch.
    const retries = mayRunNow && !isFree && wanted.length > 0;
    if (position !== undefined && !retries) {
      submit(position === 'anywhere' ? undefined : position);
      return;
    }
    void order.holdAll(held).then(async () => {
      if (unloaded.length > 0) await Promise.all(unloaded.map(({ address }) => this.#loaded(address)));
      const ranLate = retries ? executor.runNow(job, wanted[0].address) : 'no';
      if (ranLate === 'no') return submit(undefined);
      order.beginTransaction(held, undefined);
      if (ranLate === 'paused') return;
      release = undefined;
      order.endTransaction(held);
    });
  }

  readonly #unlocked = (): Keys => new Session(this.routing);

  /**
   * Whether this session may have puts waiting for the key to load. They must be sent before a remote leader locks the
   * key for a transaction.
   */
  #mayWaitUnsent(address: Address): boolean {
    const node = this.#node;
    if (!node.replica.isLoading(address) || !isPrimary(node, address)) return false;
    return leaderOf(node, address)?.peer !== undefined;
  }

  #loaded(address: Address): Promise<void> {
    return new Promise((resolve) => this.#node.replica.load(address, { loaded: () => resolve() }));
  }

  /** The keys that this session has written last, or is writing: at most `LAST_WRITES_MAX`. */
  lastWrites(): readonly Address[] {
    return this.#lastWrites.all();
  }

  /**
   * Handles a local store failure that wrote nothing. Retries each row separately, then forwards it to another
   * coordinator, preserving per-key order.
   */
  #putElsewhere(rows: readonly RowPut[], storeFailure: Failure, done: ReplicateDone): void {
    if (rows.length > 1) {
      replicateSeparately(this.#node, rows, this.#policy, done);
      return;
    }
    const { address, context, written } = rows[0];
    if (this.#order.waits(orderingKey(address), () => this.#putElsewhere(rows, storeFailure, done))) return;
    const ended: WriteDone<undefined> = (_state, failure, object) => done(failure, object ? [object] : []);
    this.#forwardPut({ address, context, written: written[0] }, undefined, ended, storeFailure);
  }

  /** `storeFailure` is set if this node would have coordinated but its store failed. */
  #forward<T>(request: GetOrPut, state: T, done: ReadDone<T>, storeFailure?: Failure): void {
    const held = orderingKey(request.address);
    this.#order.hold(held);
    const operation = new ForwardOperation(this.routing, request, ({ failure, object }) => {
      done(state, failure, object);
      this.#order.release(held);
    });
    if (storeFailure === undefined) operation.start();
    else operation.startElsewhere(storeFailure);
  }
}

class PendingGet<T> extends PendingRead {
  constructor(
    readonly order: ClientOrder<unknown>,
    held: string,
    readonly state: T,
    readonly done: ReadDone<T>,
  ) {
    super(held);
  }
}

function endReading<T>(reading: PendingGet<T>, failure: Failure | undefined, object: ObjectBytes | undefined): void {
  reading.done(reading.state, failure, object);
  reading.order.endRead(reading);
}
