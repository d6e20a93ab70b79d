/** How Redis would lay out an array with its default options, if it was filled in order and nothing was deleted: `ARINFO`, `MEMORY USAGE`. */

import type { Work } from '../../../cluster/collections/key-command.js';
import { workNow } from '../../../cluster/collections/key-command.js';
import { ARRAY_CURSOR, type Element } from '../../../cluster/versioning/collection.js';
import { INDEX_MAX, indexOfName } from '../../datatypes/array-names.js';
import { ARRAY } from '../../datatypes/sparse-array.js';
import { eachOf } from '../../datatypes/work.js';
import { allocated, OBJECT_BYTES } from '../admin/redis-memory.js';
import { keyword, parseInt64 } from '../arguments/words.js';
import type { CommandRow } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { onParsed } from '../parsed-row.js';
import { keptDouble } from './aggregate.js';
import { writeIndex } from './indexes.js';

const SLICE_SIZE = 4_096;
/** A slice with more elements is dense: it has a window of slots, not a list of indexes. */
const SPARSE_MAX = 10;
/** Beyond so many slices the directory has two levels. */
const BLOCK_SLICES = 2_048;
const ROOM_MIN = 4;
/** Bytes of Redis's own structures. */
const ARRAY_BYTES = 64;
const SLICE_BYTES = 32;
const POINTER_BYTES = 8;
const SPARSE_ENTRY_BYTES = 10;
const BLOCK_ENTRY_BYTES = 24;
/** Such texts, and numbers, stand in place of their pointer. */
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
  /** 0: the directory has one level. */
  readonly blocks: number;
}

/** `elements`: in their order, without the cursor. */
function* layoutOf(elements: readonly Element[]): Work<Layout> {
  const slices: Slice[] = [];
  yield* eachOf(elements, ({ name }) => {
    const index = indexOfName(name);
    const [number, place] = [Number(index / BigInt(SLICE_SIZE)), Number(index % BigInt(SLICE_SIZE))];
    const slice = slices.at(-1);
    if (slice?.number === number) [slice.last, slice.count] = [place, slice.count + 1];
    else slices.push({ number, first: place, last: place, count: 1 });
  });
  const highest = slices.at(-1)?.number ?? 0;
  const blocks =
    highest < BLOCK_SLICES ? 0 : new Set(slices.map(({ number }) => Math.floor(number / BLOCK_SLICES))).size;
  return {
    dense: slices.filter(({ count }) => count > SPARSE_MAX),
    sparse: slices.filter(({ count }) => count <= SPARSE_MAX),
    directory: blocks === 0 ? doubledTo(highest + 1, 1) : doubledTo(blocks),
    blocks,
  };
}

function doubledTo(wanted: number, least = ROOM_MIN): number {
  return Math.max(least, 2 ** Math.ceil(Math.log2(wanted)));
}

const windowOf = ({ first, last }: Slice): number => doubledTo(last - first + 1);
const roomOf = ({ count }: Slice): number => Math.min(SPARSE_MAX, doubledTo(count));

function total<T>(items: readonly T[], amountOf: (item: T) => number): number {
  return items.reduce((sum, item) => sum + amountOf(item), 0);
}

/** An estimate of what `MEMORY USAGE` counts besides the key. */
export function arrayUsage(stored: readonly Element[]): number {
  const elements = stored.filter(({ name }) => name !== ARRAY_CURSOR).sort((a, b) => (a.name < b.name ? -1 : 1));
  const { dense, sparse, directory, blocks } = workNow(layoutOf(elements));
  const isInline = (value: Buffer): boolean =>
    value.length <= INLINE_BYTES_MAX || parseInt64(value) !== undefined || keptDouble(value) !== undefined;
  return (
    OBJECT_BYTES +
    ARRAY_BYTES +
    allocated(directory * (blocks === 0 ? POINTER_BYTES : BLOCK_ENTRY_BYTES)) +
    blocks * BLOCK_SLICES * POINTER_BYTES +
    total(dense, (slice) => allocated(SLICE_BYTES + windowOf(slice) * POINTER_BYTES)) +
    total(sparse, (slice) => allocated(SLICE_BYTES + roomOf(slice) * SPARSE_ENTRY_BYTES)) +
    total(elements, ({ value }) => (isInline(value) ? 0 : allocated(value.length + 2)))
  );
}

function averagesOf({ dense, sparse }: Layout): readonly (readonly [name: string, value: number])[] {
  const slots = total(dense, windowOf);
  return [
    ['avg-dense-size', slots / Math.max(1, dense.length)],
    ['avg-dense-fill', total(dense, ({ count }) => count) / Math.max(1, slots)],
    ['avg-sparse-size', total(sparse, roomOf) / Math.max(1, sparse.length)],
  ];
}

export const arrayInfoCommands: readonly CommandRow[] = [
  onParsed(ARRAY, {
    name: 'arinfo',
    summary: 'Tells how long an array is, where its cursor stands, and how Redis would lay it out',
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
