import type { WriteWaiter } from '../cache/waiters.js';
import { BATCH_BYTES_MAX, BATCH_ROWS_MAX } from './limits.js';

/** Batch numbers wrap at this value, because entries store them in 31 bits. */
export const BATCH_NUMBERS = 2 ** 30;

/** Rows for one write of the store. */
export class StoreBatch {
  /** Entry ids, possibly with duplicates. */
  readonly entries: number[] = [];
  readonly waiters: WriteWaiter[] = [];
  sync = false;
  /** Whether the batch has entries that must be stored atomically. If the write fails, they are retried together. */
  isAtomic = false;
  bytes = 0;

  /** Batches are numbered consecutively from 1. */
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
    this.isAtomic = false;
    this.bytes = 0;
  }

  /** Adds everything from `later`. */
  join(later: StoreBatch): void {
    for (const id of later.entries) this.entries.push(id);
    for (const waiter of later.waiters) this.waiters.push(waiter);
    this.bytes += later.bytes;
    this.sync ||= later.sync;
    this.isAtomic ||= later.isAtomic;
  }
}
