/**
 * What is known of all entries that a stream has ever had: the last id, the highest deleted one, and how many there were. Each node that
 * has added some keeps its own count, so that all of them add up.
 *
 * ```
 *   value:  next number u64 | added i64 | last id 16 bytes | highest deleted id 16 bytes
 *           | added with IDMP u64 | added so once more u64          if there were any
 * ```
 */
import { allocBytes, writeText } from '../../cluster/bytes/short-bytes.js';
import { LOWEST_ID } from './stream-id.js';
import { PART, type StreamParts, writeWhole } from './stream-parts.js';

const ID_BYTES = 16;
const LAST_AT = 16;
const DELETED_AT = LAST_AT + ID_BYTES;
const BYTES = DELETED_AT + ID_BYTES;
const ALL_BYTES = BYTES + 16;

interface Own {
  /** The name of its element. */
  readonly name: string;
  /** The number of the next entry. */
  next: number;
  /** How many it has added. `XSETID` may set it. */
  added: number;
  /** How many producers have named, and how many of these again. */
  named: number;
  repeated: number;
}

export class StreamCounts {
  lastId = LOWEST_ID;
  deletedId = LOWEST_ID;
  readonly #byWriter = new Map<string, Own>();

  constructor(private readonly parts: StreamParts) {}

  /** How many entries there ever were. */
  get added(): number {
    let sum = 0;
    for (const { added } of this.#byWriter.values()) sum += added;
    return sum;
  }

  /** How many entries producers have named with `IDMP`. */
  get named(): number {
    return [...this.#byWriter.values()].reduce((sum, { named }) => sum + named, 0);
  }

  /** How often they have named one again. */
  get repeated(): number {
    return [...this.#byWriter.values()].reduce((sum, { repeated }) => sum + repeated, 0);
  }

  set added(wanted: number) {
    const { writer } = this.parts;
    const { named, repeated } = this;
    for (const name of [...this.#byWriter.keys()]) {
      if (name === writer) continue;
      this.#byWriter.delete(name);
      this.parts.delete(PART.counts + name);
    }
    Object.assign(this.#own(writer), { added: wanted, named, repeated });
  }

  /** Of a stream that has had one writer. */
  setNamings(named: number, repeated: number): void {
    Object.assign(this.#own(this.parts.writer), { named, repeated });
  }

  take(name: string, value: Buffer): void {
    const next = Number(value.readBigUInt64BE(0));
    const isNamed = value.length >= ALL_BYTES;
    this.#byWriter.set(name.slice(1), {
      name,
      next,
      added: Number(value.readBigInt64BE(8)),
      named: isNamed ? Number(value.readBigUInt64BE(BYTES)) : 0,
      repeated: isNamed ? Number(value.readBigUInt64BE(BYTES + 8)) : 0,
    });
    this.lastId = higher(this.lastId, value.toString('latin1', LAST_AT, DELETED_AT));
    this.deletedId = higher(this.deletedId, value.toString('latin1', DELETED_AT, BYTES));
  }

  /** An entry is added now. Returns its number, which its writer uses once. */
  add(id: string): number {
    const own = this.#own(this.parts.writer);
    this.lastId = id;
    own.added++;
    return own.next++;
  }

  /** A producer has named an entry. `isAgain`: it had done so before. */
  name(isAgain: boolean): void {
    this.#own(this.parts.writer)[isAgain ? 'repeated' : 'named']++;
  }

  deleted(id: string): void {
    this.deletedId = higher(this.deletedId, id);
  }

  /** Writes what this node knows. */
  save(): void {
    const { writer } = this.parts;
    const { name, next, added, named, repeated } = this.#own(writer);
    const isNamed = named + repeated > 0;
    const value = allocBytes(isNamed ? ALL_BYTES : BYTES);
    writeWhole(value, 0, next);
    writeWhole(value, 8, Math.min(added, Number.MAX_SAFE_INTEGER));
    writeText(this.lastId, value, LAST_AT);
    writeText(this.deletedId, value, DELETED_AT);
    if (isNamed) {
      value.writeBigUInt64BE(BigInt(named), BYTES);
      value.writeBigUInt64BE(BigInt(repeated), BYTES + 8);
    }
    this.parts.put(name, value);
  }

  #own(writer: string): Own {
    const known = this.#byWriter.get(writer);
    if (known !== undefined) return known;
    const own = { name: PART.counts + writer, next: this.parts.counter, added: 0, named: 0, repeated: 0 };
    this.#byWriter.set(writer, own);
    return own;
  }
}

function higher(a: string, b: string): string {
  return a > b ? a : b;
}
