/**
 * HOT PATH. The receipts of the plain writes that one origin has sent to one leader. Every replica keeps one for each
 * write, so they lie in a single buffer and allocate nothing.
 *
 * ```
 *   entry   id u64 | reply length u32 | reply
 * ```
 */
import { copyBytes, copyOf } from '../../bytes/short-bytes.js';
import { readU64 } from '../../bytes/words.js';
import { PUT_LOG_ENTRIES } from './limits.js';

const REPLY_AT = 12;
export const PUT_ENTRY_BYTES = REPLY_AT + 18;

export class PutLog {
  /** Receipts up to this id may have been dropped. */
  droppedId = 0;
  #bytes = Buffer.allocUnsafeSlow(PUT_LOG_ENTRIES.min * PUT_ENTRY_BYTES);
  #end = 0;

  /** Copies the entry at `at`. Entries with ids below `confirmed` are dropped when their space is needed. */
  add(from: Buffer, at: number, confirmed: number): void {
    if (this.#end === this.#bytes.length) this.#makeRoom(confirmed);
    this.#end = copyBytes(from, at, at + PUT_ENTRY_BYTES, this.#bytes, this.#end);
  }

  replyTo(id: number): Buffer | undefined {
    for (let at = 0; at < this.#end; at += PUT_ENTRY_BYTES)
      if (readU64(this.#bytes, at) === id) return copyOf(this.#bytes, at + REPLY_AT, at + PUT_ENTRY_BYTES);
    return undefined;
  }

  #makeRoom(confirmed: number): void {
    const old = this.#bytes;
    const keptBytesMax = (PUT_LOG_ENTRIES.max / 2) * PUT_ENTRY_BYTES;
    let start = 0;
    for (; start < this.#end; start += PUT_ENTRY_BYTES) {
      const id = readU64(old, start);
      if (id >= confirmed && this.#end - start <= keptBytesMax) break;
      this.droppedId = Math.max(this.droppedId, id);
    }
    const kept = this.#end - start;
    const size = Math.max(2 * kept, PUT_LOG_ENTRIES.min * PUT_ENTRY_BYTES);
    if (size > old.length || 4 * size < old.length) this.#bytes = Buffer.allocUnsafeSlow(size);
    old.copy(this.#bytes, 0, start, this.#end);
    this.#end = kept;
  }
}
