/** HOT PATH. Reads keys and indexes them, in the scheduler's slices. */

import type { Semaphore } from '../../../cluster/background/semaphore.js';
import type { ClusterNode } from '../../../cluster/node.js';
import type { Log } from '../../../cluster/ports/log.js';
import type { Random } from '../../../cluster/ports/random.js';
import type { Timers } from '../../../cluster/ports/timers.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import {
  FEED_RETRY_MS,
  FEED_STEP_BYTES,
  FETCHED_KEYS_MAX,
  KEY_READ_BYTES,
  REMOVALS_PER_STEP,
  TIMED_STEP_US,
} from '../limits.js';
import type { RegisteredIndex } from '../registry/index-registry.js';
import { SearchError } from '../search-error.js';
import type { Work } from '../work.js';
import type { ArrivalLog } from './arrival-log.js';
import { IndexedKeys } from './indexed-keys.js';
import { LocalRead, type ReadSource } from './local-read.js';
import { wholeShard } from './version-table.js';
import { CANCELLED, type WorkScheduler } from './work-scheduler.js';

/** What all indexes of a node share. */
export interface FeedDependencies {
  readonly node: Pick<ClusterNode, 'replica' | 'keyspaces' | 'clock' | 'hybridClock' | 'routes' | 'strict'>;
  readonly arrivals: ArrivalLog;
  readonly scheduler: WorkScheduler;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Log;
  /** Limits the concurrent scans of the store. */
  readonly scans: Semaphore;
}

export interface MemoryListener {
  /** Called after each step in which the index may have grown. */
  checkMemory(): void;
  /** Called if memory could not be allocated. It must stop the indexer. */
  outOfMemory(): void;
}

export class Indexer {
  readonly keys: IndexedKeys;
  /** By partition: how often it has been scanned. */
  readonly #epochs: Uint32Array;
  readonly #source: ReadSource;
  #isStopped = false;
  #isCompacting = false;

  constructor(
    private readonly deps: FeedDependencies,
    private readonly registered: RegisteredIndex,
    private readonly memory: MemoryListener,
  ) {
    const seed = deps.random.bytes(4).readUInt32LE(0);
    this.keys = new IndexedKeys(registered, deps.arrivals, deps.node.clock, registered.shards.count, seed);
    this.#epochs = new Uint32Array(registered.shards.partitionCount);
    this.#source = { node: deps.node, definition: registered.definition, firstFields: this.keys.firstFields };
  }

  stop(): void {
    this.#isStopped = true;
  }

  readOf(address: Address, record?: Buffer): LocalRead {
    return new LocalRead(this.#source, address, record);
  }

  /** Indexes keys until `next` returns undefined. Concurrent calls must not share a key. */
  async index(next: () => LocalRead | undefined): Promise<void> {
    let waiting: LocalRead[] = [];
    do {
      const fetched = waiting;
      waiting = [];
      await this.#run(this.#indexAtHand(() => fetched.pop() ?? next(), waiting));
      if (waiting.length > 0) await Promise.all(waiting.map((read) => read.fetch()));
    } while (waiting.length > 0 && !this.#isStopped);
    void this.#compact();
  }

  /** Call before scanning the partition. */
  beginEpoch(partition: Partition): void {
    this.#epochs[partition]++;
    this.noteRemovals();
  }

  /** Call if any of the replica's writes so far may have removed a key. */
  noteRemovals(): void {
    this.keys.removedUpTo = this.deps.node.hybridClock.highWatermark;
  }

  /** Removes the keys that a complete scan has not found. */
  async removeUnseen(partition: Partition): Promise<void> {
    if (this.hasKeys(partition)) await this.#run(this.#removeUnseen(partition));
  }

  hasKeys(partition: Partition): boolean {
    return this.#shardsOf(partition).some((range) => this.keys.versions.digest(range).count > 0);
  }

  /** Stops early once `waiting` is full of keys that need a fetch. */
  *#indexAtHand(next: () => LocalRead | undefined, waiting: LocalRead[]): Work<void> {
    const { clock } = this.deps.node;
    let [bytes, startUs] = [0, clock.monotonicUs()];
    for (let read = next(); read !== undefined; read = next()) {
      const { address } = read;
      const reading = read.attempt();
      const shard = this.registered.shards.of(address);
      const epoch = this.#epochs[address.partition];
      if (typeof reading === 'object' && reading.version === undefined) this.noteRemovals();
      if (reading === 'unreadable') this.keys.markUnreadable(address.key, shard, clock.nowMs() + FEED_RETRY_MS, epoch);
      else if (reading !== undefined) yield* this.keys.update(address.key, shard, reading, epoch);
      else if (waiting.push(read) === FETCHED_KEYS_MAX) break;
      bytes += KEY_READ_BYTES + read.bytes;
      if (bytes < FEED_STEP_BYTES && clock.monotonicUs() - startUs < TIMED_STEP_US) continue;
      this.memory.checkMemory();
      yield;
      [bytes, startUs] = [0, clock.monotonicUs()];
    }
    this.memory.checkMemory();
  }

  *#removeUnseen(partition: Partition): Work<void> {
    let visited = 0;
    for (const range of this.#shardsOf(partition)) {
      for (const entry of this.keys.versions.each(range)) {
        if (entry.epoch !== this.#epochs[partition]) this.keys.removeUnseen(entry);
        if (++visited % REMOVALS_PER_STEP === 0) yield;
      }
    }
  }

  #shardsOf(partition: Partition) {
    const { shards } = this.registered;
    return shards.classes.map((_, classIndex) => wholeShard(shards.at(classIndex, partition)));
  }

  async #compact(): Promise<void> {
    if (this.#isCompacting) return;
    this.#isCompacting = true;
    while (this.keys.index.needsCompaction && !this.#isStopped) await this.#run(this.keys.index.compact());
    this.#isCompacting = false;
  }

  async #run(work: Work<void>): Promise<void> {
    try {
      if ((await this.deps.scheduler.run(work, () => this.#isStopped)) === CANCELLED) this.stop();
    } catch (error) {
      if (!(error instanceof SearchError)) throw error;
      if (!this.#isStopped) this.memory.outOfMemory();
    }
  }
}
