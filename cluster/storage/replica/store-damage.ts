/**
 * Tracks the partitions whose stored rows are damaged, and which are therefore not complete copies. A write can replace
 * a damaged row, but not a corrupt block of a RocksDB table.
 */

import { GAP, type Store, StoreError, type StoreRow } from '../../ports/store.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import type { Address } from '../../ring/address.js';
import type { Partition } from '../../ring/slots.js';
import { recordError } from '../cache/record.js';
import type { Watermarks } from '../counts/watermarks.js';
import { partitionRange, STORAGE_KIND, storedAddress, storedDb } from '../disk/layout.js';
import { DAMAGE_CHECK_MAX_MS, DAMAGE_CHECK_MIN_MS, DAMAGED_ROWS_MAX, SCAN_BYTES, SCAN_ROWS } from './limits.js';

export class StoreDamage {
  /**
   * Called before a write replaces a damaged row, whose version may have been newer. If it returns a promise, the write
   * waits, and fails unless that resolves to true.
   */
  beforeReplace: (address: Address) => Promise<boolean> | undefined = () => undefined;
  /** Whether a scan has met a corrupt table block. */
  hasCorruptTable = false;
  readonly #world: Pick<World, 'timers' | 'log'>;
  readonly #store: Store;
  readonly #watermarks: Watermarks;
  readonly #highestCounter: () => number;
  /** By partition and storage key: the highest counter at the time that the row was first found damaged. */
  readonly #partitions = new Map<Partition, Map<string, number>>();
  /** The partitions with more damaged rows than `#partitions` lists. */
  readonly #partlyListed = new Set<Partition>();
  #timer: Timer | undefined;
  #running: Promise<void> | undefined;
  #isStopped = false;

  constructor(
    world: Pick<World, 'timers' | 'log'>,
    store: Store,
    watermarks: Watermarks,
    highestCounter: () => number,
  ) {
    this.#highestCounter = highestCounter;
    this.#world = world;
    this.#store = store;
    this.#watermarks = watermarks;
  }

  has(partition: Partition): boolean {
    return this.#partitions.has(partition);
  }

  /** The rows that were found damaged, some of which may since have been replaced. */
  rowsOf(partition: Partition): Address[] {
    return Array.from(this.#partitions.get(partition)?.keys() ?? [], (name) => storedAddress(Buffer.from(name, 'hex')));
  }

  /** Whether `rowsOf` is incomplete, because a table block is corrupt or too many rows are damaged. */
  hasUnlistedRows(partition: Partition): boolean {
    return this.#partlyListed.has(partition);
  }

  /** Marks the partition as damaged until a later check can read all of it. `key` is the damaged row's, if known. */
  add(partition: Partition, reason: string, key: Buffer | undefined): void {
    const known = this.#partitions.get(partition);
    const rows = known ?? new Map<string, number>();
    if (key !== undefined && rows.size < DAMAGED_ROWS_MAX && !rows.has(key.toString('hex')))
      rows.set(key.toString('hex'), this.#highestCounter());
    if (key === undefined || !rows.has(key.toString('hex'))) this.#partlyListed.add(partition);
    if (known !== undefined) return;
    this.#partitions.set(partition, rows);
    this.#world.log.error({ partition, reason }, 'a stored partition is damaged');
    if (this.#timer === undefined) this.#checkAfter(DAMAGE_CHECK_MIN_MS);
  }

  /** Returns what is wrong with a scanned row, if anything, and then marks its partition. */
  inspect(partition: Partition, { key, value }: StoreRow): string | undefined {
    const fault = recordError(value);
    if (fault === undefined) return undefined;
    this.hasCorruptTable ||= value === GAP;
    const name = key.toString('hex');
    const reason =
      value === GAP ? `a table block near the row ${name} is corrupt` : `the row ${name} is damaged: ${fault}`;
    this.add(partition, reason, value === GAP ? undefined : key);
    return reason;
  }

  /** A damaged row does not tell when it was written. It counts as flushed only if it was found before the flush. */
  isFlushed(partition: Partition, key: Buffer): boolean {
    const foundAt = this.#partitions.get(partition)?.get(key.toString('hex'));
    return foundAt !== undefined && foundAt < this.#watermarks.of(storedDb(key));
  }

  /** Resolves once any running check has released its store snapshot. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.stop();
    await this.#running;
  }

  #checkAfter(delayMs: number): void {
    if (this.#isStopped) return;
    this.#timer = this.#world.timers.after(delayMs, () => {
      this.#running = this.#checkAll().then(() => {
        this.#timer = undefined;
        if (this.#partitions.size > 0) this.#checkAfter(Math.min(DAMAGE_CHECK_MAX_MS, 2 * delayMs));
      });
    });
  }

  async #checkAll(): Promise<void> {
    for (const partition of [...this.#partitions.keys()]) {
      if (!(await this.#isIntact(partition))) continue;
      this.#partitions.delete(partition);
      this.#partlyListed.delete(partition);
      this.#world.log.info({ partition }, 'a damaged partition is repaired');
    }
  }

  async #isIntact(partition: Partition): Promise<boolean> {
    const { from, to } = partitionRange(STORAGE_KIND.data, partition);
    const scan = this.#store.scan(from, to);
    try {
      while (!this.#isStopped) {
        const rows = await scan.next(SCAN_ROWS, SCAN_BYTES);
        if (rows.length === 0) return true;
        if (rows.some(({ value }) => recordError(value) !== undefined)) break;
      }
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
    } finally {
      await scan.close();
    }
    return false;
  }
}
