/**
 * Building blocks for the `OBJECT ENCODING` and `MEMORY USAGE` that Redis 8.8 would report. As in Redis, the memory is
 * exact for packed encodings and an estimate otherwise.
 */

import { parseInteger } from '../../cluster/types/decimal.js';
import type { Element } from '../../cluster/versioning/collection.js';
import { stringBytes } from './redis-memory.js';

/** Sizes of Redis's internal structures. */
const TABLE_BYTES = 56;
const TABLE_ENTRY_BYTES = 24;
const POINTER_BYTES = 8;
const TABLE_SLOTS_MIN = 4;
export const LISTPACK_FRAME_BYTES = 7;
/** Listpack encodings: [length limit, header bytes] for strings, and [bits, encoded bytes] for integers. */
const TEXT_HEADERS = [
  [64, 1],
  [4096, 2],
  [Number.POSITIVE_INFINITY, 5],
] as const;
const INTEGER_BYTES = [
  [13, 2],
  [16, 3],
  [24, 4],
  [32, 5],
  [64, 9],
] as const;

/** All elements of a small collection, or the first ones of a large one. */
export interface CollectionSample {
  readonly elements: readonly Element[];
  /** The number of elements of the whole collection. */
  readonly count: number;
  /** The size of `elements` in Cartwheel's format. */
  readonly storedBytes: number;
}

/** Returns one of Redis's size thresholds, such as `hash-max-listpack-entries`. */
export type SizeOption = (name: string) => number;

/** Extrapolates from the bytes of the sample to those of the collection. */
export function scaled({ elements, count }: CollectionSample, bytes: number): number {
  return Math.round((bytes * count) / Math.max(1, elements.length));
}

/** Whether the options `<prefix>-max-listpack-entries` and `-value` allow a listpack. */
export function fitsListpack({ elements, count }: CollectionSample, option: SizeOption, prefix: string): boolean {
  const bytesMax = option(`${prefix}-max-listpack-value`);
  return (
    count <= option(`${prefix}-max-listpack-entries`) &&
    elements.every(({ name, value }) => name.length <= bytesMax && value.length <= bytesMax)
  );
}

/** `entries` are the strings of the sample. */
export function listpackUsage(sample: CollectionSample, entries: readonly Buffer[]): number {
  return LISTPACK_FRAME_BYTES + scaled(sample, sum(entries.map(packedBytes)));
}

/** Like `listpackUsage`, for a hash table. */
export function tableUsage(sample: CollectionSample, entries: readonly Buffer[]): number {
  const slots = 2 ** Math.ceil(Math.log2(Math.max(TABLE_SLOTS_MIN, sample.count)));
  const table = TABLE_BYTES + slots * POINTER_BYTES + sample.count * TABLE_ENTRY_BYTES;
  return table + scaled(sample, sum(entries.map(({ length }) => stringBytes(length))));
}

export function namesOf({ elements }: CollectionSample): Buffer[] {
  return elements.map(({ name }) => Buffer.from(name, 'latin1'));
}

export function namesAndValuesOf(sample: CollectionSample): Buffer[] {
  return [...namesOf(sample), ...sample.elements.map(({ value }) => value)];
}

/** Returns the size of a listpack entry, including its trailing length field. */
function packedBytes(entry: Buffer): number {
  const integer = parseInteger(entry);
  const bytes =
    integer === undefined || BigInt.asIntN(64, integer) !== integer
      ? entry.length + (TEXT_HEADERS.find(([below]) => entry.length < below)?.[1] ?? 0)
      : integer >= 0n && integer < 128n
        ? 1
        : (INTEGER_BYTES.find(([bits]) => BigInt.asIntN(bits, integer) === integer)?.[1] ?? 0);
  return bytes + (bytes < 128 ? 1 : bytes < 16_383 ? 2 : 3);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
