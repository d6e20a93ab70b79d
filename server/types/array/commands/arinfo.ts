/**
 * `ARINFO` and `MEMORY USAGE` for arrays. Models Redis's memory layout, assuming default options, in-order inserts and
 * no deletions.
 */

import type { Work } from '../../../../cluster/collections/key-command.js';
import { runToCompletion } from '../../../../cluster/collections/key-command.js';
import { ARRAY_CURSOR } from '../../../../cluster/types/array.js';
import { type Element } from '../../../../cluster/versioning/collection.js';
import { keyword, parseInt64 } from '../../../commands/arguments/words.js';
import type { CommandRow } from '../../../commands/command.js';
import { fail, SYNTAX_ERROR } from '../../../commands/command-error.js';
import { onParsed } from '../../../commands/parsed-row.js';
import { allocated } from '../../../commands/redis-memory.js';
import { eachOf } from '../../../datatypes/work.js';
import { INDEX_MAX, indexOfName } from '../names.js';
import { ARRAY } from '../sparse-array.js';
import { inlineDouble } from './arop.js';
import { writeIndex } from './indexes.js';

const SLICE_SIZE = 4_096;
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

interface Layout {
  readonly dense: readonly Slice[];
  readonly sparse: readonly Slice[];
  readonly directory: number;
  /** Number of directory blocks, or 0 for a single-level directory. */
  readonly blocks: number;
}

/** `elements` must be sorted by index and exclude the cursor element. */
function* layoutOf(elements: readonly Element[]): Work<Layout> {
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

const windowOf = ({ first, last }: Slice): number => nextPowerOfTwo(last - first + 1);
const capacityOf = ({ count }: Slice): number => Math.min(SPARSE_MAX, nextPowerOfTwo(count));

function total<T>(items: readonly T[], amountOf: (item: T) => number): number {
  return items.reduce((sum, item) => sum + amountOf(item), 0);
}

/** Estimates the `MEMORY USAGE` of an array, excluding its key. */
export function arrayUsage(stored: readonly Element[]): number {
  const elements = stored.filter(({ name }) => name !== ARRAY_CURSOR).sort((a, b) => (a.name < b.name ? -1 : 1));
  const { dense, sparse, directory, blocks } = runToCompletion(layoutOf(elements));
  const isInline = (value: Buffer): boolean =>
    value.length <= INLINE_BYTES_MAX || parseInt64(value) !== undefined || inlineDouble(value) !== undefined;
  return (
    ARRAY_BYTES +
    allocated(directory * (blocks === 0 ? POINTER_BYTES : BLOCK_ENTRY_BYTES)) +
    blocks * BLOCK_SLICES * POINTER_BYTES +
    total(dense, (slice) => allocated(SLICE_BYTES + windowOf(slice) * POINTER_BYTES)) +
    total(sparse, (slice) => allocated(SLICE_BYTES + capacityOf(slice) * SPARSE_ENTRY_BYTES)) +
    total(elements, ({ value }) => (isInline(value) ? 0 : allocated(value.length + 2)))
  );
}

function averagesOf({ dense, sparse }: Layout): readonly (readonly [name: string, value: number])[] {
  const slots = total(dense, windowOf);
  return [
    ['avg-dense-size', slots / Math.max(1, dense.length)],
    ['avg-dense-fill', total(dense, ({ count }) => count) / Math.max(1, slots)],
    ['avg-sparse-size', total(sparse, capacityOf) / Math.max(1, sparse.length)],
  ];
}

export const arrayInfoCommands: readonly CommandRow[] = [
  onParsed(ARRAY, {
    name: 'arinfo',
    complexity: 'O(N) to load all N elements of the array',
    summary: 'Get the length and cursor of an array, and the memory layout it would have in Redis',
    parse: (args) => args.length > 2 && ((args.length === 3 && keyword(args[2]) === 'FULL') || fail(SYNTAX_ERROR)),
    *run(array, isFull, { out }) {
      const { size, length, next } = array;
      if (size === 0) return 'ERR no such key';
      const layout = yield* layoutOf(array.between(0n, INDEX_MAX));
      const { dense, sparse, directory, blocks } = layout;
      const counts = Object.entries({
        ...{ count: size, len: length, 'next-insert-index': next > INDEX_MAX ? 0 : next },
        ...{ slices: dense.length + sparse.length, 'directory-size': directory, 'super-dir-entries': blocks },
        'slice-size': SLICE_SIZE,
        ...(isFull && { 'dense-slices': dense.length, 'sparse-slices': sparse.length }),
      });
      const averages = isFull ? averagesOf(layout) : [];
      out.map(counts.length + averages.length);
      for (const [name, count] of counts) {
        out.bulkText(name);
        writeIndex(out, BigInt(count));
      }
      for (const [name, average] of averages) {
        out.bulkText(name);
        out.decimal(`${average}`);
      }
      return undefined;
    },
  }),
];
