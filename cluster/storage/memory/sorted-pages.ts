import type { StoreRow } from '../../ports/store.js';
import { PAGE_BYTES, Page } from './page.js';

/** Neighbours are merged if they fit in this. The margin keeps one row from splitting and merging a page in turn. */
const MERGED_BYTES_MAX = PAGE_BYTES * 0.85;

/** The rows of a range, unaffected by later changes until `release`. */
export interface Snapshot {
  readonly rows: Iterator<StoreRow, void>;
  release(): void;
}

/** HOT PATH. An ordered map from bytes to bytes. A page changes in place, unless a snapshot shares it. */
export class SortedPages {
  /** Memory of the current pages, including their free space. */
  bytes = 0;
  /** In key order. None is empty. */
  readonly #pages: Page[] = [];

  /** The value is valid until the next change. */
  get(key: Buffer): Buffer | undefined {
    const page = this.#pages.at(this.#indexOf(key));
    const at = page?.rank(key) ?? 0;
    return page?.hasAt(at, key) ? page.row(at).value : undefined;
  }

  set(key: Buffer, value: Buffer): void {
    this.delete(key);
    const index = this.#indexOf(key);
    const page = this.#pages.at(index);
    const at = page?.rank(key) ?? 0;
    if (page?.readers === 0 && page.insert(at, key, value)) return;
    if (page === undefined || page.capacity > PAGE_BYTES) {
      // Leave a large row where it is, rather than copy it.
      this.#replace(index + at, 0, [{ key, value }]);
      this.#mergeAround(index + at);
    } else {
      const count = this.#replace(index, 1, page.rows().toSpliced(at, 0, { key, value }));
      this.#merge(index + count - 1);
      this.#merge(index - 1);
    }
  }

  delete(key: Buffer): void {
    const index = this.#indexOf(key);
    const page = this.#pages.at(index);
    const at = page?.rank(key) ?? 0;
    if (!page?.hasAt(at, key)) return;
    if (page.readers === 0 && page.count > 1) page.remove(at);
    else this.#replace(index, 1, page.rows().toSpliced(at, 1));
    this.#mergeAround(index);
  }

  /** Covers the keys in [from, to). Copies no rows. */
  snapshot(from: Buffer, to: Buffer, isReverse: boolean): Snapshot {
    const pages = this.#pages.slice(this.#indexOf(from), this.#indexOf(to) + 1);
    for (const page of pages) page.readers++;
    if (!isReverse) pages.reverse();
    return {
      rows: takeRows(pages, Buffer.from(from), Buffer.from(to), isReverse),
      release: () => {
        for (const page of pages.splice(0)) page.readers--;
      },
    };
  }

  /** The last page that starts at or before `key`, or else the first. */
  #indexOf(key: Buffer): number {
    let low = 0;
    for (let high = this.#pages.length - 1; low < high;) {
      const middle = (low + high + 1) >>> 1;
      if (this.#pages[middle].compare(0, key) <= 0) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  #mergeAround(index: number): void {
    this.#merge(index);
    this.#merge(index - 1);
  }

  /** Merges a page with the next one, if both are sparse enough. */
  #merge(index: number): void {
    if (index < 0 || index + 1 >= this.#pages.length) return;
    const left = this.#pages[index];
    const right = this.#pages[index + 1];
    if (left.usedBytes + right.usedBytes <= MERGED_BYTES_MAX)
      this.#replace(index, 2, [...left.rows(), ...right.rows()]);
  }

  /** Returns the number of new pages. */
  #replace(index: number, count: number, rows: readonly StoreRow[]): number {
    const pages = Page.pack(rows);
    for (const page of pages) this.bytes += page.capacity;
    for (const page of this.#pages.splice(index, count, ...pages)) this.bytes -= page.capacity;
    return pages.length;
  }
}

/**
 * Reads `pages` from last to first, and releases each one, so that a slow scan retains only what it has yet to read.
 */
function* takeRows(pages: Page[], from: Buffer, to: Buffer, isReverse: boolean): Generator<StoreRow, void> {
  for (let page = pages.at(-1); page !== undefined; page = pages.at(-1)) {
    const [first, end] = [page.rank(from), page.rank(to)];
    for (let step = 0; step < end - first; step++) {
      yield page.row(isReverse ? end - 1 - step : first + step);
      if (pages.length === 0) return;
    }
    page.readers--;
    pages.pop();
  }
}
