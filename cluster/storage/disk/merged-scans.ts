/** Combines sorted sources of rows into one scan. */
import type { StoreRow, StoreScan, StoreWrite } from '../../ports/store.js';

/** `writes` must be sorted in the direction of the scan. They replace or delete the scan's rows of the same key. */
export function withOverlay(scan: StoreScan, writes: readonly StoreWrite[], isReverse = false): StoreScan {
  return writes.length === 0 ? scan : new MergedScan(new Source(undefined, writes), new Source(scan), isReverse);
}

/** Where both scans have a key, the row of `first` is returned. */
export function mergeScans(first: StoreScan, second: StoreScan, isReverse: boolean): StoreScan {
  return new MergedScan(new Source(first), new Source(second), isReverse);
}

class Source {
  #at = 0;
  #hasEnded: boolean;

  constructor(
    readonly scan: StoreScan | undefined,
    private rows: readonly StoreWrite[] = [],
  ) {
    this.#hasEnded = scan === undefined;
  }

  get head(): StoreWrite | undefined {
    return this.rows[this.#at];
  }

  get needsPage(): boolean {
    return !this.#hasEnded && this.#at === this.rows.length;
  }

  advance(): void {
    this.#at++;
  }

  async fill(count: number, bytesMax: number | undefined): Promise<void> {
    if (!this.needsPage) return;
    this.rows = (await this.scan?.next(count, bytesMax)) ?? [];
    this.#at = 0;
    this.#hasEnded = this.rows.length < (bytesMax === undefined ? count : 1);
  }
}

class MergedScan implements StoreScan {
  constructor(
    private readonly first: Source,
    private readonly second: Source,
    private readonly isReverse: boolean,
  ) {}

  async next(count: number, bytesMax?: number): Promise<StoreRow[]> {
    const { first, second } = this;
    const taken: StoreRow[] = [];
    while (taken.length < count) {
      if (first.needsPage || second.needsPage) {
        if (bytesMax !== undefined && taken.length > 0) break;
        // Neither read may still be running when a failure makes the caller close the scan.
        const filled = await Promise.allSettled([first.fill(count, bytesMax), second.fill(count, bytesMax)]);
        for (const result of filled) if (result.status === 'rejected') throw result.reason;
      }
      const row = this.#take();
      if (row === undefined) break;
      if (row.value !== undefined) taken.push(row as StoreRow);
    }
    return taken;
  }

  async close(): Promise<void> {
    await Promise.all([this.first.scan?.close(), this.second.scan?.close()]);
  }

  #take(): StoreWrite | undefined {
    const [one, other] = [this.first.head, this.second.head];
    if (one === undefined && other === undefined) return undefined;
    const order =
      one === undefined ? 1 : other === undefined ? -1 : Buffer.compare(one.key, other.key) * (this.isReverse ? -1 : 1);
    if (order <= 0) this.first.advance();
    if (order >= 0) this.second.advance();
    return order <= 0 ? one : other;
  }
}
