/**
 * HOT PATH. Keeps one index equal to the replica's rows. A write only marks its key as dirty. A *round* takes all dirty
 * keys and passed deadlines, and indexes them. Later writes belong to the next round, so each round ends under any load.
 *
 * ```
 *   stale ──> scanning ──> scanned ──(one round)──> indexed
 *     ^──────────┴────────────┴─────────────────────────┘     too many dirty keys, or the clock has gone back
 * ```
 *
 * Rounds skip a partition until it is scanned, because the scan's snapshot could overwrite what they have indexed.
 */

import { Pause } from '../../../cluster/background/pause.js';
import { StoreError } from '../../../cluster/ports/store.js';
import type { Timer } from '../../../cluster/ports/timers.js';
import { Address, elementName } from '../../../cluster/ring/address.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import type { ScannedRow } from '../../../cluster/storage/replica/partition-scan.js';
import { CLOCK_SETBACK_MS_MAX, FEED_DELAY_MS, FEED_RETRY_MS, SCANS_MAX } from '../limits.js';
import type { RegisteredIndex } from '../registry/index-registry.js';
import { DirtyKeys } from './dirty-keys.js';
import type { IndexedKeys } from './indexed-keys.js';
import { type FeedDependencies, Indexer, type MemoryListener } from './indexer.js';
import type { LocalRead } from './local-read.js';
import { outermost } from './prefix-table.js';

const [STALE, SCANNING, SCANNED, INDEXED] = [0, 1, 2, 3];

export class IndexFeed {
  readonly keys: IndexedKeys;
  /** The number of partitions that are not indexed. */
  partitionsLeft: number;
  /** Whether all partitions have been indexed at some time. */
  wasBuilt = false;
  readonly #indexer: Indexer;
  readonly #pause: Pause;
  /** By partition. */
  readonly #states: Uint8Array;
  /** The stale partitions that no scanner has taken. */
  readonly #unscanned = new Set<Partition>();
  /** The keys that were written since the scan of their partition began. */
  readonly #writtenInScan = new Map<Partition, DirtyKeys>();
  #scanners = 0;
  #dirty = new DirtyKeys();
  #timer: Timer | undefined;
  #round: Promise<void> | undefined;
  #nextRound: Promise<void> | undefined;
  #leftInRound = 0;

  constructor(
    private readonly deps: FeedDependencies,
    private readonly registered: RegisteredIndex,
    memory: MemoryListener,
  ) {
    this.#indexer = new Indexer(deps, registered, memory);
    this.keys = this.#indexer.keys;
    this.#pause = new Pause(deps.timers);
    this.#states = new Uint8Array(registered.shards.partitionCount);
    this.partitionsLeft = this.#states.length;
  }

  /** From now on, every change of a covered key must be marked. */
  start(): void {
    const { replica } = this.deps.node;
    this.#indexer.noteRemovals();
    for (let partition = 0 as Partition; partition < this.#states.length; partition++) {
      if (replica.counts.hasNoLiveKeys(this.registered.db, partition)) this.#setState(partition, INDEXED);
      else this.#queueScan(partition);
    }
  }

  stop(): void {
    this.#indexer.stop();
    this.#pause.stop();
    this.#timer?.stop();
  }

  /** The number of keys that wait for a round, or in one. */
  get backlog(): number {
    return this.#dirty.size + this.#leftInRound;
  }

  isIndexed(partition: Partition): boolean {
    return this.#states[partition] === INDEXED;
  }

  /** Whether the index may differ from the key's rows, apart from its deadlines. */
  mayLag({ partition, key }: Pick<Address, 'partition' | 'key'>): boolean {
    return this.#round !== undefined || !this.isIndexed(partition) || this.#dirty.byKey.has(key);
  }

  /** Takes the key's own row, or that of an element, with the record that was written. */
  mark(row: Address, record?: Buffer): void {
    const { partition, owner: address } = row;
    const { firstFields } = this.keys;
    if (address !== row && record !== undefined && !firstFields.isEmpty)
      firstFields.noteWrite(address.key, elementName(row), record);
    const state = this.#states[partition];
    if (state === STALE) return;
    const dirty = state === SCANNING ? this.#writtenInScan.get(partition) : this.#dirty;
    if (dirty?.add(address) !== true) this.#invalidate(partition);
    else if (state !== SCANNING) this.#timer ??= this.deps.timers.after(FEED_DELAY_MS, this.#startRound);
  }

  /** Resolves once the indexed partitions have all earlier writes and deadlines. Undefined if they have already. */
  catchUp(): Promise<void> | undefined {
    const nowMs = this.deps.node.clock.nowMs();
    if (nowMs < this.keys.expiredUpToMs - CLOCK_SETBACK_MS_MAX) this.#reviveExpired();
    if (this.#round === undefined) {
      if (this.#dirty.size > 0 || this.keys.deadlines.firstMs <= nowMs) this.#round = this.#runRound(nowMs);
      return this.#round;
    }
    // Any round that begins after the current one is late enough.
    this.#nextRound ??= this.#round.then(() => this.#round ?? this.catchUp());
    return this.#nextRound;
  }

  readonly #startRound = (): void => {
    this.#timer = undefined;
    void this.catchUp();
  };

  async #runRound(nowMs: number): Promise<void> {
    const dirty = this.#dirty.byKey.values();
    this.#leftInRound = this.#dirty.size;
    this.#dirty = new DirtyKeys();
    await this.#indexer.index((): LocalRead | undefined => {
      for (;;) {
        const address = dirty.next().value ?? this.#takeDue(nowMs);
        if (address === undefined) return undefined;
        if (this.#leftInRound > 0) this.#leftInRound--;
        if (this.#states[address.partition] >= SCANNED) return this.#indexer.readOf(address);
        this.mark(address);
      }
    });
    this.#round = this.#nextRound = undefined;
  }

  #takeDue(nowMs: number): Address | undefined {
    const entry = this.keys.deadlines.takeDue(nowMs);
    return entry && new Address(this.registered.shards.partitionOf(entry.shard), this.registered.db, entry.key);
  }

  /** The index has forgotten the keys that had expired, so only scans can find them. */
  #reviveExpired(): void {
    this.keys.expiredUpToMs = 0;
    for (let partition = 0 as Partition; partition < this.#states.length; partition++) this.#invalidate(partition);
  }

  #invalidate(partition: Partition): void {
    const state = this.#states[partition];
    this.#setState(partition, STALE);
    // In the other states, a scanner has the partition, and queues it again.
    if (state === INDEXED) this.#queueScan(partition);
  }

  #setState(partition: Partition, state: number): void {
    this.partitionsLeft += Number(this.isIndexed(partition)) - Number(state === INDEXED);
    this.#states[partition] = state;
    this.wasBuilt ||= this.partitionsLeft === 0;
  }

  #queueScan(partition: Partition): void {
    this.#unscanned.add(partition);
    if (this.#scanners < SCANS_MAX) void this.#runScanner();
  }

  async #runScanner(): Promise<void> {
    this.#scanners++;
    // The caller may be in the middle of a write.
    await undefined;
    while (this.#unscanned.size > 0 && !this.#pause.isStopped) {
      const partition = this.#takeUnscanned();
      const isRead = partition !== undefined && (await this.#build(partition));
      if (!isRead) await this.#pause.sleep(FEED_RETRY_MS);
    }
    this.#scanners--;
  }

  /** A scan would block in a partition that the replica is still validating. */
  #takeUnscanned(): Partition | undefined {
    for (const partition of this.#unscanned)
      if (this.deps.node.replica.serves(partition) && this.#unscanned.delete(partition)) return partition;
    return undefined;
  }

  /** Returns false if the store has failed. */
  async #build(partition: Partition): Promise<boolean> {
    try {
      // The current round may still be reading one of its keys.
      await this.#round;
      const written = await this.deps.scans.run(1, () => this.#scan(partition));
      if (this.#states[partition] === SCANNING) this.#setState(partition, SCANNED);
      for (const address of written.byKey.values()) this.mark(address);
      await this.catchUp();
      if (this.#states[partition] === SCANNED) this.#setState(partition, INDEXED);
      return true;
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      this.#setState(partition, STALE);
      const fields = { index: this.registered.definition.name, partition, reason: error.message };
      if (!this.#pause.isStopped) this.deps.log.error(fields, 'a search index could not read the store');
      return false;
    } finally {
      this.#writtenInScan.delete(partition);
      if (!this.isIndexed(partition)) this.#unscanned.add(partition);
    }
  }

  /** Resolves to the keys that were written meanwhile. Rejects with `StoreError`. */
  async #scan(partition: Partition): Promise<DirtyKeys> {
    const { db, definition } = this.registered;
    const written = new DirtyKeys();
    const goesOn = (): boolean => this.#states[partition] === SCANNING && !this.#pause.isStopped;
    const takeRows = async (rows: readonly ScannedRow[]): Promise<boolean> => {
      const left = rows.values();
      await this.#indexer.index(() => {
        const row = left.next().value;
        return row && this.#indexer.readOf(row.address, row.record);
      });
      return goesOn();
    };
    this.#setState(partition, SCANNING);
    this.#writtenInScan.set(partition, written);
    this.#indexer.beginEpoch(partition);
    const { counts, scans } = this.deps.node.replica;
    for (const prefix of counts.hasNoLiveKeys(db, partition) ? [] : outermost(definition.prefixes))
      if (goesOn()) await scans.scanDatabase(partition, db, takeRows, prefix);
    if (goesOn()) await this.#indexer.removeUnseen(partition);
    return written;
  }
}
