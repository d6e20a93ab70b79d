/** Models the memory layout of Redis 8.8, assuming default options, in-order inserts and no deletions. */

import { runToCompletion, type Work } from '../../../cluster/collections/key-command.js';
import { ARRAY_CURSOR } from '../../../cluster/types/array.js';
import { parseInteger } from '../../../cluster/types/decimal.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { allocated } from '../../datatypes/redis-memory.js';
import { eachOf } from '../../datatypes/work.js';
import { indexOfName } from './names.js';
import { decimalText } from './rdb.js';

export const SLICE_SIZE = 4_096;
/**
 * Maximum elements in a sparse slice. A larger slice is dense: it stores a window of slots instead of a list of
 * indexes.
 */
const SPARSE_MAX = 10;
/** Slices per directory block. An array that spans more slices has a two-level directory. */
const BLOCK_SLICES = 2_048;
const CAPACITY_MIN = 4;
/** Sizes of Redis's internal structures. */
const ARRAY_BYTES = 64;
const SLICE_BYTES = 32;
const POINTER_BYTES = 8;
const SPARSE_ENTRY_BYTES = 10;
const BLOCK_ENTRY_BYTES = 24;
/** Redis stores numbers, and strings up to this length, inline in the pointer. */
const INLINE_BYTES_MAX = 7;

interface Slice {
  readonly number: number;
  readonly first: number;
  last: number;
  count: number;
}

export interface Layout {
  readonly dense: readonly Slice[];
  readonly sparse: readonly Slice[];
  readonly directory: number;
  /** Number of directory blocks, or 0 for a single-level directory. */
  readonly blocks: number;
}

/** `elements` must be sorted by index and exclude the cursor element. */
export function* layoutOf(elements: readonly Element[]): Work<Layout> {
  const slices: Slice[] = [];
  yield* eachOf(elements, ({ name }) => {
    const index = indexOfName(name);
    const [number, offset] = [Number(index / BigInt(SLICE_SIZE)), Number(index % BigInt(SLICE_SIZE))];
    const slice = slices.at(-1);
    if (slice?.number === number) [slice.last, slice.count] = [offset, slice.count + 1];
    else slices.push({ number, first: offset, last: offset, count: 1 });
  });
  const highest = slices.at(-1)?.number ?? 0;
  const blocks =
    highest < BLOCK_SLICES ? 0 : new Set(slices.map(({ number }) => Math.floor(number / BLOCK_SLICES))).size;
  return {
    dense: slices.filter(({ count }) => count > SPARSE_MAX),
    sparse: slices.filter(({ count }) => count <= SPARSE_MAX),
    directory: blocks === 0 ? nextPowerOfTwo(highest + 1, 1) : nextPowerOfTwo(blocks),
    blocks,
  };
}

function nextPowerOfTwo(wanted: number, min = CAPACITY_MIN): number {
  return Math.max(min, 2 ** Math.ceil(Math.log2(wanted)));
}

export const windowOf = ({ first, last }: Slice): number => nextPowerOfTwo(last - first + 1);
export const capacityOf = ({ count }: Slice): number => Math.min(SPARSE_MAX, nextPowerOfTwo(count));

export function total<T>(items: readonly T[], amountOf: (item: T) => number): number {
  return items.reduce((sum, item) => sum + amountOf(item), 0);
}

/** Estimates the `MEMORY USAGE` of an array, excluding its key. */
export function arrayUsage(stored: readonly Element[]): number {
  const elements = stored.filter(({ name }) => name !== ARRAY_CURSOR).sort((a, b) => (a.name < b.name ? -1 : 1));
  const { dense, sparse, directory, blocks } = runToCompletion(layoutOf(elements));
  const isInline = (value: Buffer): boolean =>
    value.length <= INLINE_BYTES_MAX || parseInteger(value) !== undefined || inlineDouble(value) !== undefined;
  return (
    ARRAY_BYTES +
    allocated(directory * (blocks === 0 ? POINTER_BYTES : BLOCK_ENTRY_BYTES)) +
    blocks * BLOCK_SLICES * POINTER_BYTES +
    total(dense, (slice) => allocated(SLICE_BYTES + windowOf(slice) * POINTER_BYTES)) +
    total(sparse, (slice) => allocated(SLICE_BYTES + capacityOf(slice) * SPARSE_ENTRY_BYTES)) +
    total(elements, ({ value }) => (isInline(value) ? 0 : allocated(value.length + 2)))
  );
}

/**
 * Matches the doubles that Redis prints without an exponent. It uses one for numbers with many trailing zeros, and for
 * those far from 1 with many decimals.
 */
const PLAIN_DOUBLE = /^-?(?:0|[1-9]\d*(?<!0{8}))\.\d{1,6}$|^-?(?:0\.(?!000)|[1-9]\d{0,3}\.)\d+$/;
const DOUBLE_CHARS_MAX = 24;
const DOUBLE = Buffer.alloc(8);

/**
 * Returns the double that Redis would store, and compute with, in place of `value`. Redis does so only if the double
 * prints as the same string and its two lowest bits are zero.
 */
export function inlineDouble(value: Buffer): number | undefined {
  const text = value.length <= DOUBLE_CHARS_MAX ? value.toString('latin1') : '';
  if (!PLAIN_DOUBLE.test(text)) return undefined;
  const double = Number(text);
  DOUBLE.writeDoubleLE(double);
  return DOUBLE[0] % 4 === 0 && decimalText(double) === text ? double : undefined;
}
