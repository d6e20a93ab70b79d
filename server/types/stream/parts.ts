/**
 * Storage layout of a stream. The first letter of an element's name gives its kind. In sort order, with names on the
 * left and values on the right:
 *
 * ```
 *   a | length u32, producer | IDMP id      `IDMP` record: entry id 16 bytes | time in ms u64 (`producers.ts`)
 *   c | length u32, group | consumer        consumer: seen time in ms u64 | active time in ms u64 (0: never)
 *   d                                       `IDMP` settings: retention in seconds u32 | records per producer u32
 *   e | id 16 bytes                         entry: writer 8 bytes | sequence number u64 | fields and values as RESP
 *   g | length u32, group | writer 8 bytes  the group's read progress as seen by that writer (`group.ts`)
 *   m | writer 8 bytes                      that writer's counts (`counts.ts`)
 *   p | length u32, group | id 16 bytes     pending entry (`pending-entry.ts`)
 * ```
 *
 * Kinds may only be added. Nodes preserve unknown kinds, so that different releases can serve the same stream.
 *
 * Numbers are big-endian. Each node writes its own progress and counts elements, so concurrent writes do not overwrite
 * each other.
 */

import { writeText } from '../../../cluster/bytes/short-bytes.js';
import type { RollbackLog } from '../../../cluster/collections/rollback-log.js';
import { STREAM_ENTRY } from '../../../cluster/types/stream.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { encodeFields } from './fields.js';

export const PART = {
  added: 'a',
  consumer: 'c',
  settings: 'd',
  entry: STREAM_ENTRY,
  group: 'g',
  counts: 'm',
  pending: 'p',
} as const;
export const LENGTH_BYTES = 4;
export const WRITER_BYTES = 8;
const HEADER_BYTES = WRITER_BYTES + 8;

/** Builds the element name under which a piece of consumer group state is stored. */
export function groupPart(letter: string, group: string, rest: string): string {
  const length = Buffer.alloc(LENGTH_BYTES);
  length.writeUInt32BE(group.length, 0);
  return letter + length.toString('latin1') + group + rest;
}

/** The inverse of `groupPart`. */
export function splitGroupPart(name: string): readonly [group: string, rest: string] {
  const from = 1 + LENGTH_BYTES;
  const end = from + Buffer.from(name.slice(1, from), 'latin1').readUInt32BE(0);
  return [name.slice(from, end), name.slice(end)];
}

/** Encodes an entry's value. `words` alternates fields and values. */
export function entryValue(writer: string, number: number, words: readonly Buffer[]): Buffer {
  const value = encodeFields(words, HEADER_BYTES);
  writeText(writer, value, 0);
  writeInt64(value, WRITER_BYTES, number);
  return value;
}

/** Writes a safe integer as 64 bits. */
export function writeInt64(bytes: Buffer, at: number, number: number): void {
  const high = Math.floor(number / 2 ** 32);
  for (let byte = 0; byte < 4; byte++) {
    bytes[at + byte] = high >> (24 - 8 * byte);
    bytes[at + 4 + byte] = number >> (24 - 8 * byte);
  }
}

export function entryId({ name }: Element): string {
  return name.slice(1);
}

export function entryWriter({ value }: Element): string {
  return value.toString('latin1', 0, WRITER_BYTES);
}

/** Whether both entries were added by the same node. */
export function isOfSameWriter(a: Element, b: Element): boolean {
  return a.value.compare(b.value, 0, WRITER_BYTES, 0, WRITER_BYTES) === 0;
}

/** Returns an entry's per-writer sequence number, which increases with the ID. */
export function entryNumber({ value }: Element): number {
  return value.readUInt32BE(WRITER_BYTES) * 2 ** 32 + value.readUInt32BE(WRITER_BYTES + 4);
}

/** Returns an entry's fields and values as an encoded RESP array. */
export function entryFields({ value }: Element): Buffer {
  return value.subarray(HEADER_BYTES);
}

/** A stream's metadata: all of its elements except the entries. */
export class StreamParts {
  /** The few per-writer elements (stream counts and group progress), by name. */
  readonly writerRecords = new Map<string, Element>();
  /** Consumers, pending entries and all other metadata elements. */
  readonly #others = new Map<string, Element>();
  #actor = '';
  #writer = '';

  constructor(private readonly log: RollbackLog) {}

  get size(): number {
    return this.writerRecords.size + this.#others.size;
  }

  /** This node's writer ID. Read it only in commands that write. */
  get writer(): string {
    const { actor } = this.log.dot;
    if (actor !== this.#actor) {
      this.#actor = actor;
      this.#writer = Buffer.from(actor, 'hex').toString('latin1');
    }
    return this.#writer;
  }

  /**
   * The dot counter of the current write. Sequence numbers that start here exceed all that this node has used before.
   */
  get counter(): number {
    return this.log.dot.counter;
  }

  /** Sets key fact flags in `RollbackLog.eventFlags`. */
  mark(mark: number): void {
    this.log.eventFlags |= mark;
  }

  all(): readonly Element[] {
    return [...this.writerRecords.values(), ...this.#others.values()];
  }

  has(name: string): boolean {
    return this.#mapFor(name).has(name);
  }

  /** Adds a stored element without logging a write. */
  load(element: Element): void {
    this.#mapFor(element.name).set(element.name, element);
  }

  put(name: string, value: Buffer): void {
    const elements = this.#mapFor(name);
    elements.set(name, this.log.element(name, value, elements.get(name)));
  }

  delete(name: string): void {
    const elements = this.#mapFor(name);
    const element = elements.get(name);
    if (element === undefined) return;
    this.log.deleted(element);
    elements.delete(name);
  }

  /** Removes an element without logging a deletion. */
  unload(name: string): void {
    this.#mapFor(name).delete(name);
  }

  #mapFor(name: string): Map<string, Element> {
    return name[0] === PART.counts || name[0] === PART.group ? this.writerRecords : this.#others;
  }
}
