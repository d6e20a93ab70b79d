/** Computes the size of a key from its main row. Pure. */

import type { Address } from '../../../cluster/ring/address.js';
import { type ObjectBytes, siblingKind } from '../../../cluster/versioning/codec.js';
import {
  type CollectionType,
  collectionTypeOf,
  decodeCollection,
  type Element,
  elementCount,
} from '../../../cluster/versioning/collection.js';
import { objectLength, storedValue } from '../../../cluster/versioning/encoded.js';
import { foldedObject, visibleSibling } from '../../../cluster/versioning/folded.js';
import { COLLECTION, LARGE } from '../../../cluster/versioning/kinds.js';
import { decodeHeader, type LargeHeader } from '../../../cluster/versioning/large-collection.js';
import { TYPE_MODULES, typeModule } from '../../types/table.js';

export interface KeySize {
  readonly type: CollectionType | 'string';
  /** Bytes stored per replica: key, values and versions. */
  readonly bytes: number;
  readonly elements: number | null;
  /** Set only for a large collection, whose elements are in separate rows that are not counted here. */
  readonly header?: LargeHeader;
}

/** Returns undefined if a read would find no value. For `newestDecides`, see `visibleSibling`. */
export function sizeOf(
  { key }: Pick<Address, 'key'>,
  record: ObjectBytes,
  nowMs: number,
  newestDecides: boolean,
): KeySize | undefined {
  const object = foldedObject(record, nowMs);
  const at = visibleSibling(object, nowMs, newestDecides);
  if (at < 0) return undefined;
  const bytes = key.length + objectLength(record);
  const kind = siblingKind(object, at);
  if (kind !== COLLECTION && kind !== LARGE) return { type: 'string', bytes, elements: null };
  const value = storedValue(object, at);
  if (kind === LARGE) {
    const header = decodeHeader(value);
    return { type: header.type, bytes, elements: typeModule(header.type).rdb.module ? null : 0, header };
  }
  const type = collectionTypeOf(value);
  const { rdb, isItem } = typeModule(type);
  if (rdb.module !== undefined) return { type, bytes, elements: null };
  return { type, bytes, elements: isItem ? lengthOf(type, decodeCollection(value).elements) : elementCount(value) };
}

/** Returns the length that clients see, which excludes metadata that is stored as elements. */
export function lengthOf(type: CollectionType, elements: readonly Element[]): number {
  const { isItem } = typeModule(type);
  return isItem === undefined ? elements.length : elements.filter(isItem).length;
}

export function isQueue(type: string): boolean {
  return TYPE_MODULES.some(({ name, isQueue }) => isQueue && name === type);
}
