/** How Redis 8.8 would store a list. */

import {
  type CollectionSample,
  LISTPACK_FRAME_BYTES,
  listpackUsage,
  type SizeOption,
} from '../../datatypes/collection-memory.js';

const LIST_BYTES = 40;
const NODE_BYTES = 40;
/** The default size limit of a listpack, and the typical overhead of an element. */
const NODE_CONTENT_MAX = 8192;
const ELEMENT_BYTES = 2;

export function listEncoding({ elements, count }: CollectionSample, option: SizeOption): string {
  const limit = option('list-max-listpack-size');
  const bytes = (elements.reduce((sum, { value }) => sum + value.length + ELEMENT_BYTES, 0) * count) / elements.length;
  // A negative limit selects a size: -1 is 4 KiB, -2 is 8 KiB, and so on.
  const isSmall =
    limit < 0 ? bytes <= NODE_CONTENT_MAX * 2 ** (-limit - 2) : count <= limit && bytes <= NODE_CONTENT_MAX;
  return isSmall ? 'listpack' : 'quicklist';
}

export function listUsage(sample: CollectionSample, encoding: string): number {
  const values = sample.elements.map(({ value }) => value);
  const packed = listpackUsage(sample, values);
  if (encoding === 'listpack') return packed;
  const bytes = packed - LISTPACK_FRAME_BYTES;
  const nodes = Math.max(1, Math.ceil(bytes / NODE_CONTENT_MAX));
  return LIST_BYTES + nodes * (NODE_BYTES + LISTPACK_FRAME_BYTES) + bytes;
}
