/**
 * Computes the memory that Redis 8.8 would use for a collection. As in Redis, this is exact for packed encodings and an
 * estimate otherwise.
 */

import { parseInteger } from '../../../cluster/types/decimal.js';
import { JSON_TYPE } from '../../../cluster/types/json.js';
import { type Collection, decodeCollection } from '../../../cluster/versioning/collection.js';
import { arrayUsage } from '../../types/array/commands/arinfo.js';
import { stringBytes } from '../redis-memory.js';

/** Sizes of Redis's internal structures. */
const TABLE_BYTES = 56;
const TABLE_ENTRY_BYTES = 24;
const POINTER_BYTES = 8;
const TABLE_SLOTS_MIN = 4;
const LIST_BYTES = 40;
const LIST_NODE_BYTES = 40;
const SORTED_SET_BYTES = 16 + 32 + 640;
/** Average size of a skip list node, allowing for nodes with several levels. */
const SKIPLIST_NODE_BYTES = 45;
const INTSET_HEADER_BYTES = 8;
const LISTPACK_FRAME_BYTES = 7;
const LIST_NODE_CONTENT_MAX = 8192;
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

/**
 * Returns the `MEMORY USAGE` of a collection, excluding its key. `encoding` is as in `OBJECT ENCODING`. `totalCount` is
 * the full element count if `stored` is only a sample.
 */
export function collectionUsage(stored: Buffer, encoding: string, totalCount = 0): number {
  const { type, elements } = decodeCollection(stored);
  const count = Math.max(totalCount, elements.length);
  const scaled = (bytes: number): number => Math.round((bytes * count) / Math.max(1, elements.length));
  if (type === JSON_TYPE) return stored.length;
  if (type === 'array') return scaled(arrayUsage(elements));
  const entries = elements.flatMap((element) => entriesOf(type, element));
  switch (encoding) {
    case 'intset':
      return INTSET_HEADER_BYTES + count * integerWidth(entries);
    case 'listpack':
    case 'listpackex':
      return LISTPACK_FRAME_BYTES + scaled(sum(entries.map(packedBytes)));
    case 'quicklist': {
      const bytes = scaled(sum(entries.map(packedBytes)));
      const nodes = Math.max(1, Math.ceil(bytes / LIST_NODE_CONTENT_MAX));
      return LIST_BYTES + nodes * (LIST_NODE_BYTES + LISTPACK_FRAME_BYTES) + bytes;
    }
  }
  const slots = 2 ** Math.ceil(Math.log2(Math.max(TABLE_SLOTS_MIN, count)));
  const table = TABLE_BYTES + slots * POINTER_BYTES + count * TABLE_ENTRY_BYTES;
  const texts = type === 'zset' ? elements.map(({ name }) => Buffer.from(name, 'latin1')) : entries;
  const strings = scaled(sum(texts.map(({ length }) => stringBytes(length))));
  return table + strings + (type === 'zset' ? SORTED_SET_BYTES + count * SKIPLIST_NODE_BYTES : 0);
}

function entriesOf(type: Collection['type'], { name, value }: Collection['elements'][number]): Buffer[] {
  if (type === 'list') return [value];
  const own = Buffer.from(name, 'latin1');
  if (type === 'set') return [own];
  return [own, type === 'zset' ? Buffer.from(String(value.readDoubleLE(0)), 'latin1') : value];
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

function integerWidth(entries: readonly Buffer[]): number {
  const integers = entries.map((entry) => parseInteger(entry) ?? 0n);
  return [2, 4].find((width) => integers.every((each) => BigInt.asIntN(8 * width, each) === each)) ?? 8;
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
