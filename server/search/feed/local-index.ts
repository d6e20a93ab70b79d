/** One index on this node: its feed, or the reason why it has none. */

import type { Address } from '../../../cluster/ring/address.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import { covers } from '../definition/definition.js';
import type { DocumentIndex } from '../index/document-index.js';
import { REBUILD_PAUSE_FACTOR } from '../limits.js';
import type { RegisteredIndex } from '../registry/index-registry.js';
import { SearchError } from '../search-error.js';
import { IndexFeed } from './index-feed.js';
import type { IndexedKeys } from './indexed-keys.js';
import type { FeedDependencies } from './indexer.js';
import type { VersionTable } from './version-table.js';

export interface UnsureKey {
  readonly key: string;
  readonly shard: number;
}

export class LocalIndex {
  /** Set if the index did not fit into memory, until it has been rebuilt or the limit is raised. */
  error: SearchError | undefined;
  /** While the index is released, this one is empty and has not been started. */
  feed: IndexFeed;
  /** Whether its memory has been freed, and no rebuild has begun. */
  isReleased = false;
  /** Whether a rebuild could end differently from the last one. */
  mayFitNow = false;
  #isFirstFeed = true;
  #startedUs = 0;
  #retryAtUs = 0;

  constructor(
    private readonly deps: FeedDependencies,
    readonly registered: RegisteredIndex,
    private readonly memory: { checkMemory(): void; release(index: LocalIndex): void },
  ) {
    this.feed = this.#newFeed();
  }

  /** Replaced by an empty one when the index is released. */
  get index(): DocumentIndex {
    return this.feed.keys.index;
  }

  get versions(): VersionTable {
    return this.feed.keys.versions;
  }

  get lastFailure(): IndexedKeys['lastFailure'] {
    return this.feed.keys.lastFailure;
  }

  /** From 0 to 1. */
  get builtShare(): number {
    return 1 - this.feed.partitionsLeft / this.registered.shards.partitionCount;
  }

  /** Whether searches could use more of it by waiting. */
  get isBuilding(): boolean {
    return this.error === undefined && this.feed.partitionsLeft > 0;
  }

  /** Ask after `caughtUp`, and again before each evaluation. */
  serves(shard: number): boolean {
    const partition = this.registered.shards.partitionOf(shard);
    return this.error === undefined && this.feed.isIndexed(partition) && this.deps.node.replica.serves(partition);
  }

  /** A partition that the replica cannot serve yet is no reason to wait for the index. */
  awaits(partition: Partition): boolean {
    return this.error === undefined && !this.feed.isIndexed(partition) && this.deps.node.replica.serves(partition);
  }

  get awaitsFirstBuild(): boolean {
    if (!this.#isFirstFeed || this.feed.wasBuilt) return false;
    for (let partition = 0 as Partition; partition < this.registered.shards.partitionCount; partition++)
      if (this.awaits(partition)) return true;
    return false;
  }

  /**
   * Resolves once the shards that it then serves have every write that the replica has now, and every deadline that has
   * passed. The result lists the keys for which equal digests prove nothing. It does not wait for a build, and never
   * rejects.
   */
  async caughtUp(): Promise<readonly UnsureKey[]> {
    // A prepared write may have been acknowledged. If it is applied from now on, this round can miss it.
    const unsure = this.#preparedKeys();
    let feed: IndexFeed;
    do {
      feed = this.feed;
      await feed.catchUp();
    } while (feed !== this.feed);
    for (const { key, shard } of feed.keys.unsure) unsure.push({ key, shard });
    return unsure;
  }

  /** HOT PATH. Takes a row of a covered key. */
  mark(address: Address, record: Buffer | undefined): void {
    if (this.isReleased) this.mayFitNow = true;
    else this.feed.mark(address, record);
  }

  start(): void {
    this.isReleased = this.mayFitNow = false;
    this.#startedUs = this.deps.node.clock.monotonicUs();
    this.feed.start();
  }

  /** It serves nothing afterwards, also to callers that still hold it. */
  close(): void {
    this.#isFirstFeed = false;
    this.feed.stop();
    this.feed = this.#newFeed();
  }

  /** Frees the memory. Searches fail until a rebuild succeeds. */
  release(reason: string): void {
    const nowUs = this.deps.node.clock.monotonicUs();
    const wasRetry = this.error !== undefined;
    this.#retryAtUs = nowUs + (wasRetry ? REBUILD_PAUSE_FACTOR * (nowUs - this.#startedUs) : 0);
    this.error = new SearchError(`OOM index ${this.registered.definition.name} ${reason}`);
    // A first rebuild has no garbage, and may therefore fit.
    this.mayFitNow ||= !wasRetry;
    this.isReleased = true;
    this.close();
  }

  /** Failed rebuilds are spaced so that they take a small share of the time. */
  get isDueForRebuild(): boolean {
    return this.isReleased && this.mayFitNow && this.deps.node.clock.monotonicUs() >= this.#retryAtUs;
  }

  #newFeed(): IndexFeed {
    return new IndexFeed(this.deps, this.registered, {
      checkMemory: () => this.memory.checkMemory(),
      outOfMemory: () => this.memory.release(this),
    });
  }

  #preparedKeys(): UnsureKey[] {
    const { node } = this.deps;
    const { shards } = this.registered;
    const keys: UnsureKey[] = [];
    for (const { db, key } of node.strict.unappliedKeys()) {
      if (db !== this.registered.db || !covers(this.registered.definition, key)) continue;
      keys.push({ key, shard: shards.of(node.routes.partitioner.addressOf(db, Buffer.from(key, 'latin1'))) });
    }
    return keys;
  }
}
