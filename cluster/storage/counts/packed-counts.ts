/**
 * The packed counts of one partition: a hash table outside V8's heap, with linear probing. Entries are appended to one
 * buffer. Removed ones stay there until it is rebuilt.
 *
 * ```
 *   entry:  size u32 | hash i32 | rows f64, or -1 if removed | clean until f64 | name length u32 | name | counts
 * ```
 */
import type { KeyHash } from '../cache/key-hash.js';
import { PACKED_BYTES_MAX } from './limits.js';

const HASH_AT = 4;
const ROWS_AT = 8;
const CLEAN_AT = 16;
const NAME_LENGTH_AT = 24;
const NAME_AT = 28;
const REMOVED = -1;
const GROWTH = 1.5;

interface PackedEntry {
  /** An upper bound on the number of live rows. */
  readonly rows: number;
  readonly cleanUntilMs: number;
  readonly counts: Buffer;
}

export class PackedCounts {
  size = 0;
  #bytes = Buffer.alloc(0);
  #end = 0;
  #liveBytes = 0;
  /** The offset of an entry plus one, or 0. At most half of the slots are used. */
  #slots = new Uint32Array(1);
  #usedSlots = 0;
  /** Bounds over the entries that have rows, with which most calls of `names` need no scan. */
  #rowsMax = 0;
  #cleanUntilMsMin = Number.POSITIVE_INFINITY;

  constructor(private readonly hash: KeyHash) {}

  get(name: string): PackedEntry | undefined {
    const bytes = this.#bytes;
    const at = this.#offsetOf(name);
    if (at < 0 || this.#rowsAt(at) === REMOVED) return undefined;
    const counts = bytes.subarray(at + NAME_AT + name.length, at + this.#sizeAt(at));
    return { rows: this.#rowsAt(at), cleanUntilMs: bytes.readDoubleLE(at + CLEAN_AT), counts };
  }

  /** The name must be absent. Returns false if the table is full. */
  add(name: string, { rows, cleanUntilMs, counts }: PackedEntry): boolean {
    const size = NAME_AT + name.length + counts.length;
    if (this.#liveBytes + size > PACKED_BYTES_MAX) return false;
    if (this.#end + size > this.#bytes.length || 2 * (this.#usedSlots + 1) > this.#slots.length) this.#rebuild(size);
    const [bytes, at, hash] = [this.#bytes, this.#end, this.hash.of(name)];
    bytes.writeUInt32LE(size, at);
    bytes.writeInt32LE(hash, at + HASH_AT);
    bytes.writeDoubleLE(rows, at + ROWS_AT);
    bytes.writeDoubleLE(cleanUntilMs, at + CLEAN_AT);
    bytes.writeUInt32LE(name.length, at + NAME_LENGTH_AT);
    bytes.write(name, at + NAME_AT, 'latin1');
    counts.copy(bytes, at + NAME_AT + name.length);
    this.#append(this.#slotOf(hash, name), size);
    this.#widenBounds(rows, cleanUntilMs);
    this.#liveBytes += size;
    this.size++;
    return true;
  }

  /** The name must be present. */
  remove(name: string): void {
    const at = this.#offsetOf(name);
    this.#bytes.writeDoubleLE(REMOVED, at + ROWS_AT);
    this.#liveBytes -= this.#sizeAt(at);
    this.size--;
    if (4 * this.#liveBytes < this.#bytes.length) this.#rebuild(0);
  }

  /** Returns the names of the entries that have at least `rowsMin` rows and are not clean beyond `dueMs`. */
  names(rowsMin: number, dueMs = Number.POSITIVE_INFINITY): string[] {
    if (this.#rowsMax < rowsMin || this.#cleanUntilMsMin > dueMs) return [];
    const names: string[] = [];
    this.#rowsMax = 0;
    this.#cleanUntilMsMin = Number.POSITIVE_INFINITY;
    for (let at = 0; at < this.#end; at += this.#sizeAt(at)) {
      const rows = this.#rowsAt(at);
      const cleanUntilMs = this.#bytes.readDoubleLE(at + CLEAN_AT);
      this.#widenBounds(rows, cleanUntilMs);
      if (rows >= rowsMin && cleanUntilMs <= dueMs) names.push(this.#nameAt(at));
    }
    return names;
  }

  markAllDue(): void {
    for (let at = 0; at < this.#end; at += this.#sizeAt(at)) this.#bytes.writeDoubleLE(0, at + CLEAN_AT);
    this.#cleanUntilMsMin = 0;
  }

  #widenBounds(rows: number, cleanUntilMs: number): void {
    if (rows <= 0) return;
    this.#rowsMax = Math.max(this.#rowsMax, rows);
    this.#cleanUntilMsMin = Math.min(this.#cleanUntilMsMin, cleanUntilMs);
  }

  #rebuild(extraBytes: number): void {
    const [old, end] = [this.#bytes, this.#end];
    this.#bytes = Buffer.alloc(Math.ceil(GROWTH * (this.#liveBytes + extraBytes)));
    this.#slots = new Uint32Array(2 ** Math.ceil(Math.log2(2 * GROWTH * (this.size + 1))));
    this.#end = this.#usedSlots = 0;
    for (let at = 0; at < end; at += old.readUInt32LE(at)) {
      if (old.readDoubleLE(at + ROWS_AT) === REMOVED) continue;
      const size = old.copy(this.#bytes, this.#end, at, at + old.readUInt32LE(at));
      this.#append(this.#slotOf(old.readInt32LE(at + HASH_AT)), size);
    }
  }

  /** Indexes the entry that was just written at the end of the buffer. */
  #append(slot: number, size: number): void {
    if (this.#slots[slot] === 0) this.#usedSlots++;
    this.#slots[slot] = this.#end + 1;
    this.#end += size;
  }

  #offsetOf(name: string): number {
    return this.#slots[this.#slotOf(this.hash.of(name), name)] - 1;
  }

  /** Returns the slot of the name's entry, even if it was removed, or else a free slot. */
  #slotOf(hash: number, name?: string): number {
    const mask = this.#slots.length - 1;
    for (let slot = hash & mask; ; slot = (slot + 1) & mask) {
      const at = this.#slots[slot] - 1;
      if (at < 0 || (this.#bytes.readInt32LE(at + HASH_AT) === hash && this.#nameAt(at) === name)) return slot;
    }
  }

  #sizeAt(at: number): number {
    return this.#bytes.readUInt32LE(at);
  }

  #rowsAt(at: number): number {
    return this.#bytes.readDoubleLE(at + ROWS_AT);
  }

  #nameAt(at: number): string {
    return this.#bytes.toString('latin1', at + NAME_AT, at + NAME_AT + this.#bytes.readUInt32LE(at + NAME_LENGTH_AT));
  }
}
