/**
 * Caches the sizes of the largest keys for which this node is leader. Each entry is refreshed before it is reported.
 */
import type { ClusterNode } from '../../../cluster/node.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { ObjectBytes } from '../../../cluster/versioning/codec.js';
import { type KeySize, sizeOf } from './key-size.js';
import { LargestKeys, type Measure, type SizedKey } from './largest-keys.js';
import { RANKED_KEYS_MAX, REREAD_BYTES_MIN, REREAD_MS, US_PER_MS } from './limits.js';
import { isOutdated, type ReadThrottle, type RowTally, tallyRows, withRows } from './row-tally.js';

export class SizeCache {
  readonly largest = new LargestKeys();
  /** Large collections that are due for a recount, keyed by address name. */
  readonly outdated = new Map<string, Address>();
  /** Counts in progress. */
  readonly #counting = new Map<string, Promise<void>>();

  constructor(private readonly node: ClusterNode) {}

  /**
   * Records a row found by a scan. Returns true for the header of a large collection, which the caller must pass to
   * `count`.
   */
  recordScanned(address: Address, record: ObjectBytes): boolean {
    const size = this.#sizeOf(address, record);
    if (size === undefined) return false;
    if (size.header === undefined && this.largest.qualifies(size)) this.#put(address, size, undefined);
    return size.header !== undefined;
  }

  /**
   * Returns the current size of a key, or undefined if it is missing. A large collection's size is extrapolated from
   * its last count.
   */
  async refresh(address: Address): Promise<SizedKey | undefined> {
    const known = this.largest.get(address);
    if (known !== undefined && this.#isFresh(known)) return known;
    const size = await this.#read(address);
    if (size === undefined) return undefined;
    const tally = this.#tallyOf(address, size);
    const isDue = size.header !== undefined && this.#isOutdated(address, tally);
    if (isDue && this.outdated.size < RANKED_KEYS_MAX) this.outdated.set(address.name, address);
    return this.#put(address, size, tally);
  }

  /** Recounts the rows of a large collection if its last count is outdated. Rejects with `StoreError`. */
  count(address: Address, throttle: ReadThrottle): Promise<void> {
    const { name } = address;
    const counting =
      this.#counting.get(name) ?? this.#count(address, throttle).finally(() => this.#counting.delete(name));
    this.#counting.set(name, counting);
    return counting;
  }

  isCounting({ name }: Address): boolean {
    return this.#counting.has(name);
  }

  async #count(address: Address, throttle: ReadThrottle): Promise<void> {
    const size = await this.#read(address);
    if (size?.header === undefined || !this.#isOutdated(address, this.#tallyOf(address, size))) return;
    // Store an estimate first, so that the collection appears in reports during a slow count.
    this.#put(address, size, this.#tallyOf(address, size));
    const tally = await tallyRows(this.node, address, size.header, throttle);
    if (tally !== undefined) this.#put(address, size, tally);
  }

  /** Returns the `count` largest keys that still exist and pass `isVisible`. */
  async top(measure: Measure, count: number, isVisible: (key: string) => boolean): Promise<SizedKey[]> {
    const refreshed = new Set<string>();
    // Each round refreshes twice as many candidates, in case many were deleted, e.g. by a flush.
    for (let wanted = count; ; wanted *= 2) {
      const top = this.largest
        .ranked(measure)
        .filter(({ address }) => isVisible(address.key))
        .slice(0, wanted);
      const stale = top.filter(({ address }) => !refreshed.has(address.name));
      if (top.slice(0, count).every(({ address }) => refreshed.has(address.name))) return top.slice(0, count);
      for (const { address } of stale) refreshed.add(address.name);
      await Promise.all(
        stale.map(({ address }) =>
          this.node.leadership.isLeader(address.partition) ? this.refresh(address) : this.largest.remove(address),
        ),
      );
    }
  }

  /**
   * Whether re-reading a large value can be skipped. A write loads its key into memory, so a key that is only on disk
   * is unlikely to have changed.
   */
  #isFresh({ address, bytes, header, readUs, flushedUpTo }: SizedKey): boolean {
    const { replica, clock } = this.node;
    if (header !== undefined || bytes < REREAD_BYTES_MIN || replica.space.isCached(address)) return false;
    return flushedUpTo === replica.flushedUpTo(address.db) && clock.monotonicUs() - readUs < REREAD_MS * US_PER_MS;
  }

  /** Reads the key's main row without affecting the object cache. Drops the entry of a missing or unreadable key. */
  #read(address: Address): Promise<KeySize | undefined> {
    return new Promise((resolve) => {
      this.node.replica.readWithoutCaching(address, {
        loaded: (_failure, object) => {
          const size = object && this.#sizeOf(address, object);
          if (size === undefined) this.largest.remove(address);
          resolve(size);
        },
      });
    });
  }

  #sizeOf(address: Address, record: ObjectBytes): KeySize | undefined {
    const { clock, keyspaces } = this.node;
    return sizeOf(address, record, clock.nowMs(), keyspaces.of(address.key).reconcile === 'newest');
  }

  #tallyOf(address: Address, { type, header }: KeySize): RowTally | undefined {
    const known = this.largest.get(address);
    return header !== undefined && known?.type === type ? known.tally : undefined;
  }

  #isOutdated(address: Address, tally: RowTally | undefined): boolean {
    const { replica, clock } = this.node;
    return isOutdated(tally, replica.elements.knownSummary(address), clock.monotonicUs());
  }

  #put(address: Address, size: KeySize, tally: RowTally | undefined): SizedKey {
    const { replica, clock } = this.node;
    const total = size.header === undefined ? size : withRows(size, tally, replica.elements.knownSummary(address));
    const key = { ...total, address, tally, readUs: clock.monotonicUs(), flushedUpTo: replica.flushedUpTo(address.db) };
    this.largest.put(key);
    return key;
  }
}
