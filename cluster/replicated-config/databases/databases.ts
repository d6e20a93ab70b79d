/**
 * FLUSHDB, FLUSHALL and SWAPDB (README.md): what this node knows of the databases, and how all nodes learn the same.
 */

import type { Counters } from '../../counters.js';
import type { Failure } from '../../failure.js';
import type { PeerSet } from '../../membership/peers.js';
import type { Store, StoreError } from '../../ports/store.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import { DB_COUNT } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import { KeptRow } from '../../storage/disk/kept-row.js';
import type { Replica } from '../../storage/replica/replica.js';
import { COUNTERS_PER_MS, type HybridClock } from '../../versioning/hybrid-clock.js';
import type { Peer } from '../../wire/peer.js';
import { type AnswerQuery, QUERY_KIND } from '../../wire/queries.js';
import {
  AT_ONCE,
  type DatabaseAnswer,
  decodeAnswer,
  decodeQuestion,
  encodeAnswer,
  encodeQuestion,
  type KeptDatabases,
  NOT_STORED,
  ONCE_STORED,
  TAKEN,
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

export interface DatabasesParts {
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

/** The result of telling a peer. */
type Told = DatabaseAnswer | 'unreachable' | 'refused';

export class Databases {
  /** Nodes that know the same have the same stamp. */
  stamp = 0;
  /** The same, if that is on the disk; else undefined. */
  storedStamp: number | undefined;
  readonly #parts: DatabasesParts;
  readonly #row: KeptRow<KeptDatabases>;
  #state: DatabaseState;
  /** The latest state on disk. */
  #stored: DatabaseState;
  #swept: readonly number[];
  #retry: Timer | undefined;
  #flushedHere: () => void = () => undefined;
  #changed: () => void = () => undefined;
  #stopped = false;

  /** `kept`: what the store of this node had. Its flushes are valid from now on. */
  constructor(parts: DatabasesParts, kept: KeptDatabases) {
    this.#parts = parts;
    this.#state = kept.state;
    this.#stored = kept.state;
    this.#swept = kept.swept;
    this.#row = new KeptRow(
      parts.store,
      DATABASE_ROW,
      () => ({ state: this.#state, swept: this.#swept }),
      (now) => this.#keptOnDisk(now.state),
    );
    this.#apply(kept.state);
  }

  /** HOT PATH. The stored database that clients mean by `number` now. */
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
    this.#flushedHere = callback;
  }

  /** Calls `callback` when databases have been flushed or swapped here. */
  onChange(callback: () => void): void {
    this.#changed = callback;
  }

  /** The databases that still have to be swept here, and whose flush is on disk. */
  unswept(): Unswept[] {
    return this.#stored.watermarks.flatMap((upTo, db) => (upTo > (this.#swept[db] ?? 0) ? [{ db, upTo }] : []));
  }

  /** The store has nothing left that was written up to these watermarks. */
  async sweptAll(databases: readonly Unswept[]): Promise<void> {
    this.#swept = this.#swept.map((before, db) => databases.find((each) => each.db === db)?.upTo ?? before);
    await this.#save();
  }

  /**
   * Empties these stored databases on all nodes that can be reached, and on the others when they are back. Resolves
   * with the watermark once all reachable nodes have it on disk. The number of keys makes no difference.
   */
  async flush(dbs: readonly number[]): Promise<Failure | number> {
    await this.#hearAll();
    const { counters, hybridClock } = this.#parts;
    hybridClock.observe(hybridClock.nowUs() + AHEAD_MS * COUNTERS_PER_MS);
    const upTo = hybridClock.next();
    this.#adopt(flushed(this.#state, dbs, upTo));
    counters.flushes++;
    return (await this.#tellAll()) ?? upTo;
  }

  /** Swaps the databases that clients mean by the numbers `a` and `b`. Resolves as `flush` does. */
  async swap(a: number, b: number): Promise<Failure | undefined> {
    await this.#hearAll();
    const { counters, hybridClock, self } = this.#parts;
    this.#adopt(swapped(this.#state, a, b, hybridClock.next(), self));
    counters.database_swaps++;
    return this.#tellAll();
  }

  /**
   * Must be called first on each new link. What this node knows is then sent before anything else, so the peer answers
   * nothing that was flushed. And what the peer knows arrives before its other answers.
   */
  greet(peer: Peer): void {
    this.#ask(peer, AT_ONCE, () => undefined);
  }

  /** Answers `QUERY_KIND.databases`. */
  readonly answer: AnswerQuery = (from, body, answer) => {
    const question = decodeQuestion(body);
    if (question === undefined) {
      answer(Buffer.alloc(0));
      return;
    }
    this.#take(question.state, from);
    if (question.when === AT_ONCE || this.#stored === this.#state) {
      answer(this.#answer(TAKEN));
    } else {
      void this.#save().then((error) => answer(this.#answer(error === undefined ? TAKEN : NOT_STORED)));
    }
  };

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#retry?.stop();
    await this.#row.idle();
  }

  #answer(verdict: number): Buffer {
    return encodeAnswer({ verdict, counter: this.#parts.hybridClock.last, state: this.#state });
  }

  /** Asks all reachable peers what they know and how far their clocks are. */
  async #hearAll(): Promise<void> {
    for (const [, told] of await this.#askAll(AT_ONCE)) {
      if (typeof told !== 'string') this.#parts.hybridClock.observe(told.counter);
    }
  }

  /** Stores this node's state on its own disk and at all reachable peers. */
  async #tellAll(): Promise<Failure | undefined> {
    const [error, told] = await Promise.all([this.#save(), this.#askAll(ONCE_STORED)]);
    if (error !== undefined) return { code: 'StoreFailed', reason: error.message };
    for (const [peer, each] of told) {
      if (each === 'unreachable' || (typeof each !== 'string' && each.verdict === TAKEN)) continue;
      const reason = `${nameOf(peer)} has yet to take it: ${reasonOf(each)}`;
      return { code: 'OutcomeUnknown', reason };
    }
    return undefined;
  }

  #askAll(when: number): Promise<[Peer, Told][]> {
    const asked: Promise<[Peer, Told]>[] = [];
    for (const peer of this.#parts.peers.values()) {
      if (!peer.reachable()) continue;
      asked.push(new Promise((resolve) => this.#ask(peer, when, (told) => resolve([peer, told]))));
    }
    return Promise.all(asked);
  }

  /**
   * Tells the peer this node's state, and takes the peer's. Repeats this while the peer can be reached and has not
   * answered. Uses only callbacks, so that what the peer says is in effect before its next answer is read.
   */
  #ask(peer: Peer, when: number, done: (told: Told) => void): void {
    const question = Buffer.concat([Buffer.of(QUERY_KIND.databases), encodeQuestion({ when, state: this.#state })]);
    peer.query(
      {
        forwardReplied: (_peer, body) => {
          const answer = decodeAnswer(body);
          if (answer !== undefined) this.#take(answer.state, peer.id);
          done(answer ?? 'refused');
        },
        failed: (_peer, reason) => {
          if (reason === 'timeout' && peer.reachable() && !this.#stopped) this.#ask(peer, when, done);
          else done(reason === 'refused' ? 'refused' : 'unreachable');
        },
      },
      question,
    );
  }

  /** Takes what a peer knows, and passes on what is new. */
  #take(state: DatabaseState, source: NodeId): void {
    const joined = joinStates(this.#state, state);
    if (joined === this.#state) return;
    this.#adopt(joined);
    void this.#save();
    // The node that told it may not reach all nodes that this one reaches.
    for (const peer of this.#parts.peers.values()) {
      if (peer.id !== source && peer.reachable()) this.#ask(peer, AT_ONCE, () => undefined);
    }
  }

  #adopt(state: DatabaseState): void {
    const before = this.#state;
    this.#state = state;
    this.#apply(state);
    const dbs = state.watermarks.flatMap((upTo, db) => (upTo > watermarkOf(before, db) ? [db] : []));
    if (state.order !== before.order) {
      this.#parts.world.log.info({ order: movedIn(state.order.stored) }, 'databases were swapped');
    }
    if (dbs.length > 0 || state.order !== before.order) this.#changed();
    if (dbs.length > 0)
      this.#parts.world.log.info({ dbs: dbs.length === DB_COUNT ? 'all' : dbs.join(' ') }, 'databases were flushed');
  }

  /** The clock goes first, so that each new dot is above the watermark. */
  #apply(state: DatabaseState): void {
    const { hybridClock, replica } = this.#parts;
    this.stamp = stampOf(state);
    this.storedStamp = state === this.#stored ? this.stamp : undefined;
    hybridClock.observe(highestStamp(state));
    for (const [db, upTo] of state.watermarks.entries()) if (upTo > 0) replica.flushUpTo(db, upTo);
  }

  async #save(): Promise<StoreError | undefined> {
    const error = await this.#row.save();
    if (error !== undefined) {
      this.#parts.world.log.error({ reason: error.message }, 'what is known of the databases could not be stored');
      this.#retryLater();
    }
    return error;
  }

  #keptOnDisk(state: DatabaseState): void {
    const before = this.#stored;
    this.#stored = state;
    if (state === this.#state) this.storedStamp = this.stamp;
    if (state.watermarks !== before.watermarks) this.#flushedHere();
  }

  #retryLater(): void {
    if (this.#retry !== undefined || this.#stopped) return;
    this.#retry = this.#parts.world.timers.after(RETRY_MS, () => {
      this.#retry = undefined;
      if (this.#stored !== this.#state) void this.#save();
    });
  }
}

function nameOf({ address }: Peer): string {
  return `${address.host}:${address.port}`;
}

function reasonOf(told: Exclude<Told, 'unreachable'>): string {
  return typeof told === 'string' ? 'it has too much to do' : 'its store failed';
}

/** The databases that were swapped: `3:5` means that number 3 is the stored database 5. */
function movedIn(stored: readonly number[]): string {
  return stored.flatMap((db, number) => (db === number ? [] : [`${number}:${db}`])).join(' ');
}
