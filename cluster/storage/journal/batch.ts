import type { WriteWaiter } from '../cache/waiters.js';
import { BATCH_BYTES_MAX, BATCH_ROWS_MAX } from './limits.js';

/** Numbers of batches start again after this many, because entries have 31 bits for them. */
export const BATCH_NUMBERS = 2 ** 30;

/** Rows for one write of the store. */
export class Batch {
  /** Ids of entries. One may occur twice. */
  readonly entries: number[] = [];
  readonly waiters: WriteWaiter[] = [];
  sync = false;
  /** Whether entries are there that the store must get together. If it fails, they are written together again. */
  isWhole = false;
  bytes = 0;

  /** Numbers rise by one from batch to batch, starting with 1. */
  constructor(readonly number: number) {}

  get isEmpty(): boolean {
    return this.entries.length === 0 && this.waiters.length === 0;
  }

  isFull(): boolean {
    return this.entries.length >= BATCH_ROWS_MAX || this.bytes >= BATCH_BYTES_MAX;
  }

  clear(): void {
    this.entries.length = 0;
    this.waiters.length = 0;
    this.sync = false;
    this.isWhole = false;
    this.bytes = 0;
  }

  /** Adds everything from `later`. */
  join(later: Batch): void {
    for (const id of later.entries) this.entries.push(id);
    for (const waiter of later.waiters) this.waiters.push(waiter);
    this.bytes += later.bytes;
    this.sync ||= later.sync;
    this.isWhole ||= later.isWhole;
  }
}
