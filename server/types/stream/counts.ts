/**
 * Lifetime metadata of a stream: the last ID, the highest deleted ID and the number of entries ever added. Each writing
 * node keeps its own counts, which are summed.
 *
 * ```
 *   value:  next sequence number u64 | added i64 | last id 16 bytes | highest deleted id 16 bytes
 *           | added with IDMP u64 | IDMP duplicates u64          absent if both are 0 and nothing follows
 *           | first sequence number u64 | first id 16 bytes       see `WriterSpan.first`
 * ```
 */
import { allocBytes, writeText } from '../../../cluster/bytes/short-bytes.js';
import { HIGHEST_ID, LOWEST_ID } from './id.js';
import { PART, type StreamParts, writeInt64 } from './parts.js';

const ID_BYTES = 16;
const LAST_AT = 16;
const DELETED_AT = LAST_AT + ID_BYTES;
const BYTES = DELETED_AT + ID_BYTES;
const IDMP_END = BYTES + 16;
const FIRST_ID_AT = IDMP_END + 8;
const ALL_BYTES = FIRST_ID_AT + ID_BYTES;

/** The entries that one node has added. Their sequence numbers are consecutive, and rise with their IDs. */
export interface WriterSpan {
  /** Sequence number of this writer's next entry. */
  next: number;
  /** At least the ID of its last entry. */
  lastId: string;
  /**
   * Its first entry, with `HIGHEST_ID` if there is none yet. Undefined if the span may stand for other writers too:
   * after `XSETID`, or if a release before 1.1.0 wrote it.
   */
  first: { readonly number: number; readonly id: string } | undefined;
}

interface WriterCounts extends WriterSpan {
  /** Name of the element that stores these counts. */
  readonly name: string;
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

  get spans(): ReadonlyMap<string, Readonly<WriterSpan>> {
    return this.#byWriter;
  }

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
    for (const [name, { first }] of [...this.#byWriter]) {
      if (name === writer) continue;
      if (first?.id !== HIGHEST_ID) this.#countsOf(writer).first = undefined;
      this.#byWriter.delete(name);
      this.parts.delete(PART.counts + name);
    }
    Object.assign(this.#countsOf(writer), { added: wanted, idmpAdded, idmpDuplicates });
  }

  /** No entry may be above `id`. If this writer's first one was, its span starts again, because IDs must rise in it. */
  setLastId(id: string): void {
    const own = this.#countsOf(this.parts.writer);
    this.lastId = id;
    if (own.first !== undefined && own.first.id > id) own.first = { number: own.next, id: HIGHEST_ID };
  }

  /** Sets the `IDMP` counters. Valid only if the stream has had a single writer. */
  setIdmpCounts(idmpAdded: number, idmpDuplicates: number): void {
    Object.assign(this.#countsOf(this.parts.writer), { idmpAdded, idmpDuplicates });
  }

  load(name: string, value: Buffer): void {
    const next = Number(value.readBigUInt64BE(0));
    const hasIdmp = value.length >= IDMP_END;
    const lastId = value.toString('latin1', LAST_AT, DELETED_AT);
    this.#byWriter.set(name.slice(1), {
      name,
      next,
      lastId,
      first:
        value.length < ALL_BYTES
          ? undefined
          : { number: Number(value.readBigUInt64BE(IDMP_END)), id: value.toString('latin1', FIRST_ID_AT, ALL_BYTES) },
      added: Number(value.readBigInt64BE(8)),
      idmpAdded: hasIdmp ? Number(value.readBigUInt64BE(BYTES)) : 0,
      idmpDuplicates: hasIdmp ? Number(value.readBigUInt64BE(BYTES + 8)) : 0,
    });
    this.lastId = higher(this.lastId, lastId);
    this.deletedId = higher(this.deletedId, value.toString('latin1', DELETED_AT, BYTES));
  }

  /** Counts a new entry and returns its sequence number, which is unique per writer. */
  add(id: string): number {
    const own = this.#countsOf(this.parts.writer);
    this.lastId = id;
    if (own.first?.id === HIGHEST_ID) own.first = { number: own.next, id };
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
    const own = this.#countsOf(this.parts.writer);
    const { name, next, first, added, idmpAdded, idmpDuplicates } = own;
    const value = allocBytes(first !== undefined ? ALL_BYTES : idmpAdded + idmpDuplicates > 0 ? IDMP_END : BYTES);
    own.lastId = this.lastId;
    writeInt64(value, 0, next);
    writeInt64(value, 8, Math.min(added, Number.MAX_SAFE_INTEGER));
    writeText(this.lastId, value, LAST_AT);
    writeText(this.deletedId, value, DELETED_AT);
    if (value.length > BYTES) {
      writeInt64(value, BYTES, Math.min(idmpAdded, Number.MAX_SAFE_INTEGER));
      writeInt64(value, BYTES + 8, Math.min(idmpDuplicates, Number.MAX_SAFE_INTEGER));
    }
    if (first !== undefined) {
      writeInt64(value, IDMP_END, first.number);
      writeText(first.id, value, FIRST_ID_AT);
    }
    this.parts.put(name, value);
  }

  #countsOf(writer: string): WriterCounts {
    const known = this.#byWriter.get(writer);
    if (known !== undefined) return known;
    const next = this.parts.counter;
    const span = { next, lastId: this.lastId, first: { number: next, id: HIGHEST_ID } };
    const own = { name: PART.counts + writer, ...span, added: 0, idmpAdded: 0, idmpDuplicates: 0 };
    this.#byWriter.set(writer, own);
    return own;
  }
}

function higher(a: string, b: string): string {
  return a > b ? a : b;
}
