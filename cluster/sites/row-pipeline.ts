/** Lets a scan continue while its earlier rows are in flight. The scans of a link share one window. */
import { Semaphore } from '../background/semaphore.js';
import { chunksByBytes } from '../bytes/chunks.js';
import { GROUP_ROWS_MAX } from '../quorum/limits.js';
import type { FinalRow } from '../quorum/write-all.js';
import { WINDOW_BYTES, WINDOW_ROWS } from './limits.js';

const CHUNK_BYTES_MAX = WINDOW_BYTES / 16;

export type Deliver = (rows: readonly FinalRow[]) => Promise<unknown>;

export function newWindow(): Semaphore {
  return new Semaphore(WINDOW_BYTES);
}

export class RowPipeline {
  readonly #inFlight = new Set<Promise<unknown>>();
  #error: unknown;

  constructor(private readonly window: Semaphore) {}

  /** Resolves once the delivery of all rows has started. Rejects if an earlier delivery has failed. */
  async push(rows: readonly FinalRow[], deliver: Deliver): Promise<void> {
    for (const chunk of chunksByBytes(rows, weightOf, CHUNK_BYTES_MAX, GROUP_ROWS_MAX)) {
      if (this.#error !== undefined) throw this.#error;
      const weight = chunk.reduce((sum, row) => sum + weightOf(row), 0);
      await this.window.acquire(weight);
      this.#track(deliver(chunk), weight);
    }
  }

  /** Waits for all deliveries, and rejects with the first failure. */
  async drain(): Promise<void> {
    await Promise.all(this.#inFlight);
    if (this.#error !== undefined) throw this.#error;
  }

  #track(delivery: Promise<unknown>, weight: number): void {
    const ended: Promise<unknown> = delivery
      .catch((error: unknown) => {
        this.#error ??= error;
      })
      .then(() => {
        this.window.release(weight);
        this.#inFlight.delete(ended);
      });
    this.#inFlight.add(ended);
  }
}

/** The minimum weight makes the window limit the number of rows too. */
function weightOf({ address, object }: FinalRow): number {
  return Math.max(address.key.length + object.length, WINDOW_BYTES / WINDOW_ROWS);
}
