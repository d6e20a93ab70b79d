const PAGE_KEYS_MAX = 512;

/** An ordered set of strings. It is split into pages, so that a change moves few entries. */
export class SortedKeys {
  /** No page is empty. */
  readonly #pages: string[][] = [];

  /** `keys` must be distinct. */
  constructor(keys: Iterable<string>) {
    const sorted = [...keys].sort();
    for (let at = 0; at < sorted.length; at += PAGE_KEYS_MAX) this.#pages.push(sorted.slice(at, at + PAGE_KEYS_MAX));
  }

  add(key: string): void {
    if (this.#pages.length === 0) this.#pages.push([key]);
    const index = this.#pageOf(key);
    const page = this.#pages[index];
    const at = countBelow(page, key);
    if (page[at] !== key) page.splice(at, 0, key);
    if (page.length > PAGE_KEYS_MAX) this.#pages.splice(index + 1, 0, page.splice(PAGE_KEYS_MAX / 2));
  }

  delete(key: string): void {
    const index = this.#pageOf(key);
    const page = this.#pages[index] ?? [];
    const at = countBelow(page, key);
    if (page[at] === key) page.splice(at, 1);
    if (page.length === 0) this.#pages.splice(index, 1);
  }

  /** The keys from `from` up to but excluding `to`, in order. */
  between(from: string, to: string): string[] {
    const keys: string[] = [];
    for (const page of this.#pages.slice(this.#pageOf(from), this.#pageOf(to) + 1))
      keys.push(...page.slice(countBelow(page, from), countBelow(page, to)));
    return keys;
  }

  #pageOf(key: string): number {
    return Math.max(0, countLeading(this.#pages, (page) => page[0] <= key) - 1);
  }
}

function countBelow(page: readonly string[], key: string): number {
  return countLeading(page, (each) => each < key);
}

/** Binary search. The matching items must come first. */
function countLeading<T>(items: readonly T[], matches: (item: T) => boolean): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (matches(items[middle])) low = middle + 1;
    else high = middle;
  }
  return low;
}
