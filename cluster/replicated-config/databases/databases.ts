/** Implements FLUSHDB, FLUSHALL and SWAPDB, and replicates their state to all nodes (../README.md). */
import type { Counters } from '../../counters.js';
import type { Failure } from '../../failure.js';
import { sleep } from '../../ports/timers.js';
import { DB_COUNT } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { Replica } from '../../storage/replica/replica.js';
import { COUNTERS_PER_MS, type HybridClock } from '../../versioning/hybrid-clock.js';
import type { Peer } from '../../wire/peer.js';
import { QUERY_KIND, type QueryResponder } from '../../wire/queries.js';
import { type QueryResult, ReplicatedState, type ReplicationDependencies } from '../replicated-state.js';
import {
  ACCEPTED,
  type DatabaseResponse,
  decodeDatabaseRequest,
  decodeResponse,
  encodeDatabaseRequest,
  encodeResponse,
  IMMEDIATELY,
  NOT_STORED,
  ONCE_STORED,
  type StoredDatabases,
} from './database-message.js';
import { DATABASE_ROW } from './database-row.js';
import {
  type DatabaseState,
  flushed,
  highestStamp,
  joinStates,
  stampOf,
  swapped,
  watermarkOf,
} from './database-state.js';
import { AHEAD_MS } from './limits.js';

export interface DatabasesDependencies extends ReplicationDependencies {
  readonly replica: Pick<Replica, 'flushUpTo'>;
  readonly hybridClock: HybridClock;
  readonly counters: Counters;
  readonly self: NodeId;
  /** How long a node that is cut off can still answer reads under a lease. */
  readonly leaseMs: number;
}

/** A database with flushed rows that are still in this node's store. */
export interface Unswept {
  readonly db: number;
  /** Writes with a counter up to this value were flushed. */
  readonly upTo: number;
}

export class Databases {
  /** A checksum of the state, equal on nodes that are in sync. */
  stamp = 0;
  /** Whether another node has sent its state, as each member does first on a new link. */
  wasGreeted = false;
  readonly #deps: DatabasesDependencies;
  readonly #state: ReplicatedState<DatabaseState>;
  #swept: readonly number[];
  #unswept: { readonly watermarks: readonly number[]; readonly databases: readonly Unswept[] } | undefined;
  #onFlushed: () => void = () => undefined;
  readonly #changeListeners: (() => void)[] = [];

  /** `loaded` is the state read from this node's store. Its flushes take effect immediately. */
  constructor(deps: DatabasesDependencies, loaded: StoredDatabases) {
    this.#deps = deps;
    this.#swept = loaded.swept;
    this.#state = new ReplicatedState(deps, loaded.state, {
      name: 'flush and swap state of the databases',
      queryKind: QUERY_KIND.databases,
      row: { key: DATABASE_ROW.key, encode: (state) => DATABASE_ROW.encode({ state, swept: this.#swept }) },
      join: joinStates,
      syncWith: (peer) => void this.#sync(peer, IMMEDIATELY),
      onMerged: (before) => {
        this.#onChanged(before);
        void this.#state.save();
      },
      onStored: (before) => {
        if (this.#state.stored.watermarks !== before.watermarks) this.#onFlushed();
      },
    });
    this.#apply(loaded.state);
  }

  get current(): DatabaseState {
    return this.#state.current;
  }

  /** Merges another site's state. Resolves once all reachable nodes have it on disk. */
  async adopt(state: DatabaseState): Promise<Failure | undefined> {
    const joined = joinStates(this.current, state);
    return joined === this.#state.stored ? undefined : this.#commit(joined);
  }

  /** Equals `stamp` once the current state is on disk; undefined until then. */
  get storedStamp(): number | undefined {
    return this.#state.stored === this.#state.current ? this.stamp : undefined;
  }

  /** HOT PATH. Maps a client-visible database number to its stored database. */
  stored(number: number): number {
    return this.#state.current.order.stored[number] ?? number;
  }

  /** The mapping that `stored` applies. `SWAPDB` replaces the array instead of changing it. */
  get storedNumbers(): readonly number[] {
    return this.#state.current.order.stored;
  }

  /** The timestamp of the latest `SWAPDB`, or 0 if there has been none. */
  get swapStamp(): number {
    return this.#state.current.order.stamp;
  }

  /** The counter up to which a stored database was flushed. 0: never. */
  flushedUpTo(db: number): number {
    return watermarkOf(this.#state.current, db);
  }

  /** Calls `callback` when a flush is on disk here, so that its rows may be swept. */
  onFlushed(callback: () => void): void {
    this.#onFlushed = callback;
  }

  /** Calls `callback` when databases have been flushed or swapped here. */
  onChange(callback: () => void): void {
    this.#changeListeners.push(callback);
  }

  /** The databases that still have to be swept here, and whose flush is on disk. It is polled, and so cached. */
  unswept(): readonly Unswept[] {
    const { watermarks } = this.#state.stored;
    if (this.#unswept?.watermarks !== watermarks) {
      const databases = watermarks.flatMap((upTo, db) => (upTo > (this.#swept[db] ?? 0) ? [{ db, upTo }] : []));
      this.#unswept = { watermarks, databases };
    }
    return this.#unswept.databases;
  }

  /** Records that all rows up to these watermarks have been removed from the store. */
  async markSwept(databases: readonly Unswept[]): Promise<void> {
    this.#swept = this.#swept.map((before, db) => databases.find((each) => each.db === db)?.upTo ?? before);
    this.#unswept = undefined;
    await this.#state.save({ evenIfUnchanged: true });
  }

  /**
   * Empties these stored databases on all nodes that can be reached, and on the others when they are back. Resolves
   * with the watermark once all reachable nodes have it on disk. The number of keys makes no difference.
   */
  async flush(dbs: readonly number[]): Promise<Failure | number> {
    await this.#pullFromAll();
    const { counters, hybridClock } = this.#deps;
    hybridClock.observe(hybridClock.nowUs() + AHEAD_MS * COUNTERS_PER_MS);
    const upTo = hybridClock.next();
    counters.flushes++;
    return (await this.#commit(flushed(this.#state.current, dbs, upTo))) ?? upTo;
  }

  /**
   * Swaps the databases with the client-visible numbers `a` and `b`. Resolves once all reachable nodes have the change
   * on disk.
   */
  async swap(a: number, b: number): Promise<Failure | undefined> {
    await this.#pullFromAll();
    const { counters, hybridClock, self } = this.#deps;
    counters.database_swaps++;
    return this.#commit(swapped(this.#state.current, a, b, hybridClock.next(), self));
  }

  /**
   * Exchanges state with a peer. Must be the first request on each new link, so that both nodes know of all flushes
   * before any data is returned.
   */
  greet(peer: Peer): void {
    void this.#sync(peer, IMMEDIATELY);
  }

  /** Serves `QUERY_KIND.databases`. */
  readonly answer: QueryResponder = (from, body, answer) => {
    const request = decodeDatabaseRequest(body);
    if (request === undefined) {
      answer(Buffer.alloc(0));
      return;
    }
    this.wasGreeted = true;
    this.#state.merge(request.state, from);
    if (request.when === IMMEDIATELY || this.#state.stored === this.#state.current) {
      answer(this.#response(ACCEPTED));
    } else {
      void this.#state.save().then((error) => answer(this.#response(error === undefined ? ACCEPTED : NOT_STORED)));
    }
  };

  stop(): Promise<void> {
    return this.#state.stop();
  }

  #response(verdict: number): Buffer {
    return encodeResponse({ verdict, counter: this.#deps.hybridClock.last, state: this.#state.current });
  }

  /** Merges the state and the hybrid clock of every linked peer. */
  async #pullFromAll(): Promise<void> {
    const pending = this.#state.linkedPeers().map((peer) => this.#sync(peer, IMMEDIATELY));
    for (const result of await Promise.all(pending)) {
      if (typeof result !== 'string') this.#deps.hybridClock.observe(result.counter);
    }
  }

  /** Applies a local change, and stores it here and on all reachable peers. */
  async #commit(state: DatabaseState): Promise<Failure | undefined> {
    const { leaseMs, peers, world } = this.#deps;
    const before = this.#state.current;
    this.#state.current = state;
    this.#onChanged(before);
    const uninformed = new Set(peers.values());
    const failure = await this.#state.broadcast(async (peer) => {
      const result = await this.#sync(peer, ONCE_STORED);
      if (typeof result === 'string') return result;
      uninformed.delete(peer);
      return result.verdict === ACCEPTED;
    });
    // The change writes no row, so no replica recalls a lease.
    if (failure === undefined && uninformed.size > 0 && leaseMs > 0) await sleep(world.timers, leaseMs);
    return failure;
  }

  /** Exchanges state with a peer. The peer's flushes take effect before its next response is read. */
  #sync(peer: Peer, when: number): Promise<QueryResult<DatabaseResponse>> {
    const request = (): Buffer => encodeDatabaseRequest({ when, state: this.#state.current });
    return this.#state.query(peer, request, (body) => {
      const response = decodeResponse(body);
      if (response !== undefined) this.#state.merge(response.state, peer.id);
      return response ?? 'refused';
    });
  }

  #onChanged(before: DatabaseState): void {
    const state = this.#state.current;
    this.#apply(state);
    const dbs = state.watermarks.flatMap((upTo, db) => (upTo > watermarkOf(before, db) ? [db] : []));
    if (state.order !== before.order) {
      this.#deps.world.log.info({ order: movedIn(state.order.stored) }, 'databases were swapped');
    }
    if (dbs.length > 0 || state.order !== before.order) for (const listener of this.#changeListeners) listener();
    if (dbs.length > 0)
      this.#deps.world.log.info({ dbs: dbs.length === DB_COUNT ? 'all' : dbs.join(' ') }, 'databases were flushed');
  }

  /** Advances the clock before applying the watermarks, so that every new dot is above them. */
  #apply(state: DatabaseState): void {
    const { hybridClock, replica } = this.#deps;
    this.stamp = stampOf(state);
    hybridClock.observe(highestStamp(state));
    for (const [db, upTo] of state.watermarks.entries()) if (upTo > 0) replica.flushUpTo(db, upTo);
  }
}

/** The databases that were swapped: `3:5` means that number 3 is the stored database 5. */
function movedIn(stored: readonly number[]): string {
  return stored.flatMap((db, number) => (db === number ? [] : [`${number}:${db}`])).join(' ');
}
