/**
 * A window caches a range of a partition's keys in hash order. The store sorts keys differently, so finding the next
 * few by hash means reading the whole partition; the window keeps extra keys for later queries. It may list deleted
 * keys but never omits a live one, so each key is checked against the replica when used.
 */
import { HASH_MAX } from './scan-position.js';

/**
 * Factor by which a builder may exceed its limits before it sorts and trims. Small enough for the sort to fit in one
 * tick.
 */
const SLACK = 1.25;

/** The hash range (`after`, `upTo`]. */
interface HashRange {
  readonly after: number;
  readonly upTo: number;
}

export interface HashedKey {
  readonly hash: number;
  /** Binary string. */
  readonly key: string;
}

/**
 * Accepts keys in any order and keeps those with the lowest hashes above `after`, up to `keysMax` or `bytesMax`. Keys
 * that share the last hash are all kept.
 */
export class WindowBuilder {
  #upTo = HASH_MAX;
  #rows: HashedKey[] = [];
  #bytes = 0;

  constructor(
    private readonly after: number,
    private readonly keysMax: number,
    private readonly bytesMax: number,
  ) {}

  add(hash: number, key: string): void {
    if (hash <= this.after || hash > this.#upTo) return;
    this.#rows.push({ hash, key });
    this.#bytes += key.length;
    if (this.#rows.length > SLACK * this.keysMax || this.#bytes > SLACK * this.bytesMax) this.#trim();
  }

  finish(): KeyWindow {
    this.#trim();
    return new KeyWindow({ after: this.after, upTo: this.#upTo }, this.#rows, this.#bytes);
  }

  #trim(): void {
    this.#rows = sortUnique(this.#rows);
    this.#bytes = 0;
    let end = 0;
    for (const [index, { hash, key }] of this.#rows.entries()) {
      const isFull = index >= this.keysMax || this.#bytes >= this.bytesMax;
      if (isFull && hash !== this.#rows[index - 1]?.hash) break;
      this.#bytes += key.length;
      end = index + 1;
    }
    if (end === this.#rows.length) return;
    this.#rows.length = end;
    this.#upTo = this.#rows[end - 1]?.hash ?? this.after;
  }
}

export class KeyWindow {
  readonly after: number;
  readonly upTo: number;
  bytes: number;
  #rows: HashedKey[];
  /** Keys added since `#rows` was sorted. */
  readonly #added = new Map<string, number>();
  /** Keys removed since `#rows` was sorted. */
  readonly #removed = new Set<string>();

  /** `rows` must be sorted by hash. */
  constructor({ after, upTo }: HashRange, rows: HashedKey[], bytes: number) {
    this.after = after;
    this.upTo = upTo;
    this.#rows = rows;
    this.bytes = bytes;
  }

  get size(): number {
    return this.#rows.length + this.#added.size;
  }

  /** Whether the window contains the keys that directly follow hash `after`. */
  covers(after: number): boolean {
    return after >= this.after && (after < this.upTo || this.upTo === HASH_MAX);
  }

  add(hash: number, key: string): void {
    this.#removed.delete(key);
    if (hash <= this.after || hash > this.upTo || this.#added.has(key)) return;
    this.#added.set(key, hash);
    this.bytes += key.length;
  }

  /** Drops a key that no longer has a value, so it is not checked again. */
  remove(key: string): void {
    this.#removed.add(key);
  }

  /** Returns the next `count` keys above hash `after`, plus any that share the last key's hash. */
  next(after: number, count: number): readonly HashedKey[] {
    this.#applyChanges();
    const rows = this.#rows;
    const start = firstAfter(rows, after);
    let end = Math.min(rows.length, start + count);
    while (end > start && end < rows.length && rows[end]?.hash === rows[end - 1]?.hash) end++;
    return rows.slice(start, end);
  }

  #applyChanges(): void {
    const removed = this.#removed;
    if (this.#added.size === 0 && removed.size === 0) return;
    const added = Array.from(this.#added, ([key, hash]) => ({ hash, key }));
    const all = added.length === 0 ? this.#rows : sortUnique([...this.#rows, ...added]);
    this.#rows = removed.size === 0 ? all : all.filter(({ key }) => !removed.has(key));
    this.#added.clear();
    removed.clear();
    this.bytes = this.#rows.reduce((bytes, { key }) => bytes + key.length, 0);
  }
}

/** Sorts by hash, then by key, and removes duplicates. */
function sortUnique(rows: HashedKey[]): HashedKey[] {
  rows.sort((a, b) => a.hash - b.hash || (a.key < b.key ? -1 : a.key > b.key ? 1 : 0));
  return rows.filter(({ key }, index) => index === 0 || key !== rows[index - 1]?.key);
}

function firstAfter(rows: readonly HashedKey[], after: number): number {
  let low = 0;
  let high = rows.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((rows[middle]?.hash ?? 0) > after) high = middle;
    else low = middle + 1;
  }
  return low;
}
