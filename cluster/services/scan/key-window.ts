/**
 * A window caches a range of a partition's keys in hash order. The store sorts keys differently, so finding the next
 * few by hash means reading the whole partition; the window keeps extra keys for later queries. It may list deleted
 * keys but never omits a live one, so each key is checked against the replica when used.
 *
 * The keys are packed into segments of consecutive hashes. Only the segment that is being read is sorted.
 */
import { binarySearch } from '../../bytes/binary-search.js';
import type { KeyGlob } from '../../bytes/glob.js';
import { readU32 } from '../../bytes/words.js';
import { SEGMENT_BYTES } from './limits.js';
import { HASH_MAX } from './scan-position.js';

export interface HashedKey {
  readonly hash: number;
  /** Binary string. */
  readonly key: string;
}

/** The keys of a range of hashes that ends at `upTo`. To find them, `examined` names were tested. */
export interface KeyRun {
  readonly keys: readonly HashedKey[];
  readonly upTo: number;
  readonly examined: number;
}

const HASH_BYTES = 5;
const HEADER_BYTES = HASH_BYTES + 4;
const EMPTY = Buffer.alloc(0);

/** The keys with a hash in (`after`, `upTo`], in any order and perhaps repeated: (hash u40 | length u32 | key) … */
class Segment {
  bytes = 0;
  count = 0;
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

  /** Returns the keys above hash `after` that match, sorted by hash and then by key. */
  sorted(after = this.after, matches?: KeyGlob): HashedKey[] {
    const keys: HashedKey[] = [];
    // One string for all keys costs far less than one for each.
    const text = matches === undefined ? '' : this.#memory.toString('latin1', 0, this.bytes);
    this.#forEach((from, to) => {
      if (matches?.(text, from + HEADER_BYTES, to) === false) return;
      const hash = this.#memory.readUIntLE(from, HASH_BYTES);
      if (hash > after) keys.push({ hash, key: this.#memory.toString('latin1', from + HEADER_BYTES, to) });
    });
    keys.sort((a, b) => a.hash - b.hash || (a.key < b.key ? -1 : 1));
    return keys.filter(({ key }, at) => key !== keys[at - 1]?.key);
  }

  halves(): Segment[] {
    const middle = Math.floor((this.after + this.upTo) / 2);
    const halves = [new Segment(this.after, middle), new Segment(middle, this.upTo)];
    this.#forEach((from, to) => {
      const half = halves[Number(this.#memory.readUIntLE(from, HASH_BYTES) > middle)];
      const at = half.#allocate(to - from);
      this.#memory.copy(half.#memory, at, from, to);
    });
    return halves;
  }

  #forEach(visit: (from: number, to: number) => void): void {
    for (let at = 0, end = 0; at < this.bytes; at = end) {
      end = at + HEADER_BYTES + readU32(this.#memory, at + HASH_BYTES);
      visit(at, end);
    }
  }

  #allocate(bytes: number): number {
    const at = this.bytes;
    this.bytes += bytes;
    this.count++;
    if (this.bytes > this.#memory.length) this.#memory = Buffer.concat([this.#memory], Math.ceil(1.5 * this.bytes));
    return at;
  }
}

/**
 * Keeps the keys with the lowest hashes above `after`, among those that begin with `prefix`. Keys that share a hash are
 * all kept or all dropped.
 */
export class KeyWindow {
  bytes = 0;
  readonly #segments: Segment[];
  /** The segment that was read last, without the keys that were found deleted since. */
  #open: { readonly segment: Segment; readonly keys: HashedKey[]; hasRemovals?: true } | undefined;

  constructor(
    readonly after: number,
    private readonly bytesMax: number,
    readonly prefix = '',
  ) {
    this.#segments = [new Segment(after, HASH_MAX)];
  }

  /** The highest hash in the window. It falls when added keys exceed `bytesMax`. */
  get upTo(): number {
    return this.#segments[this.#segments.length - 1].upTo;
  }

  /** The number of names, including those of deleted keys and repeated ones. */
  get count(): number {
    return this.#segments.reduce((sum, { count }) => sum + count, 0);
  }

  /** Whether the window contains the keys that directly follow hash `after`. */
  covers(after: number): boolean {
    return after >= this.after && (after < this.upTo || this.upTo === HASH_MAX);
  }

  add(hash: number, key: string): void {
    if (hash <= this.after || hash > this.upTo || !key.startsWith(this.prefix)) return;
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

  /** Drops a key that no longer has a value, so that it is not checked again. */
  remove({ hash, key }: HashedKey): void {
    if (hash <= this.after || hash > this.upTo) return;
    const keys = this.#keysOf(this.#segments[this.#indexOf(hash)]);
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

  /**
   * Like `next`, for the keys that match. It searches whole segments without sorting them, and stops after about
   * `examinedMax` names.
   */
  matching(after: number, count: number, matches: KeyGlob, examinedMax: number): KeyRun {
    this.#close();
    const keys: HashedKey[] = [];
    let [upTo, examined] = [after, 0];
    for (let index = this.#indexOf(after + 1); index < this.#segments.length && examined < examinedMax; index++) {
      const segment = this.#segments[index];
      const found = segment.sorted(after, matches);
      examined += segment.count - found.length;
      for (const each of found) {
        if (keys.length >= count && each.hash !== upTo) return { keys, upTo, examined };
        keys.push(each);
        upTo = each.hash;
        examined++;
      }
      upTo = segment.upTo;
      if (keys.length >= count) break;
    }
    return { keys, upTo, examined };
  }

  #indexOf(hash: number): number {
    return binarySearch(this.#segments.length, (index) => this.#segments[index].upTo < hash);
  }

  #keysOf(segment: Segment): HashedKey[] {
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
    segment.count = 0;
    for (const { hash, key } of keys) segment.add(hash, key);
    this.bytes += segment.bytes;
  }
}
