/**
 * Some elements of a large collection, and how many it has: what `OBJECT ENCODING` and `MEMORY USAGE` go by, as they do in Redis.
 *
 * ```
 *   answer:  0 u8 | count u32 | a collection (`cluster/versioning/collection.ts`)
 * ```
 */
import { type CollectionType, type Element, encodeCollection } from '../../cluster/versioning/collection.js';

/** In place of the name of a command. */
export const SAMPLE = Buffer.from(' sample');

/** As that. Its answer is the reply with a counter above those of all writes of the key so far, and below those of all later ones. */
export const MOMENT = Buffer.from(' moment');

/** A collection with up to so many comes whole, unless its elements are long. */
const WHOLE_ELEMENTS_MAX = 1024;
const SOME_ELEMENTS = 64;
const BYTES_MAX = 128 * 1024;
const HEAD_BYTES = 5;

export interface Sample {
  /** Exact if the collection is open, or of a type with a row for each element. */
  readonly count: number;
  readonly collection: Buffer;
}

export function encodeSample(type: CollectionType, count: number, all: Iterable<Element>): Buffer {
  const elements: Element[] = [];
  let bytes = 0;
  for (const element of all) {
    elements.push(element);
    bytes += element.name.length + element.value.length;
    if (bytes > BYTES_MAX || (count > WHOLE_ELEMENTS_MAX && elements.length === SOME_ELEMENTS)) break;
  }
  const clock = new Map(elements.map(({ dot }) => [dot.actor, dot.counter]));
  const head = Buffer.alloc(HEAD_BYTES);
  head.writeUInt32LE(Math.min(count, 2 ** 32 - 1), 1);
  return Buffer.concat([head, encodeCollection({ type, clock, elements })]);
}

/** Undefined: it is no sample. */
export function decodeSample(answer: Buffer): Sample | undefined {
  return answer[0] === 0 ? { count: answer.readUInt32LE(1), collection: answer.subarray(HEAD_BYTES) } : undefined;
}
