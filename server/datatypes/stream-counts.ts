/**
 * Lifetime metadata of a stream: the last ID, the highest deleted ID and the number of entries ever added. Each writing
 * node keeps its own counts, which are summed.
 *
 * ```
 *   value:  next sequence number u64 | added i64 | last id 16 bytes | highest deleted id 16 bytes
 *           | added with IDMP u64 | IDMP duplicates u64          only if IDMP was used
 * ```
 */
import { allocBytes, writeText } from '../../cluster/bytes/short-bytes.js';
import { LOWEST_ID } from './stream-id.js';
import { PART, type StreamParts, writeInt64 } from './stream-parts.js';

const ID_BYTES = 16;
const LAST_AT = 16;
const DELETED_AT = LAST_AT + ID_BYTES;
const BYTES = DELETED_AT + ID_BYTES;
const ALL_BYTES = BYTES + 16;

interface WriterCounts {
  /** Name of the element that stores these counts. */
  readonly name: string;
  /** Sequence number of this writer's next entry. */
  next: number;
  /** Number of entries that this writer has added. `XSETID` can override it. */
  added: number;
  /** Entries added with `IDMP`, and the duplicates that it detected. */
  idmpAdded: number;
  idmpDuplicates: number;
}

export class StreamCounts {
  lastId = LOWEST_ID;
  deletedId = LOWEST_ID;
  readonly #byWriter = new Map<string, WriterCounts>();

  constructor(private readonly parts: StreamParts) {}

  /** Total number of entries ever added. */
  get added(): number {
    let sum = 0;
    for (const { added } of this.#byWriter.values()) sum += added;
    return sum;
  }

  /** Total number of entries added with `IDMP`. */
  get idmpAdded(): number {
    return [...this.#byWriter.values()].reduce((sum, { idmpAdded }) => sum + idmpAdded, 0);
  }

  /** Total number of duplicates detected by `IDMP`. */
  get idmpDuplicates(): number {
    return [...this.#byWriter.values()].reduce((sum, { idmpDuplicates }) => sum + idmpDuplicates, 0);
  }

  set added(wanted: number) {
    const { writer } = this.parts;
    const { idmpAdded, idmpDuplicates } = this;
    for (const name of [...this.#byWriter.keys()]) {
      if (name === writer) continue;
      this.#byWriter.delete(name);
      this.parts.delete(PART.counts + name);
    }
    Object.assign(this.#countsOf(writer), { added: wanted, idmpAdded, idmpDuplicates });
  }

  /** Sets the `IDMP` counters. Valid only if the stream has had a single writer. */
  setIdmpCounts(idmpAdded: number, idmpDuplicates: number): void {
    Object.assign(this.#countsOf(this.parts.writer), { idmpAdded, idmpDuplicates });
  }

  load(name: string, value: Buffer): void {
    const next = Number(value.readBigUInt64BE(0));
    const hasIdmp = value.length >= ALL_BYTES;
    this.#byWriter.set(name.slice(1), {
      name,
      next,
      added: Number(value.readBigInt64BE(8)),
      idmpAdded: hasIdmp ? Number(value.readBigUInt64BE(BYTES)) : 0,
      idmpDuplicates: hasIdmp ? Number(value.readBigUInt64BE(BYTES + 8)) : 0,
    });
    this.lastId = higher(this.lastId, value.toString('latin1', LAST_AT, DELETED_AT));
    this.deletedId = higher(this.deletedId, value.toString('latin1', DELETED_AT, BYTES));
  }

  /** Counts a new entry and returns its sequence number, which is unique per writer. */
  add(id: string): number {
    const own = this.#countsOf(this.parts.writer);
    this.lastId = id;
    own.added++;
    return own.next++;
  }

  /** Counts an `XADD … IDMP`, as either a new entry or a duplicate. */
  countIdmp(isDuplicate: boolean): void {
    this.#countsOf(this.parts.writer)[isDuplicate ? 'idmpDuplicates' : 'idmpAdded']++;
  }

  deleted(id: string): void {
    this.deletedId = higher(this.deletedId, id);
  }

  /** Writes this node's counts to its element. */
  save(): void {
    const { writer } = this.parts;
    const { name, next, added, idmpAdded, idmpDuplicates } = this.#countsOf(writer);
    const hasIdmp = idmpAdded + idmpDuplicates > 0;
    const value = allocBytes(hasIdmp ? ALL_BYTES : BYTES);
    writeInt64(value, 0, next);
    writeInt64(value, 8, Math.min(added, Number.MAX_SAFE_INTEGER));
    writeText(this.lastId, value, LAST_AT);
    writeText(this.deletedId, value, DELETED_AT);
    if (hasIdmp) {
      value.writeBigUInt64BE(BigInt(idmpAdded), BYTES);
      value.writeBigUInt64BE(BigInt(idmpDuplicates), BYTES + 8);
    }
    this.parts.put(name, value);
  }

  #countsOf(writer: string): WriterCounts {
    const known = this.#byWriter.get(writer);
    if (known !== undefined) return known;
    const own = { name: PART.counts + writer, next: this.parts.counter, added: 0, idmpAdded: 0, idmpDuplicates: 0 };
    this.#byWriter.set(writer, own);
    return own;
  }
}

function higher(a: string, b: string): string {
  return a > b ? a : b;
}
