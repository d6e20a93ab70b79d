/** Implements FLUSHDB, FLUSHALL and SWAPDB, and replicates their state to all nodes (README.md). */

import type { Counters } from '../../counters.js';
import type { Failure } from '../../failure.js';
import type { PeerSet } from '../../membership/peers.js';
import type { Store, StoreError } from '../../ports/store.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import { DB_COUNT } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { DurableRow } from '../../storage/disk/durable-row.js';
import type { Replica } from '../../storage/replica/replica.js';
import { COUNTERS_PER_MS, type HybridClock } from '../../versioning/hybrid-clock.js';
import type { Peer } from '../../wire/peer.js';
import { QUERY_KIND, type QueryResponder } from '../../wire/queries.js';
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
import { AHEAD_MS, RETRY_MS } from './limits.js';

export interface DatabasesDependencies {
  readonly world: World;
  readonly store: Store;
  readonly peers: PeerSet;
  readonly replica: Pick<Replica, 'flushUpTo'>;
  readonly hybridClock: HybridClock;
  readonly counters: Counters;
  readonly self: NodeId;
}

/** A database with flushed rows that are still in this node's store. */
export interface Unswept {
  readonly db: number;
  /** The watermark. */
  readonly upTo: number;
}

type SyncResult = DatabaseResponse | 'unreachable' | 'refused';

export class Databases {
  /** A checksum of the state, equal on nodes that are in sync. */
  stamp = 0;
  /** Equals `stamp` once the current state is on disk; undefined until then. */
  storedStamp: number | undefined;
  readonly #deps: DatabasesDependencies;
  readonly #row: DurableRow<StoredDatabases>;
  #state: DatabaseState;
  /** The latest state on disk. */
  #stored: DatabaseState;
  #swept: readonly number[];
  #retry: Timer | undefined;
  #onFlushed: () => void = () => undefined;
  #changed: () => void = () => undefined;
  #stopped = false;

  /** `loaded` is the state read from this node's store. Its flushes take effect immediately. */
  constructor(deps: DatabasesDependencies, loaded: StoredDatabases) {
    this.#deps = deps;
    this.#state = loaded.state;
    this.#stored = loaded.state;
    this.#swept = loaded.swept;
    this.#row = new DurableRow(
      deps.store,
      DATABASE_ROW,
      () => ({ state: this.#state, swept: this.#swept }),
      (now) => this.#onStored(now.state),
    );
    this.#apply(loaded.state);
  }

  /** HOT PATH. Maps a client-visible database number to its stored database. */
  stored(number: number): number {
    return this.#state.order.stored[number] ?? number;
  }

  /** Changes with every `SWAPDB`. 0: there was none. */
  get swapStamp(): number {
    return this.#state.order.stamp;
  }

  /** The counter up to which a stored database was flushed. 0: never. */
  flushedUpTo(db: number): number {
    return watermarkOf(this.#state, db);
  }

  /** Calls `callback` when a flush is on disk here, so that its rows may be swept. */
  onFlushed(callback: () => void): void {
    this.#onFlushed = callback;
  }

  /** Calls `callback` when databases have been flushed or swapped here. */
  onChange(callback: () => void): void {
    this.#changed = callback;
  }

  /** The databases that still have to be swept here, and whose flush is on disk. */
  unswept(): Unswept[] {
    return this.#stored.watermarks.flatMap((upTo, db) => (upTo > (this.#swept[db] ?? 0) ? [{ db, upTo }] : []));
  }

  /** Records that all rows up to these watermarks have been removed from the store. */
  async markSwept(databases: readonly Unswept[]): Promise<void> {
    this.#swept = this.#swept.map((before, db) => databases.find((each) => each.db === db)?.upTo ?? before);
    await this.#save();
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
    this.#adopt(flushed(this.#state, dbs, upTo));
    counters.flushes++;
    return (await this.#pushToAll()) ?? upTo;
  }

  /** Swaps the databases that clients mean by the numbers `a` and `b`. Resolves as `flush` does. */
  async swap(a: number, b: number): Promise<Failure | undefined> {
    await this.#pullFromAll();
    const { counters, hybridClock, self } = this.#deps;
    this.#adopt(swapped(this.#state, a, b, hybridClock.next(), self));
    counters.database_swaps++;
    return this.#pushToAll();
  }

  /**
   * Exchanges state with a peer. Must be the first request on each new link, so that both nodes know of all flushes
   * before any data is returned.
   */
  greet(peer: Peer): void {
    this.#sync(peer, IMMEDIATELY, () => undefined);
  }

  /** Serves `QUERY_KIND.databases`. */
  readonly answer: QueryResponder = (from, body, answer) => {
    const request = decodeDatabaseRequest(body);
    if (request === undefined) {
      answer(Buffer.alloc(0));
      return;
    }
    this.#merge(request.state, from);
    if (request.when === IMMEDIATELY || this.#stored === this.#state) {
      answer(this.#response(ACCEPTED));
    } else {
      void this.#save().then((error) => answer(this.#response(error === undefined ? ACCEPTED : NOT_STORED)));
    }
  };

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#retry?.stop();
    await this.#row.idle();
  }

  #response(verdict: number): Buffer {
    return encodeResponse({ verdict, counter: this.#deps.hybridClock.last, state: this.#state });
  }

  /** Merges the state and the hybrid clock of every reachable peer. */
  async #pullFromAll(): Promise<void> {
    for (const [, result] of await this.#syncAll(IMMEDIATELY)) {
      if (typeof result !== 'string') this.#deps.hybridClock.observe(result.counter);
    }
  }

  /** Stores this node's state on its own disk and at all reachable peers. */
  async #pushToAll(): Promise<Failure | undefined> {
    const [error, result] = await Promise.all([this.#save(), this.#syncAll(ONCE_STORED)]);
    if (error !== undefined) return { code: 'StoreFailed', reason: error.message };
    for (const [peer, each] of result) {
      if (each === 'unreachable' || (typeof each !== 'string' && each.verdict === ACCEPTED)) continue;
      const reason = `${nameOf(peer)} has not stored the change yet: ${reasonOf(each)}`;
      return { code: 'OutcomeUnknown', reason };
    }
    return undefined;
  }

  #syncAll(when: number): Promise<[Peer, SyncResult][]> {
    const pending: Promise<[Peer, SyncResult]>[] = [];
    for (const peer of this.#deps.peers.values()) {
      if (!peer.reachable()) continue;
      pending.push(new Promise((resolve) => this.#sync(peer, when, (result) => resolve([peer, result]))));
    }
    return Promise.all(pending);
  }

  /**
   * Exchanges state with a peer, retrying timeouts while it is reachable. Uses callbacks rather than promises, so that
   * the peer's state is applied before its next response is read.
   */
  #sync(peer: Peer, when: number, done: (result: SyncResult) => void): void {
    const request = Buffer.concat([
      Buffer.of(QUERY_KIND.databases),
      encodeDatabaseRequest({ when, state: this.#state }),
    ]);
    peer.query(
      {
        forwardReplied: (_peer, body) => {
          const answer = decodeResponse(body);
          if (answer !== undefined) this.#merge(answer.state, peer.id);
          done(answer ?? 'refused');
        },
        failed: (_peer, reason) => {
          if (reason === 'timeout' && peer.reachable() && !this.#stopped) this.#sync(peer, when, done);
          else done(reason === 'refused' ? 'refused' : 'unreachable');
        },
      },
      request,
    );
  }

  /** Merges a peer's state, and forwards any change to the other peers. */
  #merge(state: DatabaseState, source: NodeId): void {
    const joined = joinStates(this.#state, state);
    if (joined === this.#state) return;
    this.#adopt(joined);
    void this.#save();
    // The source may not reach all of this node's peers.
    for (const peer of this.#deps.peers.values()) {
      if (peer.id !== source && peer.reachable()) this.#sync(peer, IMMEDIATELY, () => undefined);
    }
  }

  #adopt(state: DatabaseState): void {
    const before = this.#state;
    this.#state = state;
    this.#apply(state);
    const dbs = state.watermarks.flatMap((upTo, db) => (upTo > watermarkOf(before, db) ? [db] : []));
    if (state.order !== before.order) {
      this.#deps.world.log.info({ order: movedIn(state.order.stored) }, 'databases were swapped');
    }
    if (dbs.length > 0 || state.order !== before.order) this.#changed();
    if (dbs.length > 0)
      this.#deps.world.log.info({ dbs: dbs.length === DB_COUNT ? 'all' : dbs.join(' ') }, 'databases were flushed');
  }

  /** Advances the clock before applying the watermarks, so that every new dot is above them. */
  #apply(state: DatabaseState): void {
    const { hybridClock, replica } = this.#deps;
    this.stamp = stampOf(state);
    this.storedStamp = state === this.#stored ? this.stamp : undefined;
    hybridClock.observe(highestStamp(state));
    for (const [db, upTo] of state.watermarks.entries()) if (upTo > 0) replica.flushUpTo(db, upTo);
  }

  async #save(): Promise<StoreError | undefined> {
    const error = await this.#row.save();
    if (error !== undefined) {
      this.#deps.world.log.error(
        { reason: error.message },
        'the flush and swap state of the databases could not be stored',
      );
      this.#retryLater();
    }
    return error;
  }

  #onStored(state: DatabaseState): void {
    const before = this.#stored;
    this.#stored = state;
    if (state === this.#state) this.storedStamp = this.stamp;
    if (state.watermarks !== before.watermarks) this.#onFlushed();
  }

  #retryLater(): void {
    if (this.#retry !== undefined || this.#stopped) return;
    this.#retry = this.#deps.world.timers.after(RETRY_MS, () => {
      this.#retry = undefined;
      if (this.#stored !== this.#state) void this.#save();
    });
  }
}

function nameOf({ address }: Peer): string {
  return `${address.host}:${address.port}`;
}

function reasonOf(result: Exclude<SyncResult, 'unreachable'>): string {
  return typeof result === 'string' ? 'it is overloaded' : 'its store failed';
}

/** The databases that were swapped: `3:5` means that number 3 is the stored database 5. */
function movedIn(stored: readonly number[]): string {
  return stored.flatMap((db, number) => (db === number ? [] : [`${number}:${db}`])).join(' ');
}
