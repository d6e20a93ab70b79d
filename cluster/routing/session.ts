/**
 * HOT PATH. What one client connection asks of its node. Operations on one key take effect in the order of the calls,
 * those on different keys run side by side.
 *
 * Puts that this node coordinates, and gets after them, keep their order by themselves: the own replica takes them in
 * order, a put covers what came before it, and frames to a peer arrive in order. What runs elsewhere (forwarded) or takes
 * two steps (read-modify-write) holds back whatever this session asks of the same key until it has ended (`client-order.ts`).
 */

import type { CommandRequest } from '../collections/key-command.js';
import type { QueuePosition } from '../executor/executor.js';
import type { Job, JobClient } from '../executor/job.js';
import { CommandsJob, type PortableProgram, ProgramJob, UpdateJob } from '../executor/jobs.js';
import type {
  ClientPut,
  CommandDone,
  Keys,
  LongRead,
  ModifyDone,
  PutsDone,
  RunWithin,
  WriteDone,
} from '../executor/keys.js';
import { TICK_ATOMIC_WRITES_MAX, TICK_WRITES_MAX } from '../executor/limits.js';
import type { WantedKey } from '../executor/locked-key.js';
import type { StrictKeys } from '../executor/strict-keys.js';
import type { Failure } from '../failure.js';
import type { Target } from '../placement/target.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { GetOperation, type ReadDone, readAlone } from '../quorum/get.js';
import { GetsTogether } from '../quorum/get-together.js';
import { isPrimary, leaderOf, placementOf } from '../quorum/key-placement.js';
import { afterAll } from '../quorum/outcome.js';
import { putAlone } from '../quorum/put-alone.js';
import { replicate, replicateLoaded, replicateSeparately } from '../quorum/replicate.js';
import type { Policy, ReplicateDone, RowPut } from '../quorum/row-put.js';
import type { Databases } from '../replicated-config/databases/databases.js';
import { Address } from '../ring/address.js';
import type { Change } from '../updates/change.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { newestKind, type Written } from '../versioning/encoded.js';
import { LARGE } from '../versioning/kinds.js';
import type { VersionVector } from '../versioning/object.js';
import type { KeysExpected } from '../wire/messages.js';
import { ClientChanges } from './client-changes.js';
import { type ClientOrder, heldKey, heldKeys, ReadUnderWay } from './client-order.js';
import type { RoutingDependencies } from './dependencies.js';
import { ForwardOperation } from './forward.js';
import type { GetOrPut } from './forwarded.js';
import { LastWrites } from './last-writes.js';
import type { RequestBatcher } from './request-batcher.js';
import { type Done, StrictLine } from './strict-line.js';

export interface SessionDependencies extends RoutingDependencies {
  readonly batcher: RequestBatcher;
  readonly strict: StrictKeys;
  readonly databases: Pick<Databases, 'stored'>;
}

export class Session implements Keys, JobClient {
  uncommittedJobs = 0;
  readonly #node: QuorumDependencies;
  readonly #changes: ClientChanges;
  readonly #order: ClientOrder<unknown>;
  readonly #lastWrites = new LastWrites();
  #strictLine: StrictLine | undefined;
  /** Of plain puts. */
  readonly #policy: Policy = {
    reusesMemory: true,
    elsewhere: (rows, storeFailure, done) => this.#putElsewhere(rows, storeFailure, done),
  };

  constructor(private readonly routing: SessionDependencies) {
    this.#node = routing.quorum;
    this.#changes = new ClientChanges(routing.batcher);
    this.#order = this.#changes.order;
  }

  get missing(): undefined {
    return undefined;
  }

  get isStuck(): false {
    return false;
  }

  givesUp(): void {
    throw new Error('only who lacks keys of a transaction can give up');
  }

  runsAlone(): true {
    return true;
  }

  savepoint(): undefined {
    return undefined;
  }

  /** Is told the keys of several requests that arrived together. */
  get ahead(): KeysExpected {
    return this.#node.replica.ahead;
  }

  /** The wall-clock time in ms that decides which values have expired. */
  nowMs(): number {
    return this.#node.world.clock.nowMs();
  }

  /** The stored database that clients mean by `number` now. All operations use stored databases. */
  storedDatabase(number: number): number {
    return this.routing.databases.stored(number);
  }

  /** The address of a key, whose bytes these are, in a stored database. */
  addressOf(db: number, key: Buffer): Address {
    return Address.of(db, key, this.#node.routes.partitionCount);
  }

  /** Whether this node is the whole cluster, so that a job can lock further keys like this one without waiting. */
  locksAtOnce(address: Address): boolean {
    return placementOf(this.#node, address).targets.length === 1 && !this.#isStrict(address);
  }

  soleLeader(keys: readonly WantedKey[]): Target | undefined {
    return this.routing.executor.soleLeader(keys);
  }

  /** See `Address.ofUsual`. */
  usualAddressOf(db: number, key: Buffer): Address {
    return Address.ofUsual(db, key, this.#node.routes.partitionCount);
  }

  /** Reads a key. `done` gets `state` back. It may be called during this call. */
  get<T>(address: Address, state: T, done: ReadDone<T>): void {
    if (this.#isStrict(address)) {
      this.#strict.get(address, state, done);
      return;
    }
    if ((!this.#order.isEmpty || this.uncommittedJobs > 0) && this.#getWaits(address, state, done)) return;
    const keyspace = this.#node.keyspaces.ofRow(address);
    const placement = this.#node.routes.placement(address.partition, keyspace.n);
    if (placement.isPrimary) {
      if ((keyspace.r === 1 || placement.n === 1) && this.#node.leads.areAllWhole) {
        // The own replica alone answers, in order.
        const object = readAlone(this.#node, address);
        if (object !== undefined) {
          done(state, undefined, object ?? undefined);
          return;
        }
      }
      const reading = new GetUnderWay(this.#order, heldKey(address), state, done);
      this.#order.readBegins(reading);
      new GetOperation(this.#node, address, reading, endReading, keyspace, placement).start();
      return;
    }
    this.#forward({ kind: 'get', address }, state, done);
  }

  /** Reads several keys. Each other replica is asked once for all keys that it shall read (`get-together.ts`). */
  getTogether(addresses: readonly Address[], done: ReadDone<number>): void {
    const { keyspaces, replica, routes } = this.#node;
    for (const address of addresses) replica.ahead.expectRow(address);
    replica.ahead.fetchToRead();
    const together = new GetsTogether<GetUnderWay<number>>(this.#node, endReading);
    for (let index = 0; index < addresses.length; index++) {
      const address = addresses[index];
      const keyspace = keyspaces.ofRow(address);
      const placement = routes.placement(address.partition, keyspace.n);
      const reading = new GetUnderWay(this.#order, heldKey(address), index, done);
      const isFree = this.#order.isEmpty && this.uncommittedJobs === 0 && !this.#isStrict(address);
      if (isFree && together.takes(address, keyspace, placement, reading)) this.#order.readBegins(reading);
      else this.get(address, index, done);
    }
    together.start();
  }

  #isStrict(address: Address): boolean {
    const { strict } = this.routing;
    return strict.isOn && strict.covers(address);
  }

  get #strict(): StrictLine {
    this.#strictLine ??= new StrictLine(this.routing.strict, (wanted, run, done) =>
      this.#transact(wanted, run, done, true, true),
    );
    return this.#strictLine;
  }

  // V8 keeps the arguments of a function with closures on the heap, which costs too much for every request.

  #getWaits<T>(address: Address, state: T, done: ReadDone<T>): boolean {
    const again = (): void => this.get(address, state, done);
    // The replica does not have this client's writes in the tick's batch yet.
    return (
      this.#order.waits(heldKey(address), again) || (this.uncommittedJobs > 0 && this.#waitsForLock(address, again))
    );
  }

  /**
   * Writes a value (or a tombstone). `context`: what the writer has seen, so that it is superseded; undefined: all that
   * the coordinator has. `written.value` is copied before the call returns or must not change until `done`.
   */
  put<T>(address: Address, context: VersionVector | undefined, written: Written, state: T, done: WriteDone<T>): void {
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
        const record = putAlone(this.#node, placement, keyspace, address, written);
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
    replicate(this.#node, [row], this.#policy, (failure, objects) => done(state, failure, objects[0]));
  }

  #putWaits<T>({ address, context, written }: ClientPut, state: T, done: WriteDone<T>): boolean {
    const again = (): void => this.put(address, context, written, state, done);
    return this.#order.waitsToWrite(heldKey(address), again) || this.#waitsForLock(address, again);
  }

  /** Whether a batch has locked the key at this node. The session's later operations on the key wait too. */
  #waitsForLock(address: Address, again: () => void): boolean {
    const isHeld = this.routing.table.waits(address, () => {
      this.#order.holdWith(heldKey(address), again);
      this.#order.release(heldKey(address));
    });
    if (isHeld) this.#order.hold(heldKey(address));
    return isHeld;
  }

  #forwardPut<T>({ address, context, written }: ClientPut, state: T, done: WriteDone<T>, storeFailure?: Failure): void {
    const asked = this.#node.hybridClock.next();
    this.#forward({ kind: 'put', address, context, written, asked }, state, done, storeFailure);
  }

  /**
   * Writes several rows, as `put` does one. Those that this node coordinates are written together (`replicate.ts`).
   * `done` is called once all are written, or have failed, with the first failure.
   */
  putTogether(rows: readonly ClientPut[], done: PutsDone): void {
    const { ahead } = this.#node.replica;
    const here: RowPut[] = [];
    for (const { address, context, written } of rows) {
      this.#lastWrites.note(address);
      if (!isPrimary(this.#node, address) || this.#isStrict(address)) continue;
      here.push({ address, context, written: [written] });
      ahead.expectRow(address);
    }
    ahead.fetch();
    const isFree = here.length === rows.length && this.#order.isIdle;
    if (isFree && !this.#areTaken(rows) && replicateLoaded(this.#node, here, this.#policy, done)) return;
    void this.#putInTurn(rows, here, done);
  }

  /** Whether a transaction has one of the keys. */
  #areTaken(rows: readonly ClientPut[]): boolean {
    const { table } = this.routing;
    return !table.isEmpty && rows.some(({ address }) => table.isLocked(address.name));
  }

  /** `here`: those rows of which this node is a primary. */
  async #putInTurn(rows: readonly ClientPut[], here: readonly RowPut[], done: PutsDone): Promise<void> {
    const held = new Set(rows.map(({ address }) => heldKey(address)));
    await this.#order.holdAll([...held]);
    // While a transaction has one of the keys, each row waits for its own turn.
    const together = this.#areTaken(rows) ? [] : here;
    const ours = new Set(together.map(({ address }) => address));
    const apart = rows.filter(({ address }) => !ours.has(address));
    const ended = afterAll(apart.length + (together.length > 0 ? 1 : 0), (failure) => {
      done(failure);
      for (const key of held) this.#order.release(key);
    });
    const within = new Session(this.routing);
    for (const { address, context, written } of apart) {
      within.put(address, context, written, undefined, (_state, failure) => ended(failure));
    }
    if (together.length > 0) replicate(this.#node, together, within.#policy, ended);
  }

  /** Read-modify-write, at the lead of the key. */
  modify<T>(address: Address, change: Change, state: T, done: ModifyDone<T>): void {
    this.#lastWrites.note(address);
    if (this.#isStrict(address)) this.#strict.modify(address, change, state, done);
    else if (!this.#mayRunNow(address) || !this.#runsNow(new UpdateJob(address, change, state, done), address)) {
      this.#changes.modify(address, change, state, done);
    }
  }

  elementsSeen(address: Address): VersionVector {
    return this.#node.replica.elements.clock(address);
  }

  isOpen(address: Address): boolean {
    if (this.uncommittedJobs > 0 && this.routing.executor.hasDecoded(address)) return true;
    const local = this.#node.replica.peek(address);
    return local !== undefined && local !== null && newestKind(local) === LARGE;
  }

  openKey(): undefined {
    return undefined;
  }

  command(address: Address, request: CommandRequest, done: CommandDone, read?: LongRead): void {
    this.#lastWrites.note(address);
    if (this.#isStrict(address)) this.#strict.command(address, request, done);
    else if (read?.isNext === true || !this.#mayRunNow(address) || !this.#commandRunsNow(address, request, done)) {
      this.#changes.command(address, request, done, read);
    }
  }

  /** Whether this node is the key's only replica, and no earlier request of the client on the key waits. */
  #mayRunNow(address: Address): boolean {
    const order = this.#order;
    return placementOf(this.#node, address).written === 1 && (order.isIdle || order.isWritable(heldKey(address)));
  }

  #commandRunsNow(address: Address, request: CommandRequest, done: CommandDone): boolean {
    if ('argumentCount' in request && request.argumentCount > TICK_WRITES_MAX) return false;
    return this.#runsNow(new CommandsJob(address, [request], (failure, answers) => done(failure, answers[0])), address);
  }

  #runsNow(job: Job, address: Address): boolean {
    job.client = this;
    return this.routing.executor.runNow(job, address) === 'run';
  }

  /** The keys of a turn stand behind earlier operations of this session, and hold back its later ones. */
  transact(
    wanted: readonly WantedKey[],
    run: RunWithin,
    done: Done,
    mayNeedMore = false,
    portable?: PortableProgram,
  ): void {
    for (const { address } of wanted) this.#lastWrites.note(address);
    const isStrict = wanted.some(({ address, isGuess }) => isGuess !== true && this.#isStrict(address));
    if (isStrict) this.#strict.transact(wanted, run, done);
    else this.#transact(wanted, run, done, mayNeedMore, false, portable);
  }

  #transact(
    wanted: readonly WantedKey[],
    run: RunWithin,
    done: Done,
    mayNeedMore: boolean,
    isStrict: boolean,
    portable?: PortableProgram,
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
    job.portable = portable;
    const isReplicated = wanted.length > 0 && placementOf(this.#node, wanted[0].address).written > 1;
    const mayRunNow = !isStrict && !isReplicated && wanted.length <= TICK_ATOMIC_WRITES_MAX;
    const isFree = mayRunNow && (order.isIdle || order.placeAfter(heldKeys(wanted, mayNeedMore)) === 'anywhere');
    const ran = isFree ? executor.runNow(job, wanted[0]?.address) : 'no';
    if (ran === 'run') return;
    const held = heldKeys(wanted, mayNeedMore);
    release = () => order.turnEnded(held);
    // Later jobs cannot queue behind a paused one, so they wait for its end.
    if (ran === 'paused') {
      order.turnBegins(held, undefined);
      return;
    }
    const submit = (after: QueuePosition | undefined): void =>
      order.turnBegins(held, executor.submitProgram(job, after));
    const unloaded = isStrict ? [] : job.keys.filter(({ address }) => this.#mayWaitUnsent(address));
    const place = unloaded.length > 0 ? undefined : order.placeAfter(held);
    // If it queued behind earlier jobs, so would all later ones, and a busy client would never return to the tick's batch.
    const retries = mayRunNow && !isFree && wanted.length > 0;
    if (place !== undefined && !retries) {
      submit(place === 'anywhere' ? undefined : place);
      return;
    }
    void order.holdAll(held).then(async () => {
      if (unloaded.length > 0) await Promise.all(unloaded.map(({ address }) => this.#loaded(address)));
      const ranLate = retries ? executor.runNow(job, wanted[0].address) : 'no';
      if (ranLate === 'no') return submit(undefined);
      order.turnBegins(held, undefined);
      if (ranLate === 'paused') return;
      release = undefined;
      order.turnEnded(held);
    });
  }

  readonly #unlocked = (): Keys => new Session(this.routing);

  /** Whether puts of this session may wait for the key to be loaded. They must be sent before another node gives the key to a transaction. */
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

  /** This node has written nothing of the rows. Each tries again by itself, and then another node runs it, in its turn. */
  #putElsewhere(rows: readonly RowPut[], storeFailure: Failure, done: ReplicateDone): void {
    if (rows.length > 1) {
      replicateSeparately(this.#node, rows, this.#policy, done);
      return;
    }
    const { address, context, written } = rows[0];
    if (this.#order.waits(heldKey(address), () => this.#putElsewhere(rows, storeFailure, done))) return;
    const ended: WriteDone<undefined> = (_state, failure, object) => done(failure, object ? [object] : []);
    this.#forwardPut({ address, context, written: written[0] }, undefined, ended, storeFailure);
  }

  /** `storeFailure`: why this node can't coordinate, although it should. */
  #forward<T>(request: GetOrPut, state: T, done: ReadDone<T>, storeFailure?: Failure): void {
    const held = heldKey(request.address);
    this.#order.hold(held);
    const operation = new ForwardOperation(this.routing, request, ({ failure, object }) => {
      done(state, failure, object);
      this.#order.release(held);
    });
    if (storeFailure === undefined) operation.start();
    else operation.startElsewhere(storeFailure);
  }
}

class GetUnderWay<T> extends ReadUnderWay {
  constructor(
    readonly order: ClientOrder<unknown>,
    held: string,
    readonly state: T,
    readonly done: ReadDone<T>,
  ) {
    super(held);
  }
}

function endReading<T>(reading: GetUnderWay<T>, failure: Failure | undefined, object: ObjectBytes | undefined): void {
  reading.done(reading.state, failure, object);
  reading.order.readEnded(reading);
}
