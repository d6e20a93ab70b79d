/**
 * The elements of a stream, by name. A letter says what they are, and they come in this order:
 *
 * ```
 *   a | length u32, producer | its name    an entry that was added with `IDMP`: id 16 bytes | when, ms u64 (`producers.ts`)
 *   c | length u32, group | consumer       when it was seen last, ms u64 | when it was given something last, ms u64; 0: never
 *   d                                      for how many seconds such entries are remembered, u32 | how many of each producer, u32
 *   e | id 16 bytes                        an entry: who has added it, 8 bytes | its number u64 | fields and values as a reply
 *   g | length u32, group | writer 8 bytes what the group has had, as far as this node knows (`stream-group.ts`)
 *   m | writer 8 bytes                     what this node has added (`stream-counts.ts`)
 *   p | length u32, group | id 16 bytes    an entry that was not acknowledged (`pending-entry.ts`)
 * ```
 *
 * The list is only added to. A node keeps elements that it does not know, so older and newer ones can serve a stream together.
 *
 * Big-endian. What one node writes about itself no other one replaces by accident. So nothing is lost when two have written at once.
 */

import { writeText } from '../../cluster/bytes/short-bytes.js';
import type { ElementLog } from '../../cluster/collections/element-log.js';
import { type Element, STREAM_ENTRY } from '../../cluster/versioning/collection.js';
import { encodeFields } from './stream-fields.js';

export const PART = {
  added: 'a',
  consumer: 'c',
  settings: 'd',
  entry: STREAM_ENTRY,
  group: 'g',
  counts: 'm',
  pending: 'p',
} as const;
const LENGTH_BYTES = 4;
const WRITER_BYTES = 8;
const HEADER_BYTES = WRITER_BYTES + 8;

/** The name of an element that belongs to a group. */
export function groupPart(letter: string, group: string, rest: string): string {
  const length = Buffer.alloc(LENGTH_BYTES);
  length.writeUInt32BE(group.length, 0);
  return letter + length.toString('latin1') + group + rest;
}

/** What `groupPart` has put together. */
export function splitGroupPart(name: string): readonly [group: string, rest: string] {
  const from = 1 + LENGTH_BYTES;
  const end = from + Buffer.from(name.slice(1, from), 'latin1').readUInt32BE(0);
  return [name.slice(from, end), name.slice(end)];
}

/** An entry's value. `words`: its fields and values in turn. */
export function entryValue(writer: string, number: number, words: readonly Buffer[]): Buffer {
  const value = encodeFields(words, HEADER_BYTES);
  writeText(writer, value, 0);
  writeWhole(value, WRITER_BYTES, number);
  return value;
}

/** Writes a safe integer as 64 bits. */
export function writeWhole(bytes: Buffer, at: number, number: number): void {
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

/** Whether one node has added both. */
export function isOfSameWriter(a: Element, b: Element): boolean {
  return a.value.compare(b.value, 0, WRITER_BYTES, 0, WRITER_BYTES) === 0;
}

/** The numbers of one writer rise with the ids. */
export function entryNumber({ value }: Element): number {
  return value.readUInt32BE(WRITER_BYTES) * 2 ** 32 + value.readUInt32BE(WRITER_BYTES + 4);
}

/** The fields and values of an entry, as a reply. */
export function entryFields({ value }: Element): Buffer {
  return value.subarray(HEADER_BYTES);
}

/** All elements but the entries. */
export class StreamParts {
  /** What nodes have noted of the stream and of its groups, by name: a few. */
  readonly notes = new Map<string, Element>();
  /** Consumers, and the entries that they have not acknowledged. */
  readonly #others = new Map<string, Element>();
  #actor = '';
  #writer = '';

  constructor(private readonly writing: ElementLog) {}

  get size(): number {
    return this.notes.size + this.#others.size;
  }

  /** Who writes. Only for a command that does. */
  get writer(): string {
    const { actor } = this.writing.dot;
    if (actor !== this.#actor) {
      this.#actor = actor;
      this.#writer = Buffer.from(actor, 'hex').toString('latin1');
    }
    return this.#writer;
  }

  /** Of the write that is under way. Numbers that begin here are above all that its node has used before. */
  get counter(): number {
    return this.writing.dot.counter;
  }

  /** See `Writing.marks`. */
  mark(mark: number): void {
    this.writing.marks |= mark;
  }

  all(): readonly Element[] {
    return [...this.notes.values(), ...this.#others.values()];
  }

  has(name: string): boolean {
    return this.#beside(name).has(name);
  }

  /** It was there before. */
  take(element: Element): void {
    this.#beside(element.name).set(element.name, element);
  }

  put(name: string, value: Buffer): void {
    const elements = this.#beside(name);
    elements.set(name, this.writing.element(name, value, 0, undefined, elements.get(name)));
  }

  delete(name: string): void {
    const elements = this.#beside(name);
    const element = elements.get(name);
    if (element === undefined) return;
    this.writing.deleted(element);
    elements.delete(name);
  }

  /** It is not there after all. */
  forget(name: string): void {
    this.#beside(name).delete(name);
  }

  /** Those among which this one is. */
  #beside(name: string): Map<string, Element> {
    return name[0] === PART.counts || name[0] === PART.group ? this.notes : this.#others;
  }
}
