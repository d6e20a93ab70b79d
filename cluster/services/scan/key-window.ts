/**
 * A window caches a range of a partition's keys in hash order. The store sorts keys differently, so finding the next
 * few by hash means reading the whole partition; the window keeps extra keys for later queries. It may list deleted
 * keys but never omits a live one, so each key is checked against the replica when used.
 *
 * The keys are packed into segments of consecutive hashes. Only the segment that is being read is sorted.
 */
import { binarySearch } from '../../bytes/binary-search.js';
import { SEGMENT_BYTES } from './limits.js';
import { HASH_MAX } from './scan-position.js';

export interface HashedKey {
  readonly hash: number;
  /** Binary string. */
  readonly key: string;
}

const HASH_BYTES = 5;
const HEADER_BYTES = HASH_BYTES + 4;
const EMPTY = Buffer.alloc(0);

/** The keys with a hash in (`after`, `upTo`], in any order and perhaps repeated: (hash u40 | length u32 | key) … */
class Segment {
  bytes = 0;
  #memory = EMPTY;

  constructor(
    readonly after: number,
    readonly upTo: number,
  ) {}

  add(hash: number, key: string): void {
    const at = this.#allocate(HEADER_BYTES + key.length);
    this.#memory.writeUIntLE(hash, at, HASH_BYTES);
    this.#memory.write(key, this.#memory.writeUInt32LE(key.length, at + HASH_BYTES), 'latin1');
  }

  /** Sorted by hash, then by key. */
  sorted(): HashedKey[] {
    const keys: HashedKey[] = [];
    this.#forEach((hash, from, to) =>
      keys.push({ hash, key: this.#memory.toString('latin1', from + HEADER_BYTES, to) }),
    );
    keys.sort((a, b) => a.hash - b.hash || (a.key < b.key ? -1 : 1));
    return keys.filter(({ key }, at) => key !== keys[at - 1]?.key);
  }

  halves(): Segment[] {
    const middle = Math.floor((this.after + this.upTo) / 2);
    const halves = [new Segment(this.after, middle), new Segment(middle, this.upTo)];
    this.#forEach((hash, from, to) => {
      const half = halves[Number(hash > middle)];
      const at = half.#allocate(to - from);
      this.#memory.copy(half.#memory, at, from, to);
    });
    return halves;
  }

  #forEach(visit: (hash: number, from: number, to: number) => void): void {
    for (let at = 0, end = 0; at < this.bytes; at = end) {
      end = at + HEADER_BYTES + this.#memory.readUInt32LE(at + HASH_BYTES);
      visit(this.#memory.readUIntLE(at, HASH_BYTES), at, end);
    }
  }

  #allocate(bytes: number): number {
    const at = this.bytes;
    this.bytes += bytes;
    if (this.bytes > this.#memory.length) this.#memory = Buffer.concat([this.#memory], Math.ceil(1.5 * this.bytes));
    return at;
  }
}

/** Keeps the keys with the lowest hashes above `after`. Keys that share a hash are all kept or all dropped. */
export class KeyWindow {
  bytes = 0;
  readonly #segments: Segment[];
  /** The segment that was read last, without the keys that were found deleted since. */
  #open: { readonly segment: Segment; readonly keys: HashedKey[]; hasRemovals?: true } | undefined;

  constructor(
    readonly after: number,
    private readonly bytesMax: number,
  ) {
    this.#segments = [new Segment(after, HASH_MAX)];
  }

  /** The highest hash in the window. It falls when added keys exceed `bytesMax`. */
  get upTo(): number {
    return this.#segments[this.#segments.length - 1].upTo;
  }

  /** Whether the window contains the keys that directly follow hash `after`. */
  covers(after: number): boolean {
    return after >= this.after && (after < this.upTo || this.upTo === HASH_MAX);
  }

  add(hash: number, key: string): void {
    if (hash <= this.after || hash > this.upTo) return;
    const segments = this.#segments;
    const index = this.#indexOf(hash);
    const segment = segments[index];
    if (this.#open?.segment === segment) this.#close();
    segment.add(hash, key);
    this.bytes += HEADER_BYTES + key.length;
    if (segment.bytes > Math.min(SEGMENT_BYTES, this.bytesMax) && segment.upTo - segment.after > 1)
      segments.splice(index, 1, ...segment.halves());
    while (this.bytes > this.bytesMax && segments.length > 1) this.bytes -= segments.pop()?.bytes ?? 0;
  }

  /** Drops a key that no longer has a value, so that it is not checked again. Ignored unless it was read last. */
  remove({ hash, key }: HashedKey): void {
    const keys = this.#open?.keys ?? [];
    let at = binarySearch(keys.length, (rank) => keys[rank].hash < hash);
    while (keys[at]?.hash === hash && keys[at].key !== key) at++;
    if (this.#open === undefined || keys[at]?.key !== key) return;
    keys.splice(at, 1);
    this.#open.hasRemovals = true;
  }

  /** Returns the next `count` keys above hash `after`, plus any that share the last key's hash. */
  next(after: number, count: number): readonly HashedKey[] {
    const found: HashedKey[] = [];
    for (let index = this.#indexOf(after + 1); index < this.#segments.length && found.length < count; index++) {
      const keys = this.#keysOf(this.#segments[index]);
      for (let at = binarySearch(keys.length, (rank) => keys[rank].hash <= after); at < keys.length; at++) {
        if (found.length >= count && keys[at].hash !== keys[at - 1].hash) break;
        found.push(keys[at]);
      }
    }
    return found;
  }

  #indexOf(hash: number): number {
    return binarySearch(this.#segments.length, (index) => this.#segments[index].upTo < hash);
  }

  #keysOf(segment: Segment): readonly HashedKey[] {
    if (this.#open?.segment !== segment) this.#close();
    this.#open ??= { segment, keys: segment.sorted() };
    return this.#open.keys;
  }

  #close(): void {
    const open = this.#open;
    this.#open = undefined;
    if (open?.hasRemovals !== true || open.segment.after >= this.upTo) return;
    const { segment, keys } = open;
    this.bytes -= segment.bytes;
    segment.bytes = 0;
    for (const { hash, key } of keys) segment.add(hash, key);
    this.bytes += segment.bytes;
  }
}
