/**
 * HOT PATH. One client's plain writes (`put-route.ts`). A write holds its key until it has a reply, unless this node
 * orders it as the key's leader, through which all later requests pass. Of the overwrites that queue behind one
 * another, only the last is written.
 */

import type { ClientPut, Keys, PutsDone, WriteDone } from '../executor/keys.js';
import { type Failure, isTransient } from '../failure.js';
import { isPrimary } from '../quorum/key-placement.js';
import { putLocally } from '../quorum/local-put.js';
import { afterAll, mayHaveWritten, moreInformative } from '../quorum/outcome.js';
import { formOneWrite, replicate, replicateLoaded, replicateSeparately } from '../quorum/replicate.js';
import type { Policy, ReplicateDone, RowPut } from '../quorum/row-put.js';
import type { Address } from '../ring/address.js';
import { isPlainContext, plainSet } from '../updates/set.js';
import type { ObjectBytes, Written } from '../versioning/codec.js';
import type { VersionVector } from '../versioning/object.js';
import { ClientOrder, orderingKey } from './client-order.js';
import type { RoutingDependencies } from './dependencies.js';
import { ForwardOperation } from './forward.js';
import type { ForwardedReply } from './forward-message.js';
import type { Transport } from './leader-request.js';
import { COUNTED_LOCK_WAIT_MS_MAX } from './limits.js';
import { PutRequest } from './put-request.js';
import { isCoordinatedByLeader, putRouteOf } from './put-route.js';

type Writer = (failure: Failure | undefined, object: ObjectBytes | undefined) => void;

class QueuedPut implements ClientPut {
  readonly writers: Writer[] = [];
  isLoaded = false;
  /** Why the leader has not written it. */
  failure: Failure | undefined;

  constructor(
    readonly address: Address,
    readonly context: VersionVector | undefined,
    public written: Written,
  ) {}

  add<T>(state: T, done: WriteDone<T>): this {
    this.writers.push((failure, object) => done(state, failure, object));
    return this;
  }
}

export class ClientPuts {
  readonly #routing: RoutingDependencies;
  #within: ClientPuts | undefined;
  readonly #policy: Policy = {
    reusesMemory: true,
    onStoreFailure: (rows, storeFailure, done) => this.#putElsewhere(rows, storeFailure, done),
  };

  constructor(
    private readonly transport: Transport,
    private readonly order: ClientOrder,
  ) {
    this.#routing = transport.node;
  }

  /** For writes whose keys are held already, and which would otherwise wait for themselves. */
  get #held(): ClientPuts {
    this.#within ??= new ClientPuts(this.transport, new ClientOrder());
    return this.#within;
  }

  /** See `Keys.put`. */
  put<T>(address: Address, context: VersionVector | undefined, written: Written, state: T, done: WriteDone<T>): void {
    if (this.order.isUnused(address) && this.#tryPutNow(address, context, written, state, done)) return;
    const last = this.order.lastQueuedOn(address);
    if (last instanceof QueuedPut && last.context === undefined && context === undefined)
      last.add(state, done).written = written;
    else this.#run(new QueuedPut(address, context, written).add(state, done));
  }

  /** See `Keys.putMany`. If the rows must be ordered and cannot be one quorum write, `session` runs a transaction. */
  putMany(rows: readonly ClientPut[], session: Pick<Keys, 'transact'>, done: PutsDone): void {
    const routing = this.#routing;
    const { quorum } = routing;
    const routes = rows.map(({ address }) => putRouteOf(routing, address));
    const isOrdered = routes.some((route) => route !== 'unordered');
    if (isOrdered) quorum.leaders.noteJob(rows[0].address, false);
    if (!routes.includes('leader') && this.#tryPutManyNow(rows, isOrdered, routes.includes('unordered'), done)) return;
    if (isOrdered) this.#putInTransaction(rows, session, done);
    else void this.#putUnordered(rows, done);
  }

  /**
   * The rows count as in flight from the start, or a burst would be admitted whole. A long wait for a lock does not
   * count, because it would hold back the writes of all other clients.
   */
  #putInTransaction(rows: readonly ClientPut[], session: Pick<Keys, 'transact'>, done: PutsDone): void {
    const { world, writes } = this.#routing.quorum;
    let isCounted = false;
    const count = (isInFlight: boolean): void => {
      if (isInFlight === isCounted) return;
      isCounted = isInFlight;
      for (const { written } of rows) writes[isInFlight ? 'begin' : 'end'](written.value.length);
    };
    const longWait = world.timers.after(COUNTED_LOCK_WAIT_MS_MAX, () => count(false));
    let refusal: Failure | undefined;
    count(true);
    session.transact(
      rows.map(({ address }) => ({ address, reads: false })),
      (tx, end) => {
        const rollback = tx.savepoint();
        longWait.stop();
        count(true);
        tx.putMany(rows, (failure) => {
          refusal = failure;
          if (failure !== undefined) rollback?.();
          end();
        });
      },
      (failure) => {
        longWait.stop();
        count(false);
        done(failure ?? refusal);
      },
    );
  }

  /** The usual case of `#run`, without its allocations. */
  #tryPutNow<T>(
    address: Address,
    context: VersionVector | undefined,
    written: Written,
    state: T,
    done: WriteDone<T>,
  ): boolean {
    const { quorum, table } = this.#routing;
    const keyspace = quorum.keyspaces.ofRow(address);
    const placement = quorum.routes.placement(address.partition, keyspace.n);
    if (!placement.isPrimary || (!table.isEmpty && table.isLocked(address.name))) return false;
    if (placement.targets.length > 1) {
      if (!isOverwrite(context, written) || putRouteOf(this.#routing, address, keyspace, placement) !== 'here')
        return false;
      if (quorum.replica.peek(address) === undefined) return false;
      quorum.leaders.noteJob(address, false);
    }
    const isAlone = placement.n === 1 && context === undefined;
    const record = isAlone ? putLocally(quorum, placement, keyspace, address, written) : undefined;
    if (record === undefined) this.#coordinate({ address, context, written: [written] }, this.#policy, state, done);
    else done(state, undefined, record);
    return true;
  }

  #run(put: QueuedPut): void {
    const { quorum, table } = this.#routing;
    const retry = (): void => this.#run(put);
    if (this.order.queues(put, retry)) return;
    const { address, context, written } = put;
    const mayUseLeader = put.failure === undefined && isPlainContext(context) && isString(written);
    const route = mayUseLeader && context === undefined ? putRouteOf(this.#routing, address) : 'unordered';
    if (route === 'leader' || (mayUseLeader && route === 'unordered' && isCoordinatedByLeader(this.#routing, address)))
      this.#sendToLeader(put);
    else if (route === 'here' && !put.isLoaded && quorum.replica.peek(address) === undefined) this.#load(put);
    else if (this.order.waitsForLock(table, address, retry)) return;
    else if (isPrimary(quorum, address)) this.#coordinateQueued(put, route === 'here');
    else this.#forward(put, (failure, object) => endPut(put, failure, object));
  }

  /** The route is chosen again afterwards, because the key may have a lock or another leader by then. */
  #load(put: QueuedPut): void {
    const { replica, writes } = this.#routing.quorum;
    const [held, bytes] = [orderingKey(put.address), put.written.value.length];
    put.isLoaded = true;
    writes.begin(bytes);
    this.order.holdWith(held, () => this.#run(put));
    const loaded = (): void => {
      this.order.release(held);
      writes.end(bytes);
    };
    replica.load(put.address, { loaded });
  }

  /** If a fault has kept the leader from writing, any coordinator may: a plain write needs only W nodes. */
  #sendToLeader(put: QueuedPut): void {
    const { address, context, written } = put;
    const held = orderingKey(address);
    this.order.hold(held);
    new PutRequest(this.transport, address, plainSet(this.#forwardable(written), context), ({ failure, object }) => {
      if (failure === undefined || !isFault(failure) || mayHaveWritten(failure)) endPut(put, failure, object);
      else {
        put.failure = failure;
        this.order.holdWith(held, () => this.#run(put));
      }
      this.order.release(held);
    }).start();
  }

  #coordinate<T>(row: RowPut, policy: Policy, state: T, done: WriteDone<T>): void {
    const { quorum } = this.#routing;
    quorum.paths['plain put']++;
    replicate(quorum, [row], policy, (failure, objects) => done(state, failure, objects[0]));
  }

  /** `isOrdered` is false if the write bypasses the key's leader. */
  #coordinateQueued(put: QueuedPut, isOrdered: boolean): void {
    const { address, context, written } = put;
    const row = { address, context, written: [written] };
    if (isOrdered) {
      this.#coordinate(row, this.#policy, put, endPut);
      return;
    }
    this.order.hold(orderingKey(address));
    this.#coordinate(row, this.#held.#policy, put, (_put, failure, object) => {
      endPut(put, failure, object);
      this.order.release(orderingKey(address));
    });
  }

  /** `storeFailure` is set if this node would have coordinated but its store failed. */
  #forward({ address, context, written }: ClientPut, done: Writer, storeFailure?: Failure): void {
    const held = orderingKey(address);
    const request = {
      kind: 'put',
      address,
      context,
      written: this.#forwardable(written),
      acceptedAt: this.#routing.quorum.hybridClock.next(),
    } as const;
    this.order.hold(held);
    const end = ({ failure, object }: ForwardedReply): void => {
      done(failure, object);
      this.order.release(held);
    };
    const operation = new ForwardOperation(this.#routing, request, (reply) => {
      const { failure } = reply;
      if (failure === undefined || !operation.mustRetryAtLeader) end(reply);
      else
        new PutRequest(this.transport, address, plainSet(request.written, context), end).startAfter(
          failure,
          request.acceptedAt,
        );
    });
    if (storeFailure === undefined) operation.start();
    else operation.startElsewhere(storeFailure);
  }

  #forwardable(written: Written): Written {
    const isUnderstood = written.ttlMs === undefined || this.#routing.features.has('relativeTtls');
    return isUnderstood ? written : { ...written, ttlMs: undefined };
  }

  #tryPutManyNow(rows: readonly ClientPut[], isAtomic: boolean, bypasses: boolean, done: PutsDone): boolean {
    const { quorum } = this.#routing;
    const local = this.#localRows(rows);
    if (local.length < rows.length || !rows.every(({ address }) => this.order.isUnused(address))) return false;
    if (isAtomic && !formOneWrite(quorum, local)) return false;
    for (const { address } of rows) quorum.replica.prefetcher.expectRow(address);
    quorum.replica.prefetcher.fetch();
    if (!bypasses) return replicateLoaded(quorum, local, this.#policy, done);
    const held = new Set(rows.map(({ address }) => orderingKey(address)));
    const release = (): void => {
      for (const key of held) this.order.release(key);
    };
    for (const key of held) this.order.hold(key);
    const isStarted = replicateLoaded(quorum, local, this.#held.#policy, (failure) => {
      done(failure);
      release();
    });
    if (!isStarted) release();
    return isStarted;
  }

  /**
   * The rows that this node can write together. If any key is locked there are none, so each waits only for its own
   * lock.
   */
  #localRows(rows: readonly ClientPut[]): RowPut[] {
    const { quorum, table } = this.#routing;
    if (!table.isEmpty && rows.some(({ address }) => table.isLocked(address.name))) return [];
    return rows
      .filter(({ address }) => isPrimary(quorum, address))
      .map(({ address, context, written }) => ({ address, context, written: [written] }));
  }

  async #putUnordered(rows: readonly ClientPut[], done: PutsDone): Promise<void> {
    const held = new Set(rows.map(({ address }) => orderingKey(address)));
    await this.order.holdAll([...held]);
    const together = this.#localRows(rows);
    const ours = new Set(together.map(({ address }) => address));
    const separate = rows.filter(({ address }) => !ours.has(address));
    const ended = afterAll(separate.length + (together.length > 0 ? 1 : 0), (failure) => {
      done(failure);
      for (const key of held) this.order.release(key);
    });
    const within = this.#held;
    for (const { address, context, written } of separate) {
      within.put(address, context, written, undefined, (_state, failure) => ended(failure));
    }
    if (together.length > 0) replicate(this.#routing.quorum, together, within.#policy, ended);
  }

  /**
   * Handles a local store failure that wrote nothing. Retries each row separately, then forwards it to another
   * coordinator, preserving per-key order.
   */
  #putElsewhere(rows: readonly RowPut[], storeFailure: Failure, done: ReplicateDone): void {
    if (rows.length > 1) {
      replicateSeparately(this.#routing.quorum, rows, this.#policy, done);
      return;
    }
    const { address, context, written } = rows[0];
    if (this.order.waits(orderingKey(address), () => this.#putElsewhere(rows, storeFailure, done))) return;
    const ended: Writer = (failure, object) => done(failure, object ? [object] : []);
    this.#forward({ address, context, written: written[0] }, ended, storeFailure);
  }
}

/** A write with a context replaces only what its client has seen, in whatever order it arrives. */
function isOverwrite(context: VersionVector | undefined, written: Written): boolean {
  return context === undefined && isString(written);
}

function isString({ tombstone, kind }: Written): boolean {
  return !tombstone && kind === undefined;
}

function isFault(failure: Failure): boolean {
  return failure.code === 'LeaderGone' || !(isTransient(failure) || failure.code === 'Refused');
}

function endPut(put: QueuedPut, failure: Failure | undefined, object: ObjectBytes | undefined): void {
  const reported = failure && moreInformative(failure, put.failure ?? failure);
  for (const writer of put.writers) writer(reported, object);
}
