/**
 * A sample of a large collection plus its element count, from which `OBJECT ENCODING` and `MEMORY USAGE` are estimated,
 * as in Redis.
 *
 * ```
 *   response:  0 u8 | count u32 | a collection (`cluster/versioning/collection.ts`)
 * ```
 */
import { type CollectionType, type Element, encodeCollection } from '../../cluster/versioning/collection.js';

/** Pseudo-command that requests a sample. */
export const SAMPLE = Buffer.from(' sample');

/**
 * Pseudo-command that returns a dot counter greater than that of every earlier write to the key, and less than that of
 * every later one.
 */
export const MOMENT = Buffer.from(' moment');

/** Pseudo-command that returns the checksum of the element rows, or -1 if it is not known yet. */
export const CHECKSUM = Buffer.from(' checksum');

/** Collections up to this size are returned in full, subject to `BYTES_MAX`. */
const FULL_SAMPLE_MAX = 1024;
const SAMPLE_SIZE = 64;
const BYTES_MAX = 128 * 1024;
const HEADER_BYTES = 5;

export interface Sample {
  /** The element count. Exact if the collection is loaded or its type stores one row per element. */
  readonly count: number;
  readonly collection: Buffer;
}

export function encodeSample(type: CollectionType, count: number, all: Iterable<Element>): Buffer {
  const elements: Element[] = [];
  let bytes = 0;
  for (const element of all) {
    elements.push(element);
    bytes += element.name.length + element.value.length;
    if (bytes > BYTES_MAX || (count > FULL_SAMPLE_MAX && elements.length === SAMPLE_SIZE)) break;
  }
  const clock = new Map(elements.map(({ dot }) => [dot.actor, dot.counter]));
  const header = Buffer.alloc(HEADER_BYTES);
  header.writeUInt32LE(Math.min(count, 2 ** 32 - 1), 1);
  return Buffer.concat([header, encodeCollection({ type, clock, elements })]);
}

/** Returns undefined if the response is not a sample. */
export function decodeSample(response: Buffer): Sample | undefined {
  return response[0] === 0
    ? { count: response.readUInt32LE(1), collection: response.subarray(HEADER_BYTES) }
    : undefined;
}
