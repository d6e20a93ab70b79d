/** How large a key is, by its own row. Pure. */
import type { Address } from '../../../cluster/ring/address.js';
import { type ObjectBytes, siblingKind } from '../../../cluster/versioning/codec.js';
import {
  ARRAY_CURSOR,
  type CollectionType,
  collectionTypeOf,
  decodeCollection,
  type Element,
  elementCount,
  STREAM_ENTRY,
} from '../../../cluster/versioning/collection.js';
import { objectLength, shownSibling, storedValue } from '../../../cluster/versioning/encoded.js';
import { foldedObject } from '../../../cluster/versioning/folded.js';
import { COLLECTION, LARGE } from '../../../cluster/versioning/kinds.js';
import { decodeHead, type LargeHead } from '../../../cluster/versioning/large-collection.js';

export interface KeySize {
  readonly type: CollectionType | 'string';
  /** What one replica stores: key, values and versions. */
  readonly bytes: number;
  readonly elements: number | null;
  /** Only for a large collection. Its elements have rows of their own, which are not counted here. */
  readonly head?: LargeHead;
}

/** Undefined: a read would show nothing. `newestDecides`: see `shownSibling`. */
export function sizeOf(
  { key }: Pick<Address, 'key'>,
  record: ObjectBytes,
  nowMs: number,
  newestDecides: boolean,
): KeySize | undefined {
  const object = foldedObject(record, nowMs);
  const at = shownSibling(object, nowMs, newestDecides);
  if (at < 0) return undefined;
  const bytes = key.length + objectLength(record);
  const kind = siblingKind(object, at);
  if (kind !== COLLECTION && kind !== LARGE) return { type: 'string', bytes, elements: null };
  const value = storedValue(object, at);
  if (kind === LARGE) {
    const head = decodeHead(value);
    return { type: head.type, bytes, elements: 0, head };
  }
  const type = collectionTypeOf(value);
  const hasOthers = type === 'stream' || type === 'array';
  const elements = hasOthers ? lengthOf(type, decodeCollection(value).elements) : elementCount(value);
  return { type, bytes, elements };
}

/** How many of these elements clients count. Groups and what is pending in them are elements of a stream too, and so is the cursor of an array. */
export function lengthOf(type: CollectionType, elements: readonly Element[]): number {
  if (type === 'array') return elements.filter(({ name }) => name !== ARRAY_CURSOR).length;
  return type === 'stream' ? elements.filter(({ name }) => name.startsWith(STREAM_ENTRY)).length : elements.length;
}

export function isQueue(type: string): boolean {
  return type === 'list' || type === 'stream';
}
